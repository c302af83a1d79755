package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// rangedFile is a file that is being written in ranges.
type rangedFile struct {
	t       *tempFile
	content *contentWriter
	size    int64
	opts    store.PutOptions

	isOversized bool   // see beginWrite
	endWrite    func() // called when over is set

	mu   sync.RWMutex // Commit and Abort take the write lock to exclude WriteAt
	over bool
}

// CreateRanged creates a temporary file of the given size. Unless the source is sparse, it
// allocates the space immediately, so that a full disk is detected early.
func (d *disk) CreateRanged(ctx context.Context, key string, size int64, opts store.PutOptions) (store.Ranged, error) {
	if err := d.writable(ctx, "put", key, false); err != nil {
		return nil, err
	}
	if size < 0 || opts.Kind != store.KindObject {
		return nil, newError(store.Permanent, "put", key, "ranged writes require a regular file of known size")
	}
	t, err := d.createTemp(key, &opts, true)
	if err != nil {
		return nil, d.blameQuota(key, false, err)
	}
	isOversized, end := d.beginWrite(size)
	content, err := newContentWriter(t.f.osFile(), size, size > holeSize && d.wantsHoles(key, opts.Source))
	if err != nil {
		t.discard()
		end()
		return nil, d.blameQuota(key, isOversized, classify("put", key, err))
	}
	return &rangedFile{t: t, content: content, size: size, opts: opts, isOversized: isOversized, endWrite: end}, nil
}

// WriteAt writes a range. Ranges may be written concurrently, in any order, and more than once.
func (r *rangedFile) WriteAt(p []byte, off int64) (int, error) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if r.over {
		return 0, classify("put", r.t.key, fs.ErrClosed)
	}
	if off < 0 || off > r.size || int64(len(p)) > r.size-off {
		return 0, wrongSize(r.t.key, fmt.Sprintf("a range at offset %d with length %d", off, len(p)), r.size)
	}
	n, err := r.content.WriteAt(p, off)
	return n, r.t.d.blameQuota(r.t.key, r.isOversized, classify("put", r.t.key, err))
}

// Commit moves the file into place and makes both its content and its directory entry durable. It
// fails if any byte has not been written.
func (r *rangedFile) Commit(ctx context.Context) (store.Object, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return store.Object{}, classify("put", r.t.key, fs.ErrClosed)
	}
	r.over = true
	defer r.endWrite()
	defer r.t.discard()
	if gap, missing := r.content.written.gap(r.size); missing {
		return store.Object{}, newError(store.Mismatch, "put", r.t.key, fmt.Sprintf("no data was written at offset %d (file size %d)", gap, r.size))
	}
	o, err := r.t.commit(ctx, r.opts)
	if err != nil {
		return store.Object{}, r.t.d.blameQuota(r.t.key, r.isOversized, err)
	}
	return o, r.t.d.Flush(ctx, []string{r.t.key})
}

// Abort removes the temporary file.
func (r *rangedFile) Abort() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.over {
		return nil
	}
	r.over = true
	defer r.endWrite()
	err := r.t.f.Close()
	r.t.f = nil
	if gone := r.t.dir.Remove(r.t.name); !isMissing(gone) {
		err = errors.Join(err, gone)
	}
	r.t.name = ""
	r.t.discard()
	return classify("abort", r.t.key, err)
}

// coverage is the set of bytes written so far, stored as sorted, non-adjacent spans.
type coverage struct {
	mu    sync.Mutex
	spans []span
}

type span struct{ from, to int64 }

// add inserts [from, to) and merges it with any overlapping or adjacent spans. It returns the
// merged span.
func (c *coverage) add(from, to int64) span {
	if from >= to {
		return span{}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	i, _ := slices.BinarySearchFunc(c.spans, from, func(s span, at int64) int {
		if s.to < at {
			return -1
		}
		return 1
	})
	j := i
	for ; j < len(c.spans) && c.spans[j].from <= to; j++ {
		from, to = min(from, c.spans[j].from), max(to, c.spans[j].to)
	}
	c.spans = slices.Replace(c.spans, i, j, span{from, to})
	return span{from, to}
}

// touches reports whether any byte in [from, to) has been written.
func (c *coverage) touches(from, to int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.spans, func(s span) bool { return s.from < to && from < s.to })
}

// gap returns the first byte below size that is not covered.
func (c *coverage) gap(size int64) (at int64, missing bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if size == 0 {
		return 0, false
	}
	if len(c.spans) == 0 || c.spans[0].from > 0 {
		return 0, true
	}
	return c.spans[0].to, c.spans[0].to < size
}
