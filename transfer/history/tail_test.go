package history

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// stampingStore accepts any version ID except "invalid".
type stampingStore struct{ *sceneStore }

func (stampingStore) CanStamp(context.Context) (bool, error) { return true, nil }
func (stampingStore) ValidVersionID(id string) bool          { return id != "invalid" }
func (stampingStore) NewVersionID() string                   { return "new" }

func (s stampingStore) NewVersion(_ string, stamp store.VersionStamp) store.VersionWriter {
	s.afterWrite = func(id string) (string, error) {
		s.last().ID = cmp.Or(stamp.ID, id)
		return s.last().ID, nil
	}
	return new(modelWriter)
}

func stamps(s *scene) { s.Stores.Destination = stampingStore{&s.sides[theDst]} }

func TestStampOfTheNextEntry(t *testing.T) {
	shared := stamps
	sceneRows{
		{"first", both("a", ""), store.VersionStamp{ID: "s0", First: true}},
		{"later", both("ab", "a"), store.VersionStamp{ID: "s1"}},
		{"the ID is taken", given(both("a", "a"), theDst.id("s0"), theDst.has("x")), store.VersionStamp{}},
		{"invalid ID", given(both("a", ""), theSrc.id("invalid")), store.VersionStamp{}},
		{"marker that hides a version", given(both("a-", "a"), theSrc.id("invalid")), store.VersionStamp{}},
		{"marker that hides none", given(both("-", ""), theSrc.id("invalid")), store.VersionStamp{ID: "new", First: true}},
		{"a copy of another entry has the ID", given(both("ab", "a"), theDst.id("s1")), store.VersionStamp{}},
	}.check(t, shared, func(s *scene) any {
		_, err := s.aligned()
		stamp := s.tail.stamp(s.sides[theSrc].last(), stampingStore{})
		stamp.Time = time.Time{}
		return valueOr(stamp, err)
	})
}

func TestCopyKeepsItsID(t *testing.T) {
	shared := given(stamps, both("a", ""))
	sceneRows{
		{"version", nil, "s0"},
		{"null version", theSrc.isNull, store.NullVersion},
	}.check(t, shared, func(s *scene) any {
		_, err := s.finished()
		return valueOr(s.sides[theDst].last().ID, err)
	})
}

func TestMayOmitMarker(t *testing.T) {
	shared := both("a", "a")
	sceneRows{
		{"new IDs", nil, true},
		{"same IDs", theDst.id("s0"), false},
		{"null versions", given(theSrc.isNull, theDst.isNull), true},
	}.check(t, shared, func(s *scene) any {
		both("-", "-")(s)
		_, err := s.aligned()
		return valueOr(s.tail.mayOmitMarker(), err)
	})
}
