package transfer

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// pack puts a text into a bench's spool.
func pack(t *testing.T, s Spool, text string) keylist.Text {
	t.Helper()
	name, err := keylist.PackText(t.Context(), strings.NewReader(text), s.Put)
	if err != nil {
		t.Fatalf("PackText() error = %v, want nil", err)
	}
	return keylist.SpoolText(s, name)
}

// TestListedSizesAreChecked: what a list says of an object is held against it, by retries too.
func TestListedSizesAreChecked(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("good", []byte("12345"))
	src.Set("long", []byte("123456"))
	src.Set("sum", []byte("abc"))
	src.Set("right sum", []byte("def"))
	right := md5.Sum([]byte("def"))
	b := newBench(t, urlStore{src}, dst)
	b.job.List = &keylist.List{URLs: true, Text: pack(t, b.n.Spool, strings.Join([]string{
		"http://h/good\tgood\t5", "http://h/long\tlong\t5", "http://h/sum\tsum\t\t" + strings.Repeat("00", 16),
		"http://h/right%20sum\tmoved/here\t3\t" + hex.EncodeToString(right[:]),
	}, "\n"))}
	b.pass()
	if c := b.totals; c.Copied != 2 || c.Failed != 2 || b.classes[string(store.Mismatch)] != 2 {
		t.Fatalf("totals = %+v, classes = %v; want 2 copied and 2 mismatch failures", c, b.classes)
	}
	if string(dst.Data("moved/here")) != "def" || dst.Data("long") != nil || dst.Data("sum") != nil {
		t.Error("wrong objects at the destination")
	}
	if r := b.record("long"); !strings.Contains(r.Reason, "the list gives a size of 5 B, but the source reports 6 B") {
		t.Errorf("reason = %q, want it to compare the list's 5 B with the source's 6 B", r.Reason)
	}
	b.retry()
	if c := b.totals; c.Copied != 2 || c.Failed != 2 {
		t.Fatalf("a retry forgot what the list says: %+v", c)
	}
	// The source is put right, for one of them.
	src.Set("long", []byte("98765"))
	b.retry()
	if c := b.totals; c.Copied != 3 || c.Failed != 1 || string(dst.Data("long")) != "98765" || dst.Data("sum") != nil {
		t.Errorf("after the retry: %+v", c)
	}
}

// retry works through the keys that failed.
func (b *bench) retry() {
	b.t.Helper()
	var failed []Segment
	failed, b.failed = b.failed, nil
	for _, seg := range failed {
		b.next++
		task := Task{ID: b.next, Kind: List, Segment: seg, EndLine: seg.Lines, Retry: true}
		if done, err := b.one(&task); !done || err != nil {
			b.t.Fatalf("retry task: one() = %v, %v, want true, nil", done, err)
		}
	}
}

// urlStore is a source whose names are URLs.
type urlStore struct{ *memstore.Store }

func (s urlStore) name(key string) string {
	return strings.ReplaceAll(strings.TrimPrefix(key, "http://h/"), "%20", " ")
}

func (s urlStore) Stat(ctx context.Context, key string) (store.Object, error) {
	return s.Store.Stat(ctx, s.name(key))
}

func (s urlStore) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	return s.Store.Open(ctx, s.name(key), opts)
}

// TestListThatChanges lets the list change between two parts of a pass.
func TestListThatChanges(t *testing.T) {
	src, dst, lists := memstore.New(), memstore.New(), memstore.New()
	var text strings.Builder
	for i := range 3000 {
		key := fmt.Sprintf("k%04d", i)
		src.Set(key, []byte(key))
		text.WriteString(key + "\n")
	}
	lists.Set("list", []byte(text.String()))
	b := newBench(t, src, dst)
	b.job.List = &keylist.List{Text: keylist.StoreText(lists, "list")}
	b.yields = 100
	b.next++
	task := Task{ID: b.next, Kind: Scan}
	if done, err := b.one(&task); done || err != nil || task.From == "" {
		t.Fatalf("the scan does not stand in the middle: %v, %v, from %q", done, err, task.From)
	}
	lists.Set("list", []byte("other\n"+text.String()))
	if done, err := b.one(&task); done || store.ClassOf(err) != store.Changed {
		t.Errorf("the scan goes on in another list: %v, %v", done, err)
	}
}

// TestListedKeysAreFilteredByWhatTheyAre: a list does not tell times, and often no sizes. What a filter says of these is decided by the object.
func TestListedKeysAreFilteredByWhatTheyAre(t *testing.T) {
	old, since := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(2022, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, line := range []string{"%s\n", "%s\t5\n"} {
		src, dst := memstore.New(), memstore.New()
		src.Set("new", []byte("large"), func(o *store.Object) { o.ModTime = since.Add(time.Hour) })
		src.Set("old", []byte("large"), func(o *store.Object) { o.ModTime = old })
		src.Set("out", []byte("large"), func(o *store.Object) { o.ModTime = since.Add(time.Hour) })
		b := newBench(t, src, dst)
		b.job.Filter = &filter.Filter{Since: since, MinSize: 2, Exclude: []string{"out"}}
		text := ""
		for _, key := range []string{"new", "old", "out"} {
			text += fmt.Sprintf(line, key)
		}
		b.job.List = &keylist.List{Text: pack(t, b.n.Spool, text)}
		b.pass()
		if dst.Data("new") == nil || len(dst.Objects) != 1 || b.totals.Copied != 1 || b.totals.Filtered != 2 {
			t.Errorf("%q: %+v, %d objects at the destination", line, b.totals, len(dst.Objects))
		}
	}
}
