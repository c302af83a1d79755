package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// versionEngine implements history.Engine for one key. It runs the ordinary copy and comparison on
// views of the stores that address a single version.
type versionEngine struct {
	*taskRun
	progress *objectProgress // of the whole history; may be nil
	moved    int64           // bytes sent, including failed attempts
	resumed  bool            // see Result.resumed
	retagged bool            // the tags of a version were updated

	guard func(context.Context) error // see copyState.guard
}

// SourceError implements history.Engine.
func (e *versionEngine) SourceError(err error) error { return sourceErr(err) }

// Copy implements history.Engine.
func (e *versionEngine) Copy(ctx context.Context, v *store.Version, to store.VersionWriter, r *record.Record) error {
	env, job := *e.taskEnv, e.job
	from := job.Histories.Source.AtVersion(v.Key, v.ID)
	env.requests = e.requests.WithStores(from, to)
	env.job = &Job{
		ID: job.ID, Nonce: job.Nonce, Type: TypeCopy, Source: from, Destination: to, Histories: job.Histories,
		Verify: job.Verify, Metadata: job.Metadata, Keep: job.Keep, PartsFrom: job.PartsFrom, PartSize: job.PartSize,
		Traffic: job.Traffic,
	}
	if v.Sums.PartsMD5 != "" && job.PartsFrom == 0 {
		// The same parts give the same ETag, so that later passes can compare the listings.
		env.job.PartsFrom = 1
	}
	progress := e.trackObject(v.Key, v.Size)
	c := newCopier(env, v.Object, nil, progress)
	c.resumed, c.guard = e.resumed, e.guard
	// Unlike copy, copyVersion neither switches to a newer null version nor deletes a corrupt copy.
	err := c.copyVersion(ctx)
	if err == nil {
		c.checkStoredMetadata(ctx, job)
	}
	res := c.result(err)
	progress.end()
	e.moved += res.Moved
	e.resumed = res.resumed
	r.ETag, r.Sums, r.Source, r.Sent = res.Destination.ETag, res.Sums.Hex(), res.SourceChecked, res.SentChecked
	r.How, r.Attempts, r.Lost = res.How, res.Attempts, record.LossLines(res.Lost)
	switch res.Outcome {
	case record.Copied:
		r.Reason = record.JoinReasons(r.Reason, res.etagMismatch)
		e.progress.add(v.Size, 0)
	case record.Vanished:
		return c.changedError(errVanished)
	}
	return res.Err
}

// Compare implements history.Engine.
func (e *versionEngine) Compare(ctx context.Context, src, dst *store.Version, strict bool) (by, difference string, err error) {
	err = history.AwaitVersion(ctx, e.requests, dst.ModTime, isMissingCopy, func() (err error) {
		by, difference, err = e.compareOnce(ctx, src, dst, strict)
		return err
	})
	return by, difference, err
}

// isMissingCopy reports whether err means that the destination did not find an object.
func isMissingCopy(err error) bool { return store.ClassOf(err) == store.NotFound && !isSourceErr(err) }

func (e *versionEngine) compareOnce(ctx context.Context, src, dst *store.Version, strict bool) (by, difference string, err error) {
	verifies := e.job.Type == TypeVerify
	equal, _, by := src.Sums.Match(dst.Sums)
	switch {
	case src.Size != dst.Size:
		return "", verify.DifferenceReason(&src.Object, &dst.Object), nil
	case verifies && e.job.verifyRules().CompareListed(&src.Object, &dst.Object) == compare.Equal:
		if !equal {
			by = record.CheckSize.Text()
		}
		return by, "", nil
	case !verifies && equal:
		return by, "", nil
	}
	t, from, to, err := e.statVersions(ctx, src, dst)
	if err != nil {
		return "", "", err
	}
	if e.job.lacksCustomerKey(&to) {
		return "", reasonNotKeyed, nil
	}
	if verifies {
		res, err := t.newVerifyHandler().Compare(ctx, t.contents(), &from, &to)
		return res.By, res.Reason, err
	}
	equal, known, by := from.Sums.Match(to.Sums)
	switch {
	case from.Size != to.Size:
		return "", verify.DifferenceReason(&from, &to), nil
	case equal:
		return by, "", nil
	case !known && !strict && !e.task.Takeover && recordsTime(&to, src.ModTime):
		return history.ByTime, "", nil
	}
	// Ignore the reported checksums, because some ETags only look like MD5s.
	from.Sums, to.Sums = store.Checksums{}, store.Checksums{}
	equal, by, err = t.contents().SameBytes(ctx, &from, &to)
	if err == nil && !equal {
		return "", "content differs", nil
	}
	return by, "", err
}

// CompareMetadata implements history.Engine.
func (e *versionEngine) CompareMetadata(ctx context.Context, src, dst *store.Version) (string, error) {
	var from, to store.Object
	err := history.AwaitVersion(ctx, e.requests, dst.ModTime, isMissingCopy, func() (err error) {
		_, from, to, err = e.statVersions(ctx, src, dst)
		return err
	})
	if err != nil {
		return "", err
	}
	return joinDiffs(e.job.metadataDiffs(&from, &to)), nil
}

// statVersions stats two versions. It also returns a view of the task whose stores address them.
func (e *versionEngine) statVersions(ctx context.Context, src, dst *store.Version) (t *taskRun, from, to store.Object, err error) {
	stores := e.job.Histories
	t = e.with(e.requests.WithStores(stores.Source.AtVersion(src.Key, src.ID), stores.Destination.AtVersion(dst.Key, dst.ID)))
	from, err = t.requests.Source().Stat(ctx, src.Key)
	if err != nil {
		return t, from, to, sourceErr(err)
	}
	to, err = t.requests.Destination().Stat(ctx, dst.Key)
	return t, from, to, err
}

// recordsTime reports whether the metadata of o identifies it as the copy of a version from the time at.
func recordsTime(o *store.Object, at time.Time) bool {
	recorded, ok := compare.RecordedTime(o.Meta)
	return ok && recorded.Equal(at)
}
