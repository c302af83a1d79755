package transfer

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// windowBench is the lease and ledger of a copy that is stopped again and again.
type windowBench struct {
	*copyBench
	*copyLedger
	src, dst *memstore.Store
	spool    *memSpool
	stop     chan struct{}
	latest   *Checkpoint
	result   *PartsResult

	kept, underway atomic.Int64
}

const windowObject = 3000 // bytes

func newWindowBench(t *testing.T, src *memstore.Store) *windowBench {
	dst := memstore.New()
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	w := &windowBench{copyBench: b, copyLedger: &b.committer, src: src, dst: dst, spool: &memSpool{data: map[[32]byte][]byte{}}}
	b.n.Spool, b.n.Slots = w.spool, limit.NewSlots(1)
	b.n.Now = func() time.Time { return time.Now().AddDate(50, 0, 0) } // simulated time begins before the stores' clocks
	src.Set("k", content(windowObject, 1), func(o *store.Object) { o.Written = o.ModTime })
	return w
}

func (w *windowBench) Stopping() <-chan struct{} { return w.stop }

func (w *windowBench) CheckpointUpload(_ context.Context, _, _ string, c *Checkpoint) error {
	w.latest = c
	return nil
}

func (w *windowBench) Advance(_ context.Context, a Advance) (bool, error) {
	w.result = a.Parts
	return false, nil
}

func (w *windowBench) Underway(d InFlight) {
	w.kept.Add(max(d.Kept, 0))
	w.underway.Add(d.Worked + d.Kept)
}

// openFor opens a window that closes when so many parts were read, or fetched by the destination.
func (w *windowBench) openFor(parts int) {
	stop := make(chan struct{})
	w.stop = stop
	shut := sync.OnceFunc(func() { close(stop) })
	w.src.Fail(memstore.Fault{Op: "open", Nth: parts, Do: shut})
	w.dst.Fail(memstore.Fault{Op: "copypart", Nth: parts, Do: shut})
}

func (w *windowBench) window(parts int) Result {
	w.openFor(parts)
	if w.task.Uploads = w.left(); len(w.task.Uploads) > 0 {
		w.task.Uploads[0].Checkpoint = w.latest
	}
	w.n.Slots.Overdraw(w.job.ID)
	defer w.n.Slots.Release(w.job.ID)
	w.underway.Store(0)
	env := w.env(w)
	env.committer = w
	req := objectcopy.Request{Source: new(w.src.Listed("k")), Progress: newTaskRun(env).trackProgress(windowObject)}
	res, _ := objectcopy.Copy(w.t.Context(), env.copyEnv(), req)
	return res
}

// finish runs short windows until the object has arrived.
func (w *windowBench) finish() (res Result) {
	w.t.Helper()
	for range 200 {
		if res = w.window(7); !errors.Is(res.Err, ErrStopped) {
			break
		}
	}
	w.copied(res, w.src, w.dst, "k")
	return res
}

// TestShortWindowsProveAsMuchAsOneRun: nothing is read twice, and the record is that of a copy which was never stopped.
func TestShortWindowsProveAsMuchAsOneRun(t *testing.T) {
	onlyMD5 := func(t *testing.T) *windowBench {
		src := memstore.New()
		src.Show = onlyWholeMD5
		return newWindowBench(t, src)
	}
	for name, bench := range map[string]func(*testing.T) *windowBench{
		"disk":             func(t *testing.T) *windowBench { return newWindowBench(t, memstore.NewDisk().Store) },
		"bucket":           func(t *testing.T) *windowBench { return newWindowBench(t, memstore.New()) },
		"MD5 of the whole": onlyMD5,
		"destination without sums": func(t *testing.T) *windowBench {
			w := newWindowBench(t, memstore.NewDisk().Store)
			w.dst.Reports = false
			return w
		},
		"server-side": func(t *testing.T) *windowBench {
			w := onlyMD5(t)
			w.job.Destination, w.n.Tuning.PartMax = memstore.Copier{Multipart: memstore.Multipart{Store: w.dst}, Limit: 500}, 100
			return w
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, way := range []func(*copyBench){inMemory, streamed} {
				for _, slots := range []int{1, 4} {
					once, w := bench(t), bench(t)
					way(once.copyBench)
					way(w.copyBench)
					w.n.Slots = limit.NewSlots(slots)
					want, got := once.window(1000), w.finish()
					if got.Sums != want.Sums || got.SentChecked != want.SentChecked || got.SourceChecked != want.SourceChecked {
						t.Errorf("%d slots: got %+v\nwant %+v", slots, got, want)
					}
					if n, want := w.src.Count("open"), once.src.Count("open"); slots == 1 && (n != want || w.latest == nil) {
						t.Errorf("%d reads, want %d; checkpoint %v", n, want, w.latest)
					}
				}
			}
		})
	}
}

// TestEarlierPartsCountAsProgress: each once, whatever shows that it may stay. Only those that had to be read for that took time.
func TestEarlierPartsCountAsProgress(t *testing.T) {
	for _, by := range []string{"checkpoint", "checksum", "size"} {
		w := newWindowBench(t, memstore.NewDisk().Store)
		if by == "size" {
			w.job.Verify = by
		}
		w.window(7)
		if by != "checkpoint" {
			w.latest = nil
		}
		want := int64(w.dst.Count("part")) * w.left()[0].PartSize
		if want == 0 {
			t.Fatal("no part was sent")
		}
		if by == "checksum" {
			want = 0
		}
		w.copied(w.window(1000), w.src, w.dst, "k")
		if kept, all := w.kept.Load(), w.underway.Load(); kept != want || all != windowObject {
			t.Errorf("by %s: %d of %d bytes are kept, want %d of %d", by, kept, all, want, windowObject)
		}
	}
}

func (w *windowBench) writeInPlace() {
	was := w.src.Listed("k")
	w.src.Set("k", content(windowObject, 2), func(o *store.Object) { o.ModTime, o.Written = was.ModTime, was.Written.Add(time.Hour) })
}

// swap puts another file of the same size and times at the key, as renaming a folder or turning a link can.
func (w *windowBench) swap() {
	was := w.src.Listed("k")
	w.src.Set("k", content(windowObject, 2), func(o *store.Object) { o.ModTime, o.Written, o.Identity = was.ModTime, was.Written, was.Identity+1 })
}

func TestFileSwappedBetweenParts(t *testing.T) {
	w := newWindowBench(t, memstore.NewDisk().Store)
	w.dst.Fail(memstore.Fault{Op: "part", Nth: 5, Do: w.swap})
	w.copied(w.window(1000), w.src, w.dst, "k")
}

func TestUnverifiedPartsOfAChangedFileAreNotKept(t *testing.T) {
	for i, change := range []func(*windowBench){func(*windowBench) {}, (*windowBench).writeInPlace, (*windowBench).swap} {
		w := newWindowBench(t, memstore.NewDisk().Store)
		w.job.Verify = "size"
		w.window(20)
		change(w)
		w.finish()
		if got, want := w.dst.Count("create"), min(i+1, 2); got != want {
			t.Errorf("change %d: %d uploads, want %d", i, got, want)
		}
	}
}

func TestCheckpointHidesNoChange(t *testing.T) {
	for name, change := range map[string]func(*windowBench){
		"file written in place": (*windowBench).writeInPlace,
		"file swapped":          (*windowBench).swap,
		"part replaced": func(w *windowBench) {
			if _, err := (memstore.Multipart{Store: w.dst}).UploadPart(w.t.Context(), "k", w.left()[0].ID, 3, store.Body{Bytes: content(100, 9), Size: 100}); err != nil {
				w.t.Fatal(err)
			}
		},
		"part lost":       func(w *windowBench) { delete(w.dst.Uploads[w.left()[0].ID].Parts, 3) },
		"checkpoint lost": func(w *windowBench) { clear(w.spool.data) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWindowBench(t, memstore.NewDisk().Store)
			w.window(20)
			change(w)
			if res := w.finish(); res.SentChecked == "" || w.dst.Count("create") != 1 {
				t.Errorf("checked by %q, %d uploads", res.SentChecked, w.dst.Count("create"))
			}
		})
	}
}

// TestUploadWithOutdatedHeadersStartsAgain: a store takes an object's headers when its upload begins, and an ETag says nothing of them.
func TestUploadWithOutdatedHeadersStartsAgain(t *testing.T) {
	describe := func(w *windowBench, owner string) {
		was := w.src.Listed("k")
		w.src.Set("k", content(windowObject, 1), func(o *store.Object) {
			o.ModTime, o.Written, o.Meta = was.ModTime, was.Written, &store.Metadata{User: map[string]string{"owner": owner}}
		})
	}
	for name, c := range map[string]struct {
		change  func(*windowBench)
		owner   string
		uploads int
	}{
		"nothing":    {func(*windowBench) {}, "ann", 1},
		"the source": {func(w *windowBench) { describe(w, "bob") }, "bob", 2},
		"the job":    {func(w *windowBench) { w.job.Metadata = false }, "", 2},
	} {
		for _, verify := range []string{"checksum", "size"} {
			w := newWindowBench(t, memstore.New())
			w.job.Verify, w.job.Metadata = verify, true
			describe(w, "ann")
			w.window(20)
			c.change(w)
			w.finish()
			got, err := w.dst.Stat(t.Context(), "k")
			if err != nil {
				t.Fatal(err)
			}
			if owner, n := got.Meta.User["owner"], w.dst.Count("create"); owner != c.owner || n != c.uploads || len(w.dst.Uploads) != 0 {
				t.Errorf("%s changed, verify %s: owner %q after %d uploads, %d open; want %q after %d", name, verify, owner, n, len(w.dst.Uploads), c.owner, c.uploads)
			}
		}
	}
}

func TestBadReadInAnEarlierWindowIsFound(t *testing.T) {
	src := memstore.New()
	src.Show = onlyWholeMD5
	w := newWindowBench(t, src)
	src.Fail(memstore.Fault{Op: "open", Nth: 2, At: 7, Flip: true})
	if res := w.finish(); res.SourceChecked != "md5" || w.dst.Count("create") != 2 {
		t.Errorf("checked by %q, %d uploads", res.SourceChecked, w.dst.Count("create"))
	}
}

// TestCheckpointBeforeBeingCutOff: the fifth part hangs until the lease is lost.
func TestCheckpointBeforeBeingCutOff(t *testing.T) {
	for parts, hangs := range map[int]time.Duration{5: 30 * time.Second, 1000: 90 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			w := newWindowBench(t, memstore.NewDisk().Store)
			w.dst.Fail(memstore.Fault{Op: "part", Nth: 5, Do: func() { time.Sleep(hangs); w.fence() }})
			if res := w.window(parts); !errors.Is(res.Err, ErrFenced) || w.latest == nil || w.latest.Bytes != 400 {
				t.Errorf("window of %d parts: %v, checkpoint %+v", parts, res.Err, w.latest)
			}
		})
	}
}

func TestSharedPartsInShortWindows(t *testing.T) {
	w := newWindowBench(t, memstore.NewDisk().Store)
	o := w.src.Listed("k")
	parts := &PartsOf{Key: "k", UploadID: memstore.Multipart{Store: w.dst}.Begin("k", store.PutOptions{}), Version: store.VersionOf(&o), PartSize: 100, Size: o.Size}
	for i := range 3 {
		w.openFor(7)
		parts.Checkpoint = w.latest
		err := w.n.Run(t.Context(), w.job, Task{Kind: Parts, Line: 10, EndLine: 30, Parts: parts, Takeover: i > 0}, w, w)
		if err != nil && !errors.Is(err, ErrStopped) {
			t.Fatal(err)
		}
	}
	if w.result == nil || w.result.Shown != "md5" || w.src.Count("open") != 20 {
		t.Errorf("%+v after %d reads", w.result, w.src.Count("open"))
	}
}
