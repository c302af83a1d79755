package listing

import (
	"context"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Pair holds the source and destination listing entries for one key. One of them may be nil.
type Pair struct {
	Src, Dst *store.Object
	// EmptyDir is set if Dst is a directory of a file system, and neither side has any other key in it.
	EmptyDir bool
}

// Key returns the key of the pair.
func (p Pair) Key() string {
	if p.Src != nil {
		return p.Src.Key
	}
	return p.Dst.Key
}

// Joiner merges two listings in key order.
type Joiner struct {
	Src, Dst *Pager // Dst is nil if the job has no destination
	Passed   string // the last key returned; "" before the first

	started bool
}

// Next returns the next key; ok is false at the end.
func (j *Joiner) Next(ctx context.Context) (p Pair, ok bool, err error) {
	if !j.started {
		j.started = true
		if err := j.start(ctx); err != nil {
			return Pair{}, false, err
		}
	}
	p.Src, err = j.Src.Peek(ctx)
	if err != nil {
		return Pair{}, false, fmt.Errorf("source: %w", err)
	}
	if j.Dst != nil {
		if p.Dst, err = j.Dst.Peek(ctx); err != nil {
			return Pair{}, false, fmt.Errorf("destination: %w", err)
		}
	}
	if p.Src != nil && p.Dst != nil {
		if p.Src.Key < p.Dst.Key {
			p.Dst = nil
		} else if p.Dst.Key < p.Src.Key {
			p.Src = nil
		}
	}
	if p.Src != nil {
		j.Src.Take()
	}
	if p.Dst != nil {
		j.Dst.Take()
	}
	if p.Src != nil || p.Dst != nil {
		j.Passed = p.Key()
	}
	if p.Src == nil && p.Dst != nil {
		if p.EmptyDir, err = j.isEmptyDir(ctx, p.Dst); err != nil {
			return Pair{}, false, fmt.Errorf("destination: %w", err)
		}
	}
	return p, p.Src != nil || p.Dst != nil, nil
}

// isEmptyDir returns Pair.EmptyDir for the destination-only entry that has just been taken.
func (j *Joiner) isEmptyDir(ctx context.Context, dst *store.Object) (bool, error) {
	name := strings.TrimSuffix(dst.Key, "/")
	if dst.Kind != store.KindDir || !j.Dst.Source.Raw.Abilities().HasDirectories() || j.Src.MayHaveKeysBelow(name) {
		return false, nil
	}
	_, err := j.Dst.Peek(ctx)
	return !j.Dst.MayHaveKeysBelow(name), err
}

// start reads the first pages of both stores at the same time. Their listers read ahead of the later ones.
func (j *Joiner) start(ctx context.Context) error {
	if j.Dst == nil || !j.Src.startsQuickly() || !j.Dst.startsQuickly() {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	listed := make(chan error, 1)
	go func() {
		listed <- store.CatchPanic(func() error {
			_, err := j.Dst.Peek(ctx)
			return err
		})
	}()
	err := store.CatchPanic(func() error {
		_, err := j.Src.Peek(ctx)
		return err
	})
	if err != nil {
		cancel()
		<-listed //nolint:errcheck // the source's error is the cause
		return fmt.Errorf("source: %w", err)
	}
	if err := <-listed; err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	return nil
}

// startsQuickly reports whether the first page comes without reading the whole listing.
func (p *Pager) startsQuickly() bool {
	a := p.Source.Raw.Abilities()
	return a.ListsByKeys || a.HasDirectories()
}

// Close closes both pagers.
func (j *Joiner) Close() {
	j.Src.Close()
	if j.Dst != nil {
		j.Dst.Close()
	}
}

// DenserSide returns the listing that appears to have more keys remaining, based on the latest
// pages.
func (j *Joiner) DenserSide() *Pager {
	if j.Dst == nil || len(j.Dst.Recent) == 0 {
		return j.Src
	}
	if len(j.Src.Recent) == 0 || j.Src.last > j.Dst.last && !j.Dst.Ended || j.Src.Ended && !j.Dst.Ended {
		return j.Dst
	}
	return j.Src
}

// SetEnd lowers the upper bound of both listings, and drops the keys that were read beyond it.
func (j *Joiner) SetEnd(to string) {
	j.Src.setEnd(to)
	if j.Dst != nil {
		j.Dst.setEnd(to)
	}
}
