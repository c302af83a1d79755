package follow

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestDeletionWaitsForCopies(t *testing.T) {
	type attempts = []record.Record
	extra := record.Record{Outcome: record.Extra, Reason: record.ReasonToDelete}
	failed := record.Record{Outcome: record.Failed, Class: "permanent"}
	for _, test := range []struct {
		name, key string
		later     time.Duration
		attempts  attempts
		waits     bool
	}{
		{"older change", "new", -time.Minute, nil, true},
		{"second event of a rename", "new", time.Millisecond, nil, true},
		{"younger change", "new", time.Minute, nil, false},
		{"copied", "new", 0, attempts{failed, {Outcome: record.Copied}}, false},
		{"failing", "d/older", time.Minute, attempts{failed}, true},
		{"hot", "new", 0, attempts{{Outcome: record.Changed}}, false},
		{"blocked", "new", 0, attempts{{Outcome: record.Failed, Class: fsm.BlockedClass}}, false},
		{"failing below the deleted key", "d/old/x", 0, attempts{failed}, false},
		{"failing above the deleted key", "d", 0, attempts{failed}, false},
		{"failing with a shorter name", "d/ol", 0, attempts{failed}, true},
		{"failing deletion", "new", 0, attempts{extra, failed}, false},
	} {
		q := newQueue()
		change := func(key string, later time.Duration, results ...record.Record) {
			q.add(1, &batchLine{Key: []byte(key), Since: int64(time.Hour + later)})
			for _, r := range results {
				r.Key, q.entryOf("", key).task = key, "task"
				q.applyRecord("", &r, 0)
			}
		}
		change("d/old", 0, extra)
		change(test.key, test.later, test.attempts...)
		if waits := len(q.safeDeletions("", []*entry{q.entryOf("", "d/old")})) == 0; waits != test.waits {
			t.Errorf("%s: the deletion waits = %v, want %v", test.name, waits, test.waits)
		}
	}
}

func TestDeletionsOfAPassAreNotCountedAgain(t *testing.T) {
	d := &dispatcher{
		jobEnv: &jobEnv{Config: &Config{Clock: &manualClock{}}}, queue: newQueue(), passDeletions: map[string]deletionProgress{},
	}
	d.queue.add(1, &batchLine{Key: []byte("k")})
	for _, step := range []struct {
		name    string
		owner   fsm.Job
		lookups bool // whether a task has just found the key only at the destination
		held    int64
	}{
		{"before the pass deletes", fsm.Job{State: fsm.Failed}, true, 1},
		{"while it deletes", fsm.Job{State: fsm.Running, Deleting: 1}, false, 0},
		{"after it has deleted", fsm.Job{State: fsm.Waiting, Deleting: 1, Counts: fsm.Counts{Deleted: 1}}, false, 0},
		{"if it has left the key", fsm.Job{State: fsm.Waiting, Deleting: 1, Counts: fsm.Counts{Deleted: 1}}, true, 1},
	} {
		if step.lookups {
			d.queue.entryOf("", "k").extra = true
		}
		var blocked blockage // The zero budget allows no deletion.
		err := d.dispatchBucket(t.Context(), "", &target{owner: &step.owner, deletes: true}, &blocked)
		if err != nil || blocked.held != step.held {
			t.Errorf("dispatchBucket() %s = %v with %d held, want %d", step.name, err, blocked.held, step.held)
		}
	}
}
