package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A task that is killed takes with it the losses that it has not committed. Its next owner does not read
// the objects that were already copied, so it stats them to find the features that their copies lack.

const reasonMissingInCopy = "the copy does not have it"

// inspectsCopies reports whether the task checks for the losses of a previous owner's copies.
func (e *taskEnv) inspectsCopies() bool {
	_, hasFeatures := e.job.Source.(store.BucketInspector)
	return hasFeatures && e.task.Takeover && e.job.Type == TypeCopy
}

// inspectCopy adds the features and the encryption that the copy of src lacks to r. The stores of
// requests must address the two objects. A copy that cannot be statted is taken to have none of them.
func (e *taskEnv) inspectCopy(ctx context.Context, requests request.Client, src *store.Object, r *record.Record) error {
	from, err := requests.Source().Stat(ctx, src.Name())
	if err != nil {
		return abortedOnly(ctx, err)
	}
	kept := e.job.keptFeatures() | store.FeatureVersions
	if from.Features&^kept == 0 && !e.job.isEncrypted(&from) {
		return nil
	}
	to, err := requests.Destination().Stat(ctx, src.Key)
	if err := abortedOnly(ctx, err); err != nil {
		return err
	}
	var seen seenFeatures
	seen.add(&from)
	lost := seen.losses(kept | to.Features)
	if e.job.lacksEncryption(&from, &to) {
		lost = append(lost, store.Loss{What: encryptionLoss, Name: string(encryptionOf(&from)), Reason: reasonMissingInCopy})
	}
	r.Lost = record.MergeLosses(r.Lost, record.LossLines(lost))
	return nil
}

// abortedOnly returns err if it must end the task, and nil otherwise.
func abortedOnly(ctx context.Context, err error) error {
	if ctx.Err() != nil || request.IsAborted(err) {
		return err
	}
	return nil
}

func encryptionOf(o *store.Object) store.Encryption {
	if o.Meta == nil {
		return store.EncryptionUnknown
	}
	return o.Meta.Encryption
}
