package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newProtectedBench is like newDeleteBench, with a cutover after the existing objects were written.
func newProtectedBench(t *testing.T, from, to testStore, extra ...string) *deleteBench {
	d := newDeleteBench(t, from, to, extra...)
	d.job.Watched, d.job.ProtectSince = true, d.old.Add(time.Minute)
	return d
}

// wantConflicts checks that nothing failed, and that exactly the given sorted keys are conflicts.
func (b *bench) wantConflicts(want ...string) {
	b.t.Helper()
	var got []string
	for _, r := range b.records {
		if r.IsConflict() {
			got = append(got, r.Key)
		}
		if r.Outcome == record.Failed || r.Outcome == record.Changed {
			b.t.Errorf("%q is %s (%s), want no failure", r.Key, r.Outcome, r.Reason)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) || b.totals.Conflicts != int64(len(want)) {
		b.t.Errorf("conflicts = %q, counted as %d, want %q", got, b.totals.Conflicts, want)
	}
}

func TestProtectedPassKeepsNewObjects(t *testing.T) {
	forStorePairs(t, func(t *testing.T, from, to testStore) {
		d := newProtectedBench(t, from, to, "stale extra")
		d.job.Skew = -20 * time.Second
		cutover := d.job.ProtectSince.Add(d.job.Skew)
		for _, key := range []string{"missing", "stale", "new"} {
			d.src.set(key, []byte("source"))
		}
		d.putAt(d.dst, "stale", cutover.Add(-3*time.Second))
		for _, key := range []string{"new", "new extra", "z"} {
			d.putAt(d.dst, key, cutover)
		}
		d.dst.set("a/1", []byte("CONTENT OF A/1"), func(o *store.Object) { o.ModTime, o.Written = d.old, cutover })
		d.pass()
		conflicts := []string{"a/1", "new"}
		copied := []string{"missing", "stale"}
		left := []string{"a/1", "missing", "new", "new extra", "stale", "stale extra"}
		if d.job.hasDirectories() {
			conflicts, copied = append(conflicts, "stale"), copied[:1]
		}
		d.wantConflicts(conflicts...)
		d.wantOutcome(record.Copied, "", copied...)
		d.stand(append(left, "z")...)

		d.again()
		d.job.Compare = "always"
		d.pass()
		d.wantConflicts(conflicts...)
		if n := d.dst.count("put"); n != len(copied) {
			t.Errorf("two passes sent %d puts, want %d", n, len(copied))
		}
	})
}

func TestProtectedPassKeepsAWriteDuringTheCopy(t *testing.T) {
	for name, open := range map[string]func() testStore{
		"conditional": func() testStore { return memMultipart{newMemStore()} },
		"disk":        func() testStore { return newMemDisk() },
		"unconditional": func() testStore {
			s := newMemStore()
			s.ab.Conditional = false
			return memMultipart{s}
		},
	} {
		for _, size := range []int{10, 100, 1000} { // buffered, streamed and in parts
			for _, key := range []string{"missing", "z"} {
				if name == "disk" && key == "z" {
					continue // no copy replaces a file
				}
				t.Run(fmt.Sprint(name, " ", size, " ", key), func(t *testing.T) {
					d := newProtectedBench(t, newMemStore(), open())
					d.n.Tuning.BufferedMax, d.n.Tuning.MultipartMin = 50, 500
					d.src.set(key, bytes.Repeat([]byte("s"), size))
					d.src.fail(memFault{op: "open", key: key, do: func() { d.dst.set(key, []byte("application")) }})
					d.pass()
					d.wantConflicts(key)
					if got, left := d.dst.data(key), d.dst.leftovers(); string(got) != "application" || left != "" {
						t.Errorf("the destination has %.20q and leftovers %q, want only the application's write", got, left)
					}
				})
			}
		}
	}
}

func TestProtectedPassReportsAWriteAfterTheCopy(t *testing.T) {
	d := newProtectedBench(t, newMemStore(), newMemStore())
	d.put(d.src, "k")
	replace := sync.OnceFunc(func() { d.dst.set("k", []byte("application")) })
	d.dst.line = func(context.Context, string, string) error {
		if d.dst.data("k") != nil {
			replace()
		}
		return nil
	}
	d.pass()
	d.wantConflicts("k")
	if len(d.failed) != 0 {
		t.Errorf("the pass has %d lists of failed keys, want 0", len(d.failed))
	}
}

func TestProtectedPassRepairsItsOwnWrites(t *testing.T) {
	d := newProtectedBench(t, newMemStore(), newMemStore())
	d.put(d.src, "corrupt")
	d.put(d.src, "unanswered")
	d.dst.fail(memFault{op: "put", key: "corrupt", flip: true})
	d.dst.fail(memFault{op: "put", key: "unanswered", late: true, err: memErr("put", "", store.Transient, "reset")})
	d.pass()
	d.wantConflicts()
	d.equal(d.src, d.dst)
}

func TestProtectedPassRejectsAWriteOnlyDestination(t *testing.T) {
	d := newProtectedBench(t, newMemStore(), newMemStore())
	d.job.WriteOnly = true
	if _, err := d.one(&Task{Kind: Range}); !errors.Is(err, errUnprotectable) {
		t.Errorf("Run = %v, want %v", err, errUnprotectable)
	}
}

func TestProtectedPassKeepsObstacles(t *testing.T) {
	b, src, dst := newDirBench(t)
	b.job.ProtectSince = b.job.PassStart
	writeNamed(t, src, "source", "a", "b/c")
	writeNamed(t, dst, "application", "a/x", "b")
	b.pass()
	b.wantConflicts("a", "b/c")
	wantNamed(t, dst, "application", "a/x", "b")
}

// A file keeps its ctime when its directory is moved, so an old file may be new at its path.
func TestProtectedPassKeepsOldFiles(t *testing.T) {
	b, src, dst := newDirBench(t)
	b.job.PassStart = b.job.PassStart.Add(time.Hour)
	b.job.ProtectSince = b.job.PassStart
	moved := []string{"d/a/x", "d/b", "d/differs", "d/extra"}
	writeNamed(t, src, "source", "d/a", "d/b/c", "d/differs", "d/missing")
	writeNamed(t, dst, "application", moved...)
	b.pass()
	b.wantConflicts("d/a", "d/b/c", "d/differs")
	wantNamed(t, dst, "application", moved...)
	wantNamed(t, dst, "source", "d/missing")
	if b.totals.ToDelete != 0 {
		t.Errorf("the pass selected %d files for deletion, want 0", b.totals.ToDelete)
	}
}
