package file

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file tells a source directory that has gone from one that was emptied.

var _ store.DirTracker = (*disk)(nil)

const (
	// maxMountBytes limits the total length of SourceDirs.Mounts, which must fit in a Raft command.
	maxMountBytes = 8 << 10
	// maxProbedDirs is the number of directories from which a tree counts as having files.
	maxProbedDirs = 256
)

// FindGone implements store.DirTracker.
func (d *disk) FindGone(known store.SourceDirs, excluded store.Pruner) (gone []string, err error) {
	root, err := d.rootID()
	if err != nil {
		return nil, err
	}
	if root.replaces(known.Root) && d.isBare("") {
		return []string{""}, nil
	}
	if len(known.Mounts) == 0 {
		return nil, nil
	}
	mounts := d.mountsBelow()
	for _, dir := range known.Mounts {
		if mounts[dir] || !d.tracksMount(dir, excluded) || !d.isBare(dir) {
			continue
		}
		if !d.mountsBelow()[dir] { // Opening the directory may have mounted it on demand.
			gone = append(gone, dir)
		}
	}
	return gone, nil
}

// SurveyDirs implements store.DirTracker.
func (d *disk) SurveyDirs(known store.SourceDirs, excluded store.Pruner) (next store.SourceDirs, err error) {
	gone, err := d.FindGone(known, excluded)
	if err != nil || slices.Contains(gone, "") {
		return known, err
	}
	root, err := d.rootID()
	if err != nil {
		return known, err
	}
	if !d.isBare("") {
		next.Root = root.String()
	}
	size := 0
	addMount := func(dir string) {
		size += len(dir) + len(`"",`)
		if size <= maxMountBytes && !slices.Contains(next.Mounts, dir) {
			next.Mounts = append(next.Mounts, dir)
		}
	}
	for _, dir := range known.Mounts {
		hasGone := slices.ContainsFunc(gone, func(above string) bool { return strings.HasPrefix(dir, above) })
		if hasGone || !d.tracksMount(dir, excluded) { // A later pass may include the mount again.
			addMount(dir)
		}
	}
	mounts := d.mountsBelow()
	for _, dir := range slices.Sorted(maps.Keys(mounts)) {
		if !mounts[dir] || !d.tracksMount(dir, excluded) {
			continue
		}
		found, err := d.hasFiles(dir)
		if found || err != nil && slices.Contains(known.Mounts, dir) { // The listing reports the error.
			addMount(dir)
		}
	}
	next.Retired = slices.DeleteFunc(slices.Clone(known.Retired), func(dir string) bool { return !d.isBare(dir) })
	return next, nil
}

// tracksMount reports whether the job copies the mount at dir, and its path can be stored as JSON.
func (d *disk) tracksMount(dir string, excluded store.Pruner) bool {
	key := (&lister{d: d}).keyOf(dir)
	return !d.options.oneFileSystem && utf8.ValidString(dir) && excluded.PruneReason(key) == ""
}

// mountsBelow returns the mount points below the root. The value is false for one that is yet to be mounted
// on demand.
func (d *disk) mountsBelow() map[string]bool {
	anchors, mounts := map[string]string{}, map[string]bool{}
	addMountsBelow(anchors, d.path)
	for dir, mounted := range anchors {
		mounts[dir+"/"] = !strings.HasPrefix(mounted, "autofs ")
	}
	return mounts
}

// isBare reports whether a directory exists, and is known to hold no files.
func (d *disk) isBare(dir string) bool {
	found, err := d.hasFiles(dir)
	return err == nil && !found
}

// hasFiles reports whether a tree holds anything but directories. A mount in it counts without being
// entered, because it may be excluded and hang.
func (d *disk) hasFiles(top string) (bool, error) {
	var mounts map[string]bool
	for pending, probed := []string{top}, 0; len(pending) > 0; probed++ {
		dir := pending[len(pending)-1]
		pending = pending[:len(pending)-1]
		entries, err := d.firstEntries(dir)
		if errors.Is(err, fs.ErrPermission) && isSystemDirName(path.Base(dir)) {
			continue
		}
		if err != nil && dir == top {
			return false, err
		}
		tooLarge := probed+len(pending)+len(entries) >= maxProbedDirs
		if err != nil || tooLarge || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return !e.IsDir() }) {
			return true, nil
		}
		if mounts == nil {
			mounts = d.mountsBelow()
		}
		for _, e := range entries {
			below := dir + e.Name() + "/"
			if _, isMount := mounts[below]; isMount {
				return true, nil
			}
			pending = append(pending, below)
		}
	}
	return false, nil
}

// firstEntries returns up to maxProbedDirs entries of a directory.
func (d *disk) firstEntries(prefix string) ([]fs.DirEntry, error) {
	dir, err := d.openFolder(prefix)
	if err != nil {
		return nil, err
	}
	defer dir.close()
	names, err := openNames(dir.Dir)
	if err != nil {
		return nil, err
	}
	defer names.Close()
	entries, err := names.ReadDir(maxProbedDirs)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return entries, err
}

// rootID identifies a root from one pass to the next. Zero values are unknown.
type rootID struct {
	inode, born int64
	// The last two fields are set only if the client invents inode numbers, which stay the same when the
	// server shows another disk.
	capacity int64 // the size of the file system, in bytes
	modified int64 // the mtime, in Unix nanoseconds
}

const rootIDFormat = "%d/%d/%d/%d"

func (id rootID) String() string {
	return fmt.Sprintf(rootIDFormat, id.inode, id.born, id.capacity, id.modified)
}

// replaces reports whether id is another directory than the one that was recorded, which may be "".
func (id rootID) replaces(recorded string) bool {
	var was rootID
	if _, err := fmt.Sscanf(recorded, rootIDFormat, &was.inode, &was.born, &was.capacity, &was.modified); err != nil {
		return false
	}
	// The size of a pooled file system varies with its neighbors.
	resized := max(id.capacity-was.capacity, was.capacity-id.capacity) > was.capacity/16
	older := id.modified < was.modified // Emptying a directory makes it newer.
	return id.inode != was.inode || id.born != was.born || resized || older
}
