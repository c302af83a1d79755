package scheduler

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const watchedKeys = 48

// watchedStores models the two stores of the watching job "w", the source's events, and an engine
// that fails the test if two tasks work on one key.
type watchedStores struct {
	*rig
	nodes []*node

	mu       sync.Mutex
	src, dst map[string]int // versions by key
	version  int
	working  map[string]transfer.Lease
	failing  map[string]bool
	streams  map[change.Sink]context.CancelFunc
	kind     string // what a subscription reports; "" means that there are no events
	stalled  bool   // the subscriptions deliver nothing, without failing

	written      map[string]time.Time // when each source object was written, by the source's clock
	keepsRecords bool                 // passes store records, which tell copied keys from equal ones

	filtered map[string]bool // source objects that a filter rejects, and whose copies are deleted
	unlisted map[string]bool // source objects in a directory that the job does not list
}

// watchedBubble runs a test with a watching job and two nodes.
func watchedBubble(t *testing.T, kind string, deletes fsm.DeleteLimits, test func(*testing.T, *watchedStores)) {
	t.Helper()
	bubble(t, func(t *testing.T, r *rig) {
		w := &watchedStores{
			rig: r, kind: kind, src: map[string]int{}, dst: map[string]int{}, working: map[string]transfer.Lease{},
			failing: map[string]bool{}, streams: map[change.Sink]context.CancelFunc{}, written: map[string]time.Time{},
			filtered: map[string]bool{}, unlisted: map[string]bool{},
		}
		for i := range watchedKeys {
			w.put(i)
		}
		r.watch = w.subscribe
		limits := fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}, Delete: deletes}
		r.must(fsm.SubmitJob{ID: "w", Nonce: nonceOf("w"), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`), Limits: limits})
		w.nodes = []*node{r.node("a", 4, w), r.node("b", 4, w)}
		defer func() {
			for _, n := range w.nodes {
				n.end(t)
			}
		}()
		test(t, w)
	})
}

func (w *watchedStores) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *watchedStores) put(i int) { w.mutate(i, w.write) }

// putSilently is like put, but sends no event.
func (w *watchedStores) putSilently(i int) { w.locked(func() { w.write(string(key(i))) }) }

// replicate is like putSilently, but the object has the time of a write long ago.
func (w *watchedStores) replicate(i int) {
	w.locked(func() {
		w.write(string(key(i)))
		w.written[string(key(i))] = time.Now().AddDate(0, -1, 0)
	})
}

// removeSilently is like remove, but sends no event.
func (w *watchedStores) removeSilently(i int) { w.locked(func() { delete(w.src, string(key(i))) }) }

// write replaces a source object. The caller must hold mu.
func (w *watchedStores) write(k string) {
	w.version++
	w.src[k], w.written[k] = w.version, time.Now().Add(time.Minute) // The nodes measure that offset.
}

func (w *watchedStores) eachStream(f func(change.Sink)) {
	var sinks []change.Sink
	w.locked(func() { sinks = slices.Collect(maps.Keys(w.streams)) })
	for _, sink := range sinks {
		f(sink)
	}
}

func (w *watchedStores) remove(i int) { w.mutate(i, func(k string) { delete(w.src, k) }) }

func (w *watchedStores) mutate(i int, f func(key string)) {
	var sinks []change.Sink
	w.locked(func() {
		f(string(key(i)))
		if !w.stalled {
			sinks = slices.Collect(maps.Keys(w.streams))
		}
	})
	for _, sink := range sinks {
		_ = sink.Add(w.t.Context(), change.Change{Key: string(key(i))})
	}
}

func (w *watchedStores) cutStreams() {
	w.locked(func() {
		for _, cancel := range w.streams {
			cancel()
		}
		clear(w.streams)
	})
}

func (w *watchedStores) subscribe(ctx context.Context, _ *fsm.Job, sink change.Sink) error {
	if w.kind == "" {
		sink.Unavailable("no events")
		<-ctx.Done()
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	tick.Sleep(ctx, time.Second)
	w.locked(func() { w.streams[sink] = cancel })
	defer w.locked(func() { delete(w.streams, sink) })
	sink.Subscribed(w.kind, "")
	for tick.Sleep(ctx, time.Second) {
		w.locked(func() {
			if !w.stalled {
				sink.CaughtUp()
			}
		})
	}
	return errors.New("the stream was cut")
}

// differing returns the keys whose versions differ.
func (w *watchedStores) differing() (keys []int) {
	w.locked(func() {
		for i := range watchedKeys {
			if k := key(i); w.src[string(k)] != w.dst[string(k)] {
				keys = append(keys, i)
			}
		}
	})
	return keys
}

// awaitSync waits until the job claims to be in sync, and checks that claim.
func (w *watchedStores) awaitSync() {
	w.t.Helper()
	after(time.Second) // the last event may still be on its way
	w.eventually("the job is in sync", func() bool { return w.job("w").InSync() })
	if keys := w.differing(); len(keys) > 0 {
		w.t.Fatalf("the job is in sync, but the keys %v differ", keys)
	}
}

func (w *watchedStores) step(step fsm.CutoverStep, strict bool) {
	w.t.Helper()
	w.must(fsm.StepCutover{Job: "w", Nonce: nonceOf("w"), Step: step, Strict: strict})
}

func (w *watchedStores) awaitStage(stage fsm.CutoverStage) {
	w.t.Helper()
	w.eventually("the cutover is "+string(stage), func() bool { return w.job("w").Cutover().Stage == stage })
}

func (w *watchedStores) changeLeader(pause time.Duration) {
	w.log.leaders <- false
	after(pause)
	w.log.set(func(l *fakeLog) { l.term++ })
	w.log.leaders <- true
	synctest.Wait()
}

// Run implements worker.Runner. A pass mirrors the source without limits on deletions.
func (w *watchedStores) Run(ctx context.Context, _ *transfer.Job, task transfer.Task, lease transfer.Lease, committer transfer.Committer) error {
	if task.Kind == transfer.Scan {
		return (&engine{keys: watchedKeys, pause: time.Second}).scan(ctx, task, lease, committer)
	}
	if task.Kind == transfer.List {
		return w.applyChanges(ctx, task, lease, committer)
	}
	a := transfer.Advance{From: task.From, To: task.To, Done: true}
	var records []record.Record
	var keep bool
	w.locked(func() { keep = w.keepsRecords })
	for i := number(task.From, 0); i < number(task.To, watchedKeys); i++ {
		r, err := w.apply(ctx, lease, string(key(i)), true)
		if err != nil {
			return err
		}
		if r.Outcome != record.Vanished { // Neither listing has the key.
			records = append(records, r)
		}
		switch {
		case r.Outcome == record.Failed:
			a.Counts.Failed++
		case !keep, r.Outcome == record.Copied:
			a.Counts.Copied++
		case r.Outcome == record.Deleted:
			a.Counts.Deleted++
		default:
			a.Counts.Skipped++
		}
		a.Objects, a.Bytes = a.Objects+1, a.Bytes+10
	}
	if keep && len(records) > 0 { // The state rejects an empty segment.
		a.Audit = w.store(ctx, records)
	}
	_, err := committer.Advance(ctx, a)
	return err
}

func (w *watchedStores) applyChanges(ctx context.Context, task transfer.Task, lease transfer.Lease, committer transfer.Committer) error {
	stored := w.task(task.ID)
	data, err := w.spool.Get(ctx, task.Segment.Name)
	if err != nil || stored == nil {
		return err
	}
	a := transfer.Advance{FromLine: task.Line, ToLine: task.EndLine, Done: true}
	var records []record.Record
	for line := range record.Lines(data) {
		r, err := record.Decode(line)
		if err == nil {
			*r, err = w.apply(ctx, lease, r.Key, stored.Changes.MayDelete)
		}
		if err != nil {
			return err
		}
		if r.Outcome == record.Deleted {
			a.Counts.Deleted++
		}
		records = append(records, *r)
	}
	a.Audit = w.store(ctx, records)
	_, err = committer.Advance(ctx, a)
	return err
}

func (w *watchedStores) store(ctx context.Context, records []record.Record) *transfer.Segment {
	data, _ := record.Encode(records)
	name, _ := w.spool.Put(ctx, data)
	return &transfer.Segment{Name: name, Lines: int64(len(records))}
}

// apply reads a key at the source, and later writes what it read.
func (w *watchedStores) apply(ctx context.Context, lease transfer.Lease, k string, mayDelete bool) (record.Record, error) {
	r, version := record.Record{Key: k, Outcome: record.Copied}, 0
	if err := lease.Check(); err != nil {
		return r, err
	}
	w.locked(func() {
		if other := w.working[k]; other != nil && other.Check() == nil {
			w.t.Errorf("key %s is in two tasks at once", k)
		}
		w.working[k], version, r.ModTime = lease, w.src[k], w.written[k]
	})
	tick.Sleep(ctx, 100*time.Millisecond)
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.working, k)
	switch err := errors.Join(ctx.Err(), lease.Check()); {
	case err != nil:
		return r, err
	case w.failing[k]:
		r.Outcome, r.Class, r.Reason = record.Failed, "mismatch", "wrong checksum"
	case w.unlisted[k]:
		r.Outcome = record.Vanished
	case w.filtered[k] && w.dst[k] != 0:
		r.Outcome, r.Reason = record.Deleted, "excluded by the job's filters"
		delete(w.dst, k)
	case w.filtered[k]:
		r.Outcome = record.Filtered
	case version != 0 && version == w.dst[k] && w.keepsRecords:
		r.Outcome = record.Skipped
	case version != 0:
		w.dst[k] = version
	case w.dst[k] == 0:
		r.Outcome = record.Vanished
	case mayDelete:
		r.Outcome, r.Reason = record.Deleted, "not at the source"
		delete(w.dst, k)
	default:
		r.Outcome, r.Reason = record.Extra, record.ReasonToDelete
	}
	return r, nil
}
