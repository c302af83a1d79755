package transfer

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// changeTask returns a task for changed keys whose last attempt failed with class, or "" if it did not.
func (b *bench) changeTask(mayDelete bool, class string, keys ...string) *Task {
	b.t.Helper()
	lines := make([]record.Record, len(keys))
	for i, key := range slices.Sorted(slices.Values(keys)) {
		lines[i].SetKey(key)
		lines[i].Class = class
	}
	data, err := record.Encode(lines)
	name, putErr := b.n.Spool.Put(b.t.Context(), data)
	if err := errors.Join(err, putErr); err != nil {
		b.t.Fatal(err)
	}
	b.next++
	changes := &Changes{Created: b.job.PassStart.Add(time.Duration(b.next)), MayDelete: mayDelete}
	return &Task{ID: b.next, Kind: List, Segment: Segment{Name: name}, EndLine: int64(len(keys)), Changes: changes}
}

// follow runs a task as a follower, and checks that each key gets one record.
func (b *bench) follow(task *Task) {
	b.t.Helper()
	b.again()
	b.job.Follower, b.job.Watched = true, true
	done, err := b.one(task)
	b.job.Follower = false
	b.records = slices.DeleteFunc(b.records, func(r record.Record) bool { return r.Outcome == record.Version })
	if err != nil || !done || int64(len(b.records)) != task.EndLine {
		b.t.Fatalf("Run = %v, done %v, with %d records; want nil, done, with %d", err, done, len(b.records), task.EndLine)
	}
}

func (b *bench) change(keys ...string) {
	b.t.Helper()
	b.follow(b.changeTask(false, "", keys...))
}

func (b *bench) changeOrDelete(keys ...string) {
	b.t.Helper()
	b.follow(b.changeTask(true, "", keys...))
}

func (b *bench) wantOutcome(outcome record.Outcome, class store.Class, keys ...string) {
	b.t.Helper()
	for _, key := range keys {
		if r := b.record(key); r.Outcome != outcome || r.Class != string(class) {
			b.t.Errorf("%.40q is %s with class %q (%s), want %s with class %q", key, r.Outcome, r.Class, r.Reason, outcome, class)
		}
	}
}

// forStorePairs runs test for each combination of an object store and a file system.
func forStorePairs(t *testing.T, test func(t *testing.T, from, to testStore)) {
	t.Run("store to store", func(t *testing.T) { test(t, memstore.New(), memstore.New()) })
	t.Run("store to disk", func(t *testing.T) { test(t, memstore.New(), memstore.NewDisk()) })
	t.Run("disk to store", func(t *testing.T) { test(t, memstore.NewDisk(), memstore.New()) })
	t.Run("disk to disk", func(t *testing.T) { test(t, memstore.NewDisk(), memstore.NewDisk()) })
}

// newDirBench returns a bench for a job between two real directories that deletes.
func newDirBench(t *testing.T) (b *bench, src, dst string) {
	t.Helper()
	open := func(dir string, role store.Role) store.Destination {
		d, err := file.Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: dir + "/"}, Role: role})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { d.Close() })
		return d
	}
	src, dst = t.TempDir(), t.TempDir()
	b = newBench(t, open(src, store.RoleSource), open(dst, store.RoleDestination))
	b.job.PassStart, b.job.Deletes = time.Now(), &Deletes{Apply: true}
	return b, src, dst
}

func writeNamed(t *testing.T, root, content string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(content), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
}

func wantNamed(t *testing.T, root, content string, names ...string) {
	t.Helper()
	for _, name := range names {
		if got, err := os.ReadFile(filepath.Join(root, name)); err != nil || string(got) != content {
			t.Errorf("ReadFile(%q) = %q, %v, want %q", name, got, err, content)
		}
	}
}

func TestChangesAreAppliedWithoutListing(t *testing.T) {
	forStorePairs(t, func(t *testing.T, from, to testStore) {
		d := newDeleteBench(t, from, to)
		d.job.Filter.Exclude = []string{"*.tmp"}
		d.put(d.src, "new")
		d.put(d.src, "x.tmp")
		d.change("new", "never", "x.tmp")
		d.wantOutcome(record.Copied, "", "new")
		d.wantOutcome(record.Vanished, "", "never")
		d.wantOutcome(record.Filtered, "", "x.tmp")
		d.change("new")
		d.wantOutcome(record.Skipped, "", "new")

		d.src.Set("new", []byte("CONTENT OF NEW"), func(o *store.Object) { o.ModTime, o.Written = d.old, d.old })
		d.change("new")
		d.wantOutcome(record.Copied, "", "new")

		d.src.Remove("new")
		d.change("new", "z")
		if r := d.record("new"); !r.ToDelete() {
			t.Errorf("record of a deleted key = %+v, want it marked for deletion", r)
		}
		d.stand("a/1", "new", "z")
		d.put(d.src, "back")
		d.changeOrDelete("new", "back")
		d.stand("a/1", "back", "z")
		if n := d.src.Count("list") + d.dst.Count("list"); n != 0 {
			t.Errorf("the tasks sent %d listing requests, want 0", n)
		}
	})
}

func TestChangeAfterFailureDistrustsTheCopy(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New())
	d.follow(d.changeTask(false, "mismatch", "z"))
	if d.totals.Copied != 1 || d.totals.Failed != 0 || len(d.classes) != 0 {
		t.Errorf("totals = %+v, classes = %v; want 1 copied and no failure subtracted", d.totals, d.classes)
	}
}

func TestChangeDeletions(t *testing.T) {
	for name, c := range map[string]struct {
		prepare func(*deleteBench, *Task)
		outcome record.Outcome
		class   store.Class
	}{
		"no deletes":   {func(d *deleteBench, _ *Task) { d.job.Deletes = nil }, record.Extra, ""},
		"plan":         {func(d *deleteBench, _ *Task) { d.job.Deletes.Apply = false }, record.Extra, ""},
		"empty source": {func(d *deleteBench, _ *Task) { clear(d.src.Objects) }, record.Kept, store.Misconfigured},
		"excluded":     {func(d *deleteBench, _ *Task) { d.job.Filter.Exclude = []string{"x"} }, record.Filtered, ""},
		"delete excluded": {func(d *deleteBench, _ *Task) {
			d.put(d.src, "x")
			d.job.Filter.Exclude, d.job.Deletes.Excluded = []string{"x"}, true
		}, record.Deleted, ""},
		"recreated during the check": {func(d *deleteBench, _ *Task) {
			d.dst.Fail(memstore.Fault{Op: "stat", Key: "x", Do: func() { d.put(d.src, "x") }})
		}, record.Kept, store.Changed},
		"deleted by the previous owner": {func(d *deleteBench, task *Task) {
			d.dst.Remove("x")
			task.Takeover = true
		}, record.Deleted, ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, memstore.New(), memstore.New(), "x")
			task := d.changeTask(true, "", "x")
			c.prepare(d, task)
			d.follow(task)
			d.wantOutcome(c.outcome, c.class, "x")
			if gone := d.dst.Objects["x"] == nil; gone != (c.outcome == record.Deleted) || d.totals.ToDelete != 0 {
				t.Errorf("gone = %v with %d to delete, want the outcome %s and none", gone, d.totals.ToDelete, c.outcome)
			}
		})
	}
}

func TestChangesBackUpEveryVersion(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New())
	d.job.BackupDir, d.job.Filter.Reserved = "old/", []string{"old/"}
	want := d.dst.Data("z")
	for i := range maxVersions + 5 {
		d.src.Set("z", fmt.Append(nil, i))
		d.change("z")
		r := d.record("z")
		if got := d.dst.Data(r.SavedIn() + "z"); r.Outcome != record.Copied || string(got) != string(want) {
			t.Fatalf("change %d is %s with the backup %q, want copied with %q", i, r.Outcome, got, want)
		}
		want = d.dst.Data("z")
	}
}

func TestChangesMeasureAgesNow(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New())
	d.job.Filter = &filter.Filter{MaxAge: filter.Age{Duration: time.Hour}, PassStart: d.old, Now: time.Now}
	d.change("z")
	d.wantOutcome(record.Filtered, "", "z")
}

func TestChangesOnlyWriteAWriteOnlyDestination(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "x")
	d.job.WriteOnly, d.job.Compare, d.job.Deletes = true, "always", nil
	d.change("x", "z")
	d.wantOutcome(record.Copied, "", "z")
	if n := d.dst.Count("stat") + d.dst.Count("list"); n != 0 {
		t.Errorf("the destination got %d lookups, want 0", n)
	}
}

// impossibleKeys are not objects at a source that has only the file a/b.
var impossibleKeys = []string{
	"", ".", "../x", "a/../a/b", "a//b", "/a/b", "./a/b", "a", "a/", "a/b/", "a/b/c", "a\x00", "\xff",
	strings.Repeat("n", 300), strings.Repeat("n/", 3000) + "n",
}

func TestChangesWithImpossibleKeysTouchNothing(t *testing.T) {
	b, src, dst := newDirBench(t)
	writeNamed(t, src, "source", "a/b", "../x")
	writeNamed(t, dst, "old", "a/b", "link/b")
	if err := os.Symlink("a", filepath.Join(src, "link")); err != nil {
		t.Fatal(err)
	}
	b.changeOrDelete(impossibleKeys...)
	b.wantOutcome(record.Vanished, "", impossibleKeys...)
	b.changeOrDelete("link", "link/b")
	b.wantOutcome(record.Filtered, "", "link", "link/b")
	wantNamed(t, dst, "old", "a/b", "link/b")
}

func TestChangesReplaceADirectoryWithAFile(t *testing.T) {
	b, src, dst := newDirBench(t)
	writeNamed(t, src, "new", "a")
	writeNamed(t, dst, "old", "a/b")
	b.change("a", "a/b")
	b.wantOutcome(record.Failed, classBlocked, "a")
	b.changeOrDelete("a/b")
	b.follow(b.changeTask(false, classBlocked, "a"))
	wantNamed(t, dst, "new", "a")
}

// scanOnly runs the scan of a pass, and leaves its tasks to drain.
func (b *bench) scanOnly() {
	b.t.Helper()
	if done, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil || !done {
		b.t.Fatalf("scan = %v, %v, want true, nil", done, err)
	}
}

func TestPassCopesWithChangesAfterItsScan(t *testing.T) {
	forStorePairs(t, func(t *testing.T, from, to testStore) {
		d := newDeleteBench(t, from, to, "replaced", "deleted", "recreated")
		fillStore(d.src, 200, 1) // so that the second pass has a list task
		d.pass()
		keys := []string{"written", "rewritten", "replaced", "deleted", "recreated"}
		for _, key := range keys {
			d.src.Set(key, []byte("1"))
		}
		d.again()
		d.scanOnly()
		totals, records := d.totals, d.records
		d.src.Set("replaced", []byte("2"))
		d.src.Remove("deleted")
		d.src.Remove("recreated")
		d.changeOrDelete(keys...)
		d.src.Set("rewritten", []byte("3"))
		d.src.Set("recreated", []byte("3"))
		d.totals, d.records = totals, records
		d.drain()
		d.equal(d.src, d.dst)
		if d.totals.Failed+d.totals.Changed != 0 || d.dst.Objects["deleted"] != nil {
			t.Errorf("totals = %+v, want no failure, and no copy of the deleted key", d.totals)
		}
	})
}

func TestKeysThatKeepChangingDoNotFailAWatchedJob(t *testing.T) {
	for _, class := range []store.Class{store.Precondition, store.NotFound} {
		d := newDeleteBench(t, memstore.New(), memstore.New())
		d.job.Watched = true
		d.put(d.src, "hot")
		d.src.Fail(memstore.Fault{Op: "open", Times: -1, Err: memstore.Error("open", "hot", class, "changed")})
		d.pass()
		d.wantOutcome(record.Changed, "", "hot")
		d.change("hot")
		d.wantOutcome(record.Changed, "", "hot")
	}
}

// A pass after a gap must delete what the follower copied just before the gap.
func TestWatchedPassDeletesARecentCopy(t *testing.T) {
	b, src, dst := newDirBench(t)
	writeNamed(t, src, "content", "stays")
	writeNamed(t, dst, "content", "dir/gone")
	for _, c := range []struct {
		passAge time.Duration
		deletes bool
	}{{time.Minute, false}, {0, true}} {
		b.again()
		b.job.Watched, b.job.PassStart = true, time.Now().Add(-c.passAge)
		b.pass()
		if r := b.record("dir/gone"); r.ToDelete() != c.deletes {
			t.Errorf("a pass that began %v ago recorded %s (%s), want a deletion: %t", c.passAge, r.Outcome, r.Reason, c.deletes)
		}
	}
}

func TestFileDeletedWhileItWasCopiedIsNotTakenForAMount(t *testing.T) {
	b, src, dst := newDirBench(t)
	writeNamed(t, src, "content", "stays")
	writeNamed(t, dst, "content", "emptied/a", "mount/a")
	for name, age := range map[string]time.Duration{"emptied": 2 * time.Second, "mount": time.Hour} {
		dir, at := filepath.Join(src, name), time.Now().Add(-age)
		if err := errors.Join(os.Mkdir(dir, 0o755), os.Chtimes(dir, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	b.changeOrDelete("emptied/a", "mount/a")
	b.wantOutcome(record.Deleted, "", "emptied/a")
	b.wantOutcome(record.Kept, store.Misconfigured, "mount/a")
}
