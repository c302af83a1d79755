package localrun

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer"
)

// A resumed pass does not list the keys again that it saw before the interruption, but exit code 0
// must hold for the time at which the run started. Such a pass is therefore compared with both stores
// once more, and another pass follows if it is outdated.

// quietComparison is how long that comparison may take before the user is notified.
const quietComparison = 10 * time.Second

// predatesRun reports whether j's pass began before this run did.
func (rn *Runner) predatesRun(j *fsm.Job) bool { return j.Started < rn.started.UnixNano() }

// needsComparison reports whether j's pass was resumed, and the command could succeed because of it.
func (rn *Runner) needsComparison(j *fsm.Job) bool {
	if j.Type == fsm.TypeList || rn.outdated.Load() != nil || j.Pass != rn.resumed && !rn.predatesRun(j) {
		return false
	}
	if rn.retriesURLs { // Comparing would request every URL again, which the user has declined.
		return false
	}
	if rn.opts.Repairs && job.Repairable(j) > 0 {
		return true
	}
	succeeded := j.State == fsm.Succeeded || j.State == fsm.Waiting
	return succeeded && (j.Type != fsm.TypeVerify || j.Counts.Extra == 0)
}

// concludePass returns the job to report for a pass that has ended. If the pass is outdated, it
// starts the next one instead and returns nil.
func (rn *Runner) concludePass(j *fsm.Job) (*fsm.Job, error) {
	resumed := j.Pass == rn.resumed || rn.predatesRun(j)
	if resumed && j.State == fsm.Failed && rn.want.StopAfter == (fsm.StopAfter{}) && rn.listingsDisagree(j) {
		rn.ui.Notef("pass %d began before this run, and its listings disagree; pass %d is needed to catch up", j.Pass, j.Pass+1)
		return nil, exitcode.FatalOrNil(rn.startPass(rn.stop.Soft))
	}
	if !rn.needsComparison(j) {
		return j, nil
	}
	ctx := rn.stop.Soft
	change, err := "this step of a migration needs a pass of its own", error(nil)
	if !rn.opts.Final && !rn.opts.Release {
		change, err = rn.findChange(ctx, j)
	}
	switch {
	case ctx.Err() != nil:
		if err := rn.ui.Stopped(j); err != nil {
			return nil, exitcode.FatalError(fmt.Errorf("print: %w", err))
		}
		return nil, process.InterruptedError(j.ID)
	case err != nil:
		change = "comparing it again failed: " + err.Error()
	case change == "":
		return j, nil
	}
	rn.ui.Notef("pass %d began before this run, and %s; pass %d is needed to catch up",
		j.Pass, display.Printable(change), j.Pass+1)
	if rn.want.StopAfter != (fsm.StopAfter{}) { // A new pass would get a new quota.
		paused := *j
		paused.State, paused.Class = fsm.Paused, fsm.StopAfterClass
		paused.Reason = "stop_after leaves the changes since this pass began to the next run"
		return &paused, nil
	}
	rn.outdated.Store(j)
	return nil, exitcode.FatalOrNil(rn.startPass(ctx))
}

// findChange describes one change that j's pass has missed, or returns "" if there is none.
func (rn *Runner) findChange(ctx context.Context, j *fsm.Job) (string, error) {
	defer inBackground(ctx, func(ctx context.Context) {
		if tick.Sleep(ctx, quietComparison) {
			rn.ui.Notef("pass %d was resumed; checking for changes since it began", j.Pass)
		}
	})()
	defer rn.filter.Store(rn.filter.Load()) // the report needs the filter of the pass
	parts := audit.PartsOf(j, rn.engine.buckets(j))
	if j.IsParent() {
		if change, err := rn.findNewBucket(ctx, j, parts); change != "" || err != nil {
			return change, err
		}
	}
	for _, part := range parts {
		if part.Job.IsParent() || part.Job != j && !rn.predatesRun(part.Job) {
			continue
		}
		key, found, err := rn.findOutdated(ctx, part.Job)
		if err != nil {
			return "", err
		}
		if found {
			return fmt.Sprintf("%q may have changed since", audit.KeyInBucket(part.Bucket, key)), nil
		}
	}
	return "", nil
}

// findNewBucket is findChange for the buckets that a parent selects now but its pass did not include.
func (rn *Runner) findNewBucket(ctx context.Context, j *fsm.Job, parts []audit.Part) (string, error) {
	now, err := rn.engine.stores.ListBuckets(ctx, j)
	if err != nil {
		return "", err
	}
	for _, b := range now.Buckets {
		if !slices.ContainsFunc(parts, func(p audit.Part) bool { return p.Bucket == b.Source }) {
			return fmt.Sprintf("the bucket %s is new", b.Source), nil
		}
	}
	return "", nil
}

// findOutdated opens j, which is not a parent, and returns a key that needs work.
func (rn *Runner) findOutdated(ctx context.Context, j *fsm.Job) (key string, found bool, err error) {
	if job.MovesObject(j) { // As in a running pass, the object may be gone.
		j = new(*j)
		j.State = fsm.Running
	}
	work, _, err := rn.engine.stores.Open(ctx, j)
	if err != nil {
		return "", false, err
	}
	defer func() { err = errors.Join(err, closeStores(work)) }()
	// Select the objects that a pass would have selected if it had begun with this run.
	offset := time.Duration(j.PassClock - j.Started)
	work.Nonce, work.Pass, work.PassStart = hex.EncodeToString(j.Nonce), j.Pass, rn.started.Add(offset)
	f := work.Filter
	f.PassStart = work.PassStart
	for _, since := range []*time.Time{&f.Since, &f.CatchUp.Modified} {
		if !since.IsZero() {
			*since = since.Add(min(0, offset))
		}
	}
	recorded := *j
	rn.engine.machine.Read(func(s *fsm.State) { recorded.Ledger = s.NextLedger(j) })
	work.Ledger = rn.engine.stores.Ledger(&recorded)
	return rn.engine.copier.FindOutdated(ctx, work, time.Unix(0, j.PassClock))
}

// closeStores closes the stores and the list of a copy or verify job.
func closeStores(work *transfer.Job) error {
	err := errors.Join(work.Source.Close(), work.Destination.Close())
	if work.List != nil {
		err = errors.Join(err, work.List.Text.Close())
	}
	return err
}
