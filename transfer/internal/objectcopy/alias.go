package objectcopy

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Some servers treat different keys as the same object. For example, a server backed by directories
// maps "x//y" and "/x/y" to "x/y". Writing one key would then change the other, which may already
// have been compared and settled. An object found at a key that the destination did not list is
// therefore never overwritten, unless it is now listed under exactly that key.

// IsAmbiguousKey reports whether key has a form that some servers normalize to another key.
func IsAmbiguousKey(key string) bool {
	for segment := range strings.SplitSeq(key, "/") {
		if segment == "." || segment == ".." {
			return true
		}
	}
	return strings.HasPrefix(key, "/") || strings.Contains(key, "//")
}

// checkAlias returns an error if an ambiguous, unlisted key resolves to another object at the
// destination. A conditional write is not enough, because some servers ignore the condition.
func (v verifier) checkAlias(ctx context.Context) error {
	if err := v.checkSpelling(ctx, v.key); err != nil {
		return err
	}
	// File systems reject ambiguous keys themselves, so they need no check. Only another object
	// store can have both "a" and the marker "a/", which rclone serve s3 takes for "a".
	marker := strings.HasSuffix(v.key, "/") && v.Options.Source.Abilities().ListsByKeys && !v.Options.WriteOnly
	unlisted := v.cond.Absent || v.Options.WriteOnly
	suspect := marker || IsAmbiguousKey(v.key)
	if !unlisted || !suspect || v.Options.Destination.Abilities().HasDirectories() {
		return nil
	}
	now, err := v.Requests.Destination().Stat(ctx, v.key)
	isHiddenMarker := marker && store.IsDenied(err)
	if store.ClassOf(err) == store.NotFound || isHiddenMarker {
		return nil
	}
	if err != nil {
		return err
	}
	if _, equal, err := v.matchesDestination(ctx, &now); equal || err != nil {
		return err
	}
	if marker && now.Size > 0 {
		return aliasError(v.key)
	}
	return v.checkListed(ctx)
}

// checkListed verifies that an object found at a previously unlisted key is really stored under
// that key.
func (v verifier) checkListed(ctx context.Context) error {
	a := v.Options.Destination.Abilities()
	listed := !IsAmbiguousKey(v.key)
	if a.ListsByKeys && a.Order == store.OrderBytes && !v.Options.SingleKey {
		switch found, err := listing.Contains(ctx, v.Requests.Destination(), v.key); {
		case err == nil:
			// A listing that is out of order may have missed the key.
			mayBeMissed := !found && listed && v.Options.Order.IsUnordered(ctx, v.Requests.Destination())
			listed = found || mayBeMissed
		case !v.Options.Order.SwitchToStat(err):
			return err
		}
	}
	if !listed {
		return aliasError(v.key)
	}
	return nil
}

// CheckSpelling returns an error if the destination ignores the spelling that makes the key ambiguous.
// If the key resolves to an object, it then also does so with more of the same segments, which no real
// key is expected to have. The listing is no proof, because SeaweedFS repeats the spelling of a
// listing's start in the keys that it returns.
func CheckSpelling(ctx context.Context, env Env, key string) error {
	return env.checkSpelling(ctx, key)
}

func (e *Env) checkSpelling(ctx context.Context, key string) error {
	switch {
	case !IsAmbiguousKey(key):
		return nil
	case strings.HasSuffix(key, "/"): // A directory has no content to lose.
		return nil
	case e.Options.Destination.Abilities().HasDirectories(): // A file system rejects the key itself.
		return nil
	}
	segments := strings.Split(key, "/")
	i := slices.IndexFunc(segments, func(s string) bool { return s == "" || s == "." || s == ".." })
	filler := strings.Replace(segments[i], "..", ".", 1)
	respelled := strings.Join(slices.Insert(segments, i, slices.Repeat([]string{filler}, 7)...), "/")
	switch _, err := e.lookUp(ctx, respelled); {
	case err == nil:
		return aliasError(key)
	case store.ClassOf(err) == store.NotFound, store.ClassOf(err) == store.Permanent, store.IsDenied(err):
		return nil
	default:
		return err
	}
}

func aliasError(key string) error {
	return &store.Error{Op: "copy", Key: key, Class: store.Permanent,
		Err: errors.New("the destination treats this key as an alias of another key, so it cannot hold both" + listing.UnlistedHint(key))}
}

// checkVisible returns an error if the destination has an object at the key, but does not list it.
func (v verifier) checkVisible(ctx context.Context) error {
	switch {
	case proof.HidingOf(v.Options.Destination) != store.HidesChildren, !strings.Contains(v.key, "/"): // Nothing can hide it.
		return nil
	case v.Options.SingleKey, v.Options.KeyList: // The job does not rely on the listing.
		return nil
	}
	if listed, err := listing.Contains(ctx, v.Requests.Destination(), v.key); listed || err != nil {
		return err
	}
	return &store.Error{Op: "copy", Key: v.key, Class: store.Permanent,
		Err: errors.New("the destination has this object, but does not list it" + listing.UnlistedHint(v.key))}
}
