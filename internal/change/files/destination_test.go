package files

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/internal/change"
)

// countingSink counts the reports that concern a destination.
type countingSink struct {
	change.Sink
	gaps, caughtUp atomic.Int64
}

func (s *countingSink) Gap(string) { s.gaps.Add(1) }
func (s *countingSink) CaughtUp()  { s.caughtUp.Add(1) }

func TestLostDestinationEndsTheSubscription(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"removed":   os.Remove,
		"moved":     func(path string) error { return os.Rename(path, path+".old") },
		"recreated": func(path string) error { return errors.Join(os.Remove(path), os.Mkdir(path, 0o700)) },
	} {
		t.Run(name, func(t *testing.T) {
			path, sink := t.TempDir(), &countingSink{}
			err := HoldDestination(t.Context(), path, sink, func(ctx context.Context, sink change.Sink) error {
				sink.CaughtUp()
				if err := lose(path); err != nil {
					return err
				}
				sink.CaughtUp()
				return ctx.Err()
			})
			if gaps, caughtUp := sink.gaps.Load(), sink.caughtUp.Load(); !errors.Is(err, errDestinationGone) || gaps == 0 || caughtUp != 1 {
				t.Errorf("HoldDestination() = %v with %d gaps and %d calls of CaughtUp, want %v, a gap and 1 call",
					err, gaps, caughtUp, errDestinationGone)
			}
		})
	}
}

func TestMissingDestinationIsNotSubscribedTo(t *testing.T) {
	err := HoldDestination(t.Context(), filepath.Join(t.TempDir(), "missing"), &countingSink{},
		func(context.Context, change.Sink) error { return errors.New("subscribed") })
	if !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("HoldDestination() = %v, want %v", err, fs.ErrNotExist)
	}
}
