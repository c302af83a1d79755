package transfer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// eachWay runs a test for each way that a saved copy can take. "z" is to be overwritten, "b" to be deleted.
func eachWay(t *testing.T, test func(t *testing.T, fresh func() *deleteBench)) {
	for name, to := range map[string]func() testStore{
		"through the node":          func() testStore { return memstore.New() },
		"through the node in parts": func() testStore { return memstore.Multipart{Store: memstore.New()} },
		"by the store": func() testStore {
			return memstore.Copier{Multipart: memstore.Multipart{Store: memstore.New()}, Limit: 500}
		},
		"by the store in parts": func() testStore {
			return memstore.Copier{Multipart: memstore.Multipart{Store: memstore.New()}, Limit: 6}
		},
		"disk": func() testStore { return memstore.NewDisk() },
		"no checksums": func() testStore {
			s := memstore.New()
			s.Reports = false
			return s
		},
	} {
		t.Run(name, func(t *testing.T) {
			test(t, func() *deleteBench {
				d := newAsideBench(t, to())
				if tuning := &d.n.Tuning; strings.HasSuffix(name, "parts") {
					tuning.MultipartMin, tuning.PartSize, tuning.PartMax, tuning.PartUnit = 10, 6, 6, 1
				}
				return d
			})
		})
	}
}

func newAsideBench(t *testing.T, to testStore) *deleteBench {
	d := newDeleteBench(t, memstore.New(), to, "b")
	d.src.Remove("a/1")
	d.dst.Remove("a/1")
	d.src.Set("z", []byte("new"))
	d.job.BackupDir, d.job.Deletes.Trash, d.job.Filter.Reserved = "old/", "trash/", []string{"old/", "trash/"}
	return d
}

// has checks the content of a key at the destination.
func (d *deleteBench) has(key, want string) {
	d.t.Helper()
	if got := string(d.dst.Data(key)); got != want {
		d.t.Errorf("%q holds %q, want %q; there are %q", key, got, want, slices.Sorted(maps.Keys(d.dst.Objects)))
	}
}

// TestAsideAtEveryLossOfTheLease takes the lease away at each request in turn, and at none. The next holder finishes with one saved copy of each.
func TestAsideAtEveryLossOfTheLease(t *testing.T) {
	eachWay(t, func(t *testing.T, fresh func() *deleteBench) {
		for nth, struck := int64(1), true; struck && !t.Failed(); nth++ {
			d := fresh()
			d.apply(&Task{ID: 800, Kind: Scan})
			var requests atomic.Int64
			d.dst.Line = func(context.Context, string, string) error {
				if requests.Add(1) == nth {
					d.mu.Lock()
					defer d.mu.Unlock()
					d.fence = ErrFenced
				}
				return nil
			}
			for _, task := range append(d.todo, Task{ID: 900, Kind: List, Delete: true, Segment: d.toDelete[0], EndLine: 1}) {
				if _, err := d.one(&task); errors.Is(err, ErrFenced) {
					d.fence, task.Takeover = nil, true
					d.apply(&task)
				}
			}
			old, trash := d.job.backupFolder("old/", 1), d.job.backupFolder("trash/", 1)
			d.stand(old+"z", trash+"b", "z")
			d.has("z", "new")
			d.has(old+"z", "content of z")
			d.has(trash+"b", "content of b")
			d.said("b", record.Deleted, record.SavedMark+trash)
			if r := d.record("z"); r.Outcome == record.Copied && r.SavedIn() != old {
				t.Errorf("request %d: record = %+v, want a copied object to be backed up in %q", nth, r, old)
			}
			struck = requests.Load() >= nth
		}
	})
}

// TestAsideFailureKeepsTheOriginal holds also for a job that verifies nothing of its own copies.
func TestAsideFailureKeepsTheOriginal(t *testing.T) {
	for name, fault := range map[string]memstore.Fault{
		"altered": {Flip: true}, "forgotten": {Lose: true}, "refused": {Err: memstore.Error("put", "", store.Permanent, "the key is too long")},
	} {
		for _, to := range []testStore{memstore.New(), memstore.NewDisk()} {
			t.Run(name+" at "+to.Abilities().Scheme, func(t *testing.T) {
				d := newAsideBench(t, to)
				d.job.Verify = "none"
				for _, key := range []string{d.job.backupFolder("old/", 1) + "z", d.job.backupFolder("trash/", 1) + "b"} {
					fault.Op, fault.Key, fault.Times = "put", key, -1
					d.dst.Fail(fault)
				}
				d.pass()
				d.apply(&Task{ID: 900, Kind: List, Delete: true, Segment: d.toDelete[0], EndLine: 1})
				d.stand("b", "z")
				d.has("z", "content of z")
				d.said("z", record.Failed, "cannot be backed up to old/")
				d.said("b", record.Kept, "cannot be backed up to trash/")
				if d.totals.Undeleted != 1 {
					t.Errorf("totals = %+v, want Undeleted 1", d.totals)
				}
			})
		}
	}
}

// TestAsideNeverReplaces: versions of one size are overwritten twice in a pass, and again in the next, which begins in the same second.
func TestAsideNeverReplaces(t *testing.T) {
	eachWay(t, func(_ *testing.T, fresh func() *deleteBench) {
		d, want := fresh(), map[string]string{}
		for i, at := range []struct{ pass, version int }{{1, 1}, {1, 2}, {2, 1}} {
			text := fmt.Sprint("the version ", i)
			d.job.Pass = uint64(at.pass)
			d.dst.Set("z", []byte(text))
			d.again()
			d.pass()
			want[d.job.backupFolder("old/", at.version)+"z"] = text
		}
		for key, text := range want {
			d.has(key, text)
		}
	})
}

func TestAsideKeepsMetadata(t *testing.T) {
	eachWay(t, func(t *testing.T, fresh func() *deleteBench) {
		d := fresh()
		d.job.Metadata = false
		d.dst.Objects["z"].Meta = &store.Metadata{ContentType: "text/x", User: map[string]string{"owner": "ann"}}
		d.pass()
		o := d.dst.Objects[d.job.backupFolder("old/", 1)+"z"]
		if d.dst.Caps.Metadata && (o.Meta.ContentType != "text/x" || o.Meta.User["owner"] != "ann") || d.dst.Caps.ExactModTime && !o.ModTime.Equal(d.old) {
			t.Errorf("backup = %+v with metadata %+v, want the original's content type, owner and modification time", o.Object, o.Meta)
		}
	})
}

// beforePut has something happen once, right before a key is written at the destination.
func (d *deleteBench) beforePut(key string, do func()) {
	var done atomic.Bool
	d.dst.Line = func(_ context.Context, op, at string) error {
		if op == "put" && at == key && !done.Swap(true) {
			do()
		}
		return nil
	}
}

func TestAsideSavesWhatArrivesDuringTheCopy(t *testing.T) {
	for _, to := range []testStore{memstore.New(), memstore.NewDisk()} {
		d := newAsideBench(t, to)
		d.beforePut("z", func() { d.dst.Set("z", []byte("somebody's")) })
		d.pass()
		d.has("z", "new")
		d.has(d.job.backupFolder("old/", 1)+"z", "content of z")
		d.has(d.job.backupFolder("old/", 2)+"z", "somebody's")
	}
}

func TestAsideLooksAgainBeforeDeleting(t *testing.T) {
	for reason, change := range map[string]func(*deleteBench){
		"it exists at the source":  func(d *deleteBench) { d.put(d.src, "b") },
		"written during this pass": func(d *deleteBench) { d.dst.Set("b", []byte("somebody's")) },
	} {
		d := newAsideBench(t, memstore.New())
		d.beforePut(d.job.backupFolder("trash/", 1)+"b", func() { change(d) })
		d.apply(d.planned())
		d.said("b", record.Kept, reason)
	}
}

func TestAsideFoldersAreLeftAlone(t *testing.T) {
	d := newAsideBench(t, memstore.New())
	others := "x/" + (&Job{Nonce: "ff", PassState: PassState{PassStart: time.Unix(0, 0)}}).backupFolder("bin/", 2) + "k"
	for _, key := range []string{"trash/note", "old/k", others} {
		d.put(d.dst, key)
	}
	d.src.Set("old/k", []byte("the source's"))
	d.src.Set("older", []byte("the source's"))
	d.apply(d.planned())
	for _, key := range []string{"trash/note", "old/k", others} {
		d.has(key, "content of "+key)
	}
	d.said("old/k", record.Filtered, "trash or backup folder")
	d.said("older", record.Copied, "")
	if d.totals.Extra != 1 {
		t.Errorf("totals = %+v, want 1 extra", d.totals)
	}
}

// TestAsideLeavesNoUpload: the first holder's upload was completed late, after the second had begun another. The third finds the object saved.
func TestAsideLeavesNoUpload(t *testing.T) {
	to := memstore.Multipart{Store: memstore.New()}
	d := newAsideBench(t, to)
	task, key := d.planned(), d.job.backupFolder("trash/", 1)+"b"
	d.dst.Set(key, d.dst.Data("b"))
	id, err := to.CreateUpload(t.Context(), key, store.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	task.Takeover, task.Uploads = true, []Upload{{Key: key, ID: id}}
	d.apply(task)
	d.said("b", record.Deleted, record.SavedMark)
	if left := d.dst.Leftovers(); left != "" {
		t.Errorf("destination leftovers = %q, want none", left)
	}
}

// TestTrashChangedDuringThePass: what the task's last holder deleted counts as deleted, whichever trash the job had then.
func TestTrashChangedDuringThePass(t *testing.T) {
	for former, reason := range map[string]string{"old/": record.SavedMark + "old/", "bin/": "no copy in trash/"} {
		d := newAsideBench(t, memstore.New())
		task := d.planned()
		d.dst.Set(d.job.backupFolder(former, 1)+"b", d.dst.Data("b"))
		d.dst.Remove("b")
		task.Takeover = true
		d.apply(task)
		d.said("b", record.Deleted, reason)
		if d.totals.Deleted != 1 {
			t.Errorf("%s: totals = %+v, want 1 deleted", former, d.totals)
		}
	}
}
