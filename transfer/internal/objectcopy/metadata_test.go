package objectcopy

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// clockless is a destination that does not tell its clock.
type clockless struct{ memstore.Multipart }

func (clockless) Check(context.Context) (time.Time, error) { return time.Time{}, nil }

// contextWithCancel is context.WithCancel that ends with the test.
func contextWithCancel(t *testing.T) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	return ctx, cancel
}

func TestCopyMetadata(t *testing.T) {
	full := store.Metadata{ContentType: "image/png", CacheControl: "no-cache", ContentDisposition: "inline", ContentEncoding: "gzip",
		ContentLanguage: "de", Expires: "Wed, 21 Oct 2026 07:28:00 GMT", User: map[string]string{"owner": "a"}}
	withTime := withUser(full, store.MTimeKey, "1714564800.25")
	for _, size := range []int{0, 10, 500, 1500} {
		for _, tc := range []struct {
			name string
			meta store.Metadata
			keep bool
			sums bool // the source has comparable sums
			want func(o *store.Object, multipart bool) store.Metadata
		}{
			{"kept as it is", full, true, true, func(o *store.Object, multipart bool) store.Metadata {
				if multipart {
					return withUser(full, store.MTimeKey, properties.FormatTime(o.ModTime))
				}
				return full
			}},
			{"recorded time stays", withTime, true, false, func(*store.Object, bool) store.Metadata { return withTime }},
			{"time recorded for want of sums", full, true, false, func(o *store.Object, _ bool) store.Metadata {
				return withUser(full, store.MTimeKey, properties.FormatTime(o.ModTime))
			}},
			{"not kept", full, false, true, func(o *store.Object, multipart bool) store.Metadata {
				m := store.Metadata{User: map[string]string{}}
				if multipart {
					m = withUser(m, store.MTimeKey, properties.FormatTime(o.ModTime))
				}
				return m
			}},
			{"not kept, but the recorded time", withTime, false, false, func(*store.Object, bool) store.Metadata {
				return store.Metadata{User: map[string]string{store.MTimeKey: "1714564800.25"}}
			}},
			{"an invalid recorded time stays", withUser(full, store.MTimeKey, "noon"), true, false, func(*store.Object, bool) store.Metadata {
				return withUser(full, store.MTimeKey, "noon")
			}},
		} {
			t.Run(fmt.Sprintf("%s/%d", tc.name, size), func(t *testing.T) {
				src, dst := memstore.New(), memstore.New()
				meta := tc.meta
				src.Set("k", content(size, 1), func(o *store.Object) {
					o.Meta = &meta
					if !tc.sums {
						o.Sums = store.Checksums{}
					}
				})
				b := newCopyBench(t, src, memstore.Multipart{Store: dst})
				b.job.Metadata = tc.keep
				o := src.Listed("k")
				res := b.copy(t.Context(), o, nil)
				b.copied(res, src, dst, "k")
				if diff := cmp.Diff(tc.want(&o, res.How == "multipart"), *dst.Objects["k"].Meta); diff != "" {
					t.Errorf("destination metadata mismatch (-want +got):\n%s", diff)
				}
				if diff := cmp.Diff(tc.meta, *src.Objects["k"].Meta); diff != "" {
					t.Errorf("the source's metadata was changed: %s", diff)
				}
			})
		}
	}
}

// TestCopyTimes: a file's time is recorded with an object, and set again on the file made of it, to the nanosecond.
func TestCopyTimes(t *testing.T) {
	for _, size := range []int{10, 500, 1500} {
		there, back := memstore.New(), memstore.NewDisk()
		from := memstore.NewDisk()
		at := time.Date(2023, 2, 3, 4, 5, 6, 7, time.UTC)
		from.Set("k", content(size, 1), func(o *store.Object) { o.ModTime = at })
		b := newCopyBench(t, from, memstore.Multipart{Store: there})
		b.copied(b.copy(t.Context(), from.Listed("k"), nil), from.Store, there, "k")
		if got := there.Objects["k"].Meta.User[store.MTimeKey]; got != properties.FormatTime(at) {
			t.Errorf("%d bytes: recorded %q", size, got)
		}
		b = newCopyBench(t, memstore.Multipart{Store: there}, back)
		b.copied(b.copy(t.Context(), there.Listed("k"), nil), there, back.Store, "k")
		if got := back.Listed("k").ModTime; !got.Equal(at) {
			t.Errorf("%d bytes: back with %s", size, got)
		}
	}
}

func TestCopyKinds(t *testing.T) {
	disk := memstore.NewDisk()
	disk.Keep("d/", nil, store.PutOptions{Kind: store.KindDir})
	disk.Keep("l", nil, store.PutOptions{Kind: store.KindSymlink, Target: "../other"})
	mem, back, twin := memstore.New(), memstore.NewDisk(), memstore.NewDisk()
	for _, leg := range []struct {
		from store.Source
		to   store.Destination
	}{{disk, mem}, {mem, back}, {disk, twin}} {
		b := newCopyBench(t, leg.from, leg.to)
		for _, key := range []string{"d/", "l"} {
			o, err := leg.from.Stat(t.Context(), key)
			if err != nil {
				t.Fatal(err)
			}
			o.Meta = nil
			if res := b.copy(t.Context(), o, nil); res.Outcome != record.Copied {
				t.Fatalf("copy(%q) = %s, %v, want copied", key, res.Outcome, res.Err)
			}
		}
	}
	if got := string(mem.Data("l")); got != "../other" || mem.Objects["l"].Meta.User[store.KindKey] != store.KindValueSymlink {
		t.Errorf("link as object: %q, metadata %v", got, mem.Objects["l"].Meta.User)
	}
	if o := mem.Listed("d/"); o.Kind != store.KindDir || o.Size != 0 {
		t.Errorf("directory marker = %+v, want KindDir with size 0", o)
	}
	for _, d := range []*memstore.Disk{back, twin} {
		if o := d.Listed("l"); o.Kind != store.KindSymlink || o.Target != "../other" {
			t.Errorf("link = %+v, want a symlink to ../other", o)
		}
		if o := d.Listed("d/"); o.Kind != store.KindDir {
			t.Errorf("directory = %+v, want KindDir", o)
		}
	}
	b := newCopyBench(t, disk, mem)
	res := b.copy(t.Context(), store.Object{Key: "s", Kind: store.KindSkipped, Reason: "socket"}, nil)
	if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Permanent {
		t.Errorf("copy(socket) = %s, %v, want failed with a permanent error", res.Outcome, res.Err)
	}
}
