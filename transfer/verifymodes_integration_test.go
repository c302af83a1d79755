//go:build integration

package transfer

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// onlyETags is a server that tells nothing of an object but its ETag.
func onlyETags(c store.Checksums) store.Checksums {
	return store.Checksums{MD5: c.MD5, PartsMD5: c.PartsMD5}
}

// TestETagsOfPartsAreRecomposed: one side is read, once, and shows what the other side's ETag was made of. Only where that does not, for the parts
// have a size that nobody uses, both are read.
func TestETagsOfPartsAreRecomposed(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		name           string
		src, dst       int // bytes of a part
		flip           bool
		readSrc, readB int
		by             string
	}{
		{"other parts", 5 * mib, 6 * mib, false, 0, 1, "etag of the destination's content"},
		{"other parts, other content", 5 * mib, 6 * mib, true, 1, 1, "md5 differs at the destination"},
		{"parts of an odd size", 6*mib + 12345, 5 * mib, false, 1, 1, "md5 of both sides' content"},
	} {
		t.Run(c.name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			src.Show, dst.Show = onlyETags, onlyETags
			data := content(13*mib, 3)
			uploadInParts(t, memstore.Multipart{Store: src}, "k", data, c.src)
			if c.flip {
				data = append([]byte(nil), data...)
				data[12*mib] ^= 1
			}
			uploadInParts(t, memstore.Multipart{Store: dst}, "k", data, c.dst)
			b := newBench(t, src, dst)
			b.job.Type = "verify"
			b.pass()
			if b.totals.Failed != int64(b2i(c.flip)) || src.Count("open") != c.readSrc || dst.Count("open") != c.readB {
				t.Errorf("%+v, read %d and %d times", b.totals, src.Count("open"), dst.Count("open"))
			}
			if r := b.record("k"); !strings.Contains(r.Sent+r.Reason, c.by) {
				t.Errorf("shown by %q, %q", r.Sent, r.Reason)
			}
		})
	}
}
