package transfer

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// errInvalidKey means that a store cannot have an object with a key.
var errInvalidKey = errors.New("not the key of an object")

// findChanged returns the object that a listing of s would show for key, or nil if there is none.
// Changed keys come from outside, so they may be invalid, or aliases of other keys.
func (t *taskRun) findChanged(ctx context.Context, s request.Store, key string) (*store.Object, error) {
	a := s.Raw.Abilities()
	if a.MaxKey > 0 && len(key) > a.MaxKey {
		return nil, errInvalidKey
	}
	lists := a.ListsByKeys && a.Order == store.OrderBytes && t.job.SingleKey == nil
	if lists && mayBeAlias(key) {
		listed, err := isListed(ctx, s, key)
		if !listed {
			return nil, err
		}
	} else if t.job.SingleKey == nil && (key == "" || strings.Contains("/"+key+"/", "/../")) {
		return nil, errInvalidKey // the request might leave the job's location
	}
	o, err := listing.Stat(ctx, s, key)
	switch class := store.ClassOf(err); {
	case err == nil:
		o.Key = key
		return &o, o.Err
	case class == store.NotFound:
		return nil, nil
	case class != store.Permanent || store.WhySkipped(err) != "":
		return nil, err
	case a.HasDirectories() || rejectsKey(s.Raw, key):
		return nil, fmt.Errorf("%w: %w", errInvalidKey, err)
	case lists: // the response to a HEAD request does not say whether the key was the problem
		listed, listErr := isListed(ctx, s, key)
		if !listed {
			return nil, listErr
		}
	}
	return nil, err
}

// mayBeAlias reports whether a server may respond to a Stat of key with another object, a directory
// or the bucket.
func mayBeAlias(key string) bool {
	return key == "" || strings.HasSuffix(key, "/") || strings.Contains(key, "\x00") || isAmbiguousKey(key)
}

// isListed is like listing.Contains, but returns errInvalidKey if the store rejects the request.
func isListed(ctx context.Context, s request.Store, key string) (bool, error) {
	listed, err := listing.Contains(ctx, s, key)
	if store.ClassOf(err) == store.Permanent {
		err = fmt.Errorf("%w: %w", errInvalidKey, err)
	}
	return listed, err
}

func rejectsKey(s store.Source, key string) bool {
	names, ok := s.(store.KeyChecker)
	return ok && names.CheckKey(key) != nil
}

// findCopy returns the destination object for a changed key, or nil if there is none or the job may
// not look. If the key is invalid at the destination, the write reports that.
func (t *taskRun) findCopy(ctx context.Context, key string) (*store.Object, error) {
	if t.job.WriteOnly {
		return nil, nil
	}
	dst, err := t.findChanged(ctx, t.requests.Destination(), key)
	if errors.Is(err, errInvalidKey) || store.WhySkipped(err) != "" {
		return nil, nil
	}
	return dst, err
}

// settleLookupError is like settleError, but settles a key that the source cannot have.
func (w *keyWorker) settleLookupError(ctx context.Context, o *store.Object, err error) (*keyResult, error) {
	if errors.Is(err, errInvalidKey) {
		return w.settle(o, record.Vanished, err.Error()), nil
	}
	return w.settleError(ctx, o, err)
}
