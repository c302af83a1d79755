package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file reads the properties of a move's source objects that take a request each.

// ReadDetails implements move.Env.
func (e moveEnv) ReadDetails(
	ctx context.Context, source request.Store, key string, tagged bool,
) (details store.Metadata, hidden []store.Loss, err error) {
	if properties.MustReadTags(source.Raw, tagged) {
		denied, err := e.readTags(ctx, source, key, &details)
		if err != nil {
			return details, nil, err
		}
		if denied {
			hidden = append(hidden, move.UnreadTags())
		}
	}
	if e.job.Keep.Access {
		if _, err := readDetail(ctx, source, key, store.Details{Access: true}, &details); err != nil {
			return details, nil, err
		}
	}
	return details, hidden, nil
}

// LostAnnotations implements move.Env. The other objects wait for the first request of a pass, which
// shows whether the server knows annotations at all.
func (e moveEnv) LostAnnotations(ctx context.Context, source request.Store, key string) (lost []store.Loss, err error) {
	if !mayHaveAnnotations(source.Raw) {
		return nil, nil
	}
	isFirst := false
	_, waitErr := e.Once(ctx, "annotations", func() (bool, error) {
		isFirst = true
		lost, err = properties.LostAnnotations(ctx, source, source.Raw, key)
		return true, nil // An error concerns only this object.
	})
	switch {
	case isFirst:
		return lost, err
	case waitErr != nil:
		return nil, waitErr
	}
	return properties.LostAnnotations(ctx, source, source.Raw, key)
}

// readTags adds an object's tags to m, or reports that this is denied. The other objects wait for
// the first request of a pass, and send none if that is denied.
func (e moveEnv) readTags(
	ctx context.Context, source request.Store, key string, m *store.Metadata,
) (denied bool, err error) {
	isFirst := false
	firstDenied, waitErr := e.Once(ctx, "tags", func() (bool, error) {
		isFirst = true
		denied, err = readDetail(ctx, source, key, store.Details{Tags: true}, m)
		return denied, nil // An error concerns only this object.
	})
	e.job.learned.TagsDenied.Store(firstDenied)
	switch {
	case isFirst:
		return denied, err
	case firstDenied, waitErr != nil:
		return firstDenied, waitErr
	}
	return readDetail(ctx, source, key, store.Details{Tags: true}, m)
}

// readDetail makes one attempt to add the wanted properties of an object to m. It omits those that
// are denied, or that the server cannot supply. Losses reports that as an error if the job
// preserves them.
func readDetail(
	ctx context.Context, source request.Store, key string, want store.Details, m *store.Metadata,
) (denied bool, err error) {
	reader, ok := source.Raw.(store.TagACLReader)
	if !ok {
		return false, nil
	}
	err = source.Call(ctx, request.OpStat, func(ctx context.Context) error {
		_, err := reader.Detail(ctx, key, want, m)
		return err
	})
	if class := store.ClassOf(err); class == store.Auth || class == store.Permanent {
		return class == store.Auth, nil
	}
	return false, err
}
