package properties

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// LostAnnotations returns a loss if an object in s has annotations, or if the credentials may not
// list them. It makes one attempt, which passes through the layers of via.
func LostAnnotations(ctx context.Context, via request.Store, s store.Source, key string) ([]store.Loss, error) {
	reader, ok := s.(store.TagACLReader)
	if !ok {
		return nil, nil
	}
	var lost []store.Loss
	err := via.Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
		lost, err = reader.Detail(ctx, key, store.Details{Annotations: true}, new(store.Metadata))
		return err
	})
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		return nil, nil
	case store.IsDenied(err):
		const reason = "the source's annotations, if any, could not be listed"
		return []store.Loss{{What: store.LossAnnotation, Reason: reason}}, nil
	}
	return lost, err
}
