package objectcopy

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// memKeeper is a store that keeps tags, access and classes, and tells them as vendors do. It keeps two tags an object.
type memKeeper struct{ memstore.Multipart }

var memClasses = store.StorageClasses{{Name: "HOT", Tier: store.TierStandard}, {Name: "COOL", Tier: store.TierInfrequent}}

func (s memKeeper) Abilities() store.Capabilities {
	ab := s.Caps
	ab.Classes, ab.Tags, ab.Access, ab.Encryption = memClasses, true, true, true
	ab.AlwaysEncrypts = true
	return ab
}

func (s memKeeper) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	var lost []store.Loss
	class, exact := memClasses.For(m.Class)
	if !exact {
		lost = append(lost, store.Loss{What: "storage class", Name: m.Class.Name, Reason: "none like it, kept as " + class.Name})
	}
	m.Class = class
	if len(m.Tags) > 2 {
		lost = append(lost, store.Loss{What: "tag", Name: "many", Reason: "two an object"})
		m.Tags = nil
	}
	return m, lost
}

func (s memKeeper) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	if _, err := s.Enter(ctx, "detail", key); err != nil {
		return nil, err
	}
	s.Mu.Lock()
	defer s.Mu.Unlock()
	o := s.Objects[key]
	if o == nil {
		return nil, memstore.Error("detail", key, store.NotFound, "no such key")
	}
	if want.Tags {
		m.Tags = o.Meta.Tags
	}
	if want.Access {
		m.Access = o.Meta.Access
		return []store.Loss{{What: "access", Name: "READ of bob", Reason: "no word for it"}}, nil
	}
	return nil, nil
}

// rich is an object with all that can be kept.
func rich(s *memstore.Store, size int) {
	s.Set("k", content(size, 1), func(o *store.Object) {
		o.Meta = &store.Metadata{
			ContentType: "text/x", User: map[string]string{"a": "1"}, Class: store.StorageClass{Name: "Chilly", Tier: store.TierInfrequent},
			Tags: map[string]string{"t": "v"}, Access: store.AccessPublicRead, Encryption: store.EncryptionStore,
		}
	})
}

// TestKeepsWhatIsAsked: in every way that an object takes, what the job asks for arrives, in the destination's words; what it does
// not ask for costs nothing and does not.
func TestKeepsWhatIsAsked(t *testing.T) {
	for _, size := range []int{10, 500, 1500} {
		for _, way := range []string{"sent", "copied by the store"} {
			for _, all := range []bool{true, false} {
				t.Run(fmt.Sprintf("%d/%s/%t", size, way, all), func(t *testing.T) {
					src, dst := memstore.New(), memstore.New()
					rich(src, size)
					var to store.Destination = memKeeper{memstore.Multipart{Store: dst}}
					if way != "sent" {
						to = keepingCopier{memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 1 << 20}, memKeeper{memstore.Multipart{Store: dst}}}
					}
					b := newCopyBench(t, memKeeper{memstore.Multipart{Store: src}}, to)
					if all {
						b.job.Keep = properties.Preserve{Tags: true, Access: true, SourceClass: true, Encryption: true}
					}
					res := b.copy(t.Context(), src.Listed("k"), nil)
					b.copied(res, src, dst, "k")
					got := dst.Objects["k"].Meta
					want := &store.Metadata{ContentType: "text/x", User: map[string]string{"a": "1"}}
					var lost []string
					if all {
						want.Class, want.Access, want.Encryption = memClasses[1], store.AccessPublicRead, store.EncryptionStore
						want.Tags = map[string]string{"t": "v"}
						lost = []string{`access "READ of bob": no word for it`}
					}
					delete(got.User, store.MTimeKey)
					if diff := cmp.Diff(want, got); diff != "" {
						t.Errorf("kept (-want +got):\n%s", diff)
					}
					if diff := cmp.Diff(lost, record.LossLines(res.Lost)); diff != "" {
						t.Errorf("lost (-want +got):\n%s", diff)
					}
					if n := src.Count("detail"); (n == 1) != all {
						t.Errorf("%d requests for details", n)
					}
				})
			}
		}
	}
}

// keepingCopier is a memKeeper that copies by itself.
type keepingCopier struct {
	memstore.Copier
	keeper memKeeper
}

func (s keepingCopier) Abilities() store.Capabilities { return s.keeper.Abilities() }

func (s keepingCopier) Fit(m store.Metadata) (store.Metadata, []store.Loss) { return s.keeper.Fit(m) }

// TestOneClassForAll: the class that the job names, whatever the source's.
func TestOneClassForAll(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	rich(src, 10)
	b := newCopyBench(t, src, memKeeper{memstore.Multipart{Store: dst}})
	b.job.Keep.Class = "HOT"
	b.copied(b.copy(t.Context(), src.Listed("k"), nil), src, dst, "k")
	if got := dst.Objects["k"].Meta.Class; got != memClasses[0] {
		t.Errorf("storage class = %+v, want %+v", got, memClasses[0])
	}
}

// TestDetailsThatCannotBeRead fail the object: it would lose what it was to keep.
func TestDetailsThatCannotBeRead(t *testing.T) {
	for class, want := range map[store.Class]record.Outcome{store.Auth: record.Failed, store.NotFound: record.Vanished} {
		src, dst := memstore.New(), memstore.New()
		rich(src, 10)
		src.Fail(memstore.Fault{Op: "detail", Times: -1, Err: memstore.Error("get tags", "k", class, "no")})
		b := newCopyBench(t, memKeeper{memstore.Multipart{Store: src}}, memKeeper{memstore.Multipart{Store: dst}})
		b.job.Keep.Tags = true
		res := b.copy(t.Context(), src.Listed("k"), nil)
		if res.Outcome != want || want == record.Failed && store.ClassOf(res.Err) != class || dst.Data("k") != nil {
			t.Errorf("%s: outcome %s, error %v", class, res.Outcome, res.Err)
		}
	}
}

// TestClassThatIsRefused: servers that do not know a class say so once; the object goes without, and so do the next ones.
func TestClassThatIsRefused(t *testing.T) {
	for _, size := range []int{10, 500, 1500} {
		src, dst := memstore.New(), memstore.New()
		rich(src, size)
		refused := &store.Error{Op: "put", Class: store.Permanent, Code: "InvalidStorageClass", Err: fmt.Errorf("no such class")}
		op := "put"
		if size == 1500 {
			op = "create"
		}
		dst.Fail(memstore.Fault{Op: op, Err: refused})
		b := newCopyBench(t, src, memKeeper{memstore.Multipart{Store: dst}})
		b.job.Keep.SourceClass = true
		for range 2 {
			res := b.copy(t.Context(), src.Listed("k"), nil)
			if res.Found { // the first one stands there
				res.Lost = nil
			} else if len(res.Lost) != 1 || res.Lost[0].What != "storage class" {
				t.Errorf("%d bytes: lost %v", size, res.Lost)
			}
			b.copied(res, src, dst, "k")
		}
		if dst.Objects["k"].Meta.Class != (store.StorageClass{}) {
			t.Errorf("%d bytes: class %+v", size, dst.Objects["k"].Meta.Class)
		}
		b.job.Keep.Class = "COOL" // named by the job: then it fails
		dst.Fail(memstore.Fault{Op: op, Times: -1, Err: refused})
		if res := b.copy(t.Context(), src.Listed("k"), ptr(dst.Listed("k"))); res.Outcome != record.Failed {
			t.Errorf("%d bytes: %s of a class that was asked for", size, res.Outcome)
		}
	}
}

func ptr[T any](v T) *T { return &v }

// TestMD5IsRecorded where it is known before the write, as rclone does; else it is a loss.
func TestMD5IsRecorded(t *testing.T) {
	for _, c := range []struct {
		size     int
		reported bool
		known    bool
	}{{10, true, true}, {10, false, true}, {500, true, true}, {500, false, false}, {1500, true, true}, {1500, false, false}} {
		src, dst := memstore.New(), memstore.New()
		data := content(c.size, 1)
		src.Set("k", data, func(o *store.Object) {
			if !c.reported {
				o.Sums = store.Checksums{}
			}
		})
		b := newCopyBench(t, src, memstore.Multipart{Store: dst})
		b.job.Keep.MD5 = true
		res := b.copy(t.Context(), src.Listed("k"), nil)
		b.copied(res, src, dst, "k")
		sum := md5.Sum(data)
		want := ""
		if c.known {
			want = base64.StdEncoding.EncodeToString(sum[:])
		}
		if got := dst.Objects["k"].Meta.User[store.MD5Key]; got != want || (len(res.Lost) == 0) != c.known {
			t.Errorf("%+v: recorded MD5 = %q, lost %v; want %q, and a loss only if the MD5 is unknown", c, got, res.Lost, want)
		}
	}
}

// TestTimeIsRecordedAlways where the job asks for it.
func TestTimeIsRecordedAlways(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("k", content(10, 1))
	b := newCopyBench(t, src, dst)
	b.copied(b.copy(t.Context(), src.Listed("k"), nil), src, dst, "k")
	if got := dst.Objects["k"].Meta.User[store.MTimeKey]; got != "" {
		t.Errorf("recorded %q without need", got)
	}
	b.job.Keep.AlwaysMTime = true
	b.copied(b.copy(t.Context(), src.Listed("k"), ptr(dst.Listed("k"))), src, dst, "k")
	if got := dst.Objects["k"].Meta.User[store.MTimeKey]; got != properties.FormatTime(src.Listed("k").ModTime) {
		t.Errorf("recorded modification time = %q, want the source's", got)
	}
}
