package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
)

// TestTypesByContent: what a file's name does not tell of its type, its first bytes do, in whatever way it is written.
func TestTypesByContent(t *testing.T) {
	for _, size := range []int{10, 600, 1500} {
		for name, want := range map[string]string{"k": "application/pdf", "k.css": "text/css", "k.unheard-of": "application/pdf"} {
			src, dst := memstore.NewDisk(), memstore.New()
			data := content(size, 1)
			copy(data, "%PDF-1.7")
			src.Set(name, data)
			b := newCopyBench(t, src, memstore.Multipart{Store: dst})
			b.job.Keep.ContentType, b.job.Metadata = true, true
			res := b.copy(t.Context(), src.Listed(name), nil)
			b.copied(res, src.Store, dst, name)
			if got := dst.Objects[name].Meta; got == nil || got.ContentType != want {
				t.Errorf("%s of %d bytes by %s: metadata %+v, want %s", name, size, res.How, got, want)
			}
		}
	}
}
