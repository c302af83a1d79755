package importjob

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cmd/internal/job"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// previewFromState makes a dry run that takes the job's state into account, as the real run would.
func (a *app) previewFromState(ctx context.Context, f *importFlags, j *conf.Job, ends job.Sides, paths jobPaths) error {
	want := job.SpecOf(j, ends)
	stored, err := a.peekJob(ctx, paths, j.ID)
	if err != nil {
		text := "cannot read the job's state, so the real run may differ: " + err.Error()
		a.Warn([]conf.Note{{Key: "--dry-run", Text: text}})
	}
	f.stored = stored
	if f.restart || stored != nil && !samePlaces(stored, want) {
		stored = nil
	}
	if !f.sinceBack || stored == nil {
		return a.preview(ctx, f, j, ends)
	}
	stop := term.WatchSignals(ctx, a.Signals)
	plan, err := planSince(stop.Soft, f, paths, ends, stored, want)
	err = stop.Or(term.RefusedOr(err))
	stop.Close()
	if err != nil {
		return err
	}
	a.Filtering = plan.apply
	defer func() { a.Filtering = nil }()
	return a.preview(ctx, f, j, ends)
}

// samePlaces reports whether the stored job has the wanted type and locations.
func samePlaces(stored *fsm.Job, want fsm.Spec) bool {
	before, err := job.DecodeSpec(stored)
	if before.Source.Hidden {
		want.Source.URL = job.ShownURL(want.Source.URL)
	}
	act, _ := decide(stored, before, want)
	return err == nil && act != startOver
}

// peekJob returns the stored job, or nil if there is none. Opening a state writes to it and locks
// it, so peekJob opens a temporary copy of the log instead.
func (a *app) peekJob(ctx context.Context, paths jobPaths, id string) (j *fsm.Job, err error) {
	if _, err := os.Stat(filepath.Join(paths.dir, "raft")); paths.dir == "" || err != nil {
		return nil, nil
	}
	base, err := os.MkdirTemp("", "brigade-state-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(base)) }()
	if err := os.CopyFS(filepath.Join(base, "jobs", id), logFiles{os.DirFS(paths.dir)}); err != nil {
		return nil, err
	}
	err = ReadState(ctx, a.Env, base, id, func(s job.ImportState) error {
		j = s.Job
		return nil
	})
	if errors.Is(err, job.ErrNoState) {
		return nil, nil
	}
	return j, err
}

// logFiles is a state directory without its spool, reports and logs, which may be large.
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
