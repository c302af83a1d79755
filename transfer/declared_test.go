package transfer

import (
	"encoding/base64"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// multipartETag gives an object the ETag of an upload in parts, and no other checksum.
func multipartETag(o *store.Object) {
	o.ETag = "0123456789abcdef0123456789abcdef-1"
	o.Sums = store.SumsOfETag(o.ETag)
}

// declaringStore is a store whose MD5s may be set by writers, as Azure's are.
type declaringStore struct {
	*memstore.Store
	declares bool
}

func (s *declaringStore) DeclaresMD5() bool { return s.declares }

func TestDeclaredMD5IsNoProof(t *testing.T) {
	old := memstore.Sums([]byte("old")).MD5
	declare := map[string]func(s *declaringStore, o *store.Object){
		"user metadata": func(_ *declaringStore, o *store.Object) {
			multipartETag(o)
			o.Meta.User[store.MD5Key] = base64.StdEncoding.EncodeToString([]byte(old))
		},
		"property": func(s *declaringStore, o *store.Object) {
			s.declares, o.Sums = true, store.Checksums{MD5: old}
		},
	}
	for how, set := range declare {
		for side := range 2 {
			for data, want := range map[string]record.Outcome{"old": record.Skipped, "new": record.Failed} {
				sides := [2]*declaringStore{{Store: memstore.New()}, {Store: memstore.New()}}
				sides[side].Set("k", []byte(data), func(o *store.Object) { set(sides[side], o) })
				sides[1-side].Set("k", []byte("old"))
				b := newBench(t, sides[0], sides[1])
				b.job.Type = "verify"
				b.pass()
				if r := b.record("k"); r.Outcome != want {
					t.Errorf("%s on side %d with content %q: outcome %s (%s), want %s", how, side, data, r.Outcome, r.Reason, want)
				}
			}
		}
	}
}

func TestCompareChecksumIgnoresUserMetadata(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	old := dst.Set("k", []byte("old"))
	src.Set("k", []byte("new"), multipartETag, func(o *store.Object) {
		o.Meta.User[store.MD5Key] = base64.StdEncoding.EncodeToString([]byte(old.Sums.MD5))
	})
	b := newBench(t, src, dst)
	b.job.Compare = "checksum"
	b.pass()
	if got := dst.Data("k"); string(got) != "new" {
		t.Errorf("the destination has %q, want new", got)
	}
}

func TestRecheckComparesWithTheSource(t *testing.T) {
	dst := memstore.New()
	old, source := dst.Set("k", []byte("old")), memstore.New().Set("k", []byte("new"))
	parts := source
	multipartETag(&parts)
	for _, c := range []struct {
		name         string
		record       record.Record
		told, reread Finding
	}{
		{"two MD5s", record.Record{Version: source.ETag}, FoundUnproven, FoundUnproven},
		{"only the destination's ETag", record.Record{}, FoundUnchanged, FoundUnproven},
		{"opaque version", record.Record{Version: "0x8D"}, FoundUnchanged, FoundUnproven},
		{"verified by size", record.Record{Sent: "size"}, FoundUnchanged, FoundUnproven},
		{"file verified by content", record.Record{Sent: "md5"}, FoundEqual, FoundEqual},
		{"same ETag", record.Record{Version: old.ETag}, FoundEqual, FoundEqual},
		{"source in parts", record.Record{Version: parts.ETag}, FoundUnchanged, FoundUnproven},
		{"equal by metadata", record.Record{Version: parts.ETag, Sent: "md5"}, FoundUnchanged, FoundUnproven},
		{"CRC of what was read", record.Record{Sums: store.Checksums{CRC64NVME: source.Sums.CRC64NVME}.Hex()}, FoundDiffers, FoundDiffers},
		{"compared by content", record.Record{Version: parts.ETag, Sent: "md5 of both sides' content"}, FoundEqual, FoundEqual},
	} {
		for reread, want := range map[bool]Finding{false: c.told, true: c.reread} {
			r := c.record
			r.Key, r.Outcome, r.Size, r.ETag = "k", record.Skipped, old.Size, old.ETag
			var got Finding
			check := Recheck{Destination: dst, Concurrency: 1, Reread: reread, Found: func(_ string, f Finding, _ string) { got = f }}
			if err := check.Run(t.Context(), func(visit func(*record.Record) error) error { return visit(&r) }); err != nil {
				t.Fatal(err)
			}
			if got != want {
				t.Errorf("%s, reread %v: found %q, want %q", c.name, reread, got, want)
			}
		}
	}
}

// TestRecheckOfSkippedWithEqualChecksums covers a source whose ETags are not its checksums.
func TestRecheckOfSkippedWithEqualChecksums(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("k", []byte("same"), func(o *store.Object) { o.ETag = "0x8D" })
	dst.Set("k", []byte("same"))
	b := newBench(t, src, dst)
	b.pass()
	r := b.record("k")
	var got Finding
	check := Recheck{Destination: dst, Concurrency: 1, Reread: true, Found: func(_ string, f Finding, _ string) { got = f }}
	if err := check.Run(t.Context(), func(visit func(*record.Record) error) error { return visit(&r) }); err != nil {
		t.Fatal(err)
	}
	if r.Outcome != record.Skipped || got != FoundEqual {
		t.Errorf("Recheck of %+v found %q, want a skipped object that is equal", r, got)
	}
}
