package transfer

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The pass after a job has gained Keep.Access gives existing copies the ACLs of their sources, in place.
// Other passes read no ACL of an unchanged object.

const (
	aclLoss          = "access"
	reasonACLUpdated = "the ACL was updated"
)

// owesACLs reports whether the pass must update the ACLs of unchanged objects.
func (job *Job) owesACLs() bool {
	if !job.Keep.Access || !job.PropertiesDue || !job.Source.Abilities().Access {
		return false
	}
	return store.WritePolicyOf(job.Destination).Options.ACL == "" // That option takes precedence.
}

// aclRefresher gives the copy of one object or version the canned ACL of its source.
type aclRefresher struct {
	*taskEnv
	from, to store.Source
	src      *store.Object // the object whose content the copy has
}

// refresh adds the change or the losses to result. It returns errConflict if the ACLs differ and the
// copy is protected.
func (r aclRefresher) refresh(ctx context.Context, result *record.Record) error {
	if r.src.Kind != store.KindObject {
		return nil
	}
	changed, lost, err := r.run(ctx)
	result.Lost = record.MergeLosses(result.Lost, record.LossLines(lost))
	if changed {
		result.Reason = record.JoinReasons(result.Reason, reasonACLUpdated)
	}
	return err
}

func (r aclRefresher) run(ctx context.Context) (changed bool, lost []store.Loss, err error) {
	want, lost, err := r.read(ctx, r.requests.Source(), r.from, r.src.Name())
	if err != nil || want == store.AccessUnknown {
		return false, lost, sourceErr(err)
	}
	lose := func(reason string) []store.Loss {
		if want == store.AccessPrivate {
			return lost
		}
		return append(lost, store.Loss{What: aclLoss, Name: string(want), Reason: reason})
	}
	if !r.offers(want) {
		return false, lose("the destination does not support this ACL"), nil
	}
	have, _, err := r.read(ctx, r.requests.Destination(), r.to, r.src.Key)
	switch {
	case err != nil, have == want:
		return false, lost, err
	case r.protectsKey(r.src.Key): // An ACL has no time, so an application may have set this one.
		return false, nil, errConflict
	}
	err = r.write(ctx, want)
	if errors.Is(err, errors.ErrUnsupported) {
		return false, lose("the ACL differs, and the destination cannot change it in place"), nil
	}
	if err == nil {
		have, _, err = r.read(ctx, r.requests.Destination(), r.to, r.src.Key)
	}
	if err == nil && have != want {
		return false, lose("the destination accepted the ACL, but dropped or changed it"), nil
	}
	return err == nil, lost, err
}

// offers reports whether the destination's protocol has the given ACL.
func (r aclRefresher) offers(access store.Access) bool {
	adapter, ok := r.job.Destination.(store.MetadataAdapter)
	if !ok {
		return false
	}
	kept, _ := adapter.Fit(store.Metadata{Access: access})
	return kept.Access == access
}

// read returns the canned ACL of an object in s, and the grants that it cannot express.
func (r aclRefresher) read(ctx context.Context, via request.Store, s store.Source, key string) (store.Access, []store.Loss, error) {
	reader, ok := s.(store.TagACLReader)
	if !ok {
		return store.AccessUnknown, nil, nil
	}
	var m store.Metadata
	var lost []store.Loss
	err := r.requests.RetryRead(ctx, func() error {
		return via.Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
			lost, err = reader.Detail(ctx, key, store.Details{Access: true}, &m)
			return err
		})
	})
	return m.Access, lost, err
}

// write sets the copy's ACL, unless it may belong to an object that has replaced the source.
func (r aclRefresher) write(ctx context.Context, access store.Access) error {
	writer, ok := r.to.(store.ACLWriter)
	if !ok {
		return errors.ErrUnsupported
	}
	now, err := r.requests.WithStores(r.from, r.to).Source().Stat(ctx, r.src.Name())
	if err != nil {
		return sourceErr(err)
	}
	if proof.KnownToDiffer(now.ETag, r.src.ETag) {
		return sourceErr(&store.Error{Op: "get ACL", Key: r.src.Key, Class: store.Changed, Err: handler.ErrVersionChanged})
	}
	return r.requests.Retry(ctx, func() error {
		return r.requests.Destination().Call(ctx, request.OpPut, func(ctx context.Context) error {
			return writer.SetAccess(ctx, r.src.Key, access)
		})
	})
}
