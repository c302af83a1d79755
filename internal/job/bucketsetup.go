package job

import (
	"context"
	"encoding/hex"
	"errors"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/bucketsetup"
	"github.com/bucketbrigade/brigade/internal/job/conditional"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// SetUpBucket does the work that the destination bucket of j is waiting for. It checks the source
// first, so that a job which cannot run creates nothing.
func (a *Env) SetUpBucket(ctx context.Context, j *fsm.Job, s Sides, spec fsm.Spec, commit protocol.CommitBucket) error {
	s = s.forJob(j, spec)
	src, err := a.OpenSide(ctx, s.Source, hex.EncodeToString(j.Nonce), 1)
	if err != nil {
		return err
	}
	defer func() { _ = src.Store.Close() }() // nothing was written
	to := s.Destination
	unusable := func(problem error) error {
		return to.WrapError(&store.Error{Op: store.OpCreateBucket, Class: store.Misconfigured, Hint: bucketsetup.RenameHint(j), Err: problem})
	}
	if err := a.Stores.Validate(to.At); err != nil {
		return unusable(err)
	}
	if j.Child != nil && to.At.Scheme == "file" && j.BucketUnprepared() { // An empty bucket needs a directory too.
		if err := a.createDestination(ctx, s, j, &spec); err != nil {
			return to.WrapError(err)
		}
	}
	dst, err := a.OpenUnchecked(ctx, to)
	if err != nil {
		return to.WrapError(err)
	}
	defer func() { _ = dst.Close() }() // no object was written
	return bucketsetup.Run(ctx, bucketsetup.Config{
		Job: j, Spec: spec, Retry: a.Retry, Commit: commit, Warn: func(text string) { a.Warnf("%s", text) },
		Probes: a.Probes, Ends: s.locate(a.Stores), Advise: func(assignments ...string) string { return a.advise(j, assignments) },
		OwnCredentials: a.OwnCredentials,

		Source:      bucketsetup.Side{Store: src.Store, At: s.Source.At, WrapError: s.Source.WrapError},
		Destination: bucketsetup.Side{Store: dst, At: to.At, WrapError: to.WrapError},
		ListBuckets: func(ctx context.Context) ([]store.Bucket, error) {
			return a.BucketLists.List(ctx, j, func() ([]store.Bucket, error) { return a.ListBuckets(ctx, to) })
		},
		Exists: func(ctx context.Context) (bool, error) {
			status, err := a.statusOf(ctx, to, dst)
			if status.Problem != "" {
				return false, unusable(errors.New(status.Problem))
			}
			return status.State == BucketExists, to.WrapError(err)
		},
	})
}

// locate returns the locations of the sides that are buckets.
func (s Sides) locate(stores store.Registry) (ends fsm.Ends) {
	if s.Source.At.Bucket != "" {
		ends.Source = locate(stores, s.Source.At, nil, nil)
	}
	if s.Destination.At.Bucket != "" {
		ends.Destination = locate(stores, s.Destination.At, nil, nil)
	}
	return ends
}

// advise returns the words that follow "run" in the advice to give j the assignments.
func (a *Env) advise(j *fsm.Job, assignments []string) string {
	var flags []string
	for _, assignment := range assignments {
		flags = append(flags, "--set", assignment)
	}
	if a.CommandWith == nil {
		return cmdline.New("ctl edit", j.Root()).With(flags...).String()
	}
	return strings.Replace(a.CommandWith(flags...), "\n ", "", 1) // A job's reason has one line.
}

// BucketListCache is the type of Env.BucketLists.
type BucketListCache = bucketsetup.ListCache

// ProbeCache is the type of Env.Probes.
type ProbeCache = conditional.Cache

// warnHazards warns about the destination's rules before a pass of j writes objects under them.
func (a *Env) warnHazards(j *fsm.Job, o *Opened) {
	if j.Type != fsm.TypeCopy {
		return
	}
	if s := o.Preflight.Survey; o.Spec.Move.Enabled && s != nil && s.Source.AddsVersions() {
		a.Remarkf("%s keeps versions, so moving frees no space until a lifecycle rule removes them", o.Sides.Source.At.Bucket)
	} else if o.Spec.Move.Enabled && !deletesConditionally(o.Work.Source) {
		a.Remarkf("the server of %s may ignore the condition of a deletion, so an object that is overwritten just as it is "+
			"moved can be lost; write only new keys, or turn on versioning", o.Sides.Source.At.Bucket)
	}
	if leftbehind.IsMinIOData(o.Preflight.Survey) {
		a.Warnf("the source is MinIO's data directory, so the copies will be its internal files, not your objects; " +
			"start MinIO on it, and migrate from that server")
	}
	var settings []fsm.BucketSetting
	if j.Bucket != nil {
		settings = j.Bucket.Settings
	}
	for _, note := range leftbehind.Hazards(o.Preflight.Survey, settings) {
		a.Remarkf("%s: %s", o.Sides.Destination.At.Bucket, note)
	}
}

// checkSaveDirs calls bucketsetup.CheckSaveDirs for the open destination of a copy job.
func (a *Env) checkSaveDirs(ctx context.Context, open *OpenedSides, to *Side, spec fsm.Spec) error {
	warning, err := bucketsetup.CheckSaveDirs(ctx, spec, bucketsetup.Side{Store: open.Destination.Store, Bucket: open.Destination.Bucket, At: to.At, WrapError: to.WrapError})
	if warning != "" {
		a.Warnf("%s", warning)
	}
	return err
}

// PreviewSettings calls bucketsetup.Preview for the open stores of a job that creates buckets. stored
// is the job's state after earlier runs, or nil if that is unknown.
func (a *Env) PreviewSettings(
	ctx context.Context, open *OpenedSides, s Sides, spec fsm.Spec, stored *fsm.Job, creates bool,
) (outcomes []fsm.BucketSetting, notes []*message.Message) {
	if !spec.Buckets.Create {
		return nil, nil
	}
	return bucketsetup.Preview(ctx, bucketsetup.Config{
		Job: stored, Spec: spec, Retry: a.Retry, Ends: *open.ends(a.Stores), OwnCredentials: a.OwnCredentials,
		Source:      bucketsetup.Side{Store: open.source.Store, Bucket: open.source.Bucket, At: s.Source.At, WrapError: s.Source.WrapError},
		Destination: bucketsetup.Side{Store: open.Destination.Store, Bucket: open.Destination.Bucket, At: s.Destination.At, WrapError: s.Destination.WrapError},
	}, creates)
}
