package moved

import (
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestOnlyNewsIsRecorded(t *testing.T) {
	const gone, held, dropped = record.SightingGone, record.SightingHeld, record.SightingDropped
	type list = []record.Sighting
	pass := func(*past) {}
	follower := func(h *past) { h.Job.Owner = "parent" }
	for name, c := range map[string]struct {
		change     func(*past)
		key        string
		seen, want list
	}{
		"gone":                    {pass, "k", list{gone}, list{gone}},
		"never moved":             {pass, "a", list{held}, nil},
		"never held":              {pass, "k", list{dropped}, nil},
		"replaced by a migration": {migrating, "k", list{gone, dropped}, list{held}},
		"replaced by an original": {cameFromSource, "k", list{gone}, list{held}},
		"held twice":              {follower, "k", list{held, held, dropped}, list{held, dropped}},
		"held after it has left":  {follower, "k", list{gone, held}, list{gone}},
	} {
		h := newPast(c.change)
		h.account(t, c.key)
		var got list
		for _, seen := range c.seen {
			if r := (record.Record{Key: c.key, At: movedAt.Add(time.Minute)}); h.work.MovedObjects.Sight(&r, seen) {
				got = append(got, r.Sighting)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: Sight() recorded %q, want %q", name, got, c.want)
		}
	}
}

func TestEarliestDepartureCounts(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	f := fate{moved: at(10), settled: true, left: at(30)}
	gone := func(stored time.Time) fate {
		return f.afterSighting(&record.Record{Sighting: record.SightingGone, MovedAt: f.moved, StoredAt: stored, At: at(25)})
	}
	got := []time.Time{f.afterDeparture(at(40)).left, gone(at(40)).left, gone(at(20)).left, gone(time.Time{}).left}
	if want := []time.Time{at(30), at(30), at(20), at(25).Add(-clockSlack)}; !slices.Equal(got, want) {
		t.Errorf("the object has left at %v, want %v", got, want)
	}
}
