package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// uploadInParts stores an object as another tool would.
func uploadInParts(t *testing.T, s memstore.Multipart, key string, data []byte, part int) {
	t.Helper()
	id := s.Begin(key, store.PutOptions{})
	var parts []store.Part
	for n, off := 1, 0; off < len(data); n, off = n+1, off+part {
		piece := data[off:min(off+part, len(data))]
		p, err := s.UploadPart(t.Context(), key, id, n, store.Body{Bytes: piece, Size: int64(len(piece))})
		if err != nil {
			t.Fatal(err)
		}
		parts = append(parts, p)
	}
	if _, err := s.CompleteUpload(t.Context(), key, id, parts, store.PutOptions{}); err != nil {
		t.Fatal(err)
	}
}
