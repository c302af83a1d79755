package objectcopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceKind describes the checksums that a source reports for an object of 15 parts.
type sourceKind struct {
	name      string
	multipart bool         // the object has a multipart ETag
	stored    checksum.Set // the checksums of the whole object
	proof     string       // the expected Result.SourceChecked
}

var (
	etagSource      = sourceKind{"multipart ETag", true, checksum.Set{}, "etag"}
	etagCRCSource   = sourceKind{"multipart ETag and CRC", true, checksum.Set{CRC64NVME: true}, "crc64nvme"}
	etagCRC32Source = sourceKind{"multipart ETag and CRC32", true, checksum.Set{CRC32: true}, "crc32"}
	md5Source       = sourceKind{"whole MD5", false, checksum.Set{MD5: true}, "md5"}
	encryptedSource = sourceKind{"encrypted with CRC", false, checksum.Set{CRC64NVME: true}, "crc64nvme"}
)

// create returns a store that holds the object "k".
func (k sourceKind) create(t *testing.T) *memstore.Store {
	t.Helper()
	src := memstore.New()
	k.replace(t, src, content(1500, 1))
	return src
}

// replace stores data in src as the object "k", in parts of 100 bytes.
func (k sourceKind) replace(t *testing.T, src *memstore.Store, data []byte) {
	t.Helper()
	uploadInParts(t, memstore.Multipart{Store: src}, "k", data, 100)
	o := src.Objects["k"]
	o.Sums = checksum.Sum(k.stored, data)
	if k.multipart {
		o.Sums.PartsMD5 = o.ETag
	}
}

// destinationKind describes the checksums that a destination returns.
type destinationKind struct {
	name       string
	md5, crc64 bool
	// hidden is set if WantSums asks for MD5s although none is returned, as in a bucket that
	// encrypts by default and has not shown that yet.
	hidden bool
	// ignoresCRC is set if WantSums asks for a CRC although none is returned for parts.
	ignoresCRC bool
}

var (
	fullDestination      = destinationKind{name: "MD5 and CRC", md5: true, crc64: true}
	md5Destination       = destinationKind{name: "MD5 only", md5: true}
	encryptedDestination = destinationKind{name: "encrypted", crc64: true, hidden: true}
)

// create returns an empty store. Like MinIO, it reports no CRC of a completed upload unless its
// ETags are opaque.
func (k destinationKind) create() *memstore.Store {
	dst := memstore.New()
	dst.Want = [2]bool{k.md5 || k.hidden, k.crc64}
	dst.Show = func(c store.Checksums) store.Checksums {
		if !k.md5 {
			c.MD5, c.PartsMD5 = "", ""
		}
		if !k.crc64 || k.ignoresCRC || c.PartsMD5 != "" {
			c.CRC64NVME = ""
		}
		return c
	}
	return dst
}

// announcedSums counts the parts by the names of the checksums that were sent with them.
type announcedSums struct {
	memstore.Multipart
	mu    sync.Mutex
	parts map[string]int
}

func (a *announcedSums) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	a.mu.Lock()
	a.parts[strings.Join(slices.Sorted(maps.Keys(body.Sums.Hex())), "+")]++
	a.mu.Unlock()
	return a.Multipart.UploadPart(ctx, key, id, n, body)
}

// A part is sent with a second checksum only if that adds proof.
func TestPartsAreSentWithOneChecksum(t *testing.T) {
	for _, tc := range []struct {
		src   sourceKind
		dst   destinationKind
		parts map[string]int
		sent  string
	}{
		{etagSource, fullDestination, map[string]int{"crc64nvme+md5": 1, "md5": 14}, "etag"},
		{etagSource, md5Destination, map[string]int{"md5": 15}, "etag"},
		{etagSource, encryptedDestination, map[string]int{"crc64nvme+md5": 15}, "crc64nvme"},
		{etagCRCSource, fullDestination, map[string]int{"crc64nvme+md5": 1, "crc64nvme": 14}, "etag"},
		{etagCRCSource, md5Destination, map[string]int{"crc64nvme+md5": 15}, "etag"},
		{etagCRCSource, encryptedDestination, map[string]int{"crc64nvme+md5": 1, "crc64nvme": 14}, "crc64nvme"},
		{etagCRCSource, destinationKind{name: "CRC ignored", md5: true, crc64: true, ignoresCRC: true}, map[string]int{"crc64nvme+md5": 15}, "etag"},
		{md5Source, fullDestination, map[string]int{"crc64nvme": 30}, "crc64nvme"},
		{md5Source, md5Destination, map[string]int{"md5": 30}, "etag"},
		{encryptedSource, fullDestination, map[string]int{"crc64nvme": 15}, "crc64nvme"},
	} {
		t.Run(tc.src.name+" to "+tc.dst.name, func(t *testing.T) {
			src, dst := tc.src.create(t), tc.dst.create()
			to := &announcedSums{Multipart: memstore.Multipart{Store: dst}, parts: map[string]int{}}
			b := newCopyBench(t, src, to)
			b.node.Slots = limit.NewSlots(1) // one part at a time
			inMemory(b)
			res := b.copy(t.Context(), src.Listed("k"), nil)
			if res.Outcome != record.Copied || res.SourceChecked != tc.src.proof || res.SentChecked != tc.sent {
				t.Errorf("copy() = %+v, want copied with the source checked by %s and the destination by %s", res, tc.src.proof, tc.sent)
			}
			if !maps.Equal(to.parts, tc.parts) {
				t.Errorf("parts by checksums sent = %v, want %v", to.parts, tc.parts)
			}
			if want := src.Listed("k").Sums.PartsMD5; want != "" && tc.dst.md5 && res.Sums.PartsMD5 != want {
				t.Errorf("recorded multipart ETag = %q, want %q", res.Sums.PartsMD5, want)
			}
		})
	}
}

// One byte is flipped on the way from the source or to the destination, for every combination of
// checksums. The destination does not check what it receives, so the copy has to.
func TestCorruptPartsAreDetected(t *testing.T) {
	for _, from := range []sourceKind{etagSource, etagCRCSource, etagCRC32Source, md5Source, encryptedSource} {
		for _, to := range []destinationKind{fullDestination, md5Destination, encryptedDestination} {
			for name, way := range map[string]func(*copyBench){"in memory": inMemory, "streamed": streamed} {
				for _, op := range []string{"open", "part"} {
					t.Run(fmt.Sprintf("%s to %s/%s/%s", from.name, to.name, name, op), func(t *testing.T) {
						testCorruptPart(t, from, to, way, op)
					})
				}
			}
		}
	}
}

func testCorruptPart(t *testing.T, from sourceKind, to destinationKind, way func(*copyBench), op string) {
	t.Helper()
	src, dst := from.create(t), to.create()
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	way(b)
	faulty := map[string]*memstore.Store{"open": src, "part": dst}[op]
	faulty.Fail(memstore.Fault{Op: op, Nth: 12, Flip: true, At: 40})
	res := b.copy(t.Context(), src.Listed("k"), nil)
	if faulty.Faults[0].Struck != 1 {
		t.Fatalf("the fault struck %d times, want once", faulty.Faults[0].Struck)
	}
	if res.Outcome != record.Copied || res.SourceChecked != from.proof || res.SentChecked == "" || !bytes.Equal(dst.Data("k"), src.Data("k")) {
		t.Errorf("copy() = %+v, want an intact copy with both sides checked, the source by %s", res, from.proof)
	}
}

// Parts that a CRC proves are not hashed with MD5, but an object that was assembled from other
// parts is still found by its ETag.
func TestForeignPartsAreDetectedWithoutMD5(t *testing.T) {
	src, dst := etagCRCSource.create(t), fullDestination.create()
	show := dst.Show
	dst.Show = func(c store.Checksums) store.Checksums { return oddETags(show(c)) }
	dst.Fail(memstore.Fault{Op: "complete", Flip: true, At: 777, Times: -1})
	b := newCopyBench(t, src, memstore.Multipart{Store: dst})
	inMemory(b)
	res := b.copy(t.Context(), src.Listed("k"), nil)
	if res.Outcome != record.Failed || store.ClassOf(res.Err) != store.Mismatch || dst.Data("k") != nil {
		t.Errorf("copy() = %+v, want a mismatch and no object", res)
	}
}

// Earlier releases sent an MD5 and a CRC with every part. Their uploads are resumed without reading
// those parts again.
func TestResumedPartsCombineWithEitherChecksum(t *testing.T) {
	for _, from := range []sourceKind{etagSource, etagCRCSource, etagCRC32Source} {
		t.Run(from.name, func(t *testing.T) {
			src, dst := from.create(t), fullDestination.create()
			to, listed := memstore.Multipart{Store: dst}, src.Listed("k")
			o := &takeover{copyBench: newCopyBench(t, src, to), src: src, dst: dst, to: to, listed: listed}
			o.upload = uploadstate.Upload{Key: "k", ID: to.Begin("k", store.PutOptions{}), Version: store.VersionOf(&listed), PartSize: 100}
			for i := range 9 {
				o.part(i+1, src.Data("k")[i*100:][:100])
			}
			inMemory(o.copyBench)
			res := o.run()
			o.copied(res, src, dst, "k")
			if reads := src.Count("open"); reads != 6 || res.SourceChecked == "" || res.SentChecked != "etag" {
				t.Errorf("copy() = %+v after %d reads, want both sides checked after 6", res, reads)
			}
		})
	}
}

func TestWhenAPartIsSentAgainWithItsChecksum(t *testing.T) {
	rejection := func(status int) error {
		return &store.Error{Op: "upload part", Class: store.Permanent, Status: status, Err: errors.New("rejected")}
	}
	for _, c := range []struct {
		name string
		err  error
		want bool
	}{
		{"success", nil, false},
		{"the destination rejects the request", rejection(http.StatusBadRequest), true},
		{"the part is too large", rejection(http.StatusRequestEntityTooLarge), false},
		{"the source fails", sourceErr(rejection(http.StatusBadRequest)), false},
		{"the task has ended", request.Canceled(context.Canceled), false},
	} {
		if got := sumMayHelp(c.err); got != c.want {
			t.Errorf("%s: sumMayHelp(%v) = %v, want %v", c.name, c.err, got, c.want)
		}
	}
}
