package objectcopy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A web server may not be able to send the same version twice. A download therefore takes all of its content
// from one unconditional response, and that response defines the version being copied.

// Listed holds what a list of URLs says about an object. The zero value says nothing.
type Listed struct {
	Size *int64 // in bytes
	Sums store.Checksums
}

// download is the response that a round copies.
type download struct {
	object store.Object  // as the response describes it; Size is store.UnknownSize if it declares none
	body   io.ReadCloser // nil once it has been taken
	cancel func()        // interrupts a read of the latest body; nil if there was none
	held   *heldContent  // nil unless the body has been read to its end
	origin request.Store // the web server
}

func (d *download) close() {
	if d.body != nil {
		_ = d.body.Close() // It was only read.
	}
	if d.cancel != nil {
		d.cancel()
	}
	d.held.release()
	d.body, d.held = nil, nil
}

// errMustHold ends an attempt whose method would read a download in ranges, or twice.
var errMustHold = &store.Error{Op: "read", Class: store.Permanent, Err: errWholeOnly}

var errWholeOnly = errors.New("the object can be read only in one request")

// downloads reports whether the round takes its content from one response. Only a large object that is
// written in parts or ranges gains from several.
func (c *copier) downloads() bool {
	from, ok := c.Options.Source.(store.Fetcher)
	switch {
	case !ok, c.src.Kind != store.KindObject, c.Options.IsFilledMarker(&c.src):
		return false
	case c.src.OneStream, c.earlyRead.isOpen(), from.Distrusts(c.src.Name()):
		return true
	}
	m := c.chooseMethod(0)
	inRanges := m == byRanges && !c.hashesInOrder()
	return m != byParts && !inRanges
}

// copyDownload copies one response. It passes the content on as it arrives, unless the size is unknown or the
// method needs more than one read.
func (c *copier) copyDownload(ctx context.Context) error {
	d := c.earlyRead.takeDownload(ctx, c.Env, &c.src)
	c.source.download = d
	defer func() {
		d.close()
		c.source.download = nil
	}()
	err := c.Requests.RetryRead(ctx, func() error { return c.receive(ctx, c.src.Name(), d, false) })
	if err == nil {
		err = c.copyResponse(ctx, d)
	}
	if !errors.Is(err, errWholeOnly) {
		return err
	}
	if err := c.Requests.RetryRead(ctx, func() error { return c.receive(ctx, c.src.Name(), d, true) }); err != nil {
		return err
	}
	return c.copyResponse(ctx, d)
}

func (c *copier) copyResponse(ctx context.Context, d *download) error {
	if err := c.source.adoptDownload(); err != nil {
		return err
	}
	if d.held != nil {
		c = c.with(c.Requests.WithStores(heldSource{streamPiece{object: &c.src}, d.held}, c.Options.Destination))
	}
	if err := c.copyVersion(ctx); err != nil {
		return err
	}
	c.res.Note = c.source.downloadNote()
	return nil
}

// receive gives d an unread response if it has none. It then holds the content if hold is set, or if the
// response declares no length.
func (e *Env) receive(ctx context.Context, url string, d *download, hold bool) (err error) {
	if d.held != nil {
		return nil
	}
	if d.body == nil {
		d.close()
		ctx, cancel := context.WithCancel(ctx)
		d.cancel = cancel
		err = d.origin.Call(ctx, request.OpGet, func(ctx context.Context) (err error) {
			d.body, d.object, err = d.origin.Raw.(store.Fetcher).Fetch(ctx, url, math.MaxInt64)
			return err
		})
	}
	if err == nil && (hold || d.object.Size == store.UnknownSize) {
		d.held, err = e.hold(ctx, d.origin.Reader(d.body))
		_ = d.body.Close() // It was only read.
		d.body = nil
	}
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", handler.ErrVanished, err)
	}
	return sourceErr(err)
}

// adoptDownload makes the response the version being copied, unless it contradicts the list.
func (s sourceReader) adoptDownload() error {
	d := s.download
	now := d.object
	now.Key, now.Origin, now.OneStream = s.src.Key, s.src.Origin, true
	if d.held != nil {
		now.Size = d.held.size
	}
	if err := s.applyListed(&now); err != nil {
		return err
	}
	if s.oneVersion && !s.isVersion(&now) {
		return s.changedError(handler.ErrVersionChanged)
	}
	s.setVersion(now)
	if d.held == nil {
		return nil
	}
	return s.matchSums(store.Checksums{MD5: d.held.md5})
}

// applyListed gives a new version the checksum from the list. It returns an error if the list has another size.
func (s sourceReader) applyListed(now *store.Object) error {
	if !s.listed.Sums.IsZero() {
		now.Sums = s.listed.Sums
	}
	if size := s.listed.Size; size != nil && *size != now.Size {
		const text = "the list gives a size of %d B, but the source reports %d B; correct the size in the list or omit it"
		return sourceErr(&store.Error{Op: "read", Key: s.key, Class: store.Mismatch, Err: fmt.Errorf(text, *size, now.Size)})
	}
	return nil
}

// streamsDownload reports whether the content can be read only once, and only as a whole.
func (s *sourceState) streamsDownload() bool { return s.download != nil && s.download.held == nil }

// openDownload returns the body of a download that is not held. If an earlier attempt has used it, the
// content comes from a new response.
func (s sourceReader) openDownload(ctx context.Context, off, length int64) (io.ReadCloser, store.Object, error) {
	d := s.download
	if !s.isWhole(off, length) {
		return nil, store.Object{}, errMustHold
	}
	if d.body == nil {
		if err := s.receive(ctx, s.src.Name(), d, false); err != nil {
			return nil, store.Object{}, err
		}
		if d.object.Size != length { // The method was chosen for another size.
			return nil, store.Object{}, errMustHold
		}
		if err := s.adoptDownload(); err != nil {
			return nil, store.Object{}, err
		}
	}
	// A write that fails cancels ctx, and must not wait for the next bytes.
	body := cancelableBody{d.body, context.AfterFunc(ctx, d.cancel)}
	d.body = nil
	return body, s.src, nil
}

// cancelableBody is a body that a context interrupts until it is closed.
type cancelableBody struct {
	io.ReadCloser
	stop func() bool
}

func (b cancelableBody) Close() error {
	b.stop()
	return b.ReadCloser.Close()
}
