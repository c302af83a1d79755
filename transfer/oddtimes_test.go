package transfer

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// coarseDisk keeps times as a file system does that has 32 bits of them, in larger steps.
type coarseDisk struct {
	*memstore.Disk
	unit time.Duration
}

func (d coarseDisk) KeptTime(t time.Time) time.Time {
	if first := time.Unix(-1<<31, 0); t.Before(first) {
		t = first
	}
	return t.Truncate(d.unit).UTC()
}

func (d coarseDisk) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	opts.ModTime = d.KeptTime(opts.ModTime)
	return d.Disk.Put(ctx, key, body, opts)
}

// TestCoarseTimes: a file system that keeps times less exactly than the source, or not at all, has all files after one pass.
func TestCoarseTimes(t *testing.T) {
	for _, unit := range []time.Duration{100, time.Millisecond, time.Second, 2 * time.Second} {
		for name, src := range map[string]testStore{"disk": memstore.NewDisk(), "store": memstore.New()} {
			from := src.Mem()
			at := time.Date(2024, 1, 2, 3, 4, 5, 123456789, time.UTC)
			record := func(mtime time.Time) func(*store.Object) {
				return func(o *store.Object) {
					if o.ModTime = mtime; name == "store" {
						o.ModTime, o.Meta.User[store.MTimeKey] = at.Add(time.Hour), properties.FormatTime(mtime)
					}
				}
			}
			from.Set("usual", []byte("a"), record(at))
			from.Set("old", []byte("b"), record(time.Date(1850, 1, 1, 0, 0, 0, 0, time.UTC)))
			dst := coarseDisk{memstore.NewDisk(), unit}
			b := newBench(t, src, dst)
			b.pass()
			if r := b.record("old"); b.totals.Copied != 2 || len(r.Lost) != 1 || !strings.Contains(r.Lost[0], "1850-01-01") {
				t.Errorf("%s, %v: totals = %+v, lost %q; want 2 copied and 1 loss that mentions 1850-01-01", name, unit, b.totals, r.Lost)
			}
			b.again()
			b.pass()
			if b.totals.Skipped != 2 {
				t.Errorf("%s, %v: pass 2: totals = %+v, want 2 skipped", name, unit, b.totals)
			}
			from.Set("usual", []byte("A"), record(at.Add(3*time.Second)))
			b.again()
			b.pass()
			if b.totals.Copied != 1 {
				t.Errorf("%s, %v: a file that changed: %+v", name, unit, b.totals)
			}
		}
	}
}

// TestRecordOfFarTime: file systems have times that JSON has no form for.
func TestRecordOfFarTime(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.NewDisk()
	src.Set("k", []byte("x"), func(o *store.Object) { o.ModTime = time.Date(11476, 1, 1, 0, 0, 0, 0, time.UTC) })
	b := newBench(t, src, dst)
	b.pass()
	b.equal(src.Store, dst.Store)
	if b.totals.Copied != 1 {
		t.Errorf("totals = %+v, want 1 copied", b.totals)
	}
}

// TestRecordedTimes: the forms of the metadata "mtime". What is no time is lost at a file system, and told.
func TestRecordedTimes(t *testing.T) {
	for text, want := range map[string]time.Time{
		"1700000000.5": time.Unix(1700000000, 5e8), "-3786825600": time.Date(1850, 1, 1, 0, 0, 0, 0, time.UTC),
		"1700000000123": time.UnixMilli(1700000000123), "1700000000123456": time.UnixMicro(1700000000123456),
		"1700000000123456789": time.Unix(0, 1700000000123456789), "-200000000000": time.UnixMilli(-200000000000),
		"12000000000": time.Unix(12000000000, 0), "yesterday": {}, "": {}, "1e9": {}, "99999999999999999999": {}, "1700000000123.5": {},
	} {
		meta := &store.Metadata{User: map[string]string{store.MTimeKey: text}}
		got, ok := compare.RecordedTime(meta)
		if ok == want.IsZero() || ok && !got.Equal(want) {
			t.Errorf("RecordedTime(%q) = %v, %v, want %v, %v", text, got, ok, want, !want.IsZero())
		}
		if lost := properties.FileSystemLosses(meta); (len(lost) == 0) != ok {
			t.Errorf("fileSystemLosses(%q) = %v, want empty = %v", text, lost, ok)
		}
	}
}

// TestTimesWithinASecond: files of equal size that were written within a second are told apart, also where the destination lists whole seconds.
func TestTimesWithinASecond(t *testing.T) {
	at := time.Date(2024, 1, 2, 3, 4, 5, 123456789, time.UTC)
	stores := map[string]func() testStore{
		"disk": func() testStore { return memstore.NewDisk() }, "store": func() testStore { return memstore.New() },
	}
	for from, source := range stores {
		for to, destination := range stores {
			src, dst := source(), destination()
			put := func(data string, mtime time.Time) {
				src.Mem().Set("k", []byte(data), func(o *store.Object) {
					if o.ModTime = mtime; from == "store" {
						o.ModTime, o.Meta.User[store.MTimeKey], o.ETag, o.Sums = time.Now(), properties.FormatTime(mtime), "", store.Checksums{}
					}
				})
			}
			put("a", at)
			b := newBench(t, src, dst)
			b.pass()
			put("b", at.Add(10*time.Microsecond))
			b.again()
			b.pass()
			if b.totals.Copied != 1 {
				t.Errorf("%s to %s: the other file was taken for the first: %+v", from, to, b.totals)
			}
		}
	}
}

// TestFarTimesAreCopiedOnce covers the first and last dates of NTFS, which damaged files often have
// (https://github.com/aws/aws-cli/issues/855).
func TestFarTimesAreCopiedOnce(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	for _, year := range []int{1601, 10000, 30828} {
		mtime := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
		if got, ok := compare.ParseTime(properties.FormatTime(mtime)); !ok || !got.Equal(mtime) {
			t.Errorf("ParseTime(%q) = %v, %v, want %v", properties.FormatTime(mtime), got, ok, mtime)
		}
		src.Set(mtime.Format("2006"), []byte("x"), func(o *store.Object) { o.ModTime = mtime })
	}
	b := newBench(t, src, dst)
	b.pass()
	b.again()
	b.pass()
	if b.totals.Skipped != 3 {
		t.Errorf("pass 2: totals = %+v, want 3 skipped", b.totals)
	}
}
