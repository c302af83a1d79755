package file

import (
	"context"
	"io"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.Cloner = (*disk)(nil)

// Clones implements store.Cloner. Reflinks are opt-in, because one bad disk block damages both files.
func (d *disk) Clones(from store.Source) bool {
	_, isDisk := asDisk(from)
	return d.options.reflink && isDisk
}

// Clone implements store.Cloner.
func (d *disk) Clone(ctx context.Context, key string, from io.Reader, size int64, opts store.PutOptions) (store.Clone, error) {
	source, ok := from.(*reader)
	if !ok {
		return nil, nil
	}
	if err := d.writable(ctx, "put", key, false); err != nil {
		return nil, err
	}
	t, err := d.createTemp(key, &opts, !opts.Condition.Absent)
	if err != nil {
		return nil, err
	}
	f := t.f.osFile()
	// Most errors mean that the two files cannot share blocks. Any other will recur in the copy.
	if reflink(f, source.f) == nil {
		if info, err := f.Stat(); err == nil && info.Size() == size {
			adviseSequential(f, 0, size)
			content := &contentWriter{f: f}
			content.written.add(0, size)
			return clonedFile{&rangedFile{t: t, content: content, size: size, opts: opts}}, nil
		}
	}
	t.discard()
	return nil, nil
}

// clonedFile is a temporary file that got all of its content from a reflink.
type clonedFile struct{ *rangedFile }

// ReadAt implements io.ReaderAt.
func (c clonedFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := c.content.f.ReadAt(p, off)
	if err != io.EOF {
		err = classify("read", c.t.key, err)
	}
	return n, err
}
