package urllist

import (
	"io"
	"net/url"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// openWith opens a store with options and credentials.
func openWith(t *testing.T, options url.Values, creds store.Credentials) *Store {
	t.Helper()
	loc := store.Location{Scheme: store.ListScheme, Path: "/list", Options: options}
	if err := Validate(loc); err != nil {
		t.Fatalf("Validate() = %v, want nil", err)
	}
	s, err := newStore(store.Config{Location: loc, Role: store.RoleSource, Credentials: creds, Concurrency: 4})
	if err != nil {
		t.Fatalf("newStore() error = %v, want nil", err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("Close() = %v, want nil", err)
		}
	})
	return s
}

// readAll stats and reads an object whole, as the engine does.
func readAll(t *testing.T, s *Store, key string) (store.Object, []byte, error) {
	t.Helper()
	o, err := s.Stat(t.Context(), key)
	if err != nil {
		return o, nil, err
	}
	r, now, err := s.Open(t.Context(), key, store.OpenOptions{Length: -1, IfMatch: o.ETag})
	if err != nil {
		return o, nil, err
	}
	defer r.Close()
	if now.Size >= 0 && now.Size != o.Size {
		t.Errorf("%s: %d bytes by Stat, %d by Open", key, o.Size, now.Size)
	}
	data, err := io.ReadAll(r)
	return o, data, err
}
