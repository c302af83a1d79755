package localrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/destinations"
)

// Saved describes the state of a local job.
type Saved struct {
	ID          string    `json:"id"`
	Dir         string    `json:"dir"`
	LastRun     time.Time `json:"last_run"`
	Bytes       int64     `json:"bytes"` // the size of the state's files
	Source      string    `json:"source,omitempty"`
	Destination string    `json:"destination,omitempty"`
	// Needed is the reason why the state must not be removed, or "".
	Needed string `json:"needed,omitempty"`
}

// States lists and removes the states of local jobs.
type States struct {
	env    *job.Env
	paths  jobPaths // of no particular job
	record *destinations.Record
}

// OpenStates returns the states in a state directory, or in the user's if stateDir is "".
func OpenStates(env *job.Env, stateDir string) (*States, error) {
	paths, err := pathsOf(env, stateDir, "any")
	return &States{env, paths, openRecord(env, paths)}, err
}

// Describe describes the state of one job. If there is none, the error wraps job.ErrNoState.
func (s *States) Describe(ctx context.Context, id string) (Saved, error) {
	paths := s.paths.of(id)
	saved := Saved{ID: id, Dir: paths.dir, LastRun: lastRun(paths.dir)}
	if filepath.Base(paths.dir) != id || saved.LastRun.IsZero() {
		return saved, fmt.Errorf("job %q: %w", id, job.ErrNoState)
	}
	_ = filepath.WalkDir(paths.dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil { // A running job removes files.
				saved.Bytes += info.Size()
			}
		}
		return nil
	})
	s.inspect(ctx, &saved)
	if isLocked(paths.dir) {
		saved.Needed = "it is running"
	}
	return saved, context.Cause(ctx)
}

// inspect sets the fields of saved that come from the replicated state.
func (s *States) inspect(ctx context.Context, saved *Saved) {
	state, _, err := s.record.Peek(saved.ID)
	if state == nil && err == nil || s.paths.of(saved.ID).restarting() {
		return // It was never used, or its removal was interrupted.
	}
	var lacks bool
	var records []*fsm.Destination
	if err == nil {
		records, err = s.record.Read(ctx)
	}
	if err == nil {
		lacks, err = s.record.Lacks(ctx, state)
	}
	if err != nil {
		saved.Needed = "it cannot be read: " + err.Error()
		return
	}
	state.Read(func(state *fsm.State) {
		if spec, err := job.DecodeSpec(state.Job(saved.ID)); err == nil {
			saved.Source = job.PlainURL(spec.Source.URL)
			if spec.Destination != nil {
				saved.Destination = job.PlainURL(spec.Destination.URL)
			}
		}
		for _, j := range state.AllJobs("") {
			if saved.Needed == "" {
				saved.Needed = cmp.Or(whyNeeded(j), whyBound(records, j))
			}
		}
	})
	if lacks && saved.Needed == "" {
		saved.Needed = "it was killed before other jobs knew what it protects"
	}
}

// whyNeeded returns the reason why data would be less safe without the state of a job, or "". Moved
// objects, cutovers and differences need no state, because the record of destinations has them.
func whyNeeded(j *fsm.Job) string {
	switch {
	case j.Type != fsm.TypeCopy:
		return ""
	case j.IsMigration():
		return "it is a migration"
	case j.Limits.Watch.Enabled():
		return "it watches its source"
	case j.State != fsm.Succeeded && j.Pass > 0,
		slices.ContainsFunc(j.Carried, func(e fsm.BacklogEntry) bool { return e.Kept != 0 }):
		return "its next run must check or repeat some copies"
	case j.Limits.Delete.Apply && j.Places != nil:
		return "without it, the next sync could take an unmounted disk for deleted files"
	}
	return ""
}

// whyBound is like whyNeeded for a job that wrote to a location before its switch. The switch keeps only a
// limited number of routes, and otherwise recognizes the job by its state.
func whyBound(records []*fsm.Destination, j *fsm.Job) string {
	if j.Type != fsm.TypeCopy || j.Ends == nil {
		return ""
	}
	if g := fsm.Preview(records, j, j.Ends).Guard; g != nil && g.Earlier && !ranOnlyAfter(j, g.Since) {
		return "without it, the job could overwrite what applications have written since the switch"
	}
	return ""
}

// ranOnlyAfter reports whether a job's first pass at its destination is known to have followed a time.
func ranOnlyAfter(j *fsm.Job, since int64) bool { return j.Arrived > since }

// Remove removes a state that Describe has found not to be needed. If the job has run since then, it
// sets saved.Needed instead.
func (s *States) Remove(ctx context.Context, saved *Saved) error {
	if state, _, _ := s.record.Peek(saved.ID); state != nil {
		if err := s.record.Remember(ctx, state); err != nil {
			return err
		}
	}
	paths := s.paths.of(saved.ID)
	if paths.restarting() { // OpenDir rejects a part of a state.
		if err := cluster.Discard(paths.dir); err != nil && !errors.Is(err, cluster.ErrLocked) {
			return err
		}
	}
	dir, err := cluster.OpenDir(paths.dir)
	switch {
	case errors.Is(err, cluster.ErrLocked):
		saved.Needed = "it is running"
		return nil
	case err != nil:
		return err
	case modTime(filepath.Join(paths.dir, lastRunName)).After(saved.LastRun):
		saved.Needed = "it has just run"
		return dir.Close()
	}
	if err := paths.beginRestart(); err != nil {
		return errors.Join(err, dir.Close())
	}
	return (&engine{dir: dir}).discard(paths)
}
