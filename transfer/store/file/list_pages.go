package file

import (
	"context"
	"io/fs"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxPagesAhead is the number of pages that the listings of a store keep ready. It lets a walk continue while
// its scan compares a page, waits for the other side, or commits.
const maxPagesAhead = 8

// pageQueue holds the pages that a listing has read in the background.
type pageQueue struct {
	l     *lister
	ready chan pageResult // closed when no further page is being read
}

type pageResult struct {
	page []store.Object
	err  error
}

// readPagesAhead starts to read the rest of the listing.
func (l *lister) readPagesAhead() *pageQueue {
	q := &pageQueue{l: l, ready: make(chan pageResult, maxPagesAhead/l.d.calls.openListings())}
	go q.fill()
	return q
}

func (q *pageQueue) fill() {
	defer close(q.ready)
	// Without a pacer the reads would exceed the request limit, so they wait until Next brings another.
	for r := (pageResult{}); r.err == nil && !q.l.unpaced.Swap(false); {
		r.err = store.CatchPanic(func() (err error) {
			r.page, err = q.l.readPage(q.l.ctx)
			return err
		})
		select {
		case q.ready <- r:
		case <-q.l.ctx.Done():
			_ = q.l.Close() // The store may have been closed first. Close returns no error.
			return
		}
	}
}

// next returns the next page or error. It returns false once the queue has ended.
func (q *pageQueue) next(ctx context.Context) (r pageResult, ok bool) {
	if q.l.ended.Load() {
		return pageResult{err: classify("list", "", fs.ErrClosed)}, true
	}
	if ctx.Err() == nil {
		select {
		case r, ok = <-q.ready:
			return r, ok
		case <-ctx.Done():
		}
	}
	return pageResult{err: contextError(ctx, "list", "")}, true
}
