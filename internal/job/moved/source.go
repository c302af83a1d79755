package moved

import (
	"context"
	"errors"
	"io"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// source shows a verify job the moved objects as if they were still at the source, with the
// checksums in their records. An object that the source has hides a moved one with the same key.
type source struct {
	store.Source
	moved *set
}

// List implements store.Source.
func (s *source) List(opts store.ListOptions) store.Lister {
	return &lister{Lister: s.Source.List(opts), source: s, from: opts.From}
}

// Stat implements store.Source.
func (s *source) Stat(ctx context.Context, key string) (store.Object, error) {
	o, err := s.Source.Stat(ctx, key)
	s.dropDeclaredMD5(&o)
	// A file system rejects the key of a directory that has entries.
	if class := store.ClassOf(err); class == store.NotFound || class == store.Permanent {
		if was, found := s.moved.find(key); found && (class == store.NotFound || was.Kind == store.KindDir) {
			return was, nil
		}
	}
	return o, err
}

// Open implements store.Source.
func (s *source) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	body, o, err := s.Source.Open(ctx, key, opts)
	s.dropDeclaredMD5(&o)
	class := store.ClassOf(err)
	if class == store.Precondition { // Azurite responds so to a conditional read of a missing blob.
		_, statErr := s.Source.Stat(ctx, key)
		class = store.ClassOf(statErr)
	}
	if class != store.NotFound {
		return body, o, err
	}
	if _, found := s.moved.find(key); found {
		err = &store.Error{Op: "open", Key: key, Class: store.Permanent,
			Err: errors.New("the object was moved, so only its recorded checksum can be compared; use --verify checksum")}
	}
	return nil, o, err
}

// dropDeclaredMD5 removes the MD5 of an object at the source if its writer could have declared any value.
// The source is no store.MD5Declarer itself, because the move has proven the checksums in its records.
func (s *source) dropDeclaredMD5(o *store.Object) {
	if d, ok := s.Source.(store.MD5Declarer); ok && d.DeclaresMD5() {
		o.Sums.MD5 = ""
	}
}

// lister merges the moved objects into a listing.
type lister struct {
	store.Lister
	source *source
	from   string         // the lowest key that has not been returned
	page   []store.Object // the source's objects that have not been returned
	ended  bool           // the source's listing has no more pages
}

// Next implements store.Lister.
func (l *lister) Next(ctx context.Context) (merged []store.Object, err error) {
	if len(l.page) == 0 && !l.ended {
		l.page, err = l.Lister.Next(ctx)
		l.ended = errors.Is(err, io.EOF)
		if err != nil && !l.ended {
			return nil, err
		}
		for i := range l.page {
			l.source.dropDeclaredMD5(&l.page[i])
		}
	}
	moved := l.source.moved.from(l.from)
	lastBlock := len(moved) == 0
	for len(l.page)+len(moved) > 0 {
		needsPage := len(l.page) == 0 && !l.ended
		needsBlock := len(moved) == 0 && !lastBlock
		if needsPage || needsBlock {
			break
		}
		if len(l.page) == 0 || len(moved) > 0 && moved[0].Key < l.page[0].Key {
			merged, moved = append(merged, moved[0]), moved[1:]
			continue
		}
		if len(moved) > 0 && moved[0].Key == l.page[0].Key {
			moved = moved[1:]
		}
		merged, l.page = append(merged, l.page[0]), l.page[1:]
	}
	if len(merged) == 0 {
		return nil, io.EOF
	}
	l.from = store.Next(merged[len(merged)-1].Key)
	return merged, nil
}
