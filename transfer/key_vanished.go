package transfer

import (
	"context"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// reasonRecreated is the reason recorded for a key that vanished and then existed again.
const reasonRecreated = "the object was deleted and created again while it was being copied"

// confirmVanished settles a key that appeared in a listing or key list but was not found by Stat or
// Open. If the source still lists the key, it has not vanished, and it fails instead. Either the
// listing shows a name under which the object cannot be read, for example because characters were
// replaced, or the "not found" response was wrong.
func (w *keyWorker) confirmVanished(ctx context.Context, it *item, gone *keyResult) (*keyResult, error) {
	const reason = "the source lists this key, but reports that the object does not exist"
	src, a := it.src, w.job.Source.Abilities()
	switch {
	case w.job.SingleKey != nil || a.Order != store.OrderBytes:
		return gone, nil
	case strings.ContainsRune(src.Key, utf8.RuneError) && it.listEntry == nil:
		// The listing replaced characters in the name, so the real key cannot be looked up in it.
		return w.fail(src, string(store.Mismatch), reason+
			"; the listing appears to substitute U+FFFD for characters that it cannot represent, so copy the object "+
			"under a different name"), nil
	case !a.ListsByKeys: // the source cannot list a single key
		return gone, nil
	}
	for try := 1; try <= listingTries; try++ {
		if try > 1 {
			if err := w.engine.Sleep(ctx, time.Duration(try-1)*listing.LagPause); err != nil {
				return nil, err
			}
		}
		listed, err := listing.Contains(ctx, w.requests.Source(), src.Key)
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil && request.IsAborted(err), w.job.Order.Side(err) != "" && it.listEntry == nil:
			return nil, err
		case it.listEntry != nil && (store.ClassOf(err) == store.Auth || w.job.Order.Side(err) != ""):
			// a job with a key list does not depend on a usable listing
			return gone, nil
		case err != nil:
			return w.fail(src, string(store.ClassOf(err)), "cannot confirm that the object was deleted from the source: "+sourceErr(err).Error()), nil
		case !listed:
			return gone, nil
		case w.job.Watched && w.existsAtSource(ctx, src.Key):
			return w.fail(src, string(store.Changed), reasonRecreated), nil
		}
	}
	return w.fail(src, string(store.Mismatch), reason), nil
}

// existsAtSource reports whether a single Stat finds key at the source.
func (t *taskRun) existsAtSource(ctx context.Context, key string) bool {
	_, err := t.requests.Source().StatOnce(ctx, key)
	return err == nil
}
