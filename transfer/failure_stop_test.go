package transfer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// recordingLedger keeps the uploads of its task, as the state does for the next owner.
type recordingLedger struct {
	benchLedger
}

func (l *recordingLedger) OpenUpload(_ context.Context, u Upload) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.task.Uploads = append(l.task.Uploads, u)
	return nil
}

func (l *recordingLedger) CloseUpload(_ context.Context, key string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.task.Uploads = slices.DeleteFunc(l.task.Uploads, func(u Upload) bool { return u.Key == key })
	return nil
}

// TestStopInTheMiddleOfAnUpload: a task that is given back while a large object is on its way ends between two parts, lets
// what else is in flight end, and counts what is settled before the object. The next owner sends the parts that are missing.
func TestStopInTheMiddleOfAnUpload(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	b := newBench(t, src, memstore.Multipart{Store: dst})
	b.n.Slots = limit.NewSlots(4)
	b.n.Tuning = Tuning{BufferedMax: 64, MultipartMin: 1000, PartSize: 100, PartUnit: 10, PartMin: 50, PartMax: 2560, StreamBuffer: 32}
	for _, small := range []string{"a1", "a2", "z1", "z2"} {
		src.Set(small, content(50, 1))
	}
	const parts = 40
	src.Set("big", content(100*parts, 2))
	scan := Task{ID: 1000, Kind: Scan}
	if _, err := b.one(&scan); err != nil {
		t.Fatal(err)
	}
	task := b.todo[0]
	b.todo = b.todo[1:]

	var once sync.Once
	dst.Fail(memstore.Fault{Op: "part", Nth: 10, Do: func() { once.Do(func() { close(b.stop) }) }})
	l := &recordingLedger{benchLedger{bench: b, task: &task}}
	if err := b.n.Run(t.Context(), b.job, task, b, l); !errors.Is(err, ErrStopped) || l.done {
		t.Fatalf("Run(): done = %v, error = %v; want false, ErrStopped", l.done, err)
	}
	sent := dst.Count("part")
	if sent < 10 || sent > 10+4 || dst.Count("abort") > 0 {
		t.Errorf("%d of %d parts sent, %d uploads aborted", sent, parts, dst.Count("abort"))
	}
	if len(task.Uploads) != 1 || b.totals.Copied != 2 || task.From <= "a2" || task.From > "big" {
		t.Errorf("%d uploads, from %q, %+v", len(task.Uploads), task.From, b.totals)
	}
	if b.n.Slots.InUse() != 0 {
		t.Errorf("%d slots are held after the end", b.n.Slots.InUse())
	}

	b.stop = make(chan struct{})
	task.Takeover = true
	l = &recordingLedger{benchLedger{bench: b, task: &task}}
	if err := b.n.Run(t.Context(), b.job, task, b, l); err != nil || !l.done {
		t.Fatalf("Run(): done = %v, error = %v; want true, nil", l.done, err)
	}
	if dst.Count("part") != parts || dst.Count("create") != 1 || len(task.Uploads) != 0 {
		t.Errorf("%d parts sent for %d, %d uploads begun, %d left", dst.Count("part"), parts, dst.Count("create"), len(task.Uploads))
	}
	b.equal(src, dst)
	b.checkSums()
}

// TestStopThatIsCutShort: what was done before an object that outlasts the stop is counted, or the next owner would have to prove it again.
func TestStopThatIsCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := memstore.New(), memstore.New()
		b := newBench(t, src, dst)
		for _, key := range []string{"a1", "a2", "slow"} {
			src.Set(key, content(50, 1))
		}
		if _, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil {
			t.Fatal(err)
		}
		task := b.todo[0]
		dst.Line = func(ctx context.Context, op, key string) error {
			if op != "put" || key != "slow" {
				return nil
			}
			close(b.stop)
			<-ctx.Done()
			return request.Canceled(ctx.Err())
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if err := b.n.Run(ctx, b.job, task, b, &benchLedger{bench: b, task: &task}); err == nil || b.totals.Copied != 2 {
			t.Errorf("%d objects counted, want 2; %v", b.totals.Copied, err)
		}
	})
}
