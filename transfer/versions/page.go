package versions

import (
	"context"
	"errors"
	"io"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// ReadPage returns the histories in the first page of a listing, in order, and reports whether no key
// follows them. Unlike a Scanner, it does not look for the keys that a server omits, so the caller must not
// conclude from the result alone that a key has no history.
func ReadPage(ctx context.Context, source store.VersionSource, opts Options) (page []*History, ended bool, err error) {
	s := NewScanner(source, opts)
	defer s.Close()
	s.current.ended = true
	for len(page) == 0 || s.Buffered() {
		h, err := s.Next(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, false, err
		}
		page = append(page, h)
	}
	return page, s.ended, nil
}
