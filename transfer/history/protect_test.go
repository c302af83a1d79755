package history

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/versions"
)

func TestCheckNewer(t *testing.T) {
	sceneRows{
		{"newer version", both("a", "x"), different},
		{"newer marker", both("0", "-"), different},
		{"newer than a marker", both("-", "0"), different},
		{"no entry", both("a", ""), nil},
		{"copy of an older entry", both("ab", "a"), nil},
		{"older", given(both("a", "x"), theDst.isOld), nil},
		{"older by the source's clock", given(both("a", "x"), skewOf(2*time.Hour)), nil},
		{"perhaps in the same second", given(both("a", "x"), theSrc.at(hour(1))), nil},
		{"accepted by the previous pass", given(both("a", "x"), func(s *scene) { s.Offered = hour(2) }), nil},
		{"deleted on both sides", both("a-", "x-"), nil},
		{"same ID", given(both("a", "x"), theDst.id("s0")), nil},
		{"damaged copy", given(both("a", "a"), theDst.isDamaged), nil},
		{"equal content", given(both("ab", "b"), theDst.isEncrypted), nil},
		{"other metadata", given(both("ab", "b"), theDst.hasHeader), different},
		{"unreadable", given(both("0b", "x"), unreadable), errInScene},
		{"a marker has no content to compare", given(both("a", "-"), unreadable), different},
	}.check(t, nil, func(s *scene) any {
		if _, err := s.aligned(); err != nil {
			return err
		}
		return s.CheckNewer(s.ctx, s.Offered)
	})
}

func TestIsConflict(t *testing.T) {
	sceneRows{
		{"new entry", given(both("a", "x"), protected), true},
		{"old entry", given(both("a", "x"), protected, theDst.isOld), false},
		{"no entry", given(both("a", ""), protected), false},
		{"not protected", both("a", "x"), false},
	}.check(t, nil, func(s *scene) any {
		pending, _ := s.aligned()
		if s.IsConflict(errInScene) {
			t.Error("IsConflict(a failed request) = true, want false")
		}
		s.Verify = true
		return s.IsConflict(s.Append(s.ctx, pending))
	})
}

func TestWriteSinceAlignIsNotHidden(t *testing.T) {
	shared := both("ab", "a")
	sceneRows{
		{"protected", protected, "x"},
		{"not protected", nil, "b"},
	}.check(t, shared, func(s *scene) any {
		pending, _ := s.aligned()
		theDst.has("x")(s)
		if err := s.Append(s.ctx, pending); !isWanted(err, different) {
			t.Errorf("Append = %v, want a difference", err)
		}
		return s.sides[theDst].last().Target
	})
}

func TestNoCurrentEntry(t *testing.T) {
	for _, dst := range []*versions.History{nil, {}} {
		if entry, paired := (&Replay{dst: dst}).Current(); entry != nil || paired {
			t.Errorf("Current of %v = %v, %t; want nil, false", dst, entry, paired)
		}
	}
}
