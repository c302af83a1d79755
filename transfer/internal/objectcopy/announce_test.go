package objectcopy

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// checkingStore rejects content that differs from an announced MD5, and ignores other checksums.
type checkingStore struct {
	memstore.Multipart
	kinds store.SumKinds
	bare  atomic.Int32 // the requests that had no MD5
}

func newCheckingStore(kinds store.SumKinds) *checkingStore {
	s := &checkingStore{Multipart: memstore.Multipart{Store: memstore.New()}, kinds: kinds}
	s.Checks = true
	return s
}

func (s *checkingStore) WantSums() store.SumKinds { return s.kinds }

func (s *checkingStore) onlyMD5(body store.Body) store.Body {
	body.Sums = store.Checksums{MD5: body.Sums.MD5}
	if body.Sums.IsZero() {
		s.bare.Add(1)
	}
	return body
}

func (s *checkingStore) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	return s.Multipart.Put(ctx, key, s.onlyMD5(body), opts)
}

func (s *checkingStore) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	return s.Multipart.UploadPart(ctx, key, id, n, s.onlyMD5(body))
}

func (s *checkingStore) corruptEveryUpload() {
	for _, op := range []string{"put", "part"} {
		s.Fail(memstore.Fault{Op: op, Times: -1, Flip: true, At: 3})
	}
}

// replacingSources returns sources whose object "k" has the given content.
func replacingSources(t *testing.T, data []byte) map[string]testStore {
	file, bucket, inParts, bare := memstore.NewDisk(), memstore.New(), memstore.New(), memstore.New()
	bare.Reports = false
	for _, s := range []*memstore.Store{file.Store, bucket, bare} {
		s.Set("k", data)
	}
	uploadInParts(t, memstore.Multipart{Store: inParts}, "k", data, len(data))
	return map[string]testStore{"file": file, "MD5": bucket, "multipart ETag": inParts, "no checksum": bare}
}

// withMemory gives the bench buffers for parts. Without them, all parts are streamed.
func (b *copyBench) withMemory(has bool) *copyBench {
	if has {
		b.node.Tuning.PartPatience = time.Minute
	}
	return b
}

func TestCorruptUploadKeepsThePreviousCopy(t *testing.T) {
	old := []byte("last night's backup")
	dialects := map[string]store.SumKinds{
		"MD5": {MD5: true, ReplacesParts: true}, "ignored CRC": {MD5: true, CRC64NVME: true}, "reported CRC": {CRC64ECMA: true},
	}
	run := func(t *testing.T, src testStore, dst *checkingStore, b *copyBench) {
		dst.Set("k", old)
		dst.corruptEveryUpload()
		res := b.copy(t.Context(), src.Mem().Listed("k"), new(dst.Listed("k")))
		if store.ClassOf(res.Err) != store.Mismatch || !bytes.Equal(dst.Data("k"), old) {
			t.Fatalf("copy = %v, %v, leaving %.20q; want a mismatch and the previous copy", res.Outcome, res.Err, dst.Data("k"))
		}
		dst.Faults = nil
		b.copied(b.copy(t.Context(), src.Mem().Listed("k"), new(dst.Listed("k"))), src.Mem(), dst.Store, "k")
	}
	for _, size := range []int{40, 500, 2500} {
		for dialect, kinds := range dialects {
			for _, setup := range []struct{ memory, reports, writeOnly bool }{
				{}, {memory: true}, {reports: true}, {memory: true, reports: true}, {reports: true, writeOnly: true},
			} {
				for name, src := range replacingSources(t, content(size, 1)) {
					t.Run(fmt.Sprintf("%d B/%s/%s/%+v", size, name, dialect, setup), func(t *testing.T) {
						dst := newCheckingStore(kinds)
						b := newCopyBench(t, src, dst).withMemory(setup.memory)
						dst.Reports, b.job.WriteOnly = setup.reports, setup.writeOnly
						run(t, src, dst, b)
					})
				}
			}
		}
	}
}

func TestReadsForAnAnnouncedChecksum(t *testing.T) {
	for _, row := range []struct {
		source, verify         string
		first, memory, follows bool
		reads, bare            int
	}{
		{source: "file", first: true, reads: 1, bare: 1},
		{source: "no checksum", first: true, reads: 1, bare: 1},
		{source: "file", verify: "size", reads: 1, bare: 1},
		{source: "file", follows: true, reads: 1, bare: 1},
		{source: "file", memory: true, reads: 2},
		{source: "MD5", reads: 1},
		{source: "multipart ETag", memory: true, reads: 1},
		{source: "multipart ETag", reads: 2},
	} {
		src := replacingSources(t, content(500, 1))[row.source]
		dst := newCheckingStore(store.SumKinds{MD5: true, SumFollowsPut: row.follows})
		b := newCopyBench(t, src, dst).withMemory(row.memory)
		b.job.Verify = cmp.Or(row.verify, "checksum")
		var existing *store.Object
		if !row.first {
			dst.Set("k", []byte("old"))
			existing = new(dst.Listed("k"))
		}
		b.copied(b.copy(t.Context(), src.Mem().Listed("k"), existing), src.Mem(), dst.Store, "k")
		if reads, bare := src.Mem().Calls["open"], int(dst.bare.Load()); reads != row.reads || bare != row.bare {
			t.Errorf("%+v: the copy took %d reads, and %d writes without a checksum", row, reads, bare)
		}
	}
}

func TestWrongSourceSumIsNotAnnouncedForever(t *testing.T) {
	for _, listedOnly := range []bool{true, false} {
		src, dst := memstore.New(), newCheckingStore(store.SumKinds{CRC64ECMA: true})
		src.Set("k", content(500, 1))
		dst.Set("k", []byte("old"))
		listed := src.Listed("k")
		listed.Sums.MD5, listed.Sums.Provisional = "not the real MD5", listedOnly
		if listedOnly { // as for an encrypted object
			src.Objects["k"].Sums = store.Checksums{}
		} else {
			listed.Sums.CRC64NVME = memstore.Sums(src.Data("k")).CRC64NVME
		}
		dst.Reports = false
		b := newCopyBench(t, src, dst)
		b.copied(b.copy(t.Context(), listed, new(dst.Listed("k"))), src, dst.Store, "k")
		if n := dst.bare.Load(); n > 0 {
			t.Errorf("listed only %t: %d writes had no checksum, want none", listedOnly, n)
		}
	}
}

func TestCorruptReadInAdvanceIsBlamedOnTheSource(t *testing.T) {
	src := &corruptingSource{Store: memstore.New(), damage: func(read int32) byte { return byte(read) }}
	src.Reports = false
	src.Set("k", content(500, 1))
	dst := newCheckingStore(store.SumKinds{MD5: true})
	dst.Set("k", []byte("old"))
	res := newCopyBench(t, src, dst).copy(t.Context(), src.Listed("k"), new(dst.Listed("k")))
	if store.ClassOf(res.Err) != store.Mismatch || !isSourceErr(res.Err) {
		t.Errorf("copy = %v, %v; want a mismatch at the source", res.Outcome, res.Err)
	}
}

// Once responses have had checksums, parts from a bucket are not downloaded twice. A response without one must
// not be accepted then.
func TestPartOfAReplacementIsNeverUnchecked(t *testing.T) {
	src, dst := memstore.New(), newCheckingStore(store.SumKinds{MD5: true, ReplacesParts: true})
	src.Reports = false
	src.Set("k", content(1000, 1))
	dst.Set("k", []byte("old"))
	b := newCopyBench(t, src, dst)
	b.learned.partsReturned.Observe(store.Checksums{MD5: "sum"}, store.Checksums{MD5: "sum"})
	b.copied(b.copy(t.Context(), src.Listed("k"), new(dst.Listed("k"))), src, dst.Store, "k")
	if reads := src.Calls["open"]; reads != 10 {
		t.Errorf("10 parts took %d reads, want 10", reads)
	}

	good := bytes.Clone(dst.Data("k"))
	src.Set("k", content(1000, 2))
	dst.Reports = false
	dst.corruptEveryUpload()
	res := b.copy(t.Context(), src.Listed("k"), new(dst.Listed("k")))
	if res.Outcome != record.Failed || !bytes.Equal(dst.Data("k"), good) {
		t.Errorf("copy = %v, %v; want a failure that keeps the previous copy", res.Outcome, res.Err)
	}
}

func TestSharedPartsOfAReplacementAreAnnounced(t *testing.T) {
	for _, replaces := range []bool{true, false} {
		src, dst := memstore.New(), newCheckingStore(store.SumKinds{MD5: true})
		src.Set("k", content(1000, 1))
		dst.Reports = false
		if replaces {
			dst.Set("k", []byte("old"))
		}
		b := newCopyBench(t, src, dst)
		if err := b.node.Slots.Acquire(t.Context(), b.job.JobID); err != nil {
			t.Fatal(err)
		}
		upload := &uploadstate.PartsOf{
			Key: "k", UploadID: dst.Begin("k", store.PutOptions{}), Size: 1000, PartSize: 100, Version: src.Listed("k").ETag,
		}
		_, _, err := SendParts(t.Context(), b.env(b), PartsRequest{
			Upload: upload, First: 5, End: 10, OnPart: func(int64) {}, Offer: func(HandOut) func() { return func() {} },
		})
		if bare := dst.bare.Load(); err != nil || (bare == 0) != replaces {
			t.Errorf("replaces %t: SendParts() = %v after %d parts without a checksum", replaces, err, bare)
		}
	}
}

func TestAnnouncedSumIsOneThatTheDestinationChecks(t *testing.T) {
	all, md5 := store.Checksums{MD5: "md5", CRC32C: "crc32c", CRC64NVME: "nvme", CRC64ECMA: "ecma"}, store.Checksums{MD5: "md5"}
	for _, row := range []struct {
		kinds      store.SumKinds
		sums, want store.Checksums
	}{
		{store.SumKinds{MD5: true, CRC64NVME: true}, all, md5},
		{store.SumKinds{CRC64ECMA: true}, all, md5},
		{store.SumKinds{CRC32C: true}, all, store.Checksums{CRC32C: "crc32c"}},
		{store.SumKinds{CRC32C: true}, md5, md5},
		{store.SumKinds{CRC64NVME: true, RejectsMD5: true}, all, store.Checksums{CRC64NVME: "nvme"}},
		{store.SumKinds{CRC64NVME: true, RejectsMD5: true}, md5, store.Checksums{}},
	} {
		b := newCopyBench(t, memstore.New(), newCheckingStore(row.kinds))
		if got := b.job.checkedOf(row.sums); got != row.want {
			t.Errorf("%+v: checkedOf(%v) = %v, want %v", row.kinds, row.sums.Hex(), got.Hex(), row.want.Hex())
		}
	}
}

// replacingGuard lets a stream replace the object "k".
type replacingGuard struct{ dst *memstore.Store }

func (g replacingGuard) Existing(context.Context) (*store.Object, error) {
	return new(g.dst.Listed("k")), nil
}

func (replacingGuard) CheckKey(context.Context, *store.Object) error { return nil }

func (replacingGuard) CheckReplace(context.Context, *store.Object) error { return nil }

func TestCorruptStreamKeepsThePreviousCopy(t *testing.T) {
	const part = 100_000
	for _, size := range []int{40, part / 2, 3 * part} {
		for _, rate := range []int64{limit.NoLimit, part / 2} {
			synctest.Test(t, func(t *testing.T) {
				src, dst := NewStreamSource("k", time.Now(), bytes.NewReader(content(size, 1))), newCheckingStore(store.SumKinds{CRC64ECMA: true})
				dst.Set("k", []byte("old"))
				dst.Reports = false
				dst.corruptEveryUpload()
				b := newCopyBench(t, src, dst)
				b.job.PartSize, b.node.Tuning.MultipartMin, b.node.Tuning.StreamBuffer = part, 10*part, part/10
				env := b.env(&limitedCopy{b, limit.NewLimiter(rate)})
				req := StreamRequest{Source: src, Memory: 10 * part, Guard: replacingGuard{dst.Store}, Detached: env.Requests}
				_, err := WriteStream(t.Context(), env, req)
				time.Sleep(time.Minute) // Simulated time, in which a pending read of the stream ends.
				if store.ClassOf(err) != store.Mismatch || string(dst.Data("k")) != "old" {
					t.Errorf("%d bytes at the rate %d: WriteStream() = %v, want a mismatch that keeps the previous copy", size, rate, err)
				}
			})
		}
	}
}
