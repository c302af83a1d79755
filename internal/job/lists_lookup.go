package job

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// lookupTimeout limits one lookup for a local list, with its retries. The machine that submits a
// job may be unable to reach the source.
const lookupTimeout = 15 * time.Second

// sourceLookup looks up keys in a job's source to determine the format of a list. It opens the
// store on first use, so most lists cause no request.
type sourceLookup struct {
	env    *Env
	source *Side
	local  bool // the list is a local file
	store  store.Source
}

// has reports whether the source has a readable object with the key.
func (l *sourceLookup) has(ctx context.Context, key string) (bool, error) {
	if l.source.At.Scheme == "file" {
		return hasFile(l.source.At.Path, key), nil
	}
	err := l.ask(ctx, func(ctx context.Context) error {
		_, err := l.store.Stat(ctx, key)
		return err
	})
	// Without permission to list, S3 responds with 403 to a request for a missing key.
	if store.ClassOf(err) == store.NotFound || isRefusal(err) {
		return false, nil
	}
	return err == nil, err
}

// hasPrefix reports whether the source, which is in a bucket, lists a key that starts with prefix.
func (l *sourceLookup) hasPrefix(ctx context.Context, prefix string) (found bool, err error) {
	err = l.ask(ctx, func(ctx context.Context) error {
		found, err = listsPrefix(ctx, l.store, prefix)
		return err
	})
	return found, err
}

// errNoRanges is the result of listsPrefix for a store that would have to list all of its keys.
var errNoRanges = &store.Error{Op: "list", Class: store.Permanent}

func listsPrefix(ctx context.Context, s store.Source, prefix string) (bool, error) {
	if a := s.Abilities(); !a.ListsByKeys || a.Order != store.OrderBytes {
		return false, errNoRanges
	}
	lister := s.List(store.ListOptions{From: store.JustBefore(prefix), Prefix: prefix, Page: 1})
	defer lister.Close()
	for {
		page, err := lister.Next(ctx)
		if errors.Is(err, io.EOF) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		for _, o := range page {
			if o.Key >= prefix {
				return strings.HasPrefix(o.Key, prefix), nil
			}
		}
	}
}

// ask opens the store if necessary, and calls request with retries.
func (l *sourceLookup) ask(ctx context.Context, request func(context.Context) error) error {
	if l.store == nil {
		cfg := l.source.Config()
		cfg.Concurrency, cfg.Endpoint = 1, l.source.endpoint()
		s, err := l.env.openStore(ctx, cfg)
		if err != nil {
			return err
		}
		l.store = s
	}
	if l.local {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
	}
	return l.env.Retry(ctx, func() error { return request(ctx) })
}

// isRefusal reports whether the source has responded to a request, but will not serve it.
func isRefusal(err error) bool {
	class := store.ClassOf(err)
	return class == store.Auth || class == store.Permanent
}

func (l *sourceLookup) close() {
	if l.store != nil {
		_ = l.store.Close() // It was only read.
	}
}
