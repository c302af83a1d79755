package follow

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestKeyIsPendingUntilItIsMoved(t *testing.T) {
	for _, c := range []struct {
		last    record.Record
		pending bool
		class   string
	}{
		{record.Record{Key: "k", Outcome: record.Moved}, false, ""},
		{record.Record{Key: "k", Outcome: record.Unmoved, Class: "changed"}, true, ""},
		{record.Record{Key: "k", Outcome: record.Unmoved, Class: "mismatch"}, true, "mismatch"},
	} {
		q := newQueue()
		q.add(1, &batchLine{Key: []byte("k")})
		e := q.entryOf("", "k")
		e.task = "copy"
		if !q.awaitMove("", &record.Record{Key: "k", Outcome: record.Copied}, fsm.Segment{Name: []byte("move")}) || e.task != "move" {
			t.Fatalf("after the copy, the key has task %q, want the move task", e.task)
		}
		q.applyRecord("", &c.last, 0)
		if pending := len(q.lines()) > 0; pending != c.pending || e.class != c.class {
			t.Errorf("after %+v: pending = %v with class %q, want %v and %q", c.last, pending, e.class, c.pending, c.class)
		}
	}
}

func TestSlowestKeyIsNamedAfterAWhile(t *testing.T) {
	q := newQueue()
	q.entryOf("b", "adopted").task = "task"
	for key, since := range map[string]int64{"later": 2, "lease": 1, "same batch": 1} {
		q.add(1, &batchLine{Bucket: "b", Key: []byte(key), Since: since})
	}
	for now, want := range map[int64]string{int64(slowAfter): "", 2 * int64(slowAfter): "b/lease"} {
		if got := q.slowest(now); got != want {
			t.Errorf("slowest(%d) = %q, want %q", now, got, want)
		}
	}
}

func TestRecreatedKeyFailsOnlyTheSecondTime(t *testing.T) {
	q := newQueue()
	q.add(1, &batchLine{Key: []byte("k")})
	for want := range int64(2) {
		q.entryOf("", "k").task = "delete"
		q.applyRecord("", &record.Record{Key: "k", Outcome: record.Kept, Class: "changed", Reason: "it exists at the source"}, 0)
		if got := q.summary(); got.Keys != 1 || got.Failing != want {
			t.Errorf("summary() = %+v, want one key, and %d failing", got, want)
		}
	}
}

func TestQueueKeepsAChangeToAnOlderVersion(t *testing.T) {
	// w is a write, t a change of tags, and s the start of a task, which either fails (f) or ends (e).
	for steps, want := range map[string]bool{
		"ww": true, "wt": false, "tw": false,
		"wswe": true, "tswe": true, "wstwe": false,
		"wswf": true, "tswf": false, "wstf": false, "wst": false,
	} {
		q := newQueue()
		for i, step := range steps {
			switch step {
			case 's':
				q.entryOf("", "k").task = "task"
			case 'f':
				q.applyRecord("", &record.Record{Key: "k", Outcome: record.Changed}, 0)
			case 'e':
				q.applyRecord("", &record.Record{Key: "k", Outcome: record.Copied}, 0)
			default:
				q.add(1, &batchLine{Key: []byte("k"), Since: int64(i), NewestOnly: step == 'w'})
			}
		}
		if got := q.lines(); len(got) != 1 || got[0].NewestOnly != want {
			t.Errorf("after %s, lines() = %+v, want one with NewestOnly = %t", steps, got, want)
		}
	}
}

func TestReportedKeysIgnoreTheKindOfEvent(t *testing.T) {
	var reported reportedKeys
	reported.add([]change.Change{{Key: "k", NewestOnly: true}})
	if !reported.mayHave(change.Change{Key: "k"}) {
		t.Error("mayHave() = false for a key that was written, want true")
	}
}
