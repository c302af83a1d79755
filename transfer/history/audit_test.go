package history

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// auditor finds that every version that it is asked about lacks a header.
type auditor struct{ *scene }

func (auditor) Audit(_ context.Context, _, _ *store.Version) ([]store.Loss, error) {
	return []store.Loss{{What: "header"}}, nil
}

func audits(s *scene) { s.Engine = auditor{s} }

func TestAudit(t *testing.T) {
	shared := audits
	sceneRows{
		{"the current version is copied again", both("a", "a"), "sc"},
		{"an older one has a loss", both("a-", "a-"), "p!p"},
		{"copy of the same write", given(both("a", "a"), theDst.id("s0")), "p"},
		{"rewritten in place", given(both("a", "a"), theDst.id("s0"), theDst.isOld), "sc"},
		{"a new copy is not audited", given(isFolder, both("0", "0"), theDst.isNull, onWrite(keepsOnlyLatest, nil)), "c"},
	}.check(t, shared, func(s *scene) any { return s.states() })
}

func TestHasOtherTime(t *testing.T) {
	for name, c := range map[string]struct {
		src, dst time.Time
		want     bool
	}{
		"other second":               {hour(0), hour(1), true},
		"same second":                {hour(0), hour(0).Add(time.Millisecond), false},
		"unknown at the source":      {time.Time{}, hour(1), false},
		"unknown at the destination": {hour(0), time.Time{}, false},
	} {
		if got := hasOtherTime(&record.Entry{SourceTime: c.src, DestinationTime: c.dst}); got != c.want {
			t.Errorf("%s: hasOtherTime = %v, want %v", name, got, c.want)
		}
	}
}

func TestVersionAppendedAgainWithinOneSecond(t *testing.T) {
	later := hour(0).Add(time.Millisecond)
	for name, c := range map[string]struct {
		surplus  int64
		id       string
		src, dst time.Time
		want     bool
	}{
		"after a surplus entry":      {1, "new", hour(0), later, true},
		"no surplus entry":           {0, "new", hour(0), later, false},
		"the ID was kept":            {1, "old", hour(0), later, false},
		"the time was kept":          {1, "new", hour(0), hour(0), false},
		"unknown at the source":      {1, "new", time.Time{}, later, false},
		"unknown at the destination": {1, "new", hour(0), time.Time{}, false},
	} {
		e := &record.Entry{SourceID: "old", DestinationID: c.id, SourceTime: c.src, DestinationTime: c.dst}
		var res Result
		res.Surplus = c.surplus
		res.countVersion(&record.Record{Entry: e}, true)
		if res.TimesDiffer != c.want {
			t.Errorf("%s: TimesDiffer = %v, want %v", name, res.TimesDiffer, c.want)
		}
	}
}
