package job

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// openHistories sets job.Histories if the job has versions: all. It returns an error unless the
// destination can hold the source's histories and locks.
func (a *Env) openHistories(ctx context.Context, job *transfer.Job, ends Sides, spec fsm.Spec) error {
	if spec.Versions != fsm.VersionsAll || job.Destination == nil {
		return nil
	}
	var stores *history.Stores
	err := a.retry(ctx, func() (err error) {
		stores, err = history.OpenSource(ctx, job.Source, spec.Preserve.ObjectLock)
		return err
	})
	if err != nil {
		return ends.Source.WrapError(err)
	}
	if versioned, ok := job.Destination.(store.VersionDestination); ok && job.WriteOnly {
		// Only OpenBeforeCreation leads here, because versions: all excludes compare: always.
		stores.Destination, stores.DestinationState.Enabled = versioned, stores.SourceState.HasHistory()
	} else {
		err = a.retry(ctx, func() error { return stores.SetDestination(ctx, job.Destination, spec.Type == fsm.TypeCopy) })
	}
	if err == nil && stores.HasHistories() {
		job.Histories, job.NoServerSideCopy = stores, true
	}
	return ends.Destination.WrapError(err)
}

// findDeletedSingle sets o.single if the location names a deleted object that has a history.
func (o *OpenedSide) findDeletedSingle(ctx context.Context) error {
	return o.retry(ctx, func() error {
		key, ok, err := history.DeletedSingle(ctx, o.Store)
		if ok {
			o.single = &key
		}
		return err
	})
}

// SurveyHistories counts the versions, delete markers and locks that a job selects at its source. It
// returns nil if the job has no histories.
func (a *Env) SurveyHistories(ctx context.Context, job *transfer.Job) (*history.Survey, error) {
	if job.Histories == nil {
		return nil, nil
	}
	var opts versions.Options
	if key := job.SingleKey; key != nil {
		opts.From, opts.To = *key, store.Next(*key)
	}
	survey, err := job.Histories.Survey(ctx, opts, func(key string) bool { return job.Filter.KeyReason(key) == "" })
	return &survey, err
}
