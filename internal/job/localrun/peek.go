package localrun

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// lastRunName is the name of an empty file in a job's state directory, whose modification time is the
// start of the job's latest run.
const lastRunName = "last-run"

// markRun records that a run of the job is starting.
func (rn *Runner) markRun() {
	name := filepath.Join(rn.paths.dir, lastRunName)
	// Errors are ignored, because the file only determines the age of the state. The time is set
	// explicitly, because the file system's clock is too coarse for runs in quick succession.
	_ = os.WriteFile(name, nil, 0o600)
	_ = os.Chtimes(name, time.Time{}, time.Now())
}

// lastRun returns the start of the latest run of the job whose state is in dir, or zero if there is none.
func lastRun(dir string) time.Time {
	if at := modTime(filepath.Join(dir, lastRunName)); !at.IsZero() {
		return at
	}
	return modTime(filepath.Join(dir, job.LockName)) // Older releases write only the lock file.
}

// modTime returns the modification time of a file, or zero if it does not exist.
func modTime(name string) time.Time {
	info, err := os.Stat(name)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// SavedIDs returns the IDs of the jobs that have a state in stateDir, starting with the one that was
// started most recently. If stateDir is "", it uses the user's state directory.
func SavedIDs(env *job.Env, stateDir string) (ids []string, err error) {
	paths, err := pathsOf(env, stateDir, "any")
	if err != nil {
		return nil, err
	}
	jobs := filepath.Dir(paths.dir)
	entries, err := os.ReadDir(jobs)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	started := map[string]time.Time{}
	for _, e := range entries {
		if at := lastRun(filepath.Join(jobs, e.Name())); !at.IsZero() {
			ids, started[e.Name()] = append(ids, e.Name()), at
		}
	}
	slices.SortFunc(ids, func(a, b string) int { return cmp.Or(started[b].Compare(started[a]), cmp.Compare(a, b)) })
	return ids, nil
}

// Snapshot is the state of a job at one point in time.
type Snapshot struct {
	Machine *fsm.Machine
	Spool   *spool.Local // for reading only
	Changed time.Time    // the time of the latest change to the state
}

// peekAttempts limits how often Peek copies a log that keeps changing.
const peekAttempts = 50

// Peek returns a job's state without locking or changing it, so the job may be running. If there is
// no state, the error wraps job.ErrNoState.
func Peek(env *job.Env, stateDir, id string) (*Snapshot, error) {
	paths, err := pathsOf(env, stateDir, id)
	if err != nil {
		return nil, err
	}
	dir := &cluster.Dir{Path: paths.dir}
	if _, err := os.Stat(dir.Raft()); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", paths.dir, job.ErrNoState)
	}
	for range peekAttempts {
		before := logHead(dir)
		s, err := inspectCopy(dir, func() bool { return bytes.Equal(before, logHead(dir)) })
		if errors.Is(err, errStateChanged) {
			continue
		}
		found := false
		if err == nil {
			s.Machine.Read(func(state *fsm.State) { found = state.Job(id) != nil })
		}
		if errors.Is(err, cluster.ErrNoState) || err == nil && !found {
			return nil, fmt.Errorf("%s: %w", paths.dir, job.ErrNoState)
		}
		return s, err
	}
	return nil, fmt.Errorf("%s: %w; try again", paths.dir, errStateChanged)
}

var errStateChanged = errors.New("the job's state changed while it was being read")

// inspectCopy loads a temporary copy of a state. It returns errStateChanged if the copy may be
// inconsistent, which is the case unless unchanged returns true after the files have been copied.
func inspectCopy(dir *cluster.Dir, unchanged func() bool) (s *Snapshot, err error) {
	temp, err := os.MkdirTemp("", "brigade-state-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, fsutil.RemoveAll(temp)) }()
	err = os.CopyFS(temp, logFiles{os.DirFS(dir.Path)})
	if !unchanged() || errors.Is(err, fs.ErrNotExist) { // Raft removes old snapshots
		return nil, errStateChanged
	}
	if err != nil {
		return nil, err
	}
	machine := fsm.NewMachine()
	_, last, err := cluster.Inspect(temp, machine)
	if err != nil {
		return nil, fmt.Errorf("read a copy of %s: %w", dir.Path, err)
	}
	return &Snapshot{machine, spool.View(dir.Spool()), last.Time}, nil
}

// logHead returns the first bytes of the files in a Raft directory. They include bbolt's two meta
// pages, one of which changes with every transaction.
func logHead(dir *cluster.Dir) []byte {
	var head bytes.Buffer
	entries, _ := os.ReadDir(dir.Raft()) // copying the files reports any error
	for _, e := range entries {
		if f, err := os.Open(filepath.Join(dir.Raft(), e.Name())); err == nil {
			_, _ = io.CopyN(&head, f, 2*int64(os.Getpagesize()))
			f.Close()
		}
	}
	return head.Bytes()
}
