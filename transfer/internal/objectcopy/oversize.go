package objectcopy

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A proxy may limit the size or the duration of a request. Some respond with 413, and others drop the
// connection or respond with 502 or 504. A copy then falls back on parts of the default size, which
// changes its ETag. If those are rejected as too large, it uses half that size, and then Tuning.PartMin.

const (
	// maxBreaks is the number of broken attempts after which an object is no longer sent in one request.
	maxBreaks = 3
	// minBrokenObjects is the number of objects whose requests must keep breaking before others of their
	// size are not tried. One object may have met a passing fault.
	minBrokenObjects = 2
	// headStart is the longest time for which a job's first large request runs without the others.
	headStart = 2 * time.Second
)

// errKeepsBreaking ends the retries of a request that is to be replaced by parts.
var errKeepsBreaking = &store.Error{Op: "put", Class: store.Permanent, Err: errors.New("the request keeps breaking")}

// sizeLimit holds the request size from which writes to a destination fail. It is safe for concurrent use.
type sizeLimit struct {
	mu       sync.Mutex
	smallest int64 // the smallest size that has failed, in bytes; 0 if there is none
	failures int   // the objects that have failed
	stated   bool  // the server has responded that a request is too large
	uses     int   // the requests that the limit has applied to

	first <-chan struct{} // closed when the head start is over; nil before it begins
}

// awaitFirst gives the first caller a head start, so that concurrent copies learn from its rejection.
// Every caller must call done once it has noted its result.
func (l *sizeLimit) awaitFirst(ctx context.Context) (done func()) {
	l.mu.Lock()
	first := l.first
	if first == nil {
		alone, cancel := context.WithTimeout(ctx, headStart)
		l.first = alone.Done()
		l.mu.Unlock()
		return cancel
	}
	l.mu.Unlock()
	select {
	case <-first:
	case <-ctx.Done():
	}
	return func() {}
}

func (l *sizeLimit) noteFailure(size int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.smallest == 0 || size < l.smallest {
		l.smallest = size
	}
	l.failures++
	l.stated = l.stated || isTooLarge(err)
}

// noteSuccess forgets a limit that a request of the given size has disproved.
func (l *sizeLimit) noteSuccess(size int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if size >= l.smallest {
		l.smallest, l.failures, l.stated = 0, 0, false
	}
}

// excludes reports whether a request of the given size should not be tried. It lets one through now and
// then, because the limit may have been raised.
func (l *sizeLimit) excludes(size int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.stated || l.failures >= minBrokenObjects
	if !known || size < l.smallest {
		return false
	}
	l.uses++
	return l.uses%plainer.RecheckEvery != 0
}

// isStated reports whether the server has responded that a request is too large.
func (l *sizeLimit) isStated() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stated
}

// isTooLarge reports whether the destination has rejected a request for its size.
func isTooLarge(err error) bool {
	stated := store.StatusOf(err) == http.StatusRequestEntityTooLarge || store.CodeOf(err) == "EntityTooLarge"
	return stated && !isSourceErr(err)
}

// isBroken reports whether a request has failed in a way that a shorter one might avoid.
func isBroken(err error) bool {
	return store.ClassOf(err) == store.Transient && !request.IsAborted(err)
}

// canDivide reports whether a request of the given size can be replaced by smaller parts.
func (c *copier) canDivide(size int64) bool {
	if size <= c.Node.Tuning.PartMin {
		return false
	}
	_, hasParts := c.Options.Destination.(store.MultipartUploader)
	return hasParts
}

// tryStream is like putStream, but returns false if the object has to be sent in parts instead.
func (c *copier) tryStream(ctx context.Context) (done bool, err error) {
	limit, size := &c.form.learned.size, c.src.Size
	chosenByUser := c.Options.PartsFrom > 0 || c.Options.PartSize > 0
	if chosenByUser || !c.canDivide(size) {
		return true, c.putStream(ctx)
	}
	onlyForETag := size >= c.Options.MultipartThreshold(c.Node.Tuning) && !c.src.OneStream
	if onlyForETag {
		defer limit.awaitFirst(ctx)()
	}
	gaveUpEarlier := c.form.breaks >= maxBreaks || c.inheritsUpload()
	if onlyForETag && gaveUpEarlier {
		return false, nil
	}
	if limit.excludes(size) {
		return false, nil
	}
	if onlyForETag {
		err = c.streamUntilBroken(ctx)
	} else {
		err = c.putStream(ctx)
	}
	switch {
	case err == nil:
		limit.noteSuccess(size)
	case isTooLarge(err), errors.Is(err, errKeepsBreaking), onlyForETag && isBroken(err):
		limit.noteFailure(size, err)
		if !c.mayHaveAddedVersion() {
			return false, nil
		}
	}
	return true, err
}

// mayHaveAddedVersion reports whether the history must be listed before the version is written again.
func (c *copier) mayHaveAddedVersion() bool {
	writer, ok := c.Options.Destination.(store.VersionWriter)
	if !ok {
		return false
	}
	_, uncertain := writer.Written()
	return uncertain
}

// streamUntilBroken is like putStream, but gives up early with errKeepsBreaking. Otherwise a few large
// objects would look like an outage, which the job would wait for.
func (c *copier) streamUntilBroken(ctx context.Context) error {
	c.res.How = "stream"
	return c.Requests.Retry(ctx, func() error {
		err := c.streamOnce(ctx)
		if !isBroken(err) || isSourceErr(err) || !c.destinationResponds(ctx) {
			return err
		}
		c.form.breaks++
		if c.form.breaks >= maxBreaks {
			return errKeepsBreaking
		}
		return err
	})
}

// destinationResponds reports whether a small request gets through. An outage must not cost an ETag.
func (c *copier) destinationResponds(ctx context.Context) bool {
	_, err := c.Options.Destination.Check(c.Requests.WithHooks(ctx))
	return err == nil || store.IsDenied(err)
}

// inheritsUpload reports whether an earlier owner of the task has begun to send the object in parts.
func (c *copier) inheritsUpload() bool {
	return !c.resumed && slices.ContainsFunc(c.Inherited, func(u uploadstate.Upload) bool { return u.Key == c.key })
}

// smallerPart returns the next value of m.reducedPart that gives smaller requests than plan, or 0 if
// there is none.
func (m *multipart) smallerPart(plan partPlan) int64 {
	if m.serverSideBy != nil || m.Options.PartSize > 0 || !m.canDivide(plan.requestSize()) {
		return 0
	}
	tuning, bounds := m.Node.Tuning, m.partBounds(m.uploader)
	for _, part := range []int64{m.defaultPart(), m.commonPart(), tuning.PartMin} {
		bounds.chosen = part
		if bounds.choose(plan.size, tuning) < plan.requestSize() {
			return part
		}
	}
	return 0
}

// avoidOversizeParts reduces the part size for as long as it is known to be too large.
func (m *multipart) avoidOversizeParts() {
	for {
		plan, err := m.planNew()
		if err != nil {
			return // The upload reports it.
		}
		part := m.smallerPart(plan)
		if part == 0 || !m.form.learned.size.excludes(plan.requestSize()) {
			return
		}
		m.reducedPart = part
	}
}

// shrinkParts reports whether an upload that has ended with err should start over with smaller parts, and
// selects them.
func (m *multipart) shrinkParts(err error) bool {
	part := m.smallerPart(m.plan)
	if part == 0 {
		return false
	}
	limit, size := &m.form.learned.size, m.plan.requestSize()
	onlyForETag := m.Options.keepsETags() && size > m.Node.Tuning.PartSize
	switch {
	case err == nil:
		limit.noteSuccess(size)
	case operationOf(err) != "upload part":
	case isTooLarge(err), onlyForETag && isBroken(err):
		limit.noteFailure(size, err)
		m.reducedPart = part
		return true
	}
	return false
}
