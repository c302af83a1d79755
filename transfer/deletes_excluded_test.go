package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newExcludedBench returns a bench whose job excludes "*.log" and deletes excluded objects. Both
// stores have b.log, and only the destination has c.log.
func newExcludedBench(t *testing.T) *deleteBench {
	t.Helper()
	d := newDeleteBench(t, memstore.New(), memstore.New(), "b.log", "c.log")
	d.put(d.src, "b.log")
	d.job.Filter.Exclude, d.job.Deletes.Excluded = []string{"*.log"}, true
	return d
}

func TestDeleteExcludedCountsEachKeyOnce(t *testing.T) {
	// With new keys the scan cuts ranges, and a copy task settles the excluded keys instead.
	for name, added := range map[string][]string{"scan": nil, "range": {"a/2", "a/3", "d", "e", "f"}} {
		t.Run(name, func(t *testing.T) {
			d := newExcludedBench(t)
			for _, key := range added {
				d.put(d.src, key)
			}
			d.apply(d.planned())
			if c := d.totals; c.Filtered != 1 || c.Extra != 2 || c.Deleted != 2 || len(d.dst.Objects) != 2+len(added) {
				t.Errorf("totals = %+v and %d objects remain, want Filtered 1, Extra 2, Deleted 2 and %d objects", c, len(d.dst.Objects), 2+len(added))
			}
			d.said("b.log", record.Deleted, "excluded by the job's filters")
		})
	}
}

func TestDeleteExcludedKeeps(t *testing.T) {
	for name, change := range map[string]func(*deleteBench){
		"a source object from before since": func(d *deleteBench) {
			d.putAt(d.src, "b.log", d.old.Add(-time.Hour))
			d.job.Filter.Since = d.old.Add(-time.Minute)
		},
		"a skipped symbolic link": func(d *deleteBench) {
			d.src.Set("b.log", nil, func(o *store.Object) { o.Kind, o.Reason, o.ModTime = store.KindSkipped, "symlink", d.old })
		},
		"a copy written during the pass": func(d *deleteBench) { d.putAt(d.dst, "b.log", d.job.PassStart.Add(time.Second)) },
		"the trash directory":            func(d *deleteBench) { d.job.Filter.Reserved = []string{"b."} },
		"another job's object": func(d *deleteBench) {
			d.job.Deletes.Others = func(key string) string { return map[string]string{"b.log": "not ours"}[key] }
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newExcludedBench(t)
			change(d)
			d.pass()
			d.said("b.log", record.Filtered, "")
		})
	}
}

func TestDeleteExcludedChecksAgainBeforeDeleting(t *testing.T) {
	for name, change := range map[string]func(*deleteBench){
		"the filter was edited":     func(d *deleteBench) { d.job.Filter.Exclude = []string{"c.*"} },
		"the option was turned off": func(d *deleteBench) { d.job.Deletes.Excluded = false },
		"the source object grew": func(d *deleteBench) {
			d.job.Filter.Exclude, d.job.Filter.MinSize = nil, 100
			d.src.Set("b.log", make([]byte, 100), func(*store.Object) {})
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newExcludedBench(t)
			task := d.planned()
			change(d)
			d.apply(task)
			d.said("b.log", record.Kept, "")
		})
	}
}

func TestDeleteExcludedSparesTheSourceUnderAnotherName(t *testing.T) {
	both := memstore.New()
	d := newDeleteBench(t, both, both, "b.log")
	d.job.Filter.Exclude, d.job.Deletes.Excluded = []string{"*.log"}, true
	d.apply(d.planned())
	d.stand("a/1", "b.log", "z")
	d.said("b.log", record.Kept, "different name")
}

func TestPruneRemovesMarkersThatDeletingEmptied(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "a/2", "gone/bare/deep/1", "gone/2", "half/1", "shared/1")
	mark := func(s *memstore.Store, keys ...string) {
		for _, key := range keys {
			s.Set(key, nil, func(o *store.Object) { o.Kind, o.ModTime, o.Written = store.KindDir, d.old, d.old })
		}
	}
	mark(d.dst, "a/", "empty/", "gone/", "gone/bare/deep/", "half/", "half/empty/", "shared/")
	mark(d.src, "shared/")
	d.job.Deletes.PruneDirs = true
	d.apply(d.planned())
	d.stand("a/", "a/1", "empty/", "half/", "half/empty/", "shared/", "z")
}

func TestPruneRemovesDirectoriesThatRulesExcludeInPart(t *testing.T) {
	for _, exclude := range []string{"*", "b", "b/"} {
		d := newDeleteBench(t, memstore.New(), memstore.New(), "b/gone/1.txt", "b/half/1.txt", "b/half/2.log")
		for _, key := range []string{"b/", "b/empty/", "b/gone/", "b/half/"} {
			d.dst.Set(key, nil, func(o *store.Object) { o.Kind, o.ModTime, o.Written = store.KindDir, d.old, d.old })
		}
		d.job.Filter.Rules = []filter.Rule{
			{Name: exclude, Patterns: []string{exclude, "b/**"}},
			{Include: true, Name: "*.txt", Patterns: []string{"*.txt"}},
			{Include: true, Name: "z", Patterns: []string{"z"}},
		}
		d.job.Deletes.PruneDirs = true
		d.apply(d.planned())
		d.stand("a/1", "b/", "b/empty/", "b/half/", "b/half/2.log", "z")
	}
}

func TestPruneIsFinishedByTheNextOwner(t *testing.T) {
	d := newDeleteBench(t, memstore.New(), memstore.New(), "gone/deep/1")
	d.dst.Set("gone/", nil, func(o *store.Object) { o.Kind, o.ModTime, o.Written = store.KindDir, d.old, d.old })
	d.job.Deletes.PruneDirs = true
	task := d.planned()
	delete(d.dst.Objects, "gone/deep/1") // The previous owner crashed just after this deletion.
	task.Takeover = true
	d.apply(task)
	d.stand("a/1", "z")
}
