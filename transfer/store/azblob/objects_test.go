package azblob

import (
	"errors"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func listAll(t testing.TB, s *Store, opts store.ListOptions) []store.Object {
	t.Helper()
	l := s.List(opts)
	defer l.Close()
	var all []store.Object
	for {
		page, err := l.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return all
		}
		if err != nil {
			t.Fatalf("listing error = %v, want nil", err)
		}
		all = append(all, page...)
	}
}
