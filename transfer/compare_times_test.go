package transfer

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var wholeSecond = time.Date(2024, 1, 1, 10, 0, 0, 0, time.UTC)

// modified sets an object's listed time.
func modified(at time.Time) func(*store.Object) { return func(o *store.Object) { o.ModTime = at } }

// secondsStore returns a store that, like S3, has a precision of seconds and reports no checksums
// that could be compared with another store's.
func secondsStore() *memstore.Store {
	s := memstore.New()
	s.Caps.ModTimeUnit, s.Reports = time.Second, false
	return s
}

// copiedByNextPass runs another pass and returns how many objects it copied.
func (b *bench) copiedByNextPass() int64 {
	b.t.Helper()
	b.again()
	b.pass()
	return b.totals.Copied
}

func TestEditWithinAWholeSecond(t *testing.T) {
	stores := map[string]func() testStore{
		"disk": func() testStore { return memstore.NewDisk() }, "store": func() testStore { return secondsStore() },
	}
	fraction := wholeSecond.Add(900 * time.Millisecond)
	for from, source := range stores {
		for to, destination := range stores {
			for _, rule := range []string{"default", "mtime"} {
				for _, times := range [][2]time.Time{{wholeSecond, fraction}, {fraction, wholeSecond}} {
					t.Run(fmt.Sprintf("%s to %s/%s/%s", from, to, rule, times[0].Format("05.0")), func(t *testing.T) {
						src, dst := source(), destination()
						src.Mem().Set("k", []byte("A"), modified(times[0]))
						b := newBench(t, src, dst)
						b.job.Compare = rule
						b.pass()
						src.Mem().Set("k", []byte("B"), modified(times[1]))
						b.copiedByNextPass()
						if string(dst.Mem().Data("k")) != "B" {
							t.Errorf("after the edit the destination has %q, want B", dst.Mem().Data("k"))
						}
						if n := b.copiedByNextPass(); n != 0 {
							t.Errorf("the next pass copied %d objects, want 0", n)
						}
					})
				}
			}
		}
	}
}

// TestOverwriteInTheSecondOfTheCopy replaces an object so soon that only its ETag changes.
func TestOverwriteInTheSecondOfTheCopy(t *testing.T) {
	for name, dst := range map[string]testStore{"disk": memstore.NewDisk(), "store": secondsStore()} {
		src := secondsStore()
		src.Reports = name == "disk"
		dst.Mem().Now = func() time.Time { return wholeSecond }
		for _, key := range []string{"k", "same"} {
			src.Set(key, []byte("A"), modified(wholeSecond))
		}
		b := newBench(t, src, dst)
		b.pass()
		for _, o := range dst.Mem().Objects {
			o.Written = wholeSecond.Add(123456789)
		}
		src.Set("k", []byte("B"), modified(wholeSecond))
		b.job.PrevStart = wholeSecond
		if n := b.copiedByNextPass(); n != 1 || string(dst.Mem().Data("k")) != "B" {
			t.Errorf("%s: pass 2 copied %d objects and left %q, want 1 and B", name, n, dst.Mem().Data("k"))
		}
		b.job.PrevStart = wholeSecond.Add(time.Minute)
		reads := dst.Mem().Count("open")
		if n := b.copiedByNextPass(); n != 0 || dst.Mem().Count("open") != reads {
			t.Errorf("%s: pass 3 copied %d objects and read %d, want 0 and 0", name, n, dst.Mem().Count("open")-reads)
		}
	}
}

// TestRoundedTimesAreNotRecopied covers destinations that hold fewer digits than the source.
func TestRoundedTimesAreNotRecopied(t *testing.T) {
	exact := wholeSecond.Add(123456789)
	bucket := memstore.New()
	bucket.Set("k", []byte("A"), func(o *store.Object) { o.Meta.User[store.MTimeKey] = properties.FormatTime(wholeSecond) })
	destinations := map[string]testStore{"metadata of another tool": bucket}
	for _, unit := range []time.Duration{100, time.Second} {
		disk := memstore.NewDisk()
		disk.Set("k", []byte("A"), func(o *store.Object) {
			o.ModTime, o.Written = exact.Truncate(unit), exact.Add(time.Hour).Truncate(unit)
		})
		destinations[fmt.Sprintf("read-only disk with steps of %v", unit)] = disk
	}
	for name, dst := range destinations {
		src := memstore.NewDisk()
		src.Set("k", []byte("A"), modified(exact))
		if n := newBench(t, src, dst).copiedByNextPass(); n != 0 {
			t.Errorf("%s: the pass copied %d objects, want 0", name, n)
		}
	}
}

func TestUpdateKeepsEditWithinAWholeSecond(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.NewDisk()
	src.Set("k", []byte("A"), modified(wholeSecond))
	dst.Set("k", []byte("B"), modified(wholeSecond.Add(900*time.Millisecond)))
	b := newBench(t, src, dst)
	b.job.Update = true
	b.pass()
	if b.record("k").Reason != KeptNewer || string(dst.Data("k")) != "B" {
		t.Errorf("record %+v, destination has %q; want B kept as newer", b.record("k"), dst.Data("k"))
	}
}

// TestReplacedObjectWithTheSameRecordedTime replaces an object an hour after it was copied. A job
// has no previous pass after a restart or a change of its filter or rule.
func TestReplacedObjectWithTheSameRecordedTime(t *testing.T) {
	copied, replaced := wholeSecond.Add(time.Hour+123456789), wholeSecond.Add(2*time.Hour)
	recorded := func(o *store.Object) { o.Meta.User[store.MTimeKey] = properties.FormatTime(wholeSecond) }
	src, dst := secondsStore(), memstore.NewDisk()
	src.Reports = true
	for key, data := range map[string]string{"k": "B", "same": "A"} {
		src.Set(key, []byte(data), recorded, modified(replaced))
		dst.Set(key, []byte("A"), func(o *store.Object) { o.ModTime, o.Written = wholeSecond, copied })
	}
	b := newBench(t, src, dst)
	b.pass()
	if b.totals.Copied != 1 || string(dst.Data("k")) != "B" {
		t.Errorf("the first pass copied %d objects and left %q, want 1 and B", b.totals.Copied, dst.Data("k"))
	}
	b.job.PrevStart = replaced.Add(time.Minute)
	reads := dst.Count("open")
	if n := b.copiedByNextPass(); n != 0 || dst.Count("open") != reads {
		t.Errorf("the next pass copied %d objects and read %d, want 0 and 0", n, dst.Count("open")-reads)
	}
}
