package transfer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// newKeyListBench returns a job that copies the keys, in their order, to a server on which "a" hides "a/b".
func newKeyListBench(t *testing.T, keys ...string) (b *bench, src, dst *memstore.Store) {
	src, dst = memstore.New(), memstore.New()
	src.Page, dst.Page = 1000, 1000
	for _, key := range keys {
		src.Set(key, []byte(key))
	}
	b = newBench(t, src, hiding{dst, store.HidesChildren})
	b.n.Tuning.FirstCuts = 0
	b.job.List = &keylist.List{Text: pack(t, b.n.Spool, strings.Join(keys, "\n")+"\n")}
	return b, src, dst
}

func formattedKeys(format string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf(format, i))
	}
	return keys
}

func TestAKeyListIsLookedUpInListings(t *testing.T) {
	b, src, dst := newKeyListBench(t, formattedKeys("photos/%d.jpg", 400)...)
	for _, want := range []int64{400, 0} {
		b.again()
		b.pass()
		if b.totals.Copied != want {
			t.Errorf("the pass has the counts %+v, want %d copied", b.totals, want)
		}
	}
	stats, listings := src.Count("stat")+dst.Count("stat"), src.Count("list")+dst.Count("list")
	if stats > 1 || listings > 12 {
		t.Errorf("two passes sent %d stats and %d listings, want at most one for the directory, and 12", stats, listings)
	}
}

func TestAKeyListHidesNoKeys(t *testing.T) {
	b, _, dst := newKeyListBench(t, append(formattedKeys("k%02d", 40), "p/child")...)
	dst.Set("k07/theirs", nil)
	dst.Set("k39/theirs", nil)
	dst.Set("p", nil)
	b.pass()
	for _, key := range []string{"k07", "k39", "p/child"} {
		if r := b.record(key); r.Outcome != record.Failed || dst.Objects[key] != nil {
			t.Errorf("%q is %s, want it to fail before its write", key, r.Outcome)
		}
	}
	if b.totals.Copied != 38 {
		t.Errorf("the pass has the counts %+v, want 38 copied", b.totals)
	}
}

func TestAKeyDoesNotHideWhatAnotherTaskHasJustWritten(t *testing.T) {
	b, src, dst := newKeyListBench(t, append(formattedKeys("k%02d", 40), "k30/below")...)
	b.job.CutObjects = 40
	src.Fail(memstore.Fault{Op: "open", Key: "k00", Do: func() { dst.Set("k30/below", []byte("k30/below")) }})
	b.n.Slots = limit.NewSlots(1)
	b.pass()
	if r := b.record("k30"); r.Outcome != record.Failed {
		t.Errorf("the key above another key of the list is %s, want failed", r.Outcome)
	}
}

func TestScatteredOrUnlistableKeysAreLookedUpOneByOne(t *testing.T) {
	denied := &store.Error{Op: "list", Class: store.Auth, Err: errRefused}
	for name, change := range map[string]func(*memstore.Store){
		"scattered": func(src *memstore.Store) {
			src.Page = 5
			for _, key := range formattedKeys("k%03d.other", 1000) {
				src.Set(key, nil)
			}
		},
		"denied": func(src *memstore.Store) { src.Fail(memstore.Fault{Op: "list", Times: -1, Err: denied}) },
	} {
		b, src, _ := newKeyListBench(t, formattedKeys("k%02d0", 100)...)
		change(src)
		b.pass()
		if b.totals.Copied != 100 || src.Count("list") > 3 {
			t.Errorf("%s: %d objects were copied with %d listings of the source, want 100 with at most 3", name, b.totals.Copied, src.Count("list"))
		}
	}
}

func TestAListingDoesNotExcuseAWrongSizeOrMD5(t *testing.T) {
	listed := &store.Object{Size: 3, Sums: store.Checksums{MD5: "a", Provisional: true}}
	for _, n := range []listEntry{{size: 4}, {size: -1, digest: "b"}} {
		if n.source = listed; n.listedSource() != nil {
			t.Errorf("the listing replaces a Stat for the size %d and the MD5 %q", n.size, n.digest)
		}
	}
	if o := (&listEntry{size: 3, digest: "a", source: listed}).listedSource(); o == nil || o.Sums.Provisional {
		t.Errorf("listedSource() = %+v for a matching entry, want it with a binding MD5", o)
	}
}

func TestATaskThatIsTakenOverListsNoMoreThanBefore(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Page, dst.Page = 1000, 1000
	for i, key := range formattedKeys("k%03d", 600) {
		if src.Set(key, []byte(key)); i%3 > 0 { // The scan then cuts a list.
			dst.Set(key, []byte(key))
		}
	}
	b := newBench(t, src, hiding{dst, store.HidesChildren})
	b.n.Tuning.FirstCuts = 0
	if _, err := b.one(&Task{Kind: Scan}); err != nil {
		t.Fatal(err)
	}
	for i := range b.todo {
		b.todo[i].Takeover = true
	}
	b.drain()
	if listings := dst.Count("list"); b.totals.Copied != 200 || listings > 10 {
		t.Errorf("%d objects were copied with %d listings, want 200 with at most 10", b.totals.Copied, listings)
	}
}

func TestASweepShowsThatTheLastKeyHidesNothing(t *testing.T) {
	s := newScene(t, func(s *scene) { s.sides[theDst].Key = "k391" })
	sweep := listing.NewSweep(s.requests.Destination(), formattedKeys("k%02d", 40), listing.ByListing)
	defer sweep.Close()
	if o, known, err := sweep.Find(s.ctx, "k39"); o != nil || !known || err != nil {
		t.Fatalf("Find() = %v, %v, %v; want a key that is known to be absent", o, known, err)
	}
	if sweep.MayHaveKeysBelow("k39") {
		t.Error("MayHaveKeysBelow() = true, want false, which saves a listing")
	}
}
