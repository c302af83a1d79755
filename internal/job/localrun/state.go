package localrun

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/destinations"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// jobPaths holds the paths of one job's files on disk.
type jobPaths struct {
	dir string // the state directory, with the log, snapshots, spool and report files
	// key is the file with the key that encrypts the credentials in dir. It is outside dir, so that
	// a copy of dir does not expose them.
	key string
}

// pathsOf returns the paths for the job id under base, or under the user's state directory if base
// is "".
func pathsOf(env *job.Env, base, id string) (jobPaths, error) {
	if strings.HasSuffix(id, job.KeySuffix) {
		return jobPaths{}, exitcode.UsageError(fmt.Errorf("invalid job ID %q: the suffix %q is reserved for key files", id, job.KeySuffix))
	}
	if err := store.ValidateLocation(base); store.IsWarning(err) {
		env.Warnf("flag --state-dir: %v", err)
	} else if err != nil {
		return jobPaths{}, exitcode.BadFlag("state-dir", "%w", err)
	}
	if strings.Contains(base, "://") {
		return jobPaths{}, exitcode.BadFlag("state-dir", "must be a local directory, not a URL")
	}
	if base == "" {
		var err error
		if base, err = process.StateHome(env.Getenv); err != nil {
			return jobPaths{}, exitcode.FatalError(fmt.Errorf("%w, or use --state-dir", err))
		}
	}
	base, err := absStateDir(base)
	if err != nil {
		return jobPaths{}, exitcode.FatalError(fmt.Errorf("find state directory: %w", err))
	}
	return jobPaths{dir: filepath.Join(base, "jobs", id)}.of(id), nil
}

// of returns the paths of a job in the same state directory.
func (p jobPaths) of(id string) jobPaths {
	dir := filepath.Join(filepath.Dir(p.dir), id)
	return jobPaths{dir: dir, key: dir + job.KeySuffix}
}

// absStateDir is like store.AbsPath, but for a state directory. Releases up to 0.5.0 resolved ".."
// lexically. If only the lexical path contains jobs, absStateDir returns that path, so that
// existing jobs keep their state.
func absStateDir(given string) (string, error) {
	hasJobs := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, "jobs"))
		return err == nil
	}
	path, err := store.AbsPath(given)
	if err != nil {
		return "", err
	}
	if lexical, err := filepath.Abs(given); err == nil && lexical != path && hasJobs(lexical) && !hasJobs(path) {
		return lexical, nil
	}
	return path, nil
}

// protectStates prevents jobs from accessing the state of any import under a user-chosen state
// directory. Each protected path slows the guard down, so the states are protected individually only if
// their directory also contains unrelated files.
func protectStates(guard *store.Guard, own jobPaths) {
	jobs := filepath.Dir(own.dir)
	if guard.Covers(store.ResolvePath(jobs)) != nil { // the default state directory
		return
	}
	guard.Protect(own.dir, own.key, destinations.Dir(own.stateDir()))
	entries, _ := os.ReadDir(jobs) // The directory may not exist yet.
	var states []string
	onlyStates := true
	for _, e := range entries {
		dir := filepath.Join(jobs, strings.TrimSuffix(e.Name(), job.KeySuffix))
		switch {
		case !hasState(dir):
			onlyStates = false
		case e.IsDir():
			states = append(states, dir, dir+job.KeySuffix)
		}
	}
	if onlyStates && len(states) > 0 {
		states = []string{jobs}
	}
	guard.Protect(states...)
}

// hasState reports whether dir is the state directory of a job.
func hasState(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, job.LockName))
	return err == nil
}

// MakeStateDir creates the directory that holds the jobs' state, and checks that it is writable.
func (rn *Runner) MakeStateDir() error {
	if rn.pathsErr != nil {
		return rn.pathsErr
	}
	dir := filepath.Dir(rn.paths.dir)
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		var probe *os.File
		if probe, err = os.CreateTemp(dir, "probe-"); err == nil {
			err = errors.Join(probe.Close(), os.Remove(probe.Name()))
		}
	}
	if err != nil {
		return exitcode.FatalError(fmt.Errorf("cannot save state in %s: %w; use --state-dir to choose a writable directory", dir, err))
	}
	return nil
}

// startInTurn calls start. A move whose state is in use waits for it, because runs from cron may
// overlap, and the later one may have objects that the earlier one did not see.
func (rn *Runner) startInTurn() error {
	restart := rn.opts.Restart
	err := rn.start()
	if !errors.Is(err, cluster.ErrLocked) || !rn.want.Move.Enabled || rn.want.Watch.Enabled() || rn.isWatched() {
		return err
	}
	rn.ui.Notef("waiting for another run of job %s to end", rn.want.ID)
	for range tick.Every(rn.stop.Soft, 200*time.Millisecond) {
		rn.opts.Restart = restart // start may have mistaken the other run's restart for an interrupted one.
		if err := rn.start(); !errors.Is(err, cluster.ErrLocked) {
			return err
		}
	}
	return context.Cause(rn.stop.Soft)
}

// isWatched reports whether the stored job watches its source, so that its run does not end by
// itself.
func (rn *Runner) isWatched() (watched bool) {
	if s, err := Peek(rn.env, rn.opts.StateDir, rn.want.ID); err == nil {
		s.Machine.Read(func(state *fsm.State) { watched = state.Job(rn.want.ID).Limits.Watch.Enabled() })
	}
	return watched
}

// movedMeanwhile returns the job if another run has moved its single object since this run started,
// and nil otherwise. A further pass would fail for lack of a source.
func (rn *Runner) movedMeanwhile() *fsm.Job {
	j := rn.engine.job(rn.want.ID)
	if j == nil || !job.MovesObject(j) || j.State != fsm.Succeeded ||
		j.Counts.Moved == 0 || j.Finished < rn.started.UnixNano() || nextAction(rn.env.Stores, j, rn.want) != startPass {
		return nil
	}
	return j
}

// reportOtherRun reports a pass that another run has made as the result of this one.
func (rn *Runner) reportOtherRun(j *fsm.Job) error {
	rn.ended = j
	result, err := rn.collect(j, audit.RunStats{})
	if err != nil {
		return exitcode.FatalError(err)
	}
	_, err = rn.ui.Finished(result)
	return err
}

// ReadState opens the state of an import that is not running, and calls read with it. It does not
// modify the job.
func ReadState(ctx context.Context, env *job.Env, stateDir, id string, read func(job.ImportState) error) (err error) {
	paths, err := pathsOf(env, stateDir, id)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(paths.dir, job.LockName)); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", paths.dir, job.ErrNoState)
	}
	e, err := openState(ctx, env, paths, scheduler.LeaderConfig{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, e.close()) }()
	for !e.node.IsLeader() {
		select {
		case <-e.node.LeaderCh():
		case err := <-e.failed:
			return err
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := e.node.Barrier(ctx); err != nil {
		return err
	}
	p := job.ImportState{Job: e.job(id), Node: e.dir.NodeID, Dir: paths.dir, KeyFile: paths.key, StateDir: stateDir, Spool: e.spool}
	if p.Job == nil {
		return fmt.Errorf("%s: %w", paths.dir, job.ErrNoState)
	}
	e.machine.Read(func(s *fsm.State) {
		for t := range s.TasksOf(id) {
			p.Tasks = append(p.Tasks, t)
		}
		p.Buckets = jobstatus.BucketsOf(s, p.Job)
		p.Children = map[string]*fsm.Job{}
		for _, child := range s.AllJobs("") {
			if child.Parent == id {
				p.Children[child.ID] = child
				p.Tasks = slices.AppendSeq(p.Tasks, s.TasksOf(child.ID))
			}
		}
	})
	return read(p)
}

// listVersionName is the name of the file in a job's state directory that records which version of
// a remote list a pass uses. Without it, a change would go unnoticed once the whole list has been
// read.
const listVersionName = "list.json"

// passList records the version of the list that a pass started with.
type passList struct {
	Nonce   []byte `json:"nonce"` // the job's nonce
	Pass    uint64 `json:"pass"`
	Version string `json:"version"`
}

// forgetListVersion lets the next pass use any version of the list.
func (rn *Runner) forgetListVersion() error {
	err := os.Remove(filepath.Join(rn.paths.dir, listVersionName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// checkListVersion returns an error if a remote list has changed since the current pass started.
// For a new pass, it records the version.
func (rn *Runner) checkListVersion(version string) error {
	j := rn.engine.job(rn.want.ID)
	now := passList{j.Nonce, j.Pass, version}
	if j.State != fsm.Running && j.State != fsm.Paused {
		now.Pass++ // the list is opened before the next pass starts
	}
	name := filepath.Join(rn.paths.dir, listVersionName)
	data, err := os.ReadFile(name)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("read the pass's list version: %w", err)
	}
	var was passList
	// A file that is truncated or belongs to another pass is ignored.
	if json.Unmarshal(data, &was) == nil && bytes.Equal(was.Nonce, now.Nonce) && was.Pass == now.Pass {
		if was.Version == version {
			return nil
		}
		return &store.Error{Op: "read list", Class: store.Misconfigured,
			Err: fmt.Errorf("the list has changed since pass %d started reading it; use --restart to restart from "+
				"scratch with the new list", now.Pass)}
	}
	if data, err = json.Marshal(now); err != nil {
		return fmt.Errorf("save the pass's list version: %w", err)
	}
	return cluster.WriteFile(name, data)
}
