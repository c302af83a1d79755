package transfer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// scanAndLose runs the scan of a job, and then deletes the segments of its list cuts.
func (b *bench) scanAndLose() {
	b.t.Helper()
	b.job.CutObjects = 7
	if _, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil {
		b.t.Fatal(err)
	}
	if len(b.todo) < 2 {
		b.t.Fatalf("the scan made %d tasks, want at least 2", len(b.todo))
	}
	for _, task := range b.todo {
		if task.Kind != List {
			b.t.Fatalf("the scan made a %s task, want only lists", task.Kind)
		}
		delete(b.n.Spool.(*memSpool).data, task.Segment.Name)
	}
}

func lostKey(i int) string { return fmt.Sprintf("k%03d", i) }

// sparseBench returns a job over 100 keys, of which every fourth must be copied.
func sparseBench(t *testing.T) (b *bench, src, dst *memstore.Store) {
	src, dst = memstore.New(), memstore.New()
	for i := range 100 {
		src.Set(lostKey(i), []byte(lostKey(i)))
		if i%4 != 0 {
			old := dst.Now().AddDate(0, 0, -1)
			dst.Set(lostKey(i), []byte(lostKey(i)), func(o *store.Object) { o.ModTime = old })
		}
	}
	b = newBench(t, src, dst)
	b.job.PassStart = dst.Now()
	return b, src, dst
}

func TestLostListIsDerivedFromAListing(t *testing.T) {
	b, src, dst := sparseBench(t)
	b.job.Filter.Exclude = []string{lostKey(8)}
	dst.Set("k004-extra", nil)
	b.scanAndLose()
	dst.Set(lostKey(4), src.Data(lostKey(4))) // An earlier holder copied it, and did not advance.
	first, rest := b.todo[0], b.todo[0]
	first.EndLine, first.Takeover, rest.Line = 3, true, 3
	b.todo = append(b.todo[1:], first, rest)
	b.drain()
	if c := b.totals; c.Copied != 24 || c.Recovered != 1 || c.Skipped != 75 || c.Filtered != 1 || c.Extra != 1 {
		t.Errorf("counts = %+v, want 24 copied (1 recovered), 75 skipped, 1 filtered and 1 extra", c)
	}
}

func TestLostListOfAChangedRangeIsNotGuessed(t *testing.T) {
	b, src, dst := sparseBench(t)
	b.scanAndLose()
	src.Remove(lostKey(4))
	src.Set(lostKey(5), []byte("rewritten")) // The scan has counted it, so it must not take the other's place.
	_, err := b.one(&b.todo[0])
	if store.ClassOf(err) != record.SegmentLost || dst.Count("put") != 0 {
		t.Errorf("Run = %v after %d writes, want class %q and none", err, dst.Count("put"), record.SegmentLost)
	}
}

func TestLostListIsDerivedFromTheKeyList(t *testing.T) {
	b, _, _ := sparseBench(t)
	var text strings.Builder
	for i := range 40 {
		fmt.Fprintf(&text, "%s\n# comment\n", lostKey(i*7%100))
	}
	b.job.List = &keylist.List{Text: pack(t, b.n.Spool, text.String())}
	b.scanAndLose()
	task := b.todo[0]
	b.drain()
	if c := b.totals; c.Copied != 10 || c.Skipped != 30 {
		t.Errorf("counts = %+v, want 10 copied and 30 skipped", c)
	}
	clear(b.n.Spool.(*memSpool).data)
	for _, task := range []Task{task, {Kind: Scan}} {
		if _, err := b.one(&task); store.ClassOf(err) != record.ListLost {
			t.Errorf("Run of a %s task without the key list = %v, want class %q", task.Kind, err, record.ListLost)
		}
	}
}

func TestLostDeleteListDeletesNothing(t *testing.T) {
	b, _, dst := sparseBench(t)
	_, err := b.one(&Task{Kind: List, Delete: true, Segment: Segment{Lines: 2}, EndLine: 2})
	if store.ClassOf(err) != record.SegmentLost || dst.Count("delete") != 0 {
		t.Errorf("Run = %v after %d deletions, want class %q and none", err, dst.Count("delete"), record.SegmentLost)
	}
}

func TestLostListIsDerivedWithoutItsInvalidLines(t *testing.T) {
	b, src, _ := sparseBench(t)
	b.job.Source = urlStore{src}
	var text strings.Builder
	for i := range 40 {
		fmt.Fprintf(&text, "http://h/%s\n!\t%d\t\t\tinvalid URL\n", lostKey(i), 2*i+2)
	}
	b.job.List = &keylist.List{URLs: true, Text: pack(t, b.n.Spool, text.String())}
	b.scanAndLose()
	b.drain()
	if c := b.totals; c.Copied+c.Skipped != 40 || b.classes[record.ClassInvalidLine] != 40 {
		t.Errorf("counts = %+v, classes = %v; want 40 objects and 40 invalid lines", c, b.classes)
	}
}
