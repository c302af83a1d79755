package transfer

import (
	"context"
	"sync"
)

// maxPreviewedDirs is the number of directories that a preview remembers. A full cache is cleared.
const maxPreviewedDirs = 4096

// previewedDirs remembers which directories the destination has. Nothing can be in the way of a key below a
// missing one, so the preview of a first copy needs no round trips for each file. A pass cannot use it,
// because it creates directories.
type previewedDirs struct {
	mu     sync.Mutex
	states map[string]func() dirState // by prefix; each function asks the destination once
}

// dirState is what a destination has at the path of a directory.
type dirState int

const (
	dirUnknown dirState = iota // a file is in its place, or the lookup has failed
	dirPresent
	dirMissing
)

// isBelowMissingDir reports whether the destination has nothing at the path of one of a key's ancestors.
func (t *taskRun) isBelowMissingDir(ctx context.Context, key string) bool {
	for i := range len(key) - 1 {
		if key[i] != '/' {
			continue
		}
		prefix := key[:i+1]
		state := t.previewed.stateOf(prefix, func() dirState { return t.statDirectory(ctx, prefix) })
		if state != dirPresent {
			return state == dirMissing
		}
	}
	return false
}

// statDirectory looks up a prefix at the destination, as a file and as a directory.
func (t *taskRun) statDirectory(ctx context.Context, prefix string) dirState {
	if file, err := t.statDestination(ctx, prefix[:len(prefix)-1]); file != nil || err != nil {
		return dirUnknown
	}
	dir, err := t.statDestination(ctx, prefix)
	switch {
	case err != nil:
		return dirUnknown
	case dir == nil:
		return dirMissing
	}
	return dirPresent
}

// stateOf returns the result of stat, which concurrent and later calls for the same prefix share.
func (d *previewedDirs) stateOf(prefix string, stat func() dirState) dirState {
	d.mu.Lock()
	state := d.states[prefix]
	if state == nil {
		if d.states == nil || len(d.states) == maxPreviewedDirs {
			d.states = map[string]func() dirState{}
		}
		state = sync.OnceValue(stat)
		d.states[prefix] = state
	}
	d.mu.Unlock()
	return state()
}
