package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestListedKeysThatAreNotThere: a key that the source goes on listing and cannot give was not removed by anyone; its object is missing
// at the destination, and nobody may take the job for complete.
func TestListedKeysThatAreNotThere(t *testing.T) {
	for name, c := range map[string]struct {
		key     string
		removed bool // the object goes while it is read
		sorted  bool // the source lists in no order, and is sorted on its way here
		want    string
	}{
		"listed on":                        {key: "m", want: "reports that the object does not exist"},
		"listed on, the first key":         {key: "A", want: "reports that the object does not exist"},
		"listed on, a control character":   {key: "\x01", want: "reports that the object does not exist"},
		"listed on, no UTF-8":              {key: "m\xff", want: "U+FFFD"},
		"listed on, in other characters":   {key: "m\ufffd", want: "U+FFFD"},
		"listed on, behind the surrogates": {key: "m\ue000", want: "reports that the object does not exist"},
		"removed":                          {key: "m", removed: true},
		"removed, the first key":           {key: "A", removed: true},
		"sorted here":                      {key: "m", sorted: true},
		"sorted here, in other characters": {key: "m\ufffd", sorted: true, want: "U+FFFD"},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			src.Caps.ListsByKeys = !c.sorted
			for _, key := range []string{"a", "l", "lz", c.key, "mm", "n", "z"} {
				src.Set(key, content(20, 1))
			}
			f := memstore.Fault{Op: "open", Key: c.key, Times: -1, Err: memstore.Error("open", c.key, store.NotFound, "NoSuchKey")}
			if c.removed {
				f.Do = func() { delete(src.Objects, c.key) }
			}
			src.Fail(f)
			b := newBench(t, src, dst)
			b.pass()
			r := b.record(c.key)
			if c.want == "" {
				if b.totals.Vanished != 1 || b.totals.Failed != 0 || r.Outcome != record.Vanished {
					t.Errorf("totals = %+v, record = %+v; want 1 vanished and 0 failed", b.totals, r)
				}
				return
			}
			if b.totals.Failed != 1 || b.totals.Vanished != 0 || b.totals.Copied != 6 || r.Class != string(store.Mismatch) || !strings.Contains(r.Reason, c.want) {
				t.Errorf("totals = %+v, record = %+v; want 6 copied, 0 vanished and 1 mismatch failure containing %q", b.totals, r, c.want)
			}
		})
	}
}

// TestNamedKeysThatAreNotFound: a source that says of a key on a list that there is no such object is believed where its listing has none
// either. A balancer whose servers are away answers so too.
func TestNamedKeysThatAreNotFound(t *testing.T) {
	for name, c := range map[string]struct {
		list error // answer to listings; nil: they are served
		gone bool
		want record.Outcome
	}{
		"there":                     {want: record.Failed},
		"there, and nothing listed": {list: memstore.Error("list", "", store.NotFound, "HTTP 404"), want: record.Failed},
		"gone":                      {gone: true, want: record.Vanished},
		"no right to list":          {list: memstore.Error("list", "", store.Auth, "AccessDenied"), gone: true, want: record.Vanished},
	} {
		t.Run(name, func(t *testing.T) {
			src := memstore.New()
			for _, key := range []string{"a", "m", "m\ufffd", "z"} {
				src.Set(key, content(20, 1))
			}
			b := newBench(t, src, memstore.New())
			task := b.named(src)
			for _, key := range []string{"m", "m\ufffd"} {
				if c.gone {
					delete(src.Objects, key)
				}
				src.Fail(memstore.Fault{Op: "stat", Key: key, Times: -1, Err: memstore.Error("stat", key, store.NotFound, "HTTP 404")})
			}
			src.Line = func(_ context.Context, op, _ string) error {
				if op == "list" {
					return c.list
				}
				return nil
			}
			if err := b.n.Run(t.Context(), b.job, task, b, &benchLedger{bench: b, task: &task}); err != nil {
				t.Fatal(err)
			}
			if b.totals.Copied != 2 || b.record("m").Outcome != c.want || b.record("m\ufffd").Outcome != c.want {
				t.Errorf("totals = %+v, record of \"m\" = %+v; want 2 copied, and outcome %v for both similar keys", b.totals, b.record("m"), c.want)
			}
		})
	}
}

// TestEndWhileMissingIsSettled: a task that is cancelled just when the source has said whether it still lists a key ends for that reason.
func TestEndWhileMissingIsSettled(t *testing.T) {
	src := memstore.New()
	src.Set("m", content(20, 1))
	src.Fail(memstore.Fault{Op: "open", Key: "m", Times: -1, Err: memstore.Error("open", "m", store.NotFound, "NoSuchKey")})
	b := newBench(t, src, memstore.New())
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	var opened atomic.Bool
	src.Line = func(_ context.Context, op, _ string) error {
		switch {
		case op == "open":
			opened.Store(true)
		case op == "list" && opened.Load():
			cancel(ErrFenced)
		}
		return nil
	}
	task := Task{ID: 1, Kind: Range}
	err := b.n.Run(ctx, b.job, task, b, &benchLedger{bench: b, task: &task})
	if !errors.Is(err, ErrFenced) {
		t.Errorf("Run() = %v, want ErrFenced", err)
	}
}

// TestRetryOfListedKeys: a key that the source lists and does not find has failed, in a retry too, however far other keys are from it.
func TestRetryOfListedKeys(t *testing.T) {
	for _, between := range []int{10, 3000} {
		t.Run(strconv.Itoa(between), func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			for i := range between {
				src.Set(fmt.Sprintf("d/%05d", i), []byte("x"))
			}
			src.Set("d/z", []byte("lost"))
			for _, op := range []string{"open", "stat"} {
				src.Fail(memstore.Fault{Op: op, Key: "d/z", Times: -1, Err: memstore.Error(op, "d/z", store.NotFound, "HTTP 404")})
			}
			b := newBench(t, src, dst)
			b.pass()
			for _, seg := range b.failed {
				b.next++
				b.todo = append(b.todo, Task{ID: b.next, Kind: List, Segment: seg, EndLine: seg.Lines, Retry: true})
			}
			b.failed = nil
			b.records = slices.DeleteFunc(b.records, func(r record.Record) bool { return r.Outcome == record.Failed })
			b.drain()
			if b.totals.Failed != 1 || b.totals.Vanished != 0 {
				t.Errorf("after the retry: failed %d, vanished %d", b.totals.Failed, b.totals.Vanished)
			}
		})
	}
}

// A file system lists names exactly, so a file with an odd name that a retry does not find has vanished.
func TestRetryOfRenamedFile(t *testing.T) {
	for _, key := range []string{"caf\xe9.txt", "caf\ufffd.txt"} {
		src, dst := memstore.New(), memstore.New()
		src.Caps.ExactModTime, src.Caps.ListsByKeys = true, false
		src.Set("a", content(20, 1))
		src.Set(key, content(20, 1))
		dst.Fail(memstore.Fault{Op: "put", Key: key, Times: -1, Err: memstore.Error("put", key, store.Permanent, "InvalidName")})
		b := newBench(t, src, dst)
		b.pass()
		delete(src.Objects, key)
		for _, seg := range b.failed {
			b.next++
			b.todo = append(b.todo, Task{ID: b.next, Kind: List, Segment: seg, EndLine: seg.Lines, Retry: true})
		}
		b.failed = nil
		b.records = slices.DeleteFunc(b.records, func(r record.Record) bool { return r.Outcome == record.Failed })
		b.drain()
		if b.totals.Failed != 0 || b.totals.Vanished != 1 {
			t.Errorf("the retry of %q left %d failed and %d vanished, want 0 and 1", key, b.totals.Failed, b.totals.Vanished)
		}
	}
}
