package localrun

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Deletions is the complete set of objects that a pass is about to delete. It is valid only during
// the call to Options.ConfirmDeletions or ConfirmExcess.
type Deletions struct {
	Objects int64
	Spec    fsm.DeleteSpec
	// Exceeds describes the limit that the deletions exceed, or is "" if they are within the limits.
	Exceeds string
	// Each calls visit for each of the objects.
	Each func(visit func(key string, size int64) error) error
}

// deleteGate keeps a pass from deleting until the user has confirmed its deletions. The leader
// creates the deletion tasks when it finishes the copying phase, from the list that the pass has
// stored. Holding the pass at that point ensures that it deletes only what the user has seen.
type deleteGate struct {
	enabled   bool
	confirmed atomic.Pointer[string] // a Job.DeletionReview
}

// holds reports whether j has finished copying and would now delete objects without confirmation.
func (g *deleteGate) holds(j *fsm.Job) bool {
	due := j.State == fsm.Running && j.Unfinished == 0 && j.Limits.Delete.Apply && j.Counts.ToDelete > 0 && j.Deleting == 0
	if !g.enabled || !due || j.SparesAll() != "" {
		return false
	}
	confirmed := g.confirmed.Load()
	return confirmed == nil || *confirmed != j.DeletionReview()
}

func (rn *Runner) askToDelete(ctx context.Context, part audit.Part, ask func(context.Context, *Deletions) (bool, error)) (bool, error) {
	j := part.Job
	yes, err := ask(ctx, &Deletions{
		Objects: j.Counts.ToDelete, Spec: rn.want.Delete, Exceeds: j.SparesAll(),
		Each: func(visit func(string, int64) error) error {
			return audit.EachRecord(ctx, rn.engine.spool, j.ToDelete, func(r *record.Record) error {
				return visit(audit.KeyInBucket(part.Bucket, r.RawKey()), r.Size)
			})
		},
	})
	if err != nil {
		return false, fmt.Errorf("confirm deletions: %w", err)
	}
	return yes, nil
}

// approveExcess asks the user about the deletions of a finished pass that only the limits have
// prevented. It reports whether it has reopened the pass, which then deletes exactly those objects.
func (rn *Runner) approveExcess(ctx context.Context, j *fsm.Job) (bool, error) {
	if rn.opts.ConfirmExcess == nil || ctx.Err() != nil {
		return false, nil
	}
	for _, part := range audit.PartsOf(j, rn.engine.buckets(j)) {
		approvable := migration.ExceedsDeleteLimits(*part.Job)
		if approvable {
			rn.engine.machine.Read(func(s *fsm.State) { approvable = s.WhyNotApprovable(part.Job) == "" })
		}
		if !approvable {
			continue
		}
		if yes, err := rn.askToDelete(ctx, part, rn.opts.ConfirmExcess); err != nil || !yes {
			return false, err
		}
		approval := fsm.RetryJob{Job: j.ID, Nonce: j.Nonce, Approves: part.Job.DeletionReview()}
		if j.IsParent() {
			approval.Child = part.Job.ID
		}
		rn.gate.confirmed.Store(&approval.Approves)
		return true, rn.engine.propose(ctx, approval)
	}
	return false, nil
}

// confirmDeletions asks the user about the deletions of a pass that the gate holds, and lets the
// pass continue. If the user declines, the pass ends as it does with delete.mode plan.
func (rn *Runner) confirmDeletions(ctx context.Context, j *fsm.Job) error {
	yes, err := rn.askToDelete(ctx, audit.Part{Job: j}, rn.opts.ConfirmDeletions)
	if err != nil {
		return err
	}
	if yes {
		rn.gate.confirmed.Store(new(j.DeletionReview()))
		return nil
	}
	// The pass has deleted nothing, and has planned the same deletions.
	return rn.editLive(ctx, j, func(spec *fsm.Spec) { spec.Delete.Mode = conf.DeletePlan })
}

// waitConfirming is like wait, but asks the user whenever the pass is about to delete objects.
func (rn *Runner) waitConfirming() (*fsm.Job, error) {
	for {
		j, err := rn.wait()
		if err != nil {
			return j, err
		}
		if !rn.gate.holds(j) {
			switch approved, err := rn.approveExcess(rn.stop.Soft, j); {
			case err != nil && rn.stop.Soft.Err() == nil:
				return nil, exitcode.FatalError(err)
			case !approved:
				return j, nil
			}
			continue
		}
		// After a signal, the next call to wait stops the run and leaves the pass to be resumed.
		if err := rn.confirmDeletions(rn.stop.Soft, j); err != nil && rn.stop.Soft.Err() == nil {
			return nil, exitcode.FatalError(err)
		}
	}
}

// HeldDeletions returns why the pass has not deleted what it selected, if nothing else went wrong in it.
// Otherwise it returns "". For a parent, it gives the reason of the first such bucket.
func (r *Result) HeldDeletions() string {
	var reasons []string
	for _, part := range audit.PartsOf(r.Job, r.rn.engine.buckets(r.Job)) {
		switch j := part.Job; {
		case j.State != fsm.Failed:
		case !j.Limits.Delete.Apply, j.Counts.Failed+j.Counts.Changed+j.Counts.Conflicts+j.TasksLost > 0 || j.SparesAll() == "":
			return ""
		case r.Job.IsParent():
			reasons = append(reasons, "nothing was deleted in bucket "+part.Bucket+": "+j.SparesAll())
		default:
			reasons = append(reasons, "nothing was deleted: "+j.SparesAll())
		}
	}
	if len(reasons) > 1 {
		return fmt.Sprintf("%s (%d buckets have such deletions)", reasons[0], len(reasons))
	}
	return cmp.Or(reasons...)
}
