package file

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.CursorSource = (*disk)(nil)

// NewStatCursor implements store.CursorSource.
func (d *disk) NewStatCursor() store.StatCursor { return &statCursor{d: d} }

// statCursor keeps the directory of the latest key open, so that the path to a directory is checked
// once for a run of its files.
type statCursor struct {
	d      *disk
	prefix string
	dir    folder // its Dir is nil if no directory is open
}

// Stat implements store.StatCursor.
func (c *statCursor) Stat(ctx context.Context, key string) (store.Object, error) {
	if err := contextError(ctx, "stat", key); err != nil {
		return store.Object{}, err
	}
	return c.stat("stat", key)
}

// find is like disk.find, but the directory belongs to the cursor.
func (c *statCursor) find(op, key string) (dir folder, name string, err error) {
	prefix, name := splitKey(key)
	if c.dir.Dir != nil && c.prefix == prefix && c.d.single == nil {
		return c.dir, name, c.d.checkKey(op, key, false)
	}
	c.Close()
	c.prefix = prefix
	c.dir, name, err = c.d.find(op, key)
	return c.dir, name, err
}

// Close implements store.StatCursor.
func (c *statCursor) Close() {
	c.dir.close()
	c.dir = folder{}
}
