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
