package files

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/change"
)

// How often a destination is checked. A missing one must be seen before it is removed again.
const checkExisting, checkMissing = time.Second, 100 * time.Millisecond

// destinationSink is a sink that also reports the loss of a destination directory.
type destinationSink struct {
	change.Sink
	path string

	mu   sync.Mutex
	root *os.Root // kept open so that its inode is not reused; nil while the directory is missing
}

// MonitorDestination reports a gap whenever the directory at path is removed or replaced. The feed
// must use the returned sink, and call stop when it has ended.
func MonitorDestination(ctx context.Context, path string, sink change.Sink) (_ change.Sink, stop func()) {
	d := &destinationSink{Sink: sink, path: path}
	delay := d.check()
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(delay):
				delay = d.check()
			}
		}
	})
	return d, func() {
		cancel()
		running.Wait()
		if d.root != nil {
			_ = d.root.Close()
		}
	}
}

// CaughtUp checks the directory first, because a cutover relies on this report.
func (d *destinationSink) CaughtUp() {
	d.check()
	d.Sink.CaughtUp()
}

// check compares the path with the open directory, and returns the delay until the next check.
func (d *destinationSink) check() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.root != nil {
		held, heldErr := d.root.Stat(".")
		now, err := os.Stat(d.path)
		if heldErr == nil && err == nil && os.SameFile(held, now) {
			return checkExisting
		}
		_ = d.root.Close()
		d.Gap("the destination directory was removed or replaced")
	}
	d.root, _ = os.OpenRoot(d.path) // a pass creates the directory or reports the error
	return checkMissing
}
