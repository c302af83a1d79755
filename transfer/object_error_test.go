package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// memFolders is a memstore.Disk with temporary files that cannot be cleaned where bad says so.
type memFolders struct {
	*memstore.Disk
	bad func(key string) error
}

func (s *memFolders) RemoveTemp(_ context.Context, _ uint64, keys []string) error {
	for _, key := range keys {
		if err := s.bad(key); err != nil {
			return err
		}
	}
	return nil
}

// TestOneObjectsFault: what a store says against one key is that object's failure, whatever kind of task meets it and at whatever
// step; all others are copied.
func TestOneObjectsFault(t *testing.T) {
	const bad = "d3/bad"
	kinds := map[string]func(b *bench) Task{
		"range": func(b *bench) Task { return Task{ID: 9, Kind: Range} },
		"range taken over": func(b *bench) Task {
			return Task{ID: 9, Kind: Range, Takeover: true}
		},
		"list":            func(b *bench) Task { return b.listTask(false) },
		"list taken over": func(b *bench) Task { return b.listTask(false, func(t *Task) { t.Takeover = true }) },
		"retry":           func(b *bench) Task { return b.listTask(true) },
	}
	for _, class := range []store.Class{store.Auth, store.Permanent, store.Transient} {
		for _, op := range []string{"stat source", "stat destination", "clean"} {
			for kind, task := range kinds {
				t.Run(fmt.Sprintf("%s/%s/%s", class, op, kind), func(t *testing.T) {
					src, disk := memstore.NewDisk(), memstore.NewDisk()
					refusal := memstore.Error("stat", bad, class, "not this one")
					dst := &memFolders{disk, func(string) error { return nil }}
					for _, key := range []string{"a", "d1/x", bad, "d3/good", "z"} {
						src.Set(key, []byte(key))
					}
					b := newBench(t, src, dst)
					work := task(b)
					switch op {
					case "stat source":
						src.Fail(memstore.Fault{Op: "stat", Key: bad, Times: -1, Err: refusal})
					case "stat destination":
						disk.Fail(memstore.Fault{Op: "stat", Key: bad, Times: -1, Err: refusal})
					case "clean":
						dst.bad = func(key string) error {
							if key == bad {
								return refusal
							}
							return nil
						}
					}
					if done, err := b.one(&work); err != nil || !done {
						t.Fatal("the task ended:", err)
					}
					for _, key := range []string{"a", "d1/x", "d3/good", "z"} {
						if string(disk.Data(key)) != key {
							t.Errorf("%q was not copied", key)
						}
					}
					r := b.record(bad)
					if whole := string(disk.Data(bad)) == bad; r.Outcome != record.Failed && !whole || r.Outcome == record.Failed && r.Class != string(class) {
						t.Errorf("record = %+v, arrived intact = %v; want an intact copy or a failure of class %s", r, whole, class)
					}
				})
			}
		}
	}
}

// listTask makes a task of a list that names all objects of the source.
func (b *bench) listTask(retry bool, change ...func(*Task)) Task {
	b.t.Helper()
	src := b.job.Source.(testStore).Mem()
	var keys []string
	for key := range src.Objects {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	var records []record.Record
	cut := &openCut{}
	for _, key := range keys {
		o := src.Listed(key)
		cut.addEntry(&scanEntry{src: &o, verdict: compare.Absent}, true)
		r := record.Record{Outcome: record.Failed, Class: "transient", Size: o.Size, ModTime: o.ModTime}
		r.SetKey(key)
		records = append(records, r)
	}
	data, err := record.Compress(cut.lines())
	if retry {
		data, err = record.Encode(records)
	}
	if err != nil {
		b.t.Fatal(err)
	}
	name, err := b.n.Spool.Put(b.t.Context(), data)
	if err != nil {
		b.t.Fatal(err)
	}
	task := Task{ID: 9, Kind: List, Retry: retry, EndLine: int64(len(keys)), Segment: Segment{Name: name, Lines: int64(len(keys))}}
	for _, f := range change {
		f(&task)
	}
	return task
}

// TestStoreThatDoesNotAnswer: where a store answers nothing at all the task ends, and no object is counted as failed.
func TestStoreThatDoesNotAnswer(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.NewDisk()
	for i := range 50 {
		src.Set(fmt.Sprintf("k%02d", i), []byte("x"))
	}
	b := newBench(t, src, dst)
	task := b.listTask(true)
	down := memstore.Error("", "", store.Transient, "connection refused")
	dst.Fail(memstore.Fault{Op: "stat", Times: -1, Err: down})
	dst.Fail(memstore.Fault{Op: "check", Times: -1, Err: down})
	if _, err := b.one(&task); !errors.Is(err, down) {
		t.Error(err)
	}
	if b.totals.Failed != 0 {
		t.Errorf("totals = %+v, want 0 failed", b.totals)
	}
}

// TestPreviewPastOneObject: a key that the destination refuses to be asked for is shown with the reason, and the preview goes on.
func TestPreviewPastOneObject(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	for _, key := range []string{"a", "k", "z"} {
		src.Set(key, []byte("same"))
		dst.Set(key, []byte("same"))
	}
	dst.Fail(memstore.Fault{Op: "stat", Key: "k", Times: -1, Err: memstore.Error("stat", "k", store.Auth, "not this one")})
	b := newBench(t, src, dst)
	var got []string
	err := b.n.Preview(t.Context(), b.job, func(p Preview) error {
		got = append(got, p.Key)
		if (p.Key == "k") != strings.Contains(p.Reason, "not this one") {
			t.Errorf("preview entry = %+v, want the reason \"not this one\" for key k only", p)
		}
		return nil
	})
	if err != nil || !slices.Equal(got, []string{"a", "k", "z"}) {
		t.Errorf("Preview() keys = %v, error = %v; want [a k z], nil", got, err)
	}
}
