package job

import (
	"context"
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
	if l.store == nil {
		cfg := l.source.Config()
		cfg.Concurrency, cfg.Endpoint = 1, l.source.endpoint()
		s, err := l.env.openStore(ctx, cfg)
		if err != nil {
			return false, err
		}
		l.store = s
	}
	if l.local {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
	}
	err := l.env.Retry(ctx, func() error {
		_, err := l.store.Stat(ctx, key)
		return err
	})
	if err == nil {
		return true, nil
	}
	// Without permission to list, S3 responds with 403 to a request for a missing key.
	if class := store.ClassOf(err); class == store.NotFound || class == store.Auth || class == store.Permanent {
		return false, nil
	}
	return false, err
}

func (l *sourceLookup) close() {
	if l.store != nil {
		_ = l.store.Close() // It was only read.
	}
}
