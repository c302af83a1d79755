package transfer

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestOrphansOfOthersStay: an upload that somebody else began after our plan is not aborted: not where we created none, as it has parts,
// and not where it cannot be told from ours.
func TestOrphansOfOthersStay(t *testing.T) {
	for name, c := range map[string]struct {
		parts  []bool // of the uploads begun after the plan: whether they have any
		aborts []int
	}{
		"ours":                           {parts: []bool{false}, aborts: []int{0}},
		"another's":                      {parts: []bool{true}},
		"ours and another's":             {parts: []bool{true, false, true}, aborts: []int{1}},
		"ours and one that just began":   {parts: []bool{false, false}},
		"nobody's, for none was created": {},
	} {
		t.Run(name, func(t *testing.T) {
			dst := memstore.New()
			to := memstore.Multipart{Store: dst}
			planned, err := dst.Check(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var ids []string
			for _, sends := range c.parts {
				id := to.Begin("k", store.PutOptions{})
				if ids = append(ids, id); !sends {
					continue
				}
				if _, err := to.UploadPart(t.Context(), "k", id, 1, store.Body{Bytes: content(9, 1), Size: 9}); err != nil {
					t.Fatal(err)
				}
			}
			if err := AbortUpload(t.Context(), to, Upload{Key: "k", Planned: planned}); err != nil {
				t.Fatal(err)
			}
			for i, id := range ids {
				if _, open := dst.Uploads[id]; open == slices.Contains(c.aborts, i) {
					t.Errorf("upload %d is open: %v", i, open)
				}
			}
		})
	}
}

// TestLinksAreVerifiedByTarget: by what rule a job copies says nothing of whether two links are the same.
func TestLinksAreVerifiedByTarget(t *testing.T) {
	for _, compare := range []string{"default", "missing", "always", "size", "checksum"} {
		src, dst := memstore.NewDisk(), memstore.NewDisk()
		for key, targets := range map[string][2]string{"same": {"a", "a"}, "other": {"a", "b"}} {
			for i, s := range []*memstore.Disk{src, dst} {
				s.Set(key, nil, func(o *store.Object) { o.Kind, o.Target = store.KindSymlink, targets[i] })
			}
		}
		b := newBench(t, src, dst)
		b.job.Type, b.job.Compare = "verify", compare
		b.pass()
		if same, other := b.record("same"), b.record("other"); same.Outcome != record.Skipped || other.Outcome != record.Failed || other.Class != classDiffers {
			t.Errorf("compare %s: records = %+v and %+v, want skipped, and failed with class differs", compare, same, other)
		}
	}
}
