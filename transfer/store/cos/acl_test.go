package cos

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestSetAccessKeepsTheContent(t *testing.T) {
	_, at := newPlace(t)
	s := openWith(t, at.config("", store.RoleDestination))
	put(t, s, "k", "x", store.Metadata{})
	if err := s.SetAccess(t.Context(), "k", store.AccessPublicRead); err != nil {
		t.Fatal(err)
	}
	var m store.Metadata
	if _, err := s.Detail(t.Context(), "k", store.Details{Access: true}, &m); err != nil || m.Access != store.AccessPublicRead {
		t.Errorf("Detail() = %q, %v; want public-read", m.Access, err)
	}
	if o, err := s.Stat(t.Context(), "k"); err != nil || o.Size != 1 {
		t.Errorf("Stat() = %d bytes, %v; want 1", o.Size, err)
	}
}
