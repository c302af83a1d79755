package file

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// NewStatCursor implements store.CursorSource.
func (e escaped) NewStatCursor() store.StatCursor { return escapedCursor{e.disk.NewStatCursor(), e} }

// escapedCursor translates between keys and paths for the cursor that it embeds.
type escapedCursor struct {
	store.StatCursor
	names escaped
}

// Stat implements store.StatCursor.
func (c escapedCursor) Stat(ctx context.Context, key string) (store.Object, error) {
	path, err := c.names.resolve("stat", key)
	if err != nil {
		return store.Object{}, err
	}
	return keyObject(c.StatCursor.Stat(ctx, path))
}
