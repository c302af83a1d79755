package oldtools

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// watcherLock is a file in logs that the watcher keeps locked. Removing it ends the watcher.
	watcherLock = ".watcher.lock"

	pollEvery      = 2 * time.Second
	lockCheckEvery = 100 * time.Millisecond
	lockWait       = 5 * time.Second // for a command that tests the lock, or a watcher that is ending
	nodeGrace      = time.Minute     // how long the watcher outlives its node, which may be restarting
	retryAfter     = time.Minute     // delay after a job's lists could not be written
)

// StartWatcher runs this program with args in the background, unless the installation has a watcher.
// The arguments must lead to a call of Watch.
func (h Home) StartWatcher(args ...string) error {
	name, err := h.inLogs(watcherLock)
	if err != nil {
		return err
	}
	lock, err := fsutil.AwaitLock(name, 0)
	if errors.Is(err, fsutil.ErrLockHeld) {
		return nil
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	program, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locate this program: %w", err)
	}
	cmd := exec.Command(program, args...) //nolint:noctx // The watcher outlives this command.
	detach(cmd)
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}

// StopWatcher ends the installation's watcher, if there is one, and waits for it.
func (h Home) StopWatcher() error {
	name := filepath.Join(h.Dir, "logs", watcherLock)
	removed := name + ".removed"
	if err := os.Rename(name, removed); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	lock, err := fsutil.AwaitLock(removed, lockWait)
	if err == nil {
		err = lock.Close()
	}
	return errors.Join(err, os.Remove(removed))
}

// Watch keeps the failure lists up to date, and logs the states of jobs. It returns when the node has
// been gone for a while, or when StopWatcher is called. connect returns a client for the node.
func (h Home) Watch(ctx context.Context, connect func() (*client.Client, error)) error {
	name := filepath.Join(h.Dir, "logs", watcherLock)
	if _, err := os.Stat(name); err != nil {
		return nil //nolint:nilerr // The watcher was stopped before it began.
	}
	lock, err := fsutil.AwaitLock(name, lockWait)
	if err != nil {
		return err
	}
	defer lock.Close()
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	running.Go(func() {
		awaitRemoval(ctx, lock)
		cancel()
	})
	w := &watcher{home: h, log: slog.New(slog.NewTextHandler(h, nil)), seen: time.Now()}
	for range tick.Every(ctx, pollEvery) {
		if c, err := connect(); err == nil { // A restart may change the node's address.
			w.poll(ctx, c)
			c.Close()
		}
		if time.Since(w.seen) > nodeGrace {
			break
		}
	}
	return nil
}

// awaitRemoval returns once an open file has lost its name, or ctx ends.
func awaitRemoval(ctx context.Context, f *os.File) {
	own, err := f.Stat()
	if err != nil {
		return
	}
	for range tick.Every(ctx, lockCheckEvery) {
		if now, err := os.Stat(f.Name()); err != nil || !os.SameFile(own, now) {
			return
		}
	}
}

// watcher holds what Watch remembers between polls.
type watcher struct {
	home Home
	log  *slog.Logger
	seen time.Time // when the node last responded
	jobs map[string]watchedJob
}

type watchedJob struct {
	state   string    // as last logged
	retryAt time.Time // zero unless the last update failed
}

func (w *watcher) poll(ctx context.Context, c *client.Client) {
	jobs, responded := currentJobs(ctx, c)
	if !responded {
		return
	}
	watched := make(map[string]watchedJob, len(jobs))
	for i := range jobs {
		watched[jobs[i].ID] = w.visit(ctx, c, &jobs[i])
	}
	w.jobs, w.seen = watched, time.Now()
}

func (w *watcher) visit(ctx context.Context, c *client.Client, j *client.Job) watchedJob {
	known := w.jobs[j.ID]
	if state := export.Status(j); state != known.state {
		known.state = state
		w.log.Info("job state", "job", j.ID, "state", state, "pass", j.Pass, "failed", j.Objects.Failed)
	}
	if w.home.Lists().IsCurrent(j) || time.Now().Before(known.retryAt) {
		return known
	}
	if err := w.home.updateList(ctx, c, j); err != nil && ctx.Err() == nil {
		known.retryAt = time.Now().Add(retryAfter)
		w.log.Warn("cannot write the failure lists, will retry", "job", j.ID, "error", err)
	}
	return known
}
