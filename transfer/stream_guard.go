package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// checkDestination returns the object that the stream would replace, or an error if it must not. It returns
// nil if there is no such object, or if the credentials may only write.
func (w *streamWriter) checkDestination(ctx context.Context) (*store.Object, error) {
	dst, err := listing.Stat(ctx, w.requests.Destination(), w.object.Key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return nil, nil
	case store.IsDenied(err):
		w.job.WriteOnly = true
		if erasesContent(w.input.Size(), store.UnknownSize, w.stream.AllowEmpty) {
			return nil, ErrEmptyStream
		}
		return nil, nil
	case err != nil:
		return nil, err
	}
	dst.Key = w.object.Key
	return &dst, w.checkReplace(ctx, &dst)
}

// erasesContent reports whether an empty stream could replace content without the user's consent. The
// size of the stored object may be store.UnknownSize.
func erasesContent(streamSize, storedSize int64, allowEmpty bool) bool {
	return streamSize == 0 && storedSize != 0 && !allowEmpty
}

// checkReplace returns an error if the stream must not replace dst.
func (w *streamWriter) checkReplace(ctx context.Context, dst *store.Object) error {
	if erasesContent(w.input.Size(), dst.Size, w.stream.AllowEmpty) {
		return ErrEmptyStream
	}
	if w.stream.LoadMoved == nil {
		return nil
	}
	if err := w.stream.LoadMoved(ctx); err != nil {
		return fmt.Errorf("look for moved objects: %w", err)
	}
	if !w.job.isMoved(dst) {
		return nil
	}
	return &store.Error{
		Op: "put", Key: dst.Key, Class: store.Permanent,
		Err:  errors.New("the object was moved there, so it may be the only copy"),
		Hint: "to give it up, run " + w.job.OnlyCopyRemedy(dst.Key),
	}
}
