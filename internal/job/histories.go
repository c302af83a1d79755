package job

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// chooseMode adapts job to the versioning of its buckets. It returns an error if they do not allow
// what the job asks for.
func chooseMode(ctx context.Context, job *transfer.Job, open *OpenedSides, ends Sides, spec fsm.Spec) error {
	c, err := survey.Choose(ctx, &spec, open.Buckets())
	e, ok := errors.AsType[*survey.Error](err)
	if ok && store.IsDenied(err) { // Some credentials, such as R2's tokens for objects, cannot get the permission.
		e.Err = &adviceError{e.Err, "or leave older versions out with --versions current"}
	}
	if ok && e.Role == store.RoleSource {
		return ends.Source.WrapError(e.Err)
	} else if ok {
		return ends.Destination.WrapError(e.Err)
	}
	open.choice = c
	if c.Mode != fsm.ModeHistories {
		return err
	}
	job.NoServerSideCopy = true
	job.Histories = &history.Stores{
		Source: job.Source.(store.VersionSource), Destination: job.Destination.(store.VersionDestination),
		SourceState: survey.State(&c.Source), DestinationState: survey.State(&c.Destination),
		SourceExcludes:      history.KeyFunc(survey.Excluded(&c.Source, open.source.root())),
		DestinationExcludes: history.KeyFunc(survey.Excluded(&c.Destination, open.Destination.root())),
		IgnoresDeleted:      job.Deletes != nil || spec.Unsupported == fsm.UnsupportedSkip,
		Locks:               c.Locks, Opened: time.Now(),
	}
	// The destination keeps every version, so nothing needs a backup.
	job.Update, job.BackupDir = false, ""
	if job.Deletes != nil {
		job.Deletes.Trash = ""
	}
	return nil
}

// root returns the prefix of the store's keys within its bucket.
func (o *OpenedSide) root() string {
	if o.single != nil {
		return strings.TrimSuffix(o.at.Path, *o.single)
	}
	return wire.Folder(o.at.Path)
}

// CheckAfter returns an error if the job that TransferJob built from s would spoil the work of the
// stored job's previous pass. stored may be nil.
func (s *OpenedSides) CheckAfter(stored *fsm.Job, ends Sides, spec fsm.Spec) error {
	if stored == nil {
		return nil
	}
	return ends.Destination.WrapError(s.choice.CheckAfter(stored.Survey, &spec))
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

// SurveyHistories counts the versions, delete markers and locks that a job selects at its source. For a
// copy job, it omits the locks that the copies already have. It returns nil if the job has no histories.
func (a *Env) SurveyHistories(ctx context.Context, engine *transfer.Engine, job *transfer.Job) (*history.Survey, error) {
	if job.Histories == nil {
		return nil, nil
	}
	var opts versions.Options
	if key := job.SingleKey; key != nil {
		opts.From, opts.To = *key, store.Next(*key)
	}
	selects := func(key string) bool { return job.Filter.KeyReason(key) == "" }
	if job.Type != transfer.TypeCopy || !job.Histories.Locks {
		counts, err := job.Histories.Survey(ctx, opts, selects)
		return &counts, err
	}
	counts, err := job.Histories.Count(ctx, opts, selects)
	if err != nil {
		return &counts, err
	}
	locks, err := engine.PreviewLocks(ctx, job)
	counts.Add(locks)
	return &counts, err
}
