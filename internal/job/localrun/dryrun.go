package localrun

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Survey returns a survey of the job that applies the record of destinations, but ignores the rest of
// its stored state.
func (rn *Runner) Survey() *plan.Survey {
	record := &recordPreview{rn: rn}
	return &plan.Survey{
		Env: rn.env, Job: rn.job, Sides: rn.sides, Signals: rn.opts.Signals, OnKey: rn.opts.OnPlanned,
		Concurrency: rn.opts.Limits.Concurrency, Memory: rn.opts.Limits.Memory,
		Restrict: record.restrict, BucketRecords: record.bucketRecords, Releases: rn.opts.Release,
		Switches: record.switchRecords,
	}
}

// DryRun returns what Run would do, taking the job's state into account. It writes nothing.
func (rn *Runner) DryRun(ctx context.Context) (*plan.DryRun, error) {
	state, err := peekJob(ctx, rn.env, rn.paths, rn.job.ID)
	stored := state.Job
	if err != nil {
		note := conf.Note{Key: "--dry-run", Text: "cannot read the job's state, so the real run may differ: " + err.Error()}
		rn.env.Warnf("%s", note.In(""))
	}
	if stored != nil {
		if before, err := job.DecodeSpec(stored); err == nil {
			rn.keepDestination(before)
			rn.keepDialect(before)
			rn.keepAcceptedLoss(before)
		}
	}
	if stored != nil && !rn.opts.Restart && rn.want.Versions != fsm.VersionsAll && nextAction(rn.env.Stores, stored, rn.want) == edit {
		family := slices.AppendSeq([]*fsm.Job{stored}, maps.Values(state.Children))
		if slices.ContainsFunc(family, func(j *fsm.Job) bool { return j.CopiedHistories(rn.want.Buckets) }) {
			return nil, spoiledError(stored.ID)
		}
	}
	s := rn.Survey()
	s.OnKey = rn.warnOfPlanned(s.OnKey)
	if err == nil {
		s.Stored = state.Find
	}
	if rn.want.Buckets.All {
		return rn.dryRunBuckets(ctx, s, state)
	}
	if stored == nil || nextAction(rn.env.Stores, stored, rn.want) == startOver {
		return s.DryRun(ctx, stored)
	}
	// Apply the stored state to the opened job, and fail if that state would make the real run
	// fail.
	s.Prepare = func(ctx context.Context, work *transfer.Job, found protocol.Preflight) error {
		if rn.want.Filter.Since != 0 && !rn.opts.Restart {
			if err := rn.planSince(ctx, stored); err != nil {
				return err
			}
			rn.since.apply(work.Filter)
		}
		if !rn.opts.Restart {
			work.PreviewedDirs = protocol.EngineDirs(stored.SourceDirs)
			pass := stored.Pass + 1
			if act := nextAction(rn.env.Stores, stored, rn.want); act == resume || act == unpause {
				pass, s.Resumes = stored.Pass, true
			}
			if err := place.Check(stored, pass, found); err != nil {
				return err
			}
			if nextAction(rn.env.Stores, stored, rn.want) == startPass {
				plan.FollowPass(work, stored)
			}
		}
		return rn.loadBacklog(ctx, work, stored, state.Tasks, rn.want)
	}
	return s.DryRun(ctx, stored)
}

// FollowSaved makes a survey rely on the last pass of the same job in the user's state directory,
// if there is one.
func FollowSaved(s *plan.Survey) {
	saved, err := Peek(s.Env, "", s.Job.ID)
	if err != nil {
		return
	}
	var stored *fsm.Job
	saved.Machine.Read(func(state *fsm.State) { stored = state.Job(s.Job.ID) })
	if !stored.IsParent() && nextAction(s.Env.Stores, stored, job.SpecOf(s.Env.Stores, s.Job, s.Sides)) == startPass {
		s.Prepare = func(_ context.Context, work *transfer.Job, _ protocol.Preflight) error {
			plan.FollowPass(work, stored)
			return nil
		}
	}
}

// dryRunBuckets implements DryRun for a parent. Each bucket is surveyed with the state of its child.
func (rn *Runner) dryRunBuckets(ctx context.Context, s *plan.Survey, state job.ImportState) (*plan.DryRun, error) {
	act := startOver
	if state.Job != nil {
		act = nextAction(rn.env.Stores, state.Job, rn.want)
	}
	if act == startOver {
		return s.DryRunBuckets(ctx, func(*plan.Survey, fsm.Spec) *fsm.Job { return nil })
	}
	catchesUp := rn.want.Filter.Since != 0 && !rn.opts.Restart
	if catchesUp {
		if err := rn.planSince(ctx, state.Job); err != nil {
			return nil, exitcode.FatalError(err)
		}
	}
	resumes := !rn.opts.Restart && (act == resume || act == unpause)
	p, err := s.DryRunBuckets(ctx, func(s *plan.Survey, want fsm.Spec) *fsm.Job {
		child := state.Children[want.ID]
		if child != nil && child.Child.Bucket.Destination != rn.want.Buckets.Target(child.Child.Bucket.Source) {
			child = nil // A renamed bucket starts from scratch.
		}
		s.Resumes = resumes && child != nil && child.Child.Began && !child.Rests()
		s.Prepare = func(ctx context.Context, work *transfer.Job, _ protocol.Preflight) error {
			if catchesUp {
				rn.since.apply(work.Filter)
			}
			if child == nil {
				return nil
			}
			tasks := slices.DeleteFunc(slices.Clone(state.Tasks), func(t *fsm.Task) bool { return t.Job != child.ID })
			return rn.loadBacklog(ctx, work, child, tasks, want)
		}
		return child
	})
	if err == nil && resumes {
		c := state.Job.Counts
		p.Resumes = &plan.ResumedPass{Pass: state.Job.Pass, ToDelete: max(c.ToDelete-c.Deleted, 0)}
	}
	return p, err
}

// loadBacklog gives an opened job the keys that the next pass of the stored job must copy again.
func (rn *Runner) loadBacklog(
	ctx context.Context, work *transfer.Job, stored *fsm.Job, tasks []*fsm.Task, want fsm.Spec,
) error {
	spec, err := json.Marshal(want)
	if err != nil {
		return err
	}
	spool := spool.View((&cluster.Dir{Path: rn.paths.dir}).Spool())
	return worker.LoadBacklog(ctx, spool, work, stored.NextDoubts(tasks, spec), func(error) {})
}

// nextAction returns the action that a run with the wanted spec would take on the stored job.
func nextAction(stores store.Registry, stored *fsm.Job, want fsm.Spec) action {
	before, err := job.DecodeSpec(stored)
	if err != nil {
		return startOver
	}
	if before.Source.Hidden {
		want.Source.URL = job.RedactedURL(want.Source.URL)
	}
	act, _ := decide(stores, stored, before, want)
	return act
}

// peekJob returns the stored job, if there is one, with its children and tasks. Opening a state
// directory locks and modifies it, so peekJob opens a temporary copy of the log instead.
func peekJob(ctx context.Context, env *job.Env, paths jobPaths, id string) (state job.ImportState, err error) {
	if _, err := os.Stat(filepath.Join(paths.dir, "raft")); paths.dir == "" || err != nil {
		return state, nil
	}
	base, err := os.MkdirTemp("", "brigade-state-")
	if err != nil {
		return state, err
	}
	defer func() { err = errors.Join(err, fsutil.RemoveAll(base)) }()
	if err := os.CopyFS(filepath.Join(base, "jobs", id), logFiles{os.DirFS(paths.dir)}); err != nil {
		return state, err
	}
	unlogged := *env
	unlogged.Log = nil // the messages of the temporary replica would only confuse
	err = ReadState(ctx, &unlogged, base, id, func(s job.ImportState) error {
		state = job.ImportState{Job: s.Job, Tasks: s.Tasks, Children: s.Children}
		return nil
	})
	if errors.Is(err, job.ErrNoState) {
		return state, nil
	}
	return state, err
}

// logFiles is a view of a state directory that omits its spool, reports and logs, which may be
// large.
type logFiles struct{ fs.FS }

// ReadDir implements fs.ReadDirFS.
func (l logFiles) ReadDir(name string) (needed []fs.DirEntry, err error) {
	entries, err := fs.ReadDir(l.FS, name)
	if name != "." {
		return entries, err
	}
	for _, e := range entries {
		switch e.Name() {
		case "raft", cluster.StateFile, "version", job.LockName:
			needed = append(needed, e)
		}
	}
	return needed, err
}

// Spec returns the job as it would be submitted, with its locations resolved.
func (rn *Runner) Spec() fsm.Spec { return rn.want }
