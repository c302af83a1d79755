// Package samedirs lets a node scan a mount that only a sample has shown to be the same as another node's.
// It collects the directories that the scan enters, and has that node confirm their times before the scan
// advances. A replica that lacks a file, or has another in its place, shows that in the file's directory.
package samedirs

import (
	"context"
	"fmt"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// MaxDirs is the number of directories that the other node is asked for at a time.
const MaxDirs = 1000

// Confirmer implements store.DirObserver. Its method Confirm does nothing if the receiver is nil.
type Confirmer struct {
	store.ListObserver // receives the listing's other events

	Own  store.DirDescriber
	Find func(ctx context.Context, paths []string) ([]store.DirTimes, error) // asks the other node
	// A directory that differs is compared up to Tries times, with Pause in between, because a mount may
	// cache its attributes. The error then wraps ErrDiffers.
	Tries      int
	Pause      func(context.Context) error
	ErrDiffers error

	mu      sync.Mutex
	entered []enteredDir // not confirmed yet
}

type enteredDir struct {
	path  string
	times store.DirTimes
}

// EnterDir implements store.DirObserver.
func (c *Confirmer) EnterDir(path string, times store.DirTimes) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entered = append(c.entered, enteredDir{path, times})
}

// take removes up to MaxDirs directories, unless fewer than least have been entered.
func (c *Confirmer) take(least int) []enteredDir {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.entered) < least {
		return nil
	}
	n := min(len(c.entered), MaxDirs)
	taken := c.entered[:n]
	c.entered = c.entered[n:]
	return taken
}

// Confirm asks for directories until fewer than least are left.
func (c *Confirmer) Confirm(ctx context.Context, least int) error {
	if c == nil {
		return nil
	}
	for dirs := c.take(least); len(dirs) > 0; dirs = c.take(least) {
		if err := c.confirmDirs(ctx, dirs); err != nil {
			return err
		}
	}
	return nil
}

// dirViews holds the times of a directory on both nodes.
type dirViews struct{ here, there store.DirTimes }

// agree reports whether the nodes have the same directory, given its times when it was listed and at the
// previous try, which is nil at first. A directory in use changes between any two calls.
func (now dirViews) agree(listed store.DirTimes, before *dirViews) bool {
	if now.there.Equal(listed) || now.there.Equal(now.here) {
		return true
	}
	return before != nil && !now.here.Equal(before.here) && !now.there.Equal(before.there)
}

func (c *Confirmer) confirmDirs(ctx context.Context, dirs []enteredDir) error {
	before := map[string]*dirViews{}
	for try := 1; ; try++ {
		paths := make([]string, len(dirs))
		for i := range dirs {
			paths[i] = dirs[i].path
		}
		there, err := c.Find(ctx, paths)
		if err != nil {
			return fmt.Errorf("cannot compare directories with the node whose mount the job uses: %w", err)
		}
		var doubtful []enteredDir
		for i, dir := range dirs {
			now := dirViews{here: dir.times, there: there[i]}
			if !now.there.Equal(dir.times) {
				if now.here, err = c.Own.DescribeDir(ctx, dir.path); err != nil {
					return err
				}
			}
			if !now.agree(dir.times, before[dir.path]) {
				doubtful, before[dir.path] = append(doubtful, dir), &now
			}
		}
		switch {
		case len(doubtful) == 0:
			return nil
		case try == c.Tries:
			return fmt.Errorf("%w, such as %.200q", c.ErrDiffers, "./"+doubtful[0].path)
		}
		if err := c.Pause(ctx); err != nil {
			return err
		}
		dirs = doubtful
	}
}
