// Package bucketsetup creates a job's destination bucket, and copies or compares its settings.
//
// The work happens before a pass and, if the state machine asks for it, at the end of one. It can be
// interrupted at any point and repeated on another node. Settings are written only to a bucket that
// Brigade has created or adopted, and only over values that it wrote or, when a job goes back, that it
// once copied from there. See "Bucket setup" in fsm/DESIGN.md.
package bucketsetup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/conditional"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Side is the open source or destination of a job.
type Side struct {
	Store store.Destination
	At    store.Location
	// Bucket holds the settings that have been read from Store. It may be nil, and must be nil for a
	// destination whose settings are written.
	Bucket *survey.Bucket
	// WrapError adds the side's name to an error. It returns nil for nil.
	WrapError func(error) error
}

// Config holds the inputs of Run. All fields but Probes and OwnCredentials are required.
type Config struct {
	Job                 *fsm.Job
	Spec                fsm.Spec
	Source, Destination Side
	// Ends holds the locations of the sides, which select among Job.BucketRecords.
	Ends fsm.Ends
	// OwnCredentials is set if the job has the credentials of the user who runs it, and not those of a cluster.
	OwnCredentials bool
	// Exists reports whether the destination bucket exists. It fails if the name cannot be used.
	Exists func(context.Context) (bool, error)
	// ListBuckets lists the buckets of the destination's account.
	ListBuckets func(context.Context) ([]store.Bucket, error)
	// Retry repeats an operation while its error is retryable.
	Retry func(ctx context.Context, operation func() error) error
	// Warn shows a warning before the pass begins.
	Warn func(string)
	// Advise returns the command that sets job keys, which are given as KEY=VALUE.
	Advise func(assignments ...string) string
	// Probes shares the probe of conditional writes among the buckets of a job.
	Probes *conditional.Cache
	// Commit stores the bucket's state and returns its new index.
	Commit func(context.Context, fsm.Bucket) (uint64, error)
}

// setup is one call of Run.
type setup struct {
	Config
	state fsm.Bucket
	// ownerChecked is set once state.Created is known to describe the bucket that exists now.
	ownerChecked bool
	planned      bool      // the outcomes are only predicted, so no setting is due
	bucketIsNew  bool      // the destination bucket was missing at the start, and may not be visible yet
	tookOver     bool      // the job goes back, and replaces or removes a setting of the old server
	deadline     time.Time // when the waits for the bucket and its settings end

	atSource, atDestination digests
}

// Run does the work that the job's bucket is waiting for, and commits the result.
func Run(ctx context.Context, cfg Config) error {
	s := &setup{Config: cfg, deadline: time.Now().Add(maxWait)}
	if cfg.Job.Bucket != nil {
		s.state = *cfg.Job.Bucket
	}
	s.state.Revision = cfg.Job.Revision
	work, next := s.prepare, fsm.StageReady
	switch {
	case cfg.Job.Type == fsm.TypeVerify:
		work, next = s.compareSettings, fsm.StageClosed
	case cfg.Job.BucketClosing():
		work, next = s.close, fsm.StageClosed
	}
	err := work(ctx)
	if errors.Is(err, errDeleted) {
		s.state.Stage, s.state.Deleted = fsm.StageReady, true
		return s.commit(ctx)
	}
	if err != nil {
		return err
	}
	s.state.Stage = next
	s.state.Undecided = leftbehind.OpenQuestion(s.Spec.Buckets, s.state.Settings) != nil
	return s.commit(ctx)
}

func (s *setup) commit(ctx context.Context) (err error) {
	s.state.Index, err = s.Commit(ctx, s.state)
	return err
}

// prepare creates the bucket if it is missing, and copies the settings that precede the objects.
func (s *setup) prepare(ctx context.Context) error {
	if err := s.ensureBucket(ctx); err != nil {
		return err
	}
	s.inherit()
	if err := s.checkOwner(ctx); err != nil {
		return err
	}
	s.adoptExisting()
	if err := s.checkInstalledRules(ctx); err != nil {
		return err
	}
	outcomes, err := s.copySettings(ctx, false)
	if err == nil {
		err = s.checkRequired(outcomes)
	}
	if err == nil {
		err = s.recordCreationLimit(ctx)
	}
	if err != nil {
		if s.state.Stage == fsm.StageCreating && s.state.Created { // The next attempt need not guess who created it.
			_ = s.recordCreationLimit(ctx) // A failure would repeat err, and checkOwner can do without the limit.
			return errors.Join(err, s.commit(ctx))
		}
		return err
	}
	s.probeConditions(ctx)
	s.state.Settings, s.state.Pass = outcomes, s.Job.Pass+1
	return nil
}

// checkRequired returns an error if the job's bucket lacks a setting that the job cannot run
// without, and that another attempt may be able to write.
func (s *setup) checkRequired(outcomes []fsm.BucketSetting) error {
	for _, v := range outcomes {
		if !s.requires(v.Name) || v.Outcome != fsm.OutcomeNotCopied {
			continue
		}
		fixable := s.state.Created && (v.Retry || s.state.Stage == fsm.StageCreating)
		rejected := !v.Retry && !leftbehind.CodesOf(v).Has(reasoncode.NotVisible)
		if fixable && !(rejected && s.skipsUnsupported()) {
			without := []string{"preserve.object_lock=false"}
			if v.Name == fsm.SettingVersioning {
				without = append(without, "versions=current")
			}
			return s.refuse(fmt.Sprintf("the job needs the bucket setting %s: %s", v.Name, v.Reason),
				"to do without it, run", without...)
		}
	}
	return nil
}

// close ends a pass of a copy job. After the last pass, it applies the remaining settings.
func (s *setup) close(ctx context.Context) (err error) {
	waiting := slices.IndexFunc(s.state.Settings, func(v fsm.BucketSetting) bool {
		return v.Name == fsm.SettingPolicy && v.Outcome == fsm.OutcomePending
	})
	switch {
	case s.state.Final:
		s.state.Settings, err = s.copySettings(ctx, true)
	case waiting >= 0 && s.Spec.Buckets.Retained == fsm.Ask && s.unpublished().Versions > 0:
		// No pass deletes versions, so the question need not wait until the destination is protected.
		c := &settingCopy{setup: s, name: fsm.SettingPolicy, last: s.state.Settings[waiting]}
		s.state.Settings = slices.Clone(s.state.Settings)
		s.state.Settings[waiting], err = c.run(ctx)
		s.state.Settings = slices.DeleteFunc(s.state.Settings, func(v fsm.BucketSetting) bool { return v.Outcome == "" })
	}
	if err != nil {
		return err
	}
	if s.state.Outlook != nil {
		s.state.Outlook = s.rehearse(ctx)
	}
	return s.recordCreationLimit(ctx)
}

// requires reports whether the job's objects depend on a setting, whatever buckets.settings says.
func (s *setup) requires(name string) bool {
	switch name {
	case fsm.SettingVersioning:
		return s.Spec.Versions == fsm.VersionsAll
	case fsm.SettingObjectLock:
		return s.Spec.Preserve.ObjectLock
	}
	return false
}

// skipsUnsupported reports whether the job does without a required setting that the destination rejects.
func (s *setup) skipsUnsupported() bool { return s.Spec.Unsupported == fsm.UnsupportedSkip }

// failsWithout reports whether the job must not run without a setting, even if a store lacks that feature.
func (s *setup) failsWithout(name string) bool { return s.requires(name) && !s.skipsUnsupported() }

func (s *setup) wants(name string) bool { return s.Spec.Buckets.Wants(name) || s.requires(name) }

// interrupts reports whether an error ends the attempt. Any other error concerns a single request,
// which the server has denied or rejected.
func interrupts(err error) bool {
	switch store.ClassOf(err) {
	case "", store.Permanent, store.NotFound:
		return false
	}
	return !store.IsDenied(err) && store.CodeOf(err) != "InvalidBucketState"
}
