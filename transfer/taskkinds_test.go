package transfer

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestVerifyJob(t *testing.T) {
	for _, c := range []struct {
		name     string
		src, dst testStore
	}{
		{"stores", memstore.New(), memstore.New()},
		{"disk and store", memstore.NewDisk(), memstore.New()},
		{"disks", memstore.NewDisk(), memstore.NewDisk()},
	} {
		t.Run(c.name, func(t *testing.T) {
			src, dst := c.src.Mem(), c.dst.Mem()
			at := time.Date(2024, 1, 2, 3, 4, 5, 6, time.UTC)
			same := func(o *store.Object) { o.ModTime = at }
			for i := range 1200 {
				src.Set(fmt.Sprintf("k%04d", i), fmt.Append(nil, "content ", i), same)
				dst.Set(fmt.Sprintf("k%04d", i), fmt.Append(nil, "content ", i), same)
			}
			src.Set("missing", []byte("m"))
			src.Set("other", []byte("abc"), same)
			dst.Set("other", []byte("abd"), same)
			src.Set("size", []byte("abc"))
			dst.Set("size", []byte("abcd"))
			dst.Set("extra", nil)
			b := newBench(t, c.src, c.dst)
			b.job.Type = "verify"
			b.pass()
			if c := b.totals; c.Skipped != 1200 || c.Verified != 1200 || c.Failed != 3 || c.Extra != 1 {
				t.Errorf("totals = %+v, want 1200 skipped, 1200 verified, 3 failed and 1 extra", c)
			}
			if b.classes["missing"] != 1 || b.classes["differs"] != 2 {
				t.Errorf("failure classes = %v, want 1 missing and 2 differs", b.classes)
			}
			if dst.Count("put") != 0 {
				t.Error("a verify job wrote")
			}
		})
	}
}

func TestListJob(t *testing.T) {
	src := memstore.New()
	fillStore(src, 1500, 10)
	b := newBench(t, src, nil)
	b.job.Destination, b.job.Type = nil, "list"
	b.pass()
	if b.totals.Skipped != 1500 {
		t.Errorf("totals = %+v, want 1500 skipped", b.totals)
	}
}

func TestUnorderedListingIsRefused(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	b := newBench(t, disordered{src}, dst)
	task := Task{ID: 1, Kind: Scan}
	_, err := b.one(&task)
	if err == nil || !strings.Contains(err.Error(), "out of order") {
		t.Fatal(err)
	}
}

// disordered lists keys that do not ascend.
type disordered struct{ *memstore.Store }

func (d disordered) List(store.ListOptions) store.Lister { return &disorderedLister{} }

type disorderedLister struct{ n int }

func (l *disorderedLister) Next(context.Context) ([]store.Object, error) {
	l.n++
	return []store.Object{{Key: "b"}, {Key: "a"}}, nil
}

func (l *disorderedLister) Close() error { return nil }

func TestRelistAgreesWithCopy(t *testing.T) {
	src := memstore.New()
	fillStore(src, 700, 11)
	b := newBench(t, src, memstore.New())
	var want Digest
	for _, o := range src.Objects {
		want = want.Add(checksum.DigestOf(&o.Object))
	}
	task := Task{ID: 1, Kind: Relist}
	got := Advance{}
	err := b.n.Run(context.Background(), b.job, task, b, &captureLedger{benchLedger{bench: b, task: &task}, &got})
	if err != nil || got.Objects != 700 || got.Digest != want || !got.Done {
		t.Fatalf("Run() = %v, advance = %+v; want nil and a finished task with 700 objects and digest %v", err, got, want)
	}
}

func TestRelistOfAShortWatchedPassWaitsForEvents(t *testing.T) {
	for _, c := range []struct {
		watched   bool
		age, want time.Duration
	}{
		{true, 500 * time.Millisecond, 1500 * time.Millisecond},
		{true, time.Minute, 0}, {true, -time.Hour, eventDelay}, {false, 0, 0},
	} {
		b := newBench(t, memstore.New(), memstore.New())
		now, slept := time.Now(), time.Duration(0)
		b.n.Now = func() time.Time { return now }
		b.n.Sleep = func(_ context.Context, d time.Duration) error {
			slept += d
			return nil
		}
		b.job.Watched, b.job.PassStart = c.watched, now.Add(-c.age)
		task := Task{ID: 1, Kind: Relist}
		err := b.n.Run(t.Context(), b.job, task, b, &captureLedger{benchLedger{bench: b, task: &task}, new(Advance)})
		if err != nil || slept != c.want {
			t.Errorf("%+v: Run() = %v after sleeping for %v, want nil after %v", c, err, slept, c.want)
		}
	}
}

type captureLedger struct {
	benchLedger
	got *Advance
}

func (l *captureLedger) Advance(_ context.Context, a Advance) (bool, error) {
	*l.got = a
	return false, nil
}

func TestPreview(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("a", []byte("1"))
	src.Set("b", []byte("2"))
	src.Set("c", []byte("3"))
	dst.Set("b", []byte("2"))
	dst.Set("c", []byte("4"))
	dst.Set("d", nil)
	b := newBench(t, src, dst)
	var got []string
	err := b.n.Preview(context.Background(), b.job, func(p Preview) error {
		got = append(got, p.Action+" "+p.Key)
		return nil
	})
	if err != nil || strings.Join(got, ", ") != "copy a, skip b, copy c, extra d" {
		t.Fatalf("plan = %q, error = %v; want copy a, skip b, copy c, extra d and no error", got, err)
	}
}

// TestPreviewBlamesNoTimes: a job that does not go by times names none as the reason.
func TestPreviewBlamesNoTimes(t *testing.T) {
	for _, c := range []struct{ kind, compare, want string }{
		{"copy", "default", "modification time"}, {"copy", "checksum", "no common checksum"}, {"copy", "always", "no common checksum"},
		{"verify", "default", "no common checksum"},
	} {
		src, dst := silentObjects(1, 10), silentObjects(1, 10)
		b := newBench(t, src, dst)
		b.job.Type, b.job.Compare = c.kind, c.compare
		err := b.n.Preview(t.Context(), b.job, func(p Preview) error {
			if p.Action != "copy" || !strings.Contains(p.Reason, c.want) {
				t.Errorf("%s by %s: %+v, want %q", c.kind, c.compare, p, c.want)
			}
			return nil
		})
		if err != nil {
			t.Error(err)
		}
	}
}

func TestKeyLines(t *testing.T) {
	for _, key := range []string{"", "a", "a b", "#a", `\a`, "a\tb", "a\nb", "a\rb", "\xff\xfe", "日本", `\b64:`, strings.Repeat("x", 1024)} {
		text := keylist.EncodeKey(key)
		if strings.ContainsAny(text, "\t\r\n") {
			t.Errorf("%q is written as %q", key, text)
		}
		if back, err := keylist.DecodeKey(text); err != nil || back != key {
			t.Errorf("%q came back as %q, %v", key, back, err)
		}
	}
}

// TestFindListed looks for keys in the lines of a list, among others that begin alike.
func TestFindListed(t *testing.T) {
	keys := []string{"a", "a\tb", "ab", "caf\xe9", "#c", "d/e"}
	var entries []keylist.Entry
	for _, key := range keys {
		entries = append(entries, keylist.Entry{Source: store.Object{Key: key}})
	}
	data, err := encodeEntries(entries)
	if err != nil {
		t.Fatal(err)
	}
	for i, key := range keys {
		if line, found, err := keylist.FindListed(data, key); err != nil || !found || line != int64(i) {
			t.Errorf("FindListed(%q) = %d, %v, %v, want %d, true, nil", key, line, found, err, i)
		}
	}
	for _, key := range []string{"", "b", "a\t", "d", "d/e/", "0"} {
		if line, found, err := keylist.FindListed(data, key); err != nil || found {
			t.Errorf("FindListed(%q) = %d, %v, %v, want not found and no error", key, line, found, err)
		}
	}
	if _, _, err := keylist.FindListed([]byte("no segment"), "a"); err == nil {
		t.Error("a broken segment is searched without an error")
	}
}

// encodeEntries packs entries as a scan does.
func encodeEntries(entries []keylist.Entry) ([]byte, error) {
	var b bytes.Buffer
	for i := range entries {
		keylist.AppendEntry(&b, &entries[i])
	}
	return record.Compress(b.Bytes())
}
