package transfer

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// flushRecorder is a destination that records the keys that were flushed.
type flushRecorder struct {
	store.Destination
	keys []string
}

func (r *flushRecorder) Flush(_ context.Context, keys []string) error {
	r.keys = append(r.keys, keys...)
	return nil
}

// A task's previous owner may have been killed between its renames and their flush.
func TestTakeoverFlushesTheFilesThatItFinds(t *testing.T) {
	b, _, _ := trustBench(t, func() (src, dst testStore) { return memstore.NewDisk(), memstore.NewDisk() })
	b.refuse = 1 // the first owner writes everything and commits nothing
	if _, err := b.one(&Task{ID: 1, Kind: Range}); err == nil {
		t.Fatal("the first owner committed its work, want an error")
	}
	flushed := &flushRecorder{Destination: b.job.Destination}
	b.job.Destination = flushed
	if _, err := b.one(&Task{ID: 1, Kind: Range, Takeover: true}); err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(flushed.keys, "a") || !slices.Contains(flushed.keys, "key") {
		t.Errorf("the next owner flushed %q, want the keys that it found, such as a and key", flushed.keys)
	}
}

// movedDestination is a destination whose path no longer leads to the directory that it has open.
type movedDestination struct{ store.Destination }

var errMoved = errors.New("the directory was replaced")

func (movedDestination) Identity(context.Context) (mount.Identity, error) {
	return mount.Identity{}, nil
}

func (movedDestination) SamePlace(context.Context) error { return errMoved }

func TestTaskDoesNotFinishInAReplacedDestination(t *testing.T) {
	b, _, _ := trustBench(t, func() (src, dst testStore) { return memstore.NewDisk(), memstore.NewDisk() })
	b.job.Destination = movedDestination{b.job.Destination}
	if _, err := b.one(&Task{ID: 1, Kind: Range}); !errors.Is(err, errMoved) {
		t.Errorf("the task returned %v, want %v", err, errMoved)
	}
}

func TestMayBeUnflushed(t *testing.T) {
	result := func(o record.Outcome, w *handler.Write) keyResult {
		return keyResult{Record: record.Record{Outcome: o}, Wrote: w}
	}
	mayBeUnflushed := func(takeover, readOnly bool, done *keyResult) bool {
		p := &pipeline{taskRun: newScene(t).taskRun}
		p.task.Takeover, p.traits.ReadOnly = takeover, readOnly
		return p.mayBeUnflushed(done)
	}
	for name, c := range map[string]struct {
		takeover, readOnly bool
		done               keyResult
		want               bool
	}{
		"skipped after a takeover": {true, false, result(record.Skipped, nil), true},
		"recovered":                {true, false, result(record.Copied, nil), true},
		"written by this task":     {true, false, result(record.Copied, &handler.Write{}), false},
		"failed":                   {true, false, result(record.Failed, nil), false},
		"first owner":              {false, false, result(record.Skipped, nil), false},
		"verify job":               {true, true, result(record.Skipped, nil), false},
	} {
		if got := mayBeUnflushed(c.takeover, c.readOnly, &c.done); got != c.want {
			t.Errorf("%s: mayBeUnflushed = %v, want %v", name, got, c.want)
		}
	}
}

// countingLedger notes the number of copies in each advance.
type countingLedger struct {
	*benchLedger
	copies []int64
}

func (l *countingLedger) Advance(ctx context.Context, a Advance) (bool, error) {
	l.copies = append(l.copies, a.Counts.Copied)
	return l.benchLedger.Advance(ctx, a)
}

// pacedSource takes 10 ms to open an object.
type pacedSource struct{ *memstore.Store }

func (s pacedSource) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	time.Sleep(10 * time.Millisecond)
	return s.Store.Open(ctx, key, opts)
}

func TestCopiesFromAServerAreCommittedEarly(t *testing.T) {
	for passObjects, want := range map[int64][]int64{600: {250, 250, 100}, 40_000: {400, 200}, 100_000: {600}} {
		synctest.Test(t, func(t *testing.T) {
			src := memstore.New()
			for _, key := range formattedKeys("k%03d", 600) {
				src.Set(key, []byte(key))
			}
			b := newBench(t, pacedSource{src}, memstore.New())
			b.n.Slots, b.job.SourceEndpoint = limit.NewSlots(1), "mem://source"
			task := &Task{Kind: Range, PassObjects: passObjects}
			ledger := &countingLedger{benchLedger: &benchLedger{bench: b, task: task}}
			if err := b.n.Run(t.Context(), b.job, *task, b, ledger); err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(ledger.copies, want) {
				t.Errorf("in a pass of %d objects, the advances had %v copies, want %v", passObjects, ledger.copies, want)
			}
		})
	}
}
