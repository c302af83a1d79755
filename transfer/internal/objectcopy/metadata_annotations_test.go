package objectcopy

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestOnlyAServerSideCopyInOneRequestKeepsAnnotations(t *testing.T) {
	for _, row := range []struct {
		how         string
		parts, lost int
	}{{"server-side", 0, 0}, {"server-side", 1, 1}, {"put", 0, 1}} {
		b := newScene(t).copier().meta
		b.annotations, b.res.How, b.res.Parts = []store.Loss{{What: store.LossAnnotation}}, row.how, row.parts
		if lost := b.lostAnnotations(); len(lost) != row.lost {
			t.Errorf("%s in %d parts: lostAnnotations() = %v, want %d", row.how, row.parts, lost, row.lost)
		}
	}
}

func TestOnlyAServerSideCopyInOneRequestKeepsHiddenHeaders(t *testing.T) {
	for parts, want := range []int{0, 1} {
		b := newScene(t).copier().meta
		b.written = store.Metadata{Unknown: map[string]string{"Content-Disposition": ""}}
		b.src.Meta, b.res.How, b.res.Parts = &b.written, "server-side", parts
		if lost := b.unknownHeaders(); len(lost) != want {
			t.Errorf("in %d parts: unknownHeaders() = %v, want %d", parts, lost, want)
		}
	}
}
