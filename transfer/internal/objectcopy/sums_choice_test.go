package objectcopy

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// chooser is a destination that reports sums of choice.
type chooser struct {
	*memstore.Store
	md5, crc64 bool
}

func (c chooser) WantSums() store.SumKinds { return store.SumKinds{MD5: c.md5, CRC64NVME: c.crc64} }

// ecmaStore is a destination that reports a CRC64ECMA and an MD5 of all that it takes.
type ecmaStore struct{ *memstore.Store }

func (ecmaStore) WantSums() store.SumKinds { return store.SumKinds{MD5: true, CRC64ECMA: true} }

// crc32cStore is a destination that reports a CRC32C of all that it takes, and an MD5 of what comes in one piece.
type crc32cStore struct{ *memstore.Store }

func (crc32cStore) WantSums() store.SumKinds { return store.SumKinds{MD5: true, CRC32C: true} }

// qetagStore is a destination that reports a QETag of all objects and an MD5 of all parts.
type qetagStore struct{ *memstore.Store }

func (qetagStore) WantSums() store.SumKinds { return store.SumKinds{QETag: true} }

// plainDestination hides all optional interfaces.
type plainDestination struct{ store.Destination }

func TestWantedSums(t *testing.T) {
	s, disk := memstore.New(), memstore.NewDisk()
	md5, crc64, crc32c, sha256 := store.Checksums{MD5: "m"}, store.Checksums{CRC64NVME: "c"}, store.Checksums{CRC32C: "3"}, store.Checksums{SHA256: "s"}
	ecmaSum := store.Checksums{CRC64ECMA: "e"}
	for i, tc := range []struct {
		dst    store.Destination
		verify string
		src    store.Checksums
		sent   sumTiming
		want   checksum.Set
	}{
		{chooser{s, true, false}, "none", md5, summedBefore, checksum.Set{}},
		{chooser{s, true, false}, "size", md5, summedBefore, checksum.Set{}},
		{plainDestination{s}, "checksum", store.Checksums{}, summedBefore, checksum.Set{MD5: true}},
		{plainDestination{s}, "checksum", crc64, summedBefore, checksum.Set{MD5: true, CRC64NVME: true}},
		{chooser{s, true, false}, "checksum", md5, summedBefore, checksum.Set{MD5: true}},
		{chooser{s, true, true}, "checksum", md5, summedBefore, checksum.Set{MD5: true}},
		{chooser{s, true, true}, "checksum", md5.Merge(crc64), summedBefore, checksum.Set{CRC64NVME: true}},
		{chooser{s, true, true}, "checksum", store.Checksums{}, summedBefore, checksum.Set{CRC64NVME: true}},
		{chooser{s, true, true}, "checksum", crc32c, summedBefore, checksum.Set{CRC64NVME: true, CRC32C: true}},
		{chooser{s, false, true}, "checksum", md5, summedBefore, checksum.Set{MD5: true, CRC64NVME: true}},
		{chooser{s, false, false}, "checksum", store.Checksums{}, summedBefore, checksum.Set{CRC64NVME: true}},
		{chooser{s, false, false}, "checksum", sha256, summedBefore, checksum.Set{SHA256: true}},
		{disk, "checksum", store.Checksums{SHA1: "1"}, summedBefore, checksum.Set{SHA1: true}},
		{disk, "checksum", store.Checksums{CRC32: "z", SHA1: "1"}, summedBefore, checksum.Set{CRC32: true}},
		{disk, "checksum", store.Checksums{}, summedBefore, checksum.Set{CRC64NVME: true}},
		{disk, "checksum", md5, summedBefore, checksum.Set{MD5: true}},
		{disk, "checksum", md5.Merge(crc32c), summedBefore, checksum.Set{CRC32C: true}},
		{chooser{s, true, true}, "checksum", md5, summedAfter, checksum.Set{MD5: true, CRC64NVME: true}},
		{chooser{s, true, true}, "checksum", store.Checksums{}, summedAfter, checksum.Set{MD5: true, CRC64NVME: true}},
		{chooser{s, true, false}, "checksum", store.Checksums{}, summedAfter, checksum.Set{MD5: true}},
		{ecmaStore{s}, "checksum", store.Checksums{}, summedBefore, checksum.Set{CRC64ECMA: true}},
		{ecmaStore{s}, "checksum", store.Checksums{}, summedAfter, checksum.Set{CRC64ECMA: true}},
		{ecmaStore{s}, "checksum", md5, summedAfter, checksum.Set{MD5: true, CRC64ECMA: true}},
		{ecmaStore{s}, "checksum", md5.Merge(ecmaSum), summedAfter, checksum.Set{CRC64ECMA: true}},
		{crc32cStore{s}, "checksum", store.Checksums{}, summedBefore, checksum.Set{CRC32C: true}},
		{crc32cStore{s}, "checksum", store.Checksums{}, summedAfter, checksum.Set{CRC32C: true}},
		{crc32cStore{s}, "checksum", md5, summedAfter, checksum.Set{MD5: true, CRC32C: true}},
		{crc32cStore{s}, "checksum", md5.Merge(crc32c), summedAfter, checksum.Set{CRC32C: true}},
		{crc32cStore{s}, "checksum", crc64, summedBefore, checksum.Set{CRC64NVME: true, CRC32C: true}},
		{qetagStore{s}, "checksum", store.Checksums{}, summedBefore, checksum.Set{QETag: true}},
		{qetagStore{s}, "checksum", md5, summedAfter, checksum.Set{MD5: true, QETag: true}},
		{qetagStore{s}, "checksum", store.Checksums{QETag: "q"}.Merge(md5), summedAfter, checksum.Set{QETag: true}},
		{chooser{s, true, false}, "checksum", store.Checksums{QETag: "q"}, summedAfter, checksum.Set{MD5: true, QETag: true}},
		{disk, "checksum", store.Checksums{QETag: "q", MD5: "m"}, summedBefore, checksum.Set{MD5: true}},
		{chooser{s, false, false}, "checksum", ecmaSum.Merge(md5), summedBefore, checksum.Set{CRC64ECMA: true}},
		{chooser{s, true, true}, "checksum", ecmaSum, summedAfter, checksum.Set{MD5: true, CRC64NVME: true, CRC64ECMA: true}},
	} {
		options := &Options{Rules: properties.Rules{Destination: tc.dst}, Verify: tc.verify}
		if diff := cmp.Diff(tc.want, chooseSums(options, tc.src, tc.sent), cmp.AllowUnexported(checksum.Set{})); diff != "" {
			t.Errorf("row %d: chooseSums() mismatch (-want +got):\n%s", i, diff)
		}
	}
	job := &Options{Rules: properties.Rules{Destination: chooser{s, true, true}, Keep: properties.Preserve{MD5: true}}, Verify: "checksum"}
	if got := chooseSums(job, store.Checksums{}, summedBefore); got != (checksum.Set{MD5: true}) {
		t.Errorf("a job that records MD5s takes %+v", got)
	}
}

func BenchmarkCopySmall(b *testing.B) {
	src, dst := memstore.New(), memstore.New()
	dst.Caps.Conditional = false
	bench := newCopyBench(b, src, memstore.Multipart{Store: dst})
	*bench.node.Tuning = limit.DefaultTuning()
	for i := range 100 {
		src.Set(fmt.Sprint(i), content(4096, uint64(i)))
	}
	objects := make([]store.Object, 100)
	for i := range objects {
		objects[i] = src.Listed(fmt.Sprint(i))
	}
	b.SetBytes(4096)
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		res := copyObject(context.Background(), bench.env(bench), objects[i%100], nil)
		if res.Outcome != record.Copied {
			b.Fatal(res.Err)
		}
		i++
	}
}

// TestPartsAreBlocks where the destination reports QETags, as long as they are not too many.
func TestPartsAreBlocks(t *testing.T) {
	tuning := limit.DefaultTuning()
	for _, c := range []struct {
		size, part int64
		dst        store.Destination
	}{
		{100 << 20, checksum.QETagBlock, qetagStore{memstore.New()}}, {10000 * checksum.QETagBlock, checksum.QETagBlock, qetagStore{memstore.New()}},
		{10000*checksum.QETagBlock + 1, 5 << 20, qetagStore{memstore.New()}}, {100 << 20, 8 << 20, memstore.New()},
	} {
		to := memstore.Multipart{Store: memstore.New()}
		to.MinPart, to.MaxPart, to.MaxParts = 1<<20, 1<<30, 10000
		b := newCopyBench(t, memstore.New(), c.dst)
		b.node.Tuning = &tuning
		m := &multipart{copier: newCopier(b.env(b), Request{Source: &store.Object{}}), uploader: to}
		m.src = store.Object{Size: c.size, Sums: store.Checksums{PartsMD5: "0123456789abcdef0123456789abcdef-13"}}
		plan, err := m.planNew()
		if err != nil || plan.part != c.part {
			t.Errorf("%d bytes in parts of %d, %v; want %d", c.size, plan.part, err, c.part)
		}
	}
}
