package job

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

const (
	// maxLocalLead is how far the job key at may be ahead of the local clock. Stores reject requests
	// from a clock that is off by more.
	maxLocalLead = 15 * time.Minute
	// maxSourceLead is how far it may be ahead of the source's clock. The job then waits for that
	// time, so that the output of date(1) works although the two clocks differ slightly.
	maxSourceLead = 5 * time.Second
)

const needsVersionedSource = "requires a source with versioning: an S3, OSS or COS bucket"

// checkPointInTime performs the checks of the job key at that need no request.
func checkPointInTime(job *conf.Job, source *Side) error {
	switch {
	case job.At == 0:
	case source.At.Scheme == "file" || source.At.Scheme == store.ListScheme:
		return exitcode.UsageError(job.Fail("at", needsVersionedSource, ""))
	case time.Until(time.Unix(0, job.At)) > maxLocalLead:
		return exitcode.UsageError(job.Fail("at", conf.TimeText(job.At)+" is in the future; check the time zone", ""))
	}
	return nil
}

func pointInTimeError(hint, format string, args ...any) error {
	return &store.Error{Op: "open", Class: store.Misconfigured, Hint: hint, Err: fmt.Errorf(format, args...)}
}

// Reader returns the store as the job reads it.
func (o *OpenedSide) Reader() store.Source {
	if o.snapshot != nil {
		return o.snapshot
	}
	return o.Store
}

// openSnapshot makes o show its bucket as it was at the given time. It rejects a bucket that never
// had versioning, because objects that have been deleted since would be missing without a trace.
func (o *OpenedSide) openSnapshot(ctx context.Context, at time.Time) error {
	source, ok := o.Store.(store.VersionSource)
	if !ok {
		return pointInTimeError("", "at (--at) %s", needsVersionedSource)
	}
	var clock time.Time
	err := o.retry(ctx, func() (err error) {
		// Check comes first, because it finds the bucket's region and explains a wrong endpoint.
		clock, err = source.Check(ctx)
		return ignoreDenied(err)
	})
	if err == nil {
		o.versioning, err = o.Bucket.Versioning(ctx)
	}
	if err != nil {
		return err
	}
	if !survey.State(&o.versioning).HasHistory() {
		return pointInTimeError("copy this bucket without --at",
			"the bucket has never had versioning, so its state at %s is unknown", conf.TimeText(at.UnixNano()))
	}
	o.snapshot = versions.NewSnapshot(source, at)
	return awaitTime(ctx, at, clock)
}

// protectUnversioned keeps a job that reads a point in time from deleting the copies of keys that
// have no versions at the source. Such a copy may be the only trace of an object that existed then.
func (a *Env) protectUnversioned(job *transfer.Job, source *OpenedSide) {
	if job.Deletes != nil {
		job.Deletes.Unversioned = survey.Excluded(&source.versioning, source.root())
	}
	if prefixes := source.versioning.ExcludedPrefixes; len(prefixes) > 0 {
		a.Warnf("the source keeps no versions under %q, so objects that were deleted there since the chosen time "+
			"cannot be restored; their copies at the destination are kept", prefixes)
	}
}

// awaitTime returns once the source can no longer give a new version a time that is not after at.
// Many servers truncate times, so that whole second must be over. clock is the source's current
// time, or zero if that is unknown.
func awaitTime(ctx context.Context, at, clock time.Time) error {
	if clock.IsZero() {
		clock = time.Now()
	}
	if at.Sub(clock) > maxSourceLead {
		return pointInTimeError("choose an earlier time", "%s is in the future: the source's clock shows %s",
			conf.TimeText(at.UnixNano()), clock.UTC().Format(time.RFC3339))
	}
	if !tick.Sleep(ctx, at.Truncate(time.Second).Add(time.Second).Sub(clock)) {
		return ctx.Err()
	}
	return nil
}

// errNoSnapshot prevents a caller that omits Sides.For from silently reading the current objects.
var errNoSnapshot = errors.New("this command does not support the job key at")

// compareRule returns the job's comparison rule. For a point in time, the default is "checksum": the
// destination may hold a later version with the same size and modification time, which is just what
// a recovery must replace.
func compareRule(spec *fsm.Spec) string {
	if spec.At != 0 && spec.Type == fsm.TypeCopy && (spec.Compare == "default" || spec.Compare == "rclone") {
		return "checksum"
	}
	return spec.Compare
}
