package localrun

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"os"
	"slices"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// dirIndexName is the name of the file in a job's state directory that holds its dirIndex.
const dirIndexName = "directories"

// dirIndex records when each directory of a file source appeared at its current path. It is sorted
// by ID.
//
// Renaming a directory does not change the timestamps of the files in it. It does change the
// directory's ctime, but so does creating a file in the directory. The only way to tell the two
// apart is to remember which inode each path had.
type dirIndex []dirEntry

type dirEntry struct {
	ID uint64 // hash of the path and the inode
	// Placed is the latest time at which the directory can have appeared at its path, in Unix
	// nanoseconds. Zero means long ago.
	Placed int64
}

const dirEntrySize = 16

func dirID(d file.Dir) uint64 {
	h := fnv.New64a()
	_, _ = h.Write(binary.BigEndian.AppendUint64([]byte(d.Path), uint64(d.Inode)))
	return h.Sum64()
}

// readDirIndex reads a dirIndex from a file. It returns nil if the file does not exist.
func readDirIndex(path string) (dirIndex, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read the index of source directories: %w", err)
	}
	var index dirIndex
	for ; len(data) >= dirEntrySize; data = data[dirEntrySize:] {
		index = append(index, dirEntry{binary.BigEndian.Uint64(data), int64(binary.BigEndian.Uint64(data[8:]))})
	}
	return index, nil
}

func (x dirIndex) write(path string) error {
	data := make([]byte, 0, len(x)*dirEntrySize)
	for _, e := range x {
		data = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(data, e.ID), uint64(e.Placed))
	}
	return cluster.WriteFile(path, data)
}

// refresh walks the source and returns its new index, along with the paths of the directories that
// appeared after the given time. h is used only if x is empty.
func (x dirIndex) refresh(ctx context.Context, source store.Location, h *history, after int64) (
	next dirIndex, moved map[string]bool, err error,
) {
	moved = map[string]bool{}
	err = file.WalkDirs(ctx, source, func(d file.Dir) {
		e := dirEntry{ID: dirID(d)}
		i, known := slices.BinarySearchFunc(x, e, compareDirs)
		switch {
		case known:
			e = x[i]
		case h.beginsNow() || d.Changed.IsZero():
		// Without an index, there is no way to know whether a changed directory was moved. After a
		// pass without --since, it is safe to assume that it was, because the user wanted old files
		// too. Otherwise, the directory counts as moved only if nothing but a move or a chmod
		// explains its timestamps.
		case len(x) > 0 || h.AnyAge && d.Path != "" || d.Changed.After(d.Modified):
			// Moving a directory updates both its own ctime and its parent's.
			e.Placed = min(d.Changed.UnixNano(), d.ParentChanged.UnixNano())
		}
		next = append(next, e)
		if e.Placed > after {
			moved[d.Path] = true
		}
	})
	slices.SortFunc(next, compareDirs)
	return next, moved, err
}

func compareDirs(a, b dirEntry) int { return cmp.Compare(a.ID, b.ID) }

// anchor records which directory tree is at the root of a file source, or at a mount point below
// it. Retargeting a symbolic link or mounting a disk does not change any timestamp in the tree, so
// it can be detected only by comparison with a saved anchor.
type anchor struct {
	Target []byte `json:"target"` // see file.Anchors
	Path   []byte `json:"path"`   // relative to the root; empty for the root
	// Placed is when this tree is assumed to have appeared, in Unix nanoseconds: just after the
	// start of the last pass that did not see it. It is 0 if all passes saw it.
	Placed int64 `json:"placed"`
}

// nextAnchors returns the anchors to save, given the current result of file.Anchors.
func (h *history) nextAnchors(current map[string]string) (next []anchor) {
	known := map[string]anchor{}
	for _, a := range h.Anchors {
		known[string(a.Path)] = a
	}
	for path, target := range current {
		a, ok := known[path]
		if !ok || string(a.Target) != target {
			a = anchor{Path: []byte(path), Target: []byte(target)}
			if len(known) > 0 {
				a.Placed = h.Last.Began + 1
			}
		}
		next = append(next, a)
	}
	return next
}
