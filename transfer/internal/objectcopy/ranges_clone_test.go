package objectcopy

import (
	"bytes"
	"context"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// memCloner is a memstore.Disk that has reflinks.
type memCloner struct {
	*memstore.Disk
	refuses bool
	after   func() // if not nil, called after the first clone
}

func (*memCloner) Clones(store.Source) bool { return true }

func (s *memCloner) Clone(ctx context.Context, key string, from io.Reader, size int64, opts store.PutOptions) (store.Clone, error) {
	if s.refuses {
		return nil, nil
	}
	out, err := s.CreateRanged(ctx, key, size, opts)
	if err != nil {
		return nil, err
	}
	data := out.(*memstore.Ranged).Data
	_, err = io.ReadFull(from, data)
	if s.after != nil {
		s.after()
		s.after = nil
	}
	return struct {
		store.Ranged
		io.ReaderAt
	}{out, bytes.NewReader(data)}, err
}

func TestReflinkKeepsTheChecks(t *testing.T) {
	for _, tc := range []struct {
		name, verify, how string
		refuses, changes  bool
	}{
		{name: "checksum", verify: "checksum", how: "reflink"},
		{name: "size", verify: "size", how: "reflink"},
		{name: "another file system", verify: "checksum", how: "ranged", refuses: true},
		{name: "the source changes", verify: "checksum", how: "reflink", changes: true},
		{name: "the source changes, and nothing is hashed", verify: "none", how: "reflink", changes: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			src, dst := memstore.NewDisk(), &memCloner{Disk: memstore.NewDisk(), refuses: tc.refuses}
			if tc.changes {
				dst.after = func() { src.Set("k", content(1500, 2)) }
			}
			b := newCopyBench(t, src, dst)
			b.job.Verify = tc.verify
			src.Set("k", content(1500, 1))
			res := b.copy(t.Context(), src.Listed("k"), nil)
			b.copied(res, src.Store, dst.Store, "k")
			want := checksum.Sum(checksum.Set{CRC64NVME: tc.verify == "checksum"}, src.Data("k"))
			if res.How != tc.how || res.Sums.CRC64NVME != want.CRC64NVME || dst.Writings["k"] != 1 {
				t.Errorf("copied by %s with the CRC %x, committed %d times, want %s, %x and 1",
					res.How, res.Sums.CRC64NVME, dst.Writings["k"], tc.how, want.CRC64NVME)
			}
		})
	}
}
