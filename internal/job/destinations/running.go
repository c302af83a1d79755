package destinations

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// A move that is killed cannot take back its fsm.Writer.Activity. Its process therefore holds a lock, without
// which others regard it as stopped. The lock on its state would not do: testing that one makes a job fail
// that is just starting.

// runningFile returns the file that the process of a move locks. job may be the ID of a child.
func (r *Record) runningFile(job string) string {
	root, _, _ := strings.Cut(job, fsm.ChildSeparator)
	return filepath.Join(Dir(r.StateDir), "running", root)
}

// isRunning reports whether a move may have a process.
func (r *Record) isRunning(job string) bool {
	f, err := os.OpenFile(r.runningFile(job), os.O_RDWR, 0)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}
	defer f.Close()
	return fsutil.LockFile(f) != nil
}

// killedMoves returns the IDs of the entries whose activity is out of date.
func (r *Record) killedMoves(c *contents) map[string]bool {
	killed := map[string]bool{}
	for _, d := range c.Destinations {
		for i := range d.Writers {
			if w := &d.Writers[i]; w.Activity != "" && !r.isRunning(w.Job) {
				killed[w.ID] = true
			}
		}
	}
	return killed
}

// markRunning takes the lock if one of the job's own entries has an activity.
func (m *Member) markRunning(ctx context.Context, own map[string]entry) (err error) {
	if m.running != nil {
		return nil
	}
	for _, e := range own {
		if e.isOwn() && e.Activity != "" {
			m.running, err = lockFile(ctx, m.Record.runningFile(e.Job))
			return err
		}
	}
	return nil
}

// markStopped releases the lock. Errors do not matter, because the lock ends with the process.
func (m *Member) markStopped() {
	if m.running != nil {
		_ = m.running.Close()
		_ = os.Remove(m.running.Name())
		m.running = nil
	}
}
