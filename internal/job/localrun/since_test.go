package localrun

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// A run reaches back to the last pass that covered its keys. Times are in hours.
func TestNoTimeFallsBetweenRuns(t *testing.T) {
	const hour = int64(time.Hour)
	type pass struct {
		began, since int64
		selection    string
		state        fsm.JobState
		absolute     bool
	}
	full := pass{began: 10, state: fsm.Succeeded}
	for name, c := range map[string]struct {
		passes            []pass
		modified, arrived int64
	}{
		"full":         {[]pass{full}, 10*hour - sinceOverlap, 10 * hour},
		"done":         {[]pass{full, {20, 5, "", fsm.Succeeded, false}}, 20*hour - sinceOverlap, 20*hour - sinceOverlap},
		"under way":    {[]pass{{10, 5, "", fsm.Running, false}}, 5 * hour, 10 * hour},
		"failed":       {[]pass{full, {20, 5, "x", fsm.Failed, false}}, 5 * hour, 10 * hour},
		"failed, full": {[]pass{full, {20, 0, "", fsm.Failed, false}}, 10*hour - sinceOverlap, 10 * hour},
		"made up for": {
			[]pass{{10, 5, "", fsm.Failed, false}, {20, 5, "", fsm.Succeeded, false}}, 20*hour - sinceOverlap, 20*hour - sinceOverlap,
		},
		"other filter": {[]pass{full, {20, 0, "y", fsm.Succeeded, false}}, 10*hour - sinceOverlap, 10 * hour},
		"same filter":  {[]pass{full, {20, 0, "x", fsm.Succeeded, false}}, 20*hour - sinceOverlap, 20*hour - sinceOverlap},
		"failed, then another filter": {
			[]pass{{10, 5, "x", fsm.Failed, false}, {20, 5, "y", fsm.Succeeded, false}}, 5 * hour, 10 * hour,
		},
		"a time of its own": {[]pass{full, {20, 15, "", fsm.Succeeded, true}}, 10*hour - sinceOverlap, 10 * hour},
	} {
		h := &history{}
		for i, p := range c.passes {
			h.Last = passRecord{uint64(i + 1), p.began * hour, p.selection, p.since * hour, p.since != 0 && !p.absolute}
			h.add(&fsm.Job{Pass: h.Last.Pass, State: p.state}, &fsm.Spec{})
		}
		if modified, arrived := h.reach("x", 0); modified != c.modified || arrived != c.arrived {
			t.Errorf("%s: reach = %v, %v; want %v, %v", name,
				time.Duration(modified), time.Duration(arrived), time.Duration(c.modified), time.Duration(c.arrived))
		}
	}
}

func TestReachIncludesObjectsThatWereTooYoung(t *testing.T) {
	const hour = int64(time.Hour)
	h := &history{}
	for i := range int64(2) {
		h.Last = passRecord{Pass: uint64(i + 1), Began: (10 + i) * hour, Selection: "aged", Since: hour, Relative: true}
		h.add(&fsm.Job{Pass: h.Last.Pass, State: fsm.Succeeded}, &fsm.Spec{Filter: fsm.FilterSpec{MinAge: fsm.Age{Nanos: 3 * hour}}})
	}
	if got, _ := h.reach("aged", 3*hour); got != 8*hour-sinceOverlap {
		t.Errorf("reach with the same minimum age = %v, want just under 8h", time.Duration(got))
	}
	if got, _ := h.reach("", 0); got != 7*hour-sinceOverlap {
		t.Errorf("reach without a minimum age = %v, want just under 7h", time.Duration(got))
	}
}

func TestHistoryOfAnOlderRelease(t *testing.T) {
	const started = int64(10 * time.Hour)
	h, err := readHistory(t.TempDir()+"/none", &fsm.Job{Pass: 1, Started: started, State: fsm.Succeeded}, &fsm.Spec{})
	if err != nil {
		t.Fatal(err)
	}
	if modified, arrived := h.reach("", 0); modified != started-sinceOverlap || arrived != started {
		t.Errorf("reach = %d, %d; want %d, %d", modified, arrived, started-sinceOverlap, started)
	}
}
