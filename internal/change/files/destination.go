package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// destinationInterval is the time between two checks of a destination directory.
const destinationInterval = time.Second

var errDestinationGone = errors.New("the destination directory was removed or replaced")

// HoldDestination runs a subscription for as long as path leads to the same directory. If the
// directory is removed or replaced, it reports a gap and ends the subscription.
//
// The directory must already exist. Checking at intervals would miss one that a pass creates and
// fills, and that is removed before the next check.
func HoldDestination(ctx context.Context, path string, sink change.Sink, subscribe func(context.Context, change.Sink) error) error {
	dir, err := os.Open(path) // It stays open, so that its inode number is not reused.
	if err != nil {
		return fmt.Errorf("open the destination directory: %w", err)
	}
	defer dir.Close()
	held, err := dir.Stat()
	if err != nil {
		return fmt.Errorf("open the destination directory: %w", err)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	d := &destinationSink{Sink: sink, path: path, held: held, cancel: cancel}
	var checking sync.WaitGroup
	checking.Go(func() {
		for d.check() {
			if !tick.Sleep(ctx, destinationInterval) {
				return
			}
		}
	})
	err = subscribe(ctx, d)
	cancel(err)
	checking.Wait()
	if errors.Is(context.Cause(ctx), errDestinationGone) {
		return errDestinationGone
	}
	return err
}

// destinationSink is the sink of a subscription that depends on a destination directory.
type destinationSink struct {
	change.Sink
	path   string
	held   fs.FileInfo             // the directory that path led to when the subscription began
	cancel context.CancelCauseFunc // ends the subscription
}

// CaughtUp checks the directory first, because a cutover relies on this report.
func (d *destinationSink) CaughtUp() {
	if d.check() {
		d.Sink.CaughtUp()
	}
}

// check reports whether the path still leads to the held directory, and ends the subscription if not.
func (d *destinationSink) check() bool {
	if now, err := os.Stat(d.path); err == nil && os.SameFile(d.held, now) {
		return true
	}
	d.Gap(errDestinationGone.Error())
	d.cancel(errDestinationGone)
	return false
}
