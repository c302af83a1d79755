package transfer

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ending is a lease whose task can be asked to end, or lose it.
type ending struct {
	request.NoLease
	stop chan struct{}
}

func (e ending) Stopping() <-chan struct{} { return e.stop }

// waysToEnd are how a task ends before its work is done: it is asked to, or its context is cancelled with a cause.
var waysToEnd = map[string]func(stop chan struct{}, cancel context.CancelCauseFunc){
	"stopped":   func(stop chan struct{}, _ context.CancelCauseFunc) { close(stop) },
	"fenced":    func(_ chan struct{}, cancel context.CancelCauseFunc) { cancel(ErrFenced) },
	"cancelled": func(_ chan struct{}, cancel context.CancelCauseFunc) { cancel(nil) },
}

// endEarly runs a task of the bench's job, ends it after that time, and returns its error.
func (b *bench) endEarly(task Task, after time.Duration, end func(chan struct{}, context.CancelCauseFunc)) error {
	ctx, cancel := context.WithCancelCause(b.t.Context())
	defer cancel(nil)
	lease := ending{stop: make(chan struct{})}
	defer time.AfterFunc(after, func() { end(lease.stop, cancel) }).Stop()
	return b.n.Run(ctx, b.job, task, lease, &benchLedger{bench: b, task: &task})
}

// TestEndingFailsNothing: a task that ends while it waits for an endpoint leaves the keys that it was looking at to the next one.
func TestEndingFailsNothing(t *testing.T) {
	for _, kind := range []string{"copy", "verify", "list of keys"} {
		for name, end := range waysToEnd {
			t.Run(kind+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { endsWithoutFailures(t, kind, end) })
			})
		}
	}
}

func endsWithoutFailures(t *testing.T, kind string, end func(chan struct{}, context.CancelCauseFunc)) {
	src, dst := silentObjects(400, 100), silentObjects(400, 100)
	b := newOutageBench(t, src, dst)
	b.job.Compare = "checksum"
	task := Task{ID: 1, Kind: Range}
	switch kind {
	case "verify":
		b.job.Type = kind
	case "list of keys":
		task = b.named(src)
	}
	var l outageLine
	dst.Line = l.pass
	time.AfterFunc(time.Millisecond, func() {
		l.fail(func(ctx context.Context, op string) error {
			if op == "list" {
				return nil
			}
			return refused(ctx, op)
		}, time.Hour)
	})
	err := b.endEarly(task, 20*time.Second, end)
	if b.totals.Failed != 0 || !request.IsAborted(err) {
		t.Errorf("endEarly() = %v, totals = %+v; want an abort and 0 failed", err, b.totals)
	}
	if l.tries.Load() == 0 {
		t.Error("nothing met the outage")
	}
}

// named makes the task of a list that names all keys of a store.
func (b *bench) named(s *memstore.Store) Task {
	b.t.Helper()
	var all []keylist.Entry
	for _, key := range slices.Sorted(maps.Keys(s.Objects)) {
		all = append(all, keylist.Entry{Source: store.Object{Key: key}, Result: compare.Unseen, Size: -1})
	}
	data, err := encodeEntries(all)
	if err != nil {
		b.t.Fatal(err)
	}
	name, err := b.n.Spool.Put(b.t.Context(), data)
	if err != nil {
		b.t.Fatal(err)
	}
	lines := int64(len(all))
	return Task{ID: 1, Kind: List, Segment: Segment{Name: name, Lines: lines}, EndLine: lines}
}

// TestNextTaskFindsOut: whatever a task that ended knew of an outage, the next one at the endpoint goes on as soon as that is over.
func TestNextTaskFindsOut(t *testing.T) {
	for how, down := range map[string]func(context.Context, string) error{"refused": refused, "503": unavailable, "hanging": hanging} {
		for name, end := range waysToEnd {
			t.Run(how+"/"+name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					dst := memstore.New()
					b := newOutageBench(t, manyObjects(400, 100), dst)
					var l outageLine
					dst.Line = l.pass
					time.AfterFunc(200*time.Millisecond, func() { l.fail(down, time.Minute) })
					if err := b.endEarly(Task{ID: 1, Kind: Range}, 20*time.Second, end); !request.IsAborted(err) {
						t.Errorf("the first task ended with %v", err)
					}
					if out := b.n.Outages(); len(out) != 0 {
						t.Errorf("nobody is left, and there is %+v", out)
					}
					began := time.Now()
					err := b.endEarly(Task{ID: 2, Kind: Range, Takeover: true}, time.Hour, end)
					if took := time.Since(began); err != nil || took > 100*time.Second || b.totals.Failed != 0 { // 40 s of it are left, and what hangs then does for a minute
						t.Errorf("task returned %v after %v, totals = %+v; want nil within 100s and 0 failed", err, took, b.totals)
					}
				})
			})
		}
	}
}
