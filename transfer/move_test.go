package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const moveKey, moveContent = "dir/key", "content"

// moveBench has a source with one object, and runs the move task that the state machine would create.
type moveBench struct {
	*bench
	src, dst *memStore
	task     Task
}

// runMoveTest runs test in simulated time.
func runMoveTest(t *testing.T, name string, test func(*moveBench)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := &moveBench{src: newMemStore(), dst: newMemStore()}
			m.src.now, m.dst.now = time.Now, time.Now
			m.bench = newBench(t, m.src, m.dst)
			m.job.Move = &Move{}
			m.n.Sleep = func(_ context.Context, d time.Duration) error { time.Sleep(d); return nil }
			m.src.set(moveKey, []byte(moveContent))
			test(m)
		})
	})
}

// copy runs a pass, which must not change the source.
func (m *moveBench) copy() {
	m.t.Helper()
	m.again()
	before := m.src.count("delete")
	m.pass()
	if n := m.src.count("delete") - before; n != 0 {
		m.t.Fatalf("the pass deleted %d source objects before their records were committed", n)
	}
	data, err := record.Encode(m.records)
	if err != nil {
		m.t.Fatal(err)
	}
	name, _ := m.n.Spool.Put(m.t.Context(), data)
	lines := int64(len(m.records))
	m.task = Task{ID: 900, Kind: List, Move: true, Segment: Segment{Name: name, Lines: lines}, EndLine: lines}
}

// move runs the move task, and returns the last record of moveKey.
func (m *moveBench) move() record.Record {
	m.t.Helper()
	if done, err := m.one(&m.task); err != nil || !done {
		m.t.Fatalf("Run() = done %v, error %v, want a finished task", done, err)
	}
	slices.Reverse(m.records)
	return m.record(moveKey)
}

func (m *moveBench) wantMoved() record.Record {
	m.t.Helper()
	r := m.move()
	if r.Outcome != record.Moved || m.totals.Moved == 0 || m.totals.Unmoved != 0 || m.src.data(moveKey) != nil {
		m.t.Errorf("outcome %s (%s), source %q, counts %+v, want the object moved", r.Outcome, r.Reason, m.src.data(moveKey), m.totals)
	}
	if got := string(m.dst.data(moveKey)); got != moveContent {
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
	if m.src.data(moveKey) == nil {
		m.t.Error("the source object is gone, want it kept")
	}
}

// onStat calls do before the nth Stat of moveKey in s.
func onStat(s *memStore, nth int, do func()) {
	s.line = func(_ context.Context, op, key string) error {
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
		if r := m.wantMoved(); r.Sent != "md5" || r.Sums["md5"] == "" || m.dst.count("open") != 0 || m.totals.BytesFreed != r.Size {
			m.t.Errorf("record %+v after %d reads, want proof by the stored MD5", r, m.dst.count("open"))
		}
	})
	runMoveTest(t, "by reading back", func(m *moveBench) {
		m.dst.reports, m.dst.etags = false, false
		m.dst.set(moveKey, []byte(moveContent))
		m.job.Compare = "size"
		m.copy()
		if m.wantMoved(); m.dst.count("open") != 1 {
			m.t.Errorf("the copy was read %d times, want 1", m.dst.count("open"))
		}
	})
	runMoveTest(t, "equal size and time", func(m *moveBench) {
		m.dst.reports, m.dst.etags = false, false
		m.dst.set(moveKey, []byte("CONTENT"))
		m.job.Compare = "size"
		m.copy()
		m.wantKept("different content")
	})
	runMoveTest(t, "copy replaced", func(m *moveBench) {
		m.copy()
		m.dst.set(moveKey, []byte("CONTENT"))
		m.wantKept("different content")
	})
	runMoveTest(t, "copy deleted", func(m *moveBench) {
		m.copy()
		m.dst.remove(moveKey)
		m.wantKept("no longer at the destination")
	})
	runMoveTest(t, "copy replaced after the proof", func(m *moveBench) {
		m.copy()
		onStat(m.dst, 2, func() { m.dst.set(moveKey, []byte("CONTENT")) })
		m.wantKept("changed after it was compared")
	})
}

// flushedStore is a destination whose writes are not durable until they are flushed.
type flushedStore struct {
	*memStore
	err error
}

func (s flushedStore) Flush(context.Context, []string) error { return s.err }

func TestMoveFlushesAnExistingCopy(t *testing.T) {
	runMoveTest(t, "flush fails", func(m *moveBench) {
		m.dst.set(moveKey, []byte(moveContent))
		m.job.Destination = flushedStore{m.dst, memErr("flush", "", store.Permanent, "I/O error")}
		m.copy()
		m.wantKept("I/O error")
	})
}

// lateTags is a store whose objects have a tag once added is set.
type lateTags struct {
	*memStore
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
		m.src.set(moveKey, []byte(moveContent), func(o *store.Object) { o.Features = store.FeatureLegalHold })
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
		m.src.set(moveKey, []byte(moveContent), withOwner, func(o *store.Object) { o.Meta.ContentType = "text/html" })
		m.dst.set(moveKey, []byte(moveContent))
		m.copy()
		m.wantKept("the copy lacks: header, metadata")
	})
	runMoveTest(t, "metadata added after the copy", func(m *moveBench) {
		m.copy()
		m.src.set(moveKey, []byte(moveContent), withOwner)
		m.wantKept("the copy lacks: metadata")
	})
	runMoveTest(t, "tags added between two attempts", func(m *moveBench) {
		m.src.ab.Tags = true
		source := &lateTags{memStore: m.src}
		m.job.Source = source
		m.copy()
		before(m.src, "delete", func() { source.added.Store(true) })
		m.src.fail(memFault{op: "delete", err: memErr("delete", moveKey, store.Transient, "timeout")})
		m.wantKept("has changed since it was copied")
		m.copy()
		m.wantKept("the copy lacks: tag; accept the loss with --accept-loss tag (move.accept_loss)")
	})
	runMoveTest(t, "tags added during the last checks", func(m *moveBench) {
		m.src.ab.Tags = true
		source := &lateTags{memStore: m.src}
		m.job.Source = source
		m.copy()
		onStat(m.dst, 2, func() { source.added.Store(true) })
		m.wantKept("has changed since it was copied")
	})
	runMoveTest(t, "metadata added within the same version", func(m *moveBench) {
		m.copy()
		at := m.src.listed(moveKey).ModTime
		onStat(m.src, 2, func() { m.src.set(moveKey, []byte(moveContent), withOwner, func(o *store.Object) { o.ModTime = at }) })
		m.wantKept("has changed since it was copied")
	})
	runMoveTest(t, "metadata that arrived", func(m *moveBench) {
		m.src.set(moveKey, []byte(moveContent), withOwner)
		m.copy()
		m.wantMoved()
	})
}

func TestMoveKeepsAChangedSource(t *testing.T) {
	for nth, name := range []string{"before the proof", "after the proof"} {
		runMoveTest(t, name, func(m *moveBench) {
			m.copy()
			onStat(m.src, nth+1, func() { m.src.set(moveKey, []byte("CONTENT")) })
			m.wantKept("has changed since it was copied")
		})
	}
	runMoveTest(t, "before a retry of the deletion", func(m *moveBench) {
		m.copy()
		m.src.fail(memFault{op: "delete", late: true, err: memErr("delete", moveKey, store.Transient, "timeout")})
		onStat(m.src, 3, func() { m.src.set(moveKey, []byte("CONTENT")) })
		m.wantKept("has changed since it was copied")
	})
}

func TestMoveWaitsForTheMinimumAge(t *testing.T) {
	for name, age := range map[string]time.Duration{"young": 20 * time.Second, "old": time.Hour, "from the future": -time.Hour} {
		runMoveTest(t, name, func(m *moveBench) {
			m.src.set(moveKey, []byte(moveContent), func(o *store.Object) { o.ModTime = time.Now().Add(-age) })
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
	*memStore
	store.FileRemover
	open bool
}

func (s busyFiles) HasWriter(string) bool { return s.open }
func (busyFiles) RecoverWhileListing()    {}

func TestMoveDoesNotCopyAnUnfinishedFile(t *testing.T) {
	for _, name := range []string{"open", "growing", "finished"} {
		runMoveTest(t, name, func(m *moveBench) {
			m.job.Source, m.job.Move.MinAge = busyFiles{memStore: m.src, open: name == "open"}, time.Minute
			if name == "growing" {
				time.AfterFunc(59*time.Second, func() { m.src.set(moveKey, []byte("content, continued")) })
			}
			m.copy()
			if copied := m.dst.data(moveKey) != nil; copied != (name == "finished") || copied == (m.totals.Failed == 1) {
				m.t.Errorf("copied = %v with counts %+v, want only a finished file copied, and the others failed", copied, m.totals)
			}
		})
	}
}

func TestMoveNeedsTwoObjects(t *testing.T) {
	runMoveTest(t, "two names of one server", func(m *moveBench) {
		m.job.Destination = struct{ *memStore }{m.src}
		m.copy()
		m.wantKept("under another name")
	})
}

// subtree is a source that shows the keys of a store below a prefix.
type subtree struct {
	*memStore
	whole  *memStore
	prefix string
}

// Stat also finds the objects that were written to the whole store.
func (s subtree) Stat(ctx context.Context, key string) (store.Object, error) {
	if store.IsTemporary(key) {
		return s.whole.Stat(ctx, s.prefix+key)
	}
	return s.memStore.Stat(ctx, key)
}

func TestMoveDoesNotCopyIntoItsSource(t *testing.T) {
	for name, place := range map[string]string{"second server name": "bucket/dir/", "link behind a gateway": "other/"} {
		runMoveTest(t, name, func(m *moveBench) {
			// The source is dir/ of the destination, so the copy of dir/key would overwrite its object "key".
			m.src.place, m.job.Source = place, subtree{m.src, m.dst, "dir/"}
			m.dst.set("dir/"+moveKey, []byte(moveContent))
			m.dst.set(moveKey, []byte("unread"))
			m.copy()
			if got, r := string(m.dst.data(moveKey)), m.record(moveKey); got != "unread" || !strings.Contains(r.Reason, "overlap") {
				m.t.Errorf("the other source object has %q and the record is %+v, want it unchanged, and a failure", got, r)
			}
		})
	}
}

func TestMoveSurvivesInterruptions(t *testing.T) {
	runMoveTest(t, "lost response", func(m *moveBench) {
		m.copy()
		m.src.fail(memFault{op: "delete", late: true, err: memErr("delete", moveKey, store.Transient, "timeout")})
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
	runMoveTest(t, "lease lost", func(m *moveBench) {
		m.copy()
		onStat(m.src, 2, func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.fence = ErrFenced
		})
		if _, err := m.one(&m.task); !errors.Is(err, ErrFenced) || m.src.data(moveKey) == nil {
			m.t.Errorf("Run() = %v with source %q, want ErrFenced and the object kept", err, m.src.data(moveKey))
		}
	})
	runMoveTest(t, "deletion denied", func(m *moveBench) {
		m.copy()
		m.src.fail(memFault{op: "delete", times: -1, err: memErr("delete", moveKey, store.Auth, "access denied")})
		m.wantKept("access denied")
	})
}

// another returns a move from the store from to the store to, in the same simulated time.
func (m *moveBench) another(from, to *memStore) *moveBench {
	other := &moveBench{src: from, dst: to, bench: newBench(m.t, from, to)}
	other.job.Move, other.job.Nonce, other.n.Sleep = &Move{}, m.job.Nonce+"01", m.n.Sleep
	return other
}

// before calls do before the first operation op on moveKey in s.
func before(s *memStore, op string, do func()) {
	var done atomic.Bool
	s.line = func(_ context.Context, called, key string) error {
		if called == op && key == moveKey && !done.Swap(true) {
			do()
		}
		return nil
	}
}

func TestMovesInACycleKeepAnObject(t *testing.T) {
	runMoveTest(t, "opposite", func(m *moveBench) {
		back := m.another(m.dst, m.src)
		m.copy()
		back.copy()
		before(m.src, "delete", func() { back.wantKept("another move") })
		m.wantMoved()
		if m.src.data(move.ClaimKey(moveKey)) != nil || m.dst.data(move.ClaimKey(moveKey)) != nil {
			m.t.Error("a claim is left, want none")
		}
	})
	// The second move has the same destination, and must not remove the claim of the first.
	runMoveTest(t, "opposite to two", func(m *moveBench) {
		c := newMemStore()
		c.now = time.Now
		back, second := m.another(m.dst, m.src), m.another(c, m.dst)
		m.copy()
		c.set(moveKey, m.src.data(moveKey))
		second.copy()
		back.copy()
		before(m.src, "delete", func() {
			second.wantKept("another move to the same key")
			back.wantKept("another move")
		})
		m.wantMoved()
	})
	// The second move finds no claim, and its own arrives late and replaces that of the first.
	runMoveTest(t, "opposite to two without conditions", func(m *moveBench) {
		c := newMemStore()
		c.now, m.dst.ab.Conditional = time.Now, false
		back, second := m.another(m.dst, m.src), m.another(c, m.dst)
		m.copy()
		c.set(moveKey, m.src.data(moveKey))
		second.copy()
		back.copy()
		var delayed atomic.Bool
		sent, arrives, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
		m.dst.line = func(_ context.Context, op, key string) error {
			if op == "put" && key == move.ClaimKey(moveKey) && !delayed.Swap(true) {
				close(sent)
				<-arrives
			}
			return nil
		}
		go func() {
			defer close(ended)
			second.wantKept("another move to the same key")
		}()
		<-sent
		before(m.src, "delete", func() {
			close(arrives)
			<-ended
			back.wantKept("another move")
		})
		m.wantMoved()
	})
	// The second move has looked for claims before the first writes one, and ends before the third
	// begins. Only the claim that it holds for the first move stops the third.
	runMoveTest(t, "three", func(m *moveBench) {
		c := newMemStore()
		c.now = time.Now
		second, third := m.another(m.dst, c), m.another(c, m.src)
		m.copy()
		second.copy()
		third.copy()
		checked, resume, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
		before(m.dst, "delete", func() { close(checked); <-resume })
		go func() {
			defer close(ended)
			_, _ = second.one(&second.task)
		}()
		<-checked
		before(m.src, "delete", func() {
			close(resume)
			<-ended
			third.wantKept("another move")
		})
		if r := m.move(); r.Outcome != record.Unmoved || !strings.Contains(r.Reason, "copy disappeared") || c.data(moveKey) == nil {
			m.t.Errorf("outcome %s (%s) and %q in the third store, want a failure and the object", r.Outcome, r.Reason, c.data(moveKey))
		}
	})
}

func TestMoveClaims(t *testing.T) {
	claim := move.ClaimKey(moveKey)
	runMoveTest(t, "of a killed move expire", func(m *moveBench) {
		m.src.set(claim, []byte("job"))
		m.copy()
		m.wantKept("another move")
		time.Sleep(20 * time.Minute)
		m.copy()
		m.wantMoved()
	})
	runMoveTest(t, "delay a pipeline", func(m *moveBench) {
		m.src.set(claim, []byte("job"))
		m.copy()
		time.AfterFunc(time.Second, func() { m.src.remove(claim) })
		m.wantMoved()
	})
	runMoveTest(t, "whose turn is gone are removed after a takeover", func(m *moveBench) {
		m.dst.ab.Conditional = false
		m.copy()
		m.dst.set(claim, []byte(m.job.claimToken()+" expiring=false"))
		m.src.remove(moveKey)
		m.task.Takeover = true
		if m.wantMoved(); m.dst.data(claim) != nil {
			m.t.Error("the claim is left, want it removed")
		}
	})
	runMoveTest(t, "of another job survive a takeover", func(m *moveBench) {
		m.copy()
		m.dst.set(claim, []byte("another job"))
		m.src.remove(moveKey)
		m.task.Takeover = true
		if m.wantMoved(); m.dst.data(claim) == nil {
			m.t.Error("another job's claim is gone, want it kept")
		}
	})
	runMoveTest(t, "on the copy expire too", func(m *moveBench) {
		m.dst.set(claim, []byte("another job"))
		m.copy()
		m.wantKept("another move to the same key")
		time.Sleep(20 * time.Minute)
		m.copy()
		if m.wantMoved(); m.dst.data(claim) != nil {
			m.t.Error("the claim is left, want it removed")
		}
	})
	runMoveTest(t, "are written only if there is none", func(m *moveBench) {
		m.copy()
		m.dst.line = func(_ context.Context, op, key string) error {
			if op == "put" && key == claim {
				m.dst.set(claim, []byte("another job"))
			}
			return nil
		}
		if m.wantKept("another move to the same key"); string(m.dst.data(claim)) != "another job" {
			m.t.Errorf("the claim is %q, want that of the other job", m.dst.data(claim))
		}
	})
	runMoveTest(t, "are not acted on for long", func(m *moveBench) {
		m.copy()
		onStat(m.src, 2, func() { time.Sleep(3 * time.Minute) })
		m.wantKept("took too long")
	})
	runMoveTest(t, "need the permission to delete", func(m *moveBench) {
		m.copy()
		m.dst.fail(memFault{op: "delete", times: -1, err: memErr("delete", "", store.Auth, "access denied")})
		if m.wantKept("temporary objects"); m.dst.data(claim) != nil {
			m.t.Error("a claim is left, want none")
		}
	})
}

// uniqueETags is a store that never repeats an ETag.
type uniqueETags struct{ *memStore }

func (s uniqueETags) DeleteIf(ctx context.Context, key, _ string) error { return s.Delete(ctx, key) }

// expiring is a store whose delete requests expire if works is set.
type expiring struct {
	uniqueETags
	works bool
}

func (s expiring) DeletesExpire(context.Context) (bool, error) { return s.works, nil }
func (s expiring) DeleteExpiring(ctx context.Context, key, _ string) error {
	err := s.Delete(ctx, key)
	if store.ClassOf(err) == store.Transient {
		time.Sleep(store.DeleteLifetime)
	}
	return err
}

func TestMoveKeepsItsClaimWhileADeletionMayArrive(t *testing.T) {
	const forever = -1
	claim := move.ClaimKey(moveKey)
	leave := func(m *moveBench, expires bool) {
		m.dst.set(claim, fmt.Appendf(nil, "%s expiring=%t", m.job.claimToken(), expires))
	}
	inherit := func(m *moveBench) {
		s, ok := m.job.Source.(expiring)
		leave(m, ok && s.works)
	}
	doubts := map[string]func(*moveBench){
		"timeout": func(m *moveBench) {
			m.src.fail(memFault{op: "delete", err: memErr("delete", moveKey, store.Transient, "timeout")})
		},
		"takeover":     func(m *moveBench) { inherit(m); m.src.remove(moveKey); m.task.Takeover = true },
		"earlier pass": inherit,
	}
	for name, c := range map[string]struct {
		source func(*memStore) store.Source
		holds  time.Duration
	}{
		"expiring":       {func(s *memStore) store.Source { return expiring{uniqueETags{s}, true} }, store.DeleteLifetime},
		"ignores expiry": {func(s *memStore) store.Source { return expiring{uniqueETags{s}, false} }, forever},
		"unique ETags":   {func(s *memStore) store.Source { return uniqueETags{s} }, 0},
		"no conditions":  {func(s *memStore) store.Source { return s }, forever},
	} {
		for doubt, cause := range doubts {
			runMoveTest(t, name+", "+doubt, func(m *moveBench) {
				m.job.Source = c.source(m.src)
				m.copy()
				cause(m)
				began, held := time.Now(), time.Duration(forever)
				m.dst.line = func(_ context.Context, op, key string) error {
					if op == "delete" && key == claim {
						held = time.Since(began)
					}
					return nil
				}
				r := m.wantMoved()
				if held < c.holds || held > c.holds+5*time.Second || (held == forever) != (c.holds == forever) {
					m.t.Errorf("the claim was held for %v, want %v (-1ns means that it stays)", held, c.holds)
				}
				if strings.Contains(r.Reason, "temporary object stays") != (c.holds == forever) {
					m.t.Errorf("the reason is %q, want it to mention the claim only if that stays", r.Reason)
				}
			})
		}
		runMoveTest(t, name+", throttled", func(m *moveBench) {
			m.job.Source = c.source(m.src)
			m.copy()
			m.src.fail(memFault{op: "delete", err: &store.Error{Op: "delete", Class: store.Throttled, Code: "SlowDown"}})
			began := time.Now()
			if m.wantMoved(); m.dst.data(claim) != nil || time.Since(began) >= store.DeleteLifetime {
				m.t.Errorf("the claim is %q after %v, want it removed at once", m.dst.data(claim), time.Since(began))
			}
		})
	}
	runMoveTest(t, "the earlier request had no expiry", func(m *moveBench) {
		m.job.Source = expiring{uniqueETags{m.src}, true}
		m.copy()
		leave(m, false)
		m.src.remove(moveKey)
		m.task.Takeover = true
		if m.wantMoved(); m.dst.data(claim) == nil {
			m.t.Error("the claim is gone, want it kept")
		}
	})
	runMoveTest(t, "unique ETags, object kept", func(m *moveBench) {
		m.job.Source = uniqueETags{m.src}
		back := m.another(m.dst, m.src)
		m.copy()
		m.src.fail(memFault{op: "delete", err: memErr("delete", moveKey, store.Transient, "timeout")})
		m.src.fail(memFault{op: "delete", err: memErr("delete", moveKey, store.Auth, "access denied")})
		m.wantKept("access denied")
		back.copy()
		back.wantKept("another move")
	})
}

// bucketWith is a bucket with fixed features.
type bucketWith store.Features

func (b bucketWith) BucketFeatures(context.Context) (store.Features, bool) {
	return store.Features(b), false
}

// undeletableVersions is a destination whose credentials may not list or delete versions.
type undeletableVersions struct {
	*memStore
	store.VersionRemover
}

func (undeletableVersions) AtVersion(string, string) store.Source { return nil }
func (undeletableVersions) VersionState(context.Context) (store.VersionState, error) {
	return store.VersionState{Enabled: true}, nil
}

func (undeletableVersions) ListVersions(context.Context, store.VersionQuery) (store.VersionPage, error) {
	return store.VersionPage{}, memErr("list", "", store.Auth, "access denied")
}

func TestMoveToABucketWithVersions(t *testing.T) {
	withCopy := func(m *moveBench, bucket, copied store.Features) {
		m.job.DestinationBucket = bucketWith(bucket)
		m.dst.set(moveKey, []byte(moveContent), func(o *store.Object) { o.Features = copied })
		m.copy()
	}
	runMoveTest(t, "opposite move", func(m *moveBench) {
		back := m.another(m.dst, m.src)
		withCopy(m, store.FeatureVersions, store.FeatureVersions)
		back.copy()
		before(m.src, "delete", func() { back.wantKept("another move") })
		m.wantMoved()
	})
	runMoveTest(t, "versions cannot be deleted", func(m *moveBench) {
		m.job.Destination = undeletableVersions{memStore: m.dst}
		withCopy(m, store.FeatureVersions, store.FeatureVersions)
		m.wantKept("delete their versions")
	})
	runMoveTest(t, "locked copy", func(m *moveBench) {
		withCopy(m, store.FeatureRetention, store.FeatureRetention)
		if m.wantMoved(); m.dst.count("put") != 0 {
			m.t.Errorf("the move wrote %d objects that might be locked, want none", m.dst.count("put"))
		}
	})
	runMoveTest(t, "unprotected copy", func(m *moveBench) {
		withCopy(m, store.FeatureRetention, 0)
		m.wantKept("no lock")
	})
}

func TestMoveToAFileKeepsOnlyUnusualTypes(t *testing.T) {
	for kind, moved := range map[string]bool{
		"text/plain": true, "text/plain; charset=UTF-8": true, "binary/octet-stream": true,
		"text/plain; charset=gbk": false, "text/html": false,
	} {
		runMoveTest(t, kind, func(m *moveBench) {
			m.dst.ab = newMemDisk().ab
			m.src.set(moveKey, []byte(moveContent), func(o *store.Object) { o.Meta.ContentType = kind })
			m.copy()
			if moved {
				m.wantMoved()
			} else {
				m.wantKept("the copy lacks: header")
			}
		})
	}
	runMoveTest(t, "another header", func(m *moveBench) {
		m.dst.ab = newMemDisk().ab
		m.src.set(moveKey, []byte(moveContent), func(o *store.Object) {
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
		if m.move(); m.src.count("delete") != 0 {
			m.t.Error("the task deleted an object, want none")
		}
	})
}

func TestMoveRemovesOnlyEmptyMarkers(t *testing.T) {
	for name, other := range map[string]bool{"emptied": false, "has an excluded key": true} {
		runMoveTest(t, name, func(m *moveBench) {
			m.src.set("dir/", nil)
			if other {
				m.src.set("dir/other", nil)
			}
			m.job.Move.PruneDirs, m.job.Filter.Exclude = true, []string{"dir/other"}
			m.copy()
			m.wantMoved()
			if kept := m.src.data("dir/") != nil; kept != other {
				m.t.Errorf("the marker exists = %v, want %v", kept, other)
			}
		})
	}
}
