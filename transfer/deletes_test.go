package transfer

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// deleteBench has a source with two objects and a destination with these and some that only it has. All of them are older than the pass.
type deleteBench struct {
	*bench
	src, dst *memstore.Store
	old      time.Time
}

func newDeleteBench(t *testing.T, from, to testStore, extra ...string) *deleteBench {
	t.Helper()
	d := &deleteBench{bench: newBench(t, from, to), src: from.Mem(), dst: to.Mem(), old: time.Date(2024, 4, 1, 0, 0, 0, 0, time.UTC)}
	for _, key := range []string{"a/1", "z"} {
		d.put(d.src, key)
		d.put(d.dst, key)
	}
	for _, key := range extra {
		d.put(d.dst, key)
	}
	d.job.PassStart, d.job.Deletes = d.old.Add(time.Hour), &Deletes{Apply: true}
	return d
}

// put stores an object long before the pass.
func (d *deleteBench) put(s *memstore.Store, key string) { d.putAt(s, key, d.old) }

func (d *deleteBench) putAt(s *memstore.Store, key string, at time.Time) {
	s.Set(key, []byte("content of "+key), func(o *store.Object) { o.ModTime, o.Written = at, at })
}

// planned runs the pass and returns the task that would delete what it found.
func (d *deleteBench) planned() *Task {
	d.t.Helper()
	d.pass()
	if len(d.toDelete) != 1 || d.toDelete[0].Lines != d.totals.ToDelete {
		d.t.Fatalf("lists of what is to be deleted: %+v, counts %+v", d.toDelete, d.totals)
	}
	if n := d.dst.Count("delete"); n != 0 {
		d.t.Fatalf("the pass itself deleted %d objects", n)
	}
	return &Task{ID: 900, Kind: List, Delete: true, Segment: d.toDelete[0], EndLine: d.toDelete[0].Lines}
}

// apply runs that task to its end.
func (d *deleteBench) apply(task *Task) {
	d.t.Helper()
	if done, err := d.one(task); err != nil || !done {
		d.t.Fatalf("done %v, error %v", done, err)
	}
}

// stand holds the keys of the destination against those wanted.
func (d *deleteBench) stand(want ...string) {
	d.t.Helper()
	if got := slices.Sorted(maps.Keys(d.dst.Objects)); !slices.Equal(got, want) {
		d.t.Errorf("the destination holds %q, want %q", got, want)
	}
}

// reasons are those of the last records by key.
func (d *deleteBench) said(key string, outcome record.Outcome, reason string) {
	d.t.Helper()
	for _, r := range slices.Backward(d.records) {
		if r.RawKey() == key {
			if r.Outcome != outcome || !strings.Contains(r.Reason, reason) {
				d.t.Errorf("%q is %s (%s), want %s (%s)", key, r.Outcome, r.Reason, outcome, reason)
			}
			return
		}
	}
	d.t.Errorf("no record of %q", key)
}

// TestDeletesWhatOnlyTheDestinationHas: the pass plans, a task of its own deletes, and each removal has its record.
func TestDeletesWhatOnlyTheDestinationHas(t *testing.T) {
	for name, pair := range map[string][2]testStore{
		"stores": {memstore.New(), memstore.New()}, "disks": {memstore.NewDisk(), memstore.NewDisk()}, "disk to store": {memstore.NewDisk(), memstore.New()},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, pair[0], pair[1], "a/0", "a/2", "zz")
			task := d.planned()
			d.apply(task)
			d.stand("a/1", "z")
			if c := d.totals; c.Extra != 3 || c.ToDelete != 3 || c.Deleted != 3 || c.Undeleted != 0 {
				t.Errorf("totals = %+v, want Extra, ToDelete and Deleted 3, and Undeleted 0", c)
			}
			d.said("a/0", record.Deleted, "not at the source")
		})
	}
}

// TestPlanDeletesNothing: plan mode lists the deletions, so that they can be approved later.
func TestPlanDeletesNothing(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "b")
	d.job.Deletes.Apply = false
	d.pass()
	if d.totals.ToDelete != 1 || len(d.toDelete) != 1 {
		t.Errorf("totals = %+v, delete lists = %v; want ToDelete 1 and one list", d.totals, d.toDelete)
	}
	d.said("b", record.Extra, record.ReasonToDelete)
	d.stand("a/1", "b", "z")
}

// TestWithoutDeletesNothingIsPlanned: other jobs only count what the destination has besides.
func TestWithoutDeletesNothingIsPlanned(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "b")
	d.job.Deletes = nil
	d.pass()
	if d.totals.Extra != 1 || d.totals.ToDelete != 0 || len(d.toDelete) != 0 {
		t.Errorf("totals = %+v, want Extra 1, ToDelete 0 and no delete lists", d.totals)
	}
}

// TestSparedFromDeletion: what the plan leaves alone, and why.
func TestSparedFromDeletion(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*deleteBench)
		reason string
	}{
		"excluded":     {func(d *deleteBench) { d.job.Filter.Exclude = []string{"b"} }, "excluded by b"},
		"not included": {func(d *deleteBench) { d.job.Filter.Include = []string{"*.jpg"} }, "not included"},
		"too small":    {func(d *deleteBench) { d.job.Filter.MinSize = 1000 }, "below the minimum size"},
		"arrived after the pass began": {func(d *deleteBench) { d.putAt(d.dst, "b", d.job.PassStart.Add(time.Second)) },
			"written during this pass"},
		"arrived in the second in which it began": {func(d *deleteBench) {
			d.putAt(d.dst, "b", d.job.PassStart)
			d.job.PassStart = d.job.PassStart.Add(900 * time.Millisecond)
		}, "written during this pass"},
		"arrived by a clock that is behind": {func(d *deleteBench) {
			d.job.Skew = -2 * time.Minute
			d.putAt(d.dst, "b", d.job.PassStart.Add(-time.Minute))
		}, "written during this pass"},
		"a link": {func(d *deleteBench) {
			d.dst.Set("b", nil, func(o *store.Object) { o.Kind, o.Target, o.ModTime = store.KindSymlink, "elsewhere", d.old })
		}, "symbolic link"},
		"a socket": {func(d *deleteBench) {
			d.dst.Set("b", nil, func(o *store.Object) { o.Kind, o.Reason, o.ModTime = store.KindSkipped, "socket", d.old })
		}, "not a regular object"},
		"a source that is sorted here": {func(d *deleteBench) { d.src.Caps.ListsByKeys = false }, "does not list keys in order"},
		"a file of unknown age": {func(d *deleteBench) {
			d.dst.Caps.ExactModTime = true
			d.dst.Set("b", nil, func(o *store.Object) { o.ModTime = d.old })
		}, "does not report when"},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, memstore.New(), memstore.New(), "b")
			c.change(d)
			d.pass()
			if d.totals.Extra != 1 || d.totals.ToDelete != 0 || len(d.toDelete) != 0 {
				t.Errorf("totals = %+v, want Extra 1, ToDelete 0 and no delete lists", d.totals)
			}
			d.said("b", record.Extra, c.reason)
		})
	}
}

// TestLooksAgainBeforeDeletion: what happened since the plan was made speaks for an object.
func TestLooksAgainBeforeDeletion(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(*deleteBench)
		outcome record.Outcome
		reason  string
		stands  bool
	}{
		"the source has it": {func(d *deleteBench) { d.put(d.src, "b") }, record.Kept, "it exists at the source", true},
		"it was overwritten": {func(d *deleteBench) { d.dst.Set("b", []byte("new"), func(o *store.Object) { o.ModTime = d.old }) },
			record.Kept, "changed after it was listed", true},
		"it was written again": {func(d *deleteBench) { d.putAt(d.dst, "b", d.job.PassStart.Add(time.Minute)) },
			record.Kept, "written during this pass", true},
		"somebody deleted it": {func(d *deleteBench) { d.dst.Remove("b") }, record.Kept, "deleted by another client", false},
		"the follower deleted it": {func(d *deleteBench) {
			d.job.Watched = true
			d.dst.Remove("b")
		}, record.Deleted, "", false},
		"the filter excludes it now": {func(d *deleteBench) { d.job.Filter = &filter.Filter{Exclude: []string{"b"}} },
			record.Kept, "excluded by b", true},
		"the source does not say": {func(d *deleteBench) {
			d.src.Fail(memstore.Fault{Op: "stat", Key: "b", Times: -1, Err: memstore.Error("stat", "b", store.Auth, "forbidden")})
		}, record.Kept, "forbidden", true},
		"the destination refuses": {func(d *deleteBench) {
			d.dst.Fail(memstore.Fault{Op: "delete", Times: -1, Err: memstore.Error("delete", "b", store.Auth, "it is locked")})
		}, record.Kept, "it is locked", true},
		"the answer was lost": {func(d *deleteBench) {
			d.dst.Fail(memstore.Fault{Op: "delete", Late: true, Err: memstore.Error("delete", "b", store.Transient, "reset")})
		}, record.Deleted, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, memstore.New(), memstore.New(), "b")
			task := d.planned()
			c.change(d)
			d.apply(task)
			d.said("b", c.outcome, c.reason)
			if stands := d.dst.Data("b") != nil; stands != c.stands {
				t.Errorf("it stands: %v", stands)
			}
			if refused := c.reason == "forbidden" || c.reason == "it is locked"; refused != (d.totals.Undeleted == 1) {
				t.Errorf("totals = %+v, want Undeleted 1 only for a rejected deletion (rejected: %v)", d.totals, refused)
			}
		})
	}
}

// TestLostAnswerHidesNoNewObject: a deletion whose answer was lost is not sent again to what has come to the key since.
func TestLostAnswerHidesNoNewObject(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "b")
	task := d.planned()
	d.dst.Fail(memstore.Fault{Op: "delete", Late: true, Err: memstore.Error("delete", "b", store.Transient, "reset")})
	d.n.Sleep = func(context.Context, time.Duration) error {
		d.putAt(d.dst, "b", d.job.PassStart.Add(time.Minute))
		return nil
	}
	d.apply(task)
	if d.dst.Data("b") == nil {
		t.Error("the new object was deleted")
	}
}

// TestEmptySourceStopsDeletion: a source that the listing is now empty lacks every key, and that proves nothing.
func TestEmptySourceStopsDeletion(t *testing.T) {
	d := newDeleteBench(t, memstore.NewDisk(), memstore.New(), "b")
	task := d.planned()
	clear(d.src.Objects)
	if _, err := d.one(task); err == nil || !strings.Contains(err.Error(), "the listing is now empty") {
		t.Errorf("one() error = %v, want \"the listing is now empty\"", err)
	}
	d.stand("a/1", "b", "z")
}

// TestSourceOfFoldersStopsDeletion: a mount point that is empty is a folder still.
func TestSourceOfFoldersStopsDeletion(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "b")
	task := d.planned()
	clear(d.src.Objects)
	d.src.Set("sub/", nil)
	if _, err := d.one(task); err == nil || !strings.Contains(err.Error(), "the listing is now empty") {
		t.Errorf("one() error = %v, want \"the listing is now empty\"", err)
	}
	d.stand("a/1", "b", "z")
}

// TestLinkAtSourceHidesWhatIsBehind: a folder that has become a link is not followed, so its files are not listed, and are there.
func TestLinkAtSourceHidesWhatIsBehind(t *testing.T) {
	d := newDeleteBench(t, memstore.NewDisk(), memstore.New(), "l/1")
	d.src.Set("l", nil, func(o *store.Object) { o.Kind, o.Reason, o.ModTime = store.KindSkipped, "symlink", d.old })
	d.apply(d.planned())
	d.said("l/1", record.Kept, "is not a directory")
	d.stand("a/1", "l/1", "z")
}

// TestSourceInsideDestination under a name that does not show it: what seems to be at the destination only is the source itself.
func TestSourceInsideDestination(t *testing.T) {
	for name, pair := range map[string][2]testStore{
		"stores": {memstore.New(), memstore.New()}, "disks": {memstore.NewDisk(), memstore.NewDisk()},
		"files as objects": {memstore.NewDisk(), memstore.New()}, "objects as files": {memstore.New(), memstore.NewDisk()},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, pair[0], pair[1], "b")
			for _, key := range []string{"a/1", "z"} { // the same objects, seen from above
				o := d.src.Objects[key]
				d.dst.Set("old/src/"+key, o.Data, func(seen *store.Object) { seen.ModTime, seen.Written = o.ModTime, o.Written })
			}
			task := d.planned()
			d.dst.Fail(memstore.Fault{Op: "put", Times: -1, Do: func() { d.put(d.src, bareRun(&taskEnv{job: d.job, task: task}).probeName("old/src/")) }})
			d.apply(task)
			d.stand("a/1", "old/src/a/1", "old/src/z", "z")
			d.said("old/src/z", record.Kept, "it belongs to the source")
		})
	}
}

// TestSourceThatRemembersWhatItLacked: clients of network file systems believe for up to a minute that a name which they did not find is not there. So
// no two looks for the source go by one name.
func TestSourceThatRemembersWhatItLacked(t *testing.T) {
	d := newDeleteBench(t, memstore.NewDisk(), memstore.New())
	for _, key := range []string{"a/1", "z"} {
		d.dst.Set("old/src/"+key, d.src.Data(key), func(o *store.Object) { o.ModTime, o.Written = d.old, d.old })
	}
	d.dst.Location = "/srv"
	task := d.planned()
	d.dst.Line = func(_ context.Context, op, key string) error {
		if seen, ok := strings.CutPrefix(key, "old/src/"); ok && op == "put" {
			d.put(d.src, seen)
		}
		return nil
	}
	var lacked sync.Map
	d.src.Line = func(_ context.Context, op, key string) error {
		if op != "stat" {
			return nil
		}
		if _, before := lacked.Load(key); before {
			return memstore.Error("stat", key, store.NotFound, "not there a moment ago")
		}
		if d.src.Data(key) == nil {
			lacked.Store(key, true)
		}
		return nil
	}
	d.apply(task)
	d.stand("a/1", "old/src/a/1", "old/src/z", "z")
}

// TestDestinationInsideSource under a name that does not show it: what is deleted there would be gone from the source.
func TestDestinationInsideSource(t *testing.T) {
	for path, within := range map[string]bool{"/srv/data/copies/": true, "copies": true, "/srv/other/": false} {
		t.Run(path, func(t *testing.T) {
			d := newDeleteBench(t, memstore.NewDisk(), memstore.New(), "b")
			d.dst.Location = path
			task := d.planned()
			d.dst.Fail(memstore.Fault{Op: "put", Do: func() { d.put(d.src, "copies/"+bareRun(&taskEnv{job: d.job, task: task}).probeName("")) }})
			d.apply(task)
			if within {
				d.stand("a/1", "b", "z")
				d.said("b", record.Kept, "located inside the source")
			} else {
				d.stand("a/1", "z")
			}
		})
	}
}

// TestTwinsAreDeleted: an object that looks like one of the source's by another name is none.
func TestTwinsAreDeleted(t *testing.T) {
	d := newDeleteBench(t, memstore.NewDisk(), memstore.New(), "old/z")
	d.dst.Set("old/z", d.src.Data("z"), func(o *store.Object) { o.ModTime = d.old })
	d.apply(d.planned())
	d.stand("a/1", "z")
}

// TestLateHolderDeletesNothing: who has lost the task's lease removes nothing, whatever it had looked at.
func TestLateHolderDeletesNothing(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "b", "c")
	task := d.planned()
	d.src.Fail(memstore.Fault{Op: "stat", Do: func() { // the last look before the first removal
		d.mu.Lock()
		defer d.mu.Unlock()
		d.fence = ErrFenced
	}})
	if _, err := d.one(task); !errors.Is(err, ErrFenced) {
		t.Errorf("one() error = %v, want ErrFenced", err)
	}
	if n := d.dst.Count("delete"); n != 0 {
		t.Errorf("got %d delete requests, want 0", n)
	}
}

// TestNextHolderGoesOnDeleting: what the one before deleted and did not report counts once.
func TestNextHolderGoesOnDeleting(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "b", "c")
	task := d.planned()
	first := *task
	d.refuse = 1
	if _, err := d.one(&first); !errors.Is(err, errRefused) {
		t.Fatalf("one() error = %v, want errRefused", err)
	}
	d.refuse, task.Takeover = 0, true
	d.apply(task)
	d.stand("a/1", "z")
	if d.totals.Deleted != 2 || d.dst.Count("delete") != 2 {
		t.Errorf("totals = %+v after %d delete requests, want 2 deleted in 2 requests", d.totals, d.dst.Count("delete"))
	}
}

// TestDeletionTakesOnlyRecordsMarkedForIt: a list of anything else is no list of what is to be deleted.
func TestDeletionTakesOnlyRecordsMarkedForIt(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New())
	data, err := record.Encode([]record.Record{{Key: "a/1", Outcome: record.Failed}})
	if err != nil {
		t.Fatal(err)
	}
	name, err := d.n.Spool.Put(t.Context(), data)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := d.one(&Task{ID: 1, Kind: List, Delete: true, Segment: Segment{Name: name, Lines: 1}, EndLine: 1}); err == nil {
		t.Error("no error")
	}
	d.stand("a/1", "z")
}

// TestJobThatDeletesNoMore: what an earlier description planned stays, and what went by it is told.
func TestJobThatDeletesNoMore(t *testing.T) {
	for name, change := range map[string]func(*deleteBench, *Task){
		"planned only":  func(d *deleteBench, _ *Task) { d.job.Deletes = &Deletes{} },
		"turned off":    func(d *deleteBench, _ *Task) { d.job.Deletes = nil },
		"beyond bounds": func(_ *deleteBench, task *Task) { task.Spares = "too many" },
	} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, memstore.New(), memstore.New(), "b", "c", "d")
			task := d.planned()
			d.dst.Remove("b") // by a holder that was stopped before it could tell
			task.Takeover = true
			change(d, task)
			d.apply(task)
			d.stand("a/1", "c", "d", "z")
			d.said("b", record.Deleted, "not at the source")
			d.said("c", record.Kept, "")
			if d.totals.Deleted != 1 || d.totals.Undeleted != 2 {
				t.Errorf("totals = %+v, want Deleted 1 and Undeleted 2", d.totals)
			}
		})
	}
}

// TestWrittenWhileTheSourceAnswers: the source may take its time, and the destination is no other's meanwhile.
func TestWrittenWhileTheSourceAnswers(t *testing.T) {
	for name, to := range map[string]testStore{"store": memstore.New(), "disk": memstore.NewDisk()} {
		t.Run(name, func(t *testing.T) {
			d := newDeleteBench(t, memstore.New(), to, "b")
			task := d.planned()
			d.src.Fail(memstore.Fault{Op: "stat", Key: "b", Do: func() { d.putAt(d.dst, "b", d.job.PassStart.Add(time.Minute)) }})
			d.apply(task)
			d.stand("a/1", "b", "z")
			d.said("b", record.Kept, "written during this pass")
		})
	}
}
