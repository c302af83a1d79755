package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const moveKey, moveContent = "dir/key", "content"

// moveBench has a source with one object, and runs the move task that the state machine would create.
type moveBench struct {
	*bench
	src, dst *memstore.Store
	task     Task
}

// runMoveTest runs test in simulated time.
func runMoveTest(t *testing.T, name string, test func(*moveBench)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := &moveBench{src: memstore.New(), dst: memstore.New()}
			m.src.Now, m.dst.Now = time.Now, time.Now
			m.bench = newBench(t, m.src, m.dst)
			m.job.Move = moveBetween(m.src, m.dst)
			m.n.Sleep = func(_ context.Context, d time.Duration) error { time.Sleep(d); return nil }
			m.src.Set(moveKey, []byte(moveContent))
			test(m)
		})
	})
}

// copy runs a pass, which must not change the source.
func (m *moveBench) copy() {
	m.t.Helper()
	m.again()
	before := m.src.Count("delete")
	m.pass()
	if n := m.src.Count("delete") - before; n != 0 {
		m.t.Fatalf("the pass deleted %d source objects before their records were committed", n)
	}
	m.task = m.taskOver(m.records)
	m.task.Unanswered = m.unanswered
}

// taskOver returns a move task for the given records.
func (m *moveBench) taskOver(records []record.Record) Task {
	data, err := record.Encode(records)
	if err != nil {
		m.t.Fatal(err)
	}
	name, _ := m.n.Spool.Put(m.t.Context(), data)
	lines := int64(len(records))
	return Task{ID: 900, Kind: List, Move: true, Segment: Segment{Name: name, Lines: lines}, EndLine: lines}
}

// move runs the move task, and returns the last record of moveKey.
func (m *moveBench) move() record.Record {
	m.t.Helper()
	if done, err := m.one(&m.task); err != nil || !done {
		m.t.Fatalf("Run() = done %v, error %v, want a finished task", done, err)
	}
	m.job.Move.Close()
	slices.Reverse(m.records)
	return m.record(moveKey)
}

func (m *moveBench) wantMoved() record.Record {
	m.t.Helper()
	r := m.move()
	if r.Outcome != record.Moved || m.totals.Moved == 0 || m.totals.Unmoved != 0 || m.src.Data(moveKey) != nil {
		m.t.Errorf("outcome %s (%s), source %q, counts %+v, want the object moved", r.Outcome, r.Reason, m.src.Data(moveKey), m.totals)
	}
	if got := string(m.dst.Data(moveKey)); got != moveContent {
		m.t.Errorf("the destination has %q, want %q", got, moveContent)
	}
	return r
}

func (m *moveBench) wantKept(reason string) {
	m.t.Helper()
	r := m.move()
	if r.Outcome != record.Unmoved || !strings.Contains(r.Reason, reason) || m.totals.Unmoved != 1 || m.totals.Moved != 0 {
		m.t.Errorf("outcome %s (%s), counts %+v, want unmoved (%s)", r.Outcome, r.Reason, m.totals, reason)
	}
	if m.src.Data(moveKey) == nil {
		m.t.Error("the source object is gone, want it kept")
	}
}

// findCopy runs a pass that finds an older copy of moveKey, which the move task then has to prove.
func (m *moveBench) findCopy() {
	m.t.Helper()
	m.dst.Set(moveKey, m.src.Data(moveKey), func(o *store.Object) { o.ModTime = o.ModTime.Add(time.Hour) })
	m.copy()
}

// wantTemporary checks the number of temporary objects at the destination.
func (m *moveBench) wantTemporary(want int) {
	m.t.Helper()
	got := slices.DeleteFunc(slices.Collect(maps.Keys(m.dst.Objects)), func(key string) bool { return !store.IsTemporary(key) })
	if len(got) != want {
		m.t.Errorf("the destination has the temporary objects %q, want %d", got, want)
	}
}

// onStat calls do before the nth Stat of moveKey in s.
func onStat(s *memstore.Store, nth int, do func()) {
	s.Line = func(_ context.Context, op, key string) error {
		if op == "stat" && key == moveKey {
			nth--
			if nth == 0 {
				do()
			}
		}
		return nil
	}
}

func TestMoveNeedsProofOfContent(t *testing.T) {
	runMoveTest(t, "by checksum", func(m *moveBench) {
		m.copy()
		if r := m.wantMoved(); r.Sent != "md5" || r.Sums["md5"] == "" || m.dst.Count("open") != 0 || m.totals.BytesFreed != r.Size {
			m.t.Errorf("record %+v after %d reads, want proof by the stored MD5", r, m.dst.Count("open"))
		}
	})
	runMoveTest(t, "by reading back", func(m *moveBench) {
		m.dst.Reports, m.dst.ETags = false, false
		m.dst.Set(moveKey, []byte(moveContent))
		m.job.Compare = "size"
		m.copy()
		if m.wantMoved(); m.dst.Count("open") != 1 {
			m.t.Errorf("the copy was read %d times, want 1", m.dst.Count("open"))
		}
	})
	runMoveTest(t, "equal size and time", func(m *moveBench) {
		m.dst.Reports, m.dst.ETags = false, false
		m.dst.Set(moveKey, []byte("CONTENT"))
		m.job.Compare = "size"
		m.copy()
		m.wantKept("different content")
	})
	runMoveTest(t, "copy replaced", func(m *moveBench) {
		m.copy()
		m.dst.Set(moveKey, []byte("CONTENT"))
		m.wantKept("different content")
	})
	runMoveTest(t, "copy deleted", func(m *moveBench) {
		m.copy()
		m.dst.Remove(moveKey)
		m.wantKept("no longer at the destination; if an application takes the copies, use --handoff")
	})
	runMoveTest(t, "copy replaced after the proof", func(m *moveBench) {
		m.findCopy()
		onStat(m.dst, 2, func() { m.dst.Set(moveKey, []byte("CONTENT")) })
		m.wantKept("different content")
	})
	runMoveTest(t, "a copy that the destination did not verify", func(m *moveBench) {
		m.dst.Reports = false
		// The job reads only its first copy back.
		copyObject(m.t.Context(), m.n.detachedEnv(m.job, &Task{}, m), m.src.Set("first", []byte("first")), nil)
		m.src.Remove("first")
		m.dst.Remove("first")
		m.dst.Fail(memstore.Fault{Op: "put", Key: moveKey, Flip: true})
		m.copy()
		m.wantKept("different content")
	})
	runMoveTest(t, "a read that the source did not verify", func(m *moveBench) {
		m.src.Reports = false
		m.src.Set(moveKey, []byte(moveContent))
		m.src.Fail(memstore.Fault{Op: "open", Key: moveKey, Flip: true})
		m.copy()
		m.wantKept("different content")
	})
}

// flushedStore is a destination whose writes are not durable until they are flushed.
type flushedStore struct {
	*memstore.Store
	err error
}

func (s flushedStore) Flush(context.Context, []string) error { return s.err }

func TestMoveFlushesAnExistingCopy(t *testing.T) {
	runMoveTest(t, "flush fails", func(m *moveBench) {
		m.dst.Set(moveKey, []byte(moveContent))
		m.job.Destination = flushedStore{m.dst, memstore.Error("flush", "", store.Permanent, "I/O error")}
		m.copy()
		m.wantKept("I/O error")
	})
}

// lateTags is a store whose objects have a tag once added is set.
type lateTags struct {
	*memstore.Store
	added atomic.Bool
}

func (s *lateTags) Detail(_ context.Context, _ string, _ store.Details, into *store.Metadata) ([]store.Loss, error) {
	if s.added.Load() {
		into.Tags = map[string]string{"a": "b"}
	}
	return nil, nil
}

func TestMoveKeepsWhatWouldBeLost(t *testing.T) {
	withOwner := func(o *store.Object) { o.Meta.User["owner"] = "ann" }
	runMoveTest(t, "in every pass", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), func(o *store.Object) { o.Features = store.FeatureLegalHold })
		for range 2 { // The second pass skips the object, and its record has no losses.
			m.copy()
			m.wantKept("the copy lacks: legal hold")
		}
		m.job.Move.AcceptLoss = []string{"tag"}
		m.copy()
		m.wantKept("the copy lacks: legal hold")
		m.job.Move.AcceptLoss = []string{"legal hold"}
		m.copy()
		m.wantMoved()
	})
	runMoveTest(t, "another program's copy", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), withOwner, func(o *store.Object) { o.Meta.ContentType = "text/html" })
		m.dst.Set(moveKey, []byte(moveContent))
		m.copy()
		m.wantKept("the copy lacks: header, metadata")
	})
	runMoveTest(t, "metadata added after the copy", func(m *moveBench) {
		m.copy()
		m.src.Set(moveKey, []byte(moveContent), withOwner)
		m.wantKept("the copy lacks: metadata")
	})
	runMoveTest(t, "tags added between two attempts", func(m *moveBench) {
		m.src.Caps.Tags = true
		source := &lateTags{Store: m.src}
		m.job.Source = source
		m.copy()
		before(m.src, "delete", func() { source.added.Store(true) })
		m.src.Fail(memstore.Fault{Op: "delete", Err: memstore.Error("delete", moveKey, store.Transient, "timeout")})
		m.wantKept("the copy lacks: tag; accept the loss with --accept-loss tag (move.accept_loss)")
	})
	runMoveTest(t, "tags added during the last checks", func(m *moveBench) {
		m.src.Caps.Tags = true
		source := &lateTags{Store: m.src}
		m.job.Source = source
		m.findCopy()
		onStat(m.dst, 2, func() { source.added.Store(true) })
		m.wantKept("has changed since it was copied")
	})
	runMoveTest(t, "metadata added within the same version", func(m *moveBench) {
		m.findCopy()
		at := m.src.Listed(moveKey).ModTime
		onStat(m.src, 2, func() { m.src.Set(moveKey, []byte(moveContent), withOwner, func(o *store.Object) { o.ModTime = at }) })
		m.wantKept("has changed since it was copied")
	})
	runMoveTest(t, "metadata that arrived", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), withOwner)
		m.copy()
		m.wantMoved()
	})
}

func TestMoveKeepsAChangedSource(t *testing.T) {
	for nth, name := range []string{"before the proof", "after the proof"} {
		runMoveTest(t, name, func(m *moveBench) {
			m.findCopy()
			onStat(m.src, nth+1, func() { m.src.Set(moveKey, []byte("CONTENT")) })
			m.wantKept("has changed since it was copied")
		})
	}
	runMoveTest(t, "after a new copy", func(m *moveBench) {
		m.copy()
		m.src.Set(moveKey, []byte("CONTENT"))
		m.wantKept("has changed since it was copied")
	})
	runMoveTest(t, "before a retry of the deletion", func(m *moveBench) {
		m.copy()
		m.src.Fail(memstore.Fault{Op: "delete", Late: true, Err: memstore.Error("delete", moveKey, store.Transient, "timeout")})
		onStat(m.src, 2, func() { m.src.Set(moveKey, []byte("CONTENT")) })
		m.wantKept("has changed since it was copied")
	})
}

func TestMoveWaitsForTheMinimumAge(t *testing.T) {
	for name, age := range map[string]time.Duration{"young": 20 * time.Second, "old": time.Hour, "from the future": -time.Hour} {
		runMoveTest(t, name, func(m *moveBench) {
			m.src.Set(moveKey, []byte(moveContent), func(o *store.Object) { o.ModTime = time.Now().Add(-age) })
			m.job.Move.MinAge = time.Minute
			began := time.Now()
			m.copy()
			m.wantMoved()
			if got, want := time.Since(began), max(0, time.Minute-max(0, age)); got != want {
				m.t.Errorf("the object was moved after %v of simulated time, want %v", got, want)
			}
		})
	}
}

// busyFiles is a source whose files may be open for writing.
type busyFiles struct {
	*memstore.Store
	store.FileRemover
	open bool
}

func (s busyFiles) HasWriter(string) bool { return s.open }
func (busyFiles) RecoverWhileListing()    {}

func TestMoveDoesNotCopyAnUnfinishedFile(t *testing.T) {
	for _, name := range []string{"open", "growing", "finished"} {
		runMoveTest(t, name, func(m *moveBench) {
			m.job.Source, m.job.Move.MinAge = busyFiles{Store: m.src, open: name == "open"}, time.Minute
			if name == "growing" {
				time.AfterFunc(59*time.Second, func() { m.src.Set(moveKey, []byte("content, continued")) })
			}
			m.copy()
			if copied := m.dst.Data(moveKey) != nil; copied != (name == "finished") || copied == (m.totals.Failed == 1) {
				m.t.Errorf("copied = %v with counts %+v, want only a finished file copied, and the others failed", copied, m.totals)
			}
		})
	}
}

func TestMoveNeedsTwoObjects(t *testing.T) {
	runMoveTest(t, "two names of one server", func(m *moveBench) {
		m.job.Destination, m.job.Move.Handoff = struct{ *memstore.Store }{m.src}, true // so that it has no marker
		m.copy()
		m.wantKept("overlap under another name")
	})
	runMoveTest(t, "not mistaken for an opposite move", func(m *moveBench) {
		m.job.Destination, m.job.Move = struct{ *memstore.Store }{m.src}, moveBetween(m.src, m.src)
		m.copy()
		m.wantKept("overlap under another name")
	})
	versioned := func(o *store.Object) { o.Features = store.FeatureVersions }
	for _, rule := range []string{"default", "always"} {
		runMoveTest(t, "two names of a bucket with versions, compare "+rule, func(m *moveBench) {
			m.src.Set(moveKey, []byte(moveContent), versioned)
			m.job.Destination, m.job.Move = struct{ *memstore.Store }{m.src}, moveBetween(m.src, m.src)
			m.job.DestinationBucket, m.job.Compare = bucketWith(store.FeatureVersions), rule
			m.copy()
			if m.wantKept("may be the source object under another name"); m.src.Count("delete") != 0 {
				m.t.Errorf("the move made the calls %v, want no deletion", m.src.Calls)
			}
		})
	}
	runMoveTest(t, "two names of one object with versions", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), versioned)
		m.job.Destination, m.job.SingleKey = struct{ *memstore.Store }{m.src}, new(moveKey)
		m.job.Move.From, m.job.Move.To = "bucket/"+moveKey, "bucket/dir/"
		m.job.DestinationBucket, m.job.Compare = bucketWith(store.FeatureVersions), "always"
		m.copy()
		m.wantKept("may be the source object under another name")
	})
	runMoveTest(t, "a replica, and the remedy", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), versioned)
		m.dst.Set(moveKey, []byte(moveContent), versioned)
		m.job.DestinationBucket, m.job.Move = bucketWith(store.FeatureVersions), moveBetween(m.src, m.src)
		time.Sleep(time.Minute)
		m.copy()
		m.wantKept("--compare always")
		m.job.Compare = "always"
		m.copy()
		m.wantMoved()
	})
	runMoveTest(t, "no probe that would stay", func(m *moveBench) {
		m.dst.Set(moveKey, []byte(moveContent))
		m.dst.Fail(memstore.Fault{Op: "delete", Times: -1, Err: memstore.Error("delete", "", store.Auth, "access denied")})
		m.copy()
		m.wantKept("may be the source object under another name")
		m.wantTemporary(0)
	})
	runMoveTest(t, "no probe for a new copy", func(m *moveBench) {
		m.dst.Fail(memstore.Fault{Op: "delete", Times: -1, Err: memstore.Error("delete", "", store.Auth, "access denied")})
		m.copy()
		m.wantMoved()
		m.wantTemporary(0)
	})
}

// subtree is a source that shows the keys of a store below a prefix.
type subtree struct {
	*memstore.Store
	whole  *memstore.Store
	prefix string
}

// Stat also finds the objects that were written to the whole store.
func (s subtree) Stat(ctx context.Context, key string) (store.Object, error) {
	if store.IsTemporary(key) || key != moveKey {
		return s.whole.Stat(ctx, s.prefix+key)
	}
	return s.Store.Stat(ctx, key)
}

func TestMoveDoesNotCopyIntoItsSource(t *testing.T) {
	for name, place := range map[string]string{"second server name": "bucket/dir/", "link behind a gateway": "other/"} {
		runMoveTest(t, name, func(m *moveBench) {
			// The source is dir/ of the destination, so the copy of dir/key would overwrite its object "key".
			m.src.Location, m.job.Source = place, subtree{m.src, m.dst, "dir/"}
			m.dst.Set("dir/"+moveKey, []byte(moveContent))
			m.dst.Set(moveKey, []byte("unread"))
			m.copy()
			if got, r := string(m.dst.Data(moveKey)), m.record(moveKey); got != "unread" || !strings.Contains(r.Reason, "overlap") {
				m.t.Errorf("the other source object has %q and the record is %+v, want it unchanged, and a failure", got, r)
			}
		})
	}
}

func TestMoveSurvivesInterruptions(t *testing.T) {
	runMoveTest(t, "lost response", func(m *moveBench) {
		m.copy()
		m.src.Fail(memstore.Fault{Op: "delete", Late: true, Err: memstore.Error("delete", moveKey, store.Transient, "timeout")})
		m.wantMoved()
	})
	runMoveTest(t, "killed before the advance", func(m *moveBench) {
		m.copy()
		m.refuse = 1
		if _, err := m.one(&m.task); !errors.Is(err, errRefused) {
			m.t.Fatalf("Run() = %v, want %v", err, errRefused)
		}
		m.task.Takeover = true
		if r := m.wantMoved(); m.totals.Moved != 1 || r.Sums["md5"] == "" {
			m.t.Errorf("counts %+v and record %+v, want one moved object with its checksum", m.totals, r)
		}
	})
	for name, killed := range map[string]bool{"name reused after a kill": true, "takeover of an object that stays": false} {
		runMoveTest(t, name, func(m *moveBench) {
			m.copy()
			if killed {
				m.src.Set(moveKey, []byte("a new object"))
			} else {
				m.src.Fail(memstore.Fault{Op: "delete", Times: -1, Err: memstore.Error("delete", moveKey, store.Auth, "access denied")})
			}
			m.task.Takeover = true
			m.wantKept("")
			if r := m.record(moveKey); (r.How == record.HowOnlyCopy) != killed || r.Size != int64(len(moveContent)) {
				m.t.Errorf("record = %+v, want the size of the copy, and only copy = %v", r, killed)
			}
		})
	}
	runMoveTest(t, "lease lost", func(m *moveBench) {
		m.copy()
		onStat(m.src, 1, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.fence = ErrFenced
		})
		if _, err := m.one(&m.task); !errors.Is(err, ErrFenced) || m.src.Data(moveKey) == nil {
			m.t.Errorf("Run() = %v with source %q, want ErrFenced and the object kept", err, m.src.Data(moveKey))
		}
	})
	runMoveTest(t, "deletion denied", func(m *moveBench) {
		m.copy()
		m.src.Fail(memstore.Fault{Op: "delete", Times: -1, Err: memstore.Error("delete", moveKey, store.Auth, "access denied")})
		m.wantKept("access denied")
	})
}

func moveBetween(from, to *memstore.Store) *Move {
	return &Move{MoveOptions: MoveOptions{From: fmt.Sprintf("%p", from), To: fmt.Sprintf("%p", to)}}
}

// another returns a move from the store from to the store to, in the same simulated time.
func (m *moveBench) another(from, to *memstore.Store) *moveBench {
	other := &moveBench{src: from, dst: to, bench: newBench(m.t, from, to)}
	other.job.Move, other.job.Nonce, other.n.Sleep = moveBetween(from, to), m.job.Nonce+"01", m.n.Sleep
	return other
}

// before calls do before the first operation op on moveKey in s.
func before(s *memstore.Store, op string, do func()) {
	var done atomic.Bool
	s.Line = func(_ context.Context, called, key string) error {
		if called == op && key == moveKey && !done.Swap(true) {
			do()
		}
		return nil
	}
}

func TestOppositeMovesKeepAnObject(t *testing.T) {
	opposite := func(m *moveBench) *moveBench {
		back := m.another(m.dst, m.src)
		m.copy()
		back.copy()
		return back
	}
	runMoveTest(t, "at the same time", func(m *moveBench) {
		back := opposite(m)
		before(m.src, "delete", func() { back.wantKept("opposite direction") })
		m.wantMoved()
		m.wantTemporary(0)
		back.wantTemporary(0)
	})
	runMoveTest(t, "after a kill", func(m *moveBench) {
		back := opposite(m)
		if _, err := m.one(&m.task); err != nil { // The job is not closed.
			m.t.Fatal(err)
		}
		back.copy()
		back.wantKept("opposite direction")
		time.Sleep(20 * time.Minute)
		back.copy()
		back.wantMoved()
	})
	runMoveTest(t, "a chain is no opposite", func(m *moveBench) {
		next := m.another(m.dst, memstore.New())
		m.copy()
		if _, err := m.one(&m.task); err != nil {
			m.t.Fatal(err)
		}
		next.copy()
		next.wantMoved()
	})
}

func TestTwoRunsOfAMoveFinish(t *testing.T) {
	runMoveTest(t, "both delete", func(m *moveBench) {
		other := m.another(m.src, m.dst)
		m.copy()
		other.copy()
		before(m.src, "delete", func() { other.wantMoved() })
		m.wantMoved()
		m.wantTemporary(0)
	})
	runMoveTest(t, "a slow upload meets a later version", func(m *moveBench) {
		other := m.another(m.src, m.dst)
		m.src.Set(moveKey, []byte("an older version"))
		before(m.dst, "put", func() {
			m.src.Set(moveKey, []byte(moveContent))
			other.copy()
			other.wantMoved()
		})
		m.pass()
		if got := string(m.dst.Data(moveKey)); got != moveContent || m.totals.Failed != 0 {
			m.t.Errorf("the destination has %q after the counts %+v, want %q and no failure", got, m.totals, moveContent)
		}
	})
}

func TestMoveSharesItsRequests(t *testing.T) {
	runMoveTest(t, "new copies", func(m *moveBench) {
		const n = 200
		for i := 1; i < n; i++ {
			m.src.Set(fmt.Sprintf("dir%03d/key", i), []byte(moveContent))
		}
		m.copy()
		clear(m.src.Calls)
		clear(m.dst.Calls)
		m.wantMoved()
		total := 0
		for _, calls := range m.dst.Calls {
			total += calls
		}
		if m.src.Count("stat") > n+1 || m.src.Count("open") > 0 || m.totals.Moved != n || total > 5 || m.dst.Count("put") != 1 {
			m.t.Errorf("moving %d objects took the calls %v and %v, want a Stat and a deletion for each, a listing and one marker",
				m.totals.Moved, m.src.Calls, m.dst.Calls)
		}
	})
	runMoveTest(t, "an old listing confirms nothing", func(m *moveBench) {
		for i := range 50 {
			m.src.Set(fmt.Sprintf("dir/later%02d", i), []byte(moveContent))
		}
		m.copy()
		m.src.Fail(memstore.Fault{Op: "delete", Key: moveKey, Err: &store.Error{Op: "delete", Class: store.Throttled, RetryAfter: 15 * time.Second}})
		before(m.src, "delete", func() { m.dst.Remove(moveKey) })
		if r := m.move(); r.Outcome != record.Unmoved || m.src.Data(moveKey) == nil {
			m.t.Errorf("outcome %s (%s), want the object kept", r.Outcome, r.Reason)
		}
	})
}

func TestHandoff(t *testing.T) {
	run := func(name string, test func(*moveBench)) {
		runMoveTest(t, name, func(m *moveBench) {
			m.job.Move.Handoff = true
			m.dst.Fail(memstore.Fault{Op: "put", Key: moveKey, Lose: true})
			test(m)
		})
	}
	wantDelivered := func(m *moveBench) {
		m.t.Helper()
		if r := m.move(); r.Outcome != record.Moved || r.Sums["md5"] == "" || m.src.Data(moveKey) != nil || m.dst.Count("put") != 1 {
			m.t.Errorf("record %+v after %d writes, want the object moved with one", r, m.dst.Count("put"))
		}
	}
	run("taken at once", func(m *moveBench) {
		m.copy()
		wantDelivered(m)
	})
	run("with an accepted loss of tags", func(m *moveBench) {
		source := &lateTags{Store: m.src}
		source.added.Store(true)
		m.src.Caps.Tags, m.job.Source, m.job.Move.AcceptLoss = true, source, []string{"tag"}
		m.copy()
		wantDelivered(m)
	})
	run("with another loss", func(m *moveBench) {
		m.src.Set(moveKey, []byte(moveContent), func(o *store.Object) { o.Features = store.FeatureLegalHold })
		m.copy()
		m.wantKept("the copy lacks: legal hold")
	})
	run("metadata added since", func(m *moveBench) {
		m.copy()
		m.src.Set(moveKey, []byte(moveContent), func(o *store.Object) { o.Meta.User["owner"] = "ann" })
		m.wantKept("has changed since it was copied")
	})
	run("an unverified write", func(m *moveBench) {
		m.dst.Reports = false
		if m.copy(); m.totals.Failed != 1 {
			m.t.Errorf("counts %+v, want a failure", m.totals)
		}
	})
	for name, taken := range map[string]bool{"a drop box": false, "a name that is taken in a drop box": true} {
		runMoveTest(t, name, func(m *moveBench) {
			if taken {
				m.dst.Set(moveKey, []byte("an earlier delivery"))
				time.Sleep(time.Minute)
			}
			m.job.Move.Handoff, m.job.Destination = true, &compatible{Store: m.dst}
			for _, op := range []string{"stat", "open"} {
				m.dst.Fail(memstore.Fault{Op: op, Times: -1, Err: denied(m.t.Context(), op)})
			}
			m.copy()
			m.wantMoved()
		})
	}
	run("suggested", func(m *moveBench) {
		m.job.Move.Handoff = false
		if m.copy(); !strings.Contains(m.record(moveKey).Reason, "--handoff") {
			m.t.Errorf("record %+v, want a failure that suggests --handoff", m.record(moveKey))
		}
	})
}

// bucketWith is a bucket with fixed features.
type bucketWith store.Features

func (b bucketWith) BucketFeatures(context.Context) (store.Features, bool) {
	return store.Features(b), false
}

func TestMoveLeavesNothingInABucketWithVersions(t *testing.T) {
	for name, bucket := range map[string]store.Features{"versions": store.FeatureVersions, "locks": store.FeatureRetention} {
		runMoveTest(t, name, func(m *moveBench) {
			m.job.DestinationBucket = bucketWith(bucket)
			m.dst.Set(moveKey, []byte(moveContent), func(o *store.Object) { o.Features = store.FeatureVersions })
			m.copy()
			if m.wantMoved(); m.dst.Count("put")+m.dst.Count("delete") != 0 {
				m.t.Errorf("the move made the calls %v, want no write", m.dst.Calls)
			}
		})
	}
}

func TestMoveToAFileKeepsOnlyUnusualTypes(t *testing.T) {
	for kind, moved := range map[string]bool{
		"text/plain": true, "text/plain; charset=UTF-8": true, "binary/octet-stream": true,
		"text/plain; charset=gbk": false, "text/html": false,
	} {
		runMoveTest(t, kind, func(m *moveBench) {
			m.dst.Caps = memstore.NewDisk().Caps
			m.src.Set(moveKey, []byte(moveContent), func(o *store.Object) { o.Meta.ContentType = kind })
			m.copy()
			if moved {
				m.wantMoved()
			} else {
				m.wantKept("the copy lacks: header")
			}
		})
	}
	runMoveTest(t, "another header", func(m *moveBench) {
		m.dst.Caps = memstore.NewDisk().Caps
		m.src.Set(moveKey, []byte(moveContent), func(o *store.Object) {
			o.Meta.ContentType, o.Meta.CacheControl = "text/plain", "no-cache"
		})
		m.copy()
		m.wantKept("the copy lacks: header")
	})
}

func TestMoveObeysEdits(t *testing.T) {
	runMoveTest(t, "filter", func(m *moveBench) {
		m.copy()
		m.job.Filter.Exclude = []string{"**"}
		m.wantKept("exclude")
	})
	for name, change := range map[string]func(*filter.Filter){
		"minimum size":       func(f *filter.Filter) { f.MinSize = 100 },
		"minimum age":        func(f *filter.Filter) { f.MinAge.At = time.Now().Add(-time.Hour) },
		"maximum age":        func(f *filter.Filter) { f.MaxAge.At = time.Now().Add(time.Hour) },
		"not modified since": func(f *filter.Filter) { f.Since = time.Now().Add(time.Hour) },
		"modified after":     func(f *filter.Filter) { f.Until = time.Now().Add(-time.Hour) },
	} {
		runMoveTest(t, name, func(m *moveBench) {
			m.copy()
			change(m.job.Filter)
			m.wantKept(name)
		})
	}
	runMoveTest(t, "permission", func(m *moveBench) {
		m.copy()
		m.job.Move.Forbids = func(string) string { return "not allowed" }
		m.wantKept("not allowed")
	})
	runMoveTest(t, "no longer a move", func(m *moveBench) {
		m.copy()
		m.job.Move = nil
		if m.move(); m.src.Count("delete") != 0 {
			m.t.Error("the task deleted an object, want none")
		}
	})
}

func TestMoveRemovesOnlyEmptyMarkers(t *testing.T) {
	markers := []string{"", "dir/", "dir/empty/", "dir/empty/too/"}
	for name, want := range map[string]Counts{"emptied": {Moved: 5}, "has an excluded key": {Moved: 3, Stayed: 2}} {
		runMoveTest(t, name, func(m *moveBench) {
			for _, key := range markers {
				m.src.Set(key, nil, func(o *store.Object) { o.Kind = store.KindDir })
			}
			m.dst.Set("", nil, func(o *store.Object) { o.Kind = store.KindDir })
			if want.Stayed > 0 {
				m.src.Set("dir/other", nil)
			}
			m.job.Filter.Exclude = []string{"dir/other"}
			m.copy()
			folders := m.taskOver(slices.DeleteFunc(slices.Clone(m.records), func(r record.Record) bool { return !r.IsFolder() }))
			m.task.SkipsFolders = true
			m.wantMoved()
			m.task = folders
			m.move()
			if got := m.totals; got.Moved != want.Moved || got.Stayed != want.Stayed || got.Unmoved != 0 ||
				int64(len(m.src.Objects)) != want.Stayed*3/2 {
				m.t.Errorf("counts %+v leave the keys %q, want %+v", got, slices.Collect(maps.Keys(m.src.Objects)), want)
			}
		})
	}
}
