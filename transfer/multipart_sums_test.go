package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/checksum"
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
)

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

// showLikeMinIO hides the CRC of a completed upload.
func showLikeMinIO(c store.Checksums) store.Checksums {
	if c.PartsMD5 != "" {
		c.CRC64NVME = ""
	}
	return c
}

// A checkpoint keeps the MD5s that the destination returned for parts that a CRC has verified.
func TestCheckpointsKeepTheMultipartETag(t *testing.T) {
	for _, from := range []sourceKind{etagSource, etagCRCSource, etagCRC32Source} {
		t.Run(from.name, func(t *testing.T) {
			w := newWindowBench(t, memstore.New())
			from.replace(t, w.src, content(windowObject, 1))
			w.dst.Want, w.dst.Show = [2]bool{true, true}, showLikeMinIO
			inMemory(w.copyBench)
			res := w.finish()
			if res.SourceChecked != from.proof || res.SentChecked != "etag" || w.latest == nil {
				t.Errorf("copy = %+v with checkpoint %v, want the source checked by %s and the destination by etag", res, w.latest, from.proof)
			}
		})
	}
}

// Other nodes do not report a CRC32 of their parts, so the multipart ETag has to prove such a source.
func TestSharedPartsAreProvenWithEitherChecksum(t *testing.T) {
	for from, proof := range map[sourceKind]string{etagSource: "etag", etagCRCSource: "crc64nvme", etagCRC32Source: "etag"} {
		t.Run(from.name, func(t *testing.T) {
			m := newShareModel(t, 1, 2, 60)
			from.replace(t, m.src, content(5950, 1))
			for _, n := range m.nods {
				n.Tuning.PartPatience = time.Minute
			}
			m.shareAtOnce()
			m.run()
			m.equal()
			if m.record.Source != proof || m.record.Sent == "" || m.whole == 0 {
				t.Errorf("record = %+v with %d ranges sent by other nodes, want a shared copy with the source checked by %s", m.record, m.whole, proof)
			}
		})
	}
}
