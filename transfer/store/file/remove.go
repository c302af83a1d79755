package file

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// File systems have no conditional delete. RemoveFile therefore renames the file first, which takes
// it away from programs that would open or replace it by name, and examines it only then. A file
// that fails the examination gets its name back.
//
// If a crash leaves the other name behind, the task's next owner or the listing of a later move
// renames the file back. Should that be impossible, it is an ordinary file, so that its data is not
// overlooked.

const (
	asidePrefix = ".brigade-moving-"
	// asideGrace is how long a listing skips a file that was set aside.
	asideGrace = time.Minute
	// asideTimeout is how long the listing of a move waits for RemoveFile to finish with such a
	// file.
	asideTimeout = 2 * time.Second
	// digestSuffix ends the name of a file that was set aside under a digest of its name.
	digestSuffix = ".sha256-of-name"
)

var (
	_ store.FileRemover = (*disk)(nil)
	_ store.FileSyncer  = (*disk)(nil)
)

// asideName returns the name that a file has while RemoveFile examines it.
func (d *disk) asideName(name string) string {
	if len(asidePrefix)+len(name) > d.longestName() {
		return fmt.Sprintf("%s%x%s", asidePrefix, sha256.Sum256([]byte(name)), digestSuffix)
	}
	return asidePrefix + name
}

// nameBeforeRemoval reverses asideName. ok is false for any other name, and for a digest.
func nameBeforeRemoval(aside string) (name string, ok bool) {
	name, ok = strings.CutPrefix(aside, asidePrefix)
	return name, ok && name != "" && !strings.HasSuffix(name, digestSuffix)
}

// isBeingRemoved reports whether a source file was set aside a moment ago.
func (d *disk) isBeingRemoved(name string, info fs.FileInfo) bool {
	if d.role != store.RoleSource || !strings.HasPrefix(name, asidePrefix) {
		return false
	}
	if d.recovers.Load() { // The file could not get its name back, and blocks the one that has it.
		return time.Since(changeTime(info)) < asideTimeout
	}
	return time.Since(changeTime(info)) < asideGrace
}

// findRemovable is like find, but rejects a key whose deletion could affect a file outside the
// store.
func (d *disk) findRemovable(ctx context.Context, key string) (folder, string, error) {
	const op = "delete"
	if d.options.links == linksFollow || d.single != nil && d.single.linked {
		return folder{}, "", newError(store.Permanent, op, key, "a file is never deleted through a symbolic link")
	}
	if d.guard.LeadsThrough(d.absolute(key)) {
		return folder{}, "", classify(op, key, store.ErrOwnState)
	}
	if err := contextError(ctx, op, key); err != nil {
		return folder{}, "", err
	}
	return d.find(op, key)
}

// RemoveFile implements store.FileRemover.
func (d *disk) RemoveFile(ctx context.Context, was *store.Object, confirm func() error) error {
	const op = "delete"
	dir, name, err := d.findRemovable(ctx, was.Key)
	if err != nil {
		return err
	}
	defer dir.close()
	// Deleting another name of the file changes its ctime too.
	if err := d.checkIdle(dir, name, was, was.Features&store.FeatureHardLink == 0); err != nil {
		return err
	}
	aside := d.asideName(name)
	if err := dir.renameIfFree(name, aside); errors.Is(err, fs.ErrExist) {
		return newError(store.Changed, op, was.Key, fmt.Sprintf("an interrupted move left %q, which has to be moved or renamed first", aside))
	} else if err != nil {
		return classify(op, was.Key, err)
	}
	err = confirm()
	if err == nil {
		err = d.checkIdle(dir, aside, was, false)
	}
	if err == nil {
		err = classify(op, was.Key, dir.Remove(aside))
	}
	if err == nil {
		return nil
	}
	switch failed := dir.renameIfFree(aside, name); {
	case isMissing(failed):
		return newError(store.Changed, op, was.Key, "another task has taken the file back")
	case failed != nil:
		return newError(store.Changed, op, was.Key, fmt.Sprintf("%v; the file now has the name %q: %v", err, aside, failed))
	}
	return err
}

// HasWriter implements store.FileRemover.
func (d *disk) HasWriter(key string) bool {
	open, _ := d.findWriter(key)
	return open
}

// MayHaveWriter implements store.WriterFinder.
func (d *disk) MayHaveWriter(key string) bool {
	open, known := d.findWriter(key)
	return open || !known || !d.isLocal()
}

func (d *disk) findWriter(key string) (open, known bool) {
	dir, name, err := d.find("stat", key)
	if err != nil {
		return false, false
	}
	defer dir.close()
	return dir.hasWriter(name)
}

// checkIdle returns an error unless the entry name is the version was, and nothing can still write
// to it.
func (d *disk) checkIdle(dir folder, name string, was *store.Object, byCtime bool) error {
	const op = "delete"
	// A writer that has closed the file by now shows in the times below.
	if was.Kind == store.KindObject {
		if open, _ := dir.hasWriter(name); open {
			return newError(store.Changed, op, was.Key, "a program has the file open for writing")
		}
	}
	info, err := dir.Lstat(name)
	if err != nil {
		return classify(op, was.Key, err)
	}
	var same bool
	if was.Kind == store.KindSymlink {
		target, err := dir.Readlink(name)
		same = err == nil && target == was.Target && info.ModTime().Equal(was.ModTime)
	} else {
		same = isComparedFile(info, was) && (!byCtime || d.changeTimeAt(dir.Dir, name, info).Equal(was.Written))
	}
	if !same {
		return newError(store.Changed, op, was.Key, "the file has changed since it was compared")
	}
	return nil
}

// isComparedFile reports whether info describes the file was, with its size and modification time.
func isComparedFile(info fs.FileInfo, was *store.Object) bool {
	if !isFile(info) || inodeNumber(info) != was.Identity { // Another entry has taken the name.
		return false
	}
	return info.Size() == was.Size && info.ModTime().Equal(was.ModTime)
}

// renameIfFree renames an entry, and fails with fs.ErrExist if newname exists.
func (f folder) renameIfFree(oldname, newname string) error {
	if supported, err := f.renameNew(oldname, newname); supported {
		return err
	}
	if _, err := f.Lstat(newname); err == nil {
		return fs.ErrExist
	}
	return f.Rename(oldname, newname)
}

// RecoverFile implements store.FileRemover.
func (d *disk) RecoverFile(ctx context.Context, key string) error {
	dir, name, err := d.findRemovable(ctx, key)
	if store.ClassOf(err) == store.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.close()
	aside := d.asideName(name)
	if _, err := dir.Lstat(aside); isMissing(err) {
		return nil
	}
	if err := dir.renameIfFree(aside, name); !isMissing(err) && !errors.Is(err, fs.ErrExist) {
		return classify("delete", key, err)
	}
	return nil
}

// RecoverWhileListing implements store.FileRemover.
func (d *disk) RecoverWhileListing() { d.recovers.Store(true) }

// recoverListed gives an entry its name back if a crashed move has set it aside, and reports
// whether it did.
func (d *disk) recoverListed(dir folder, aside string) bool {
	name, ok := nameBeforeRemoval(aside)
	if !ok || !d.recovers.Load() {
		return false
	}
	const step = 10 * time.Millisecond
	for waited := time.Duration(0); ; waited += step {
		info, err := dir.Lstat(aside)
		if err != nil || info.IsDir() {
			return false
		}
		if max(waited, time.Since(changeTime(info))) >= asideTimeout {
			return dir.renameIfFree(aside, name) == nil
		}
		time.Sleep(step)
	}
}

// RemoveEmptyDir implements store.FileRemover.
func (d *disk) RemoveEmptyDir(ctx context.Context, key string) (gone bool, err error) {
	path := strings.TrimSuffix(key, "/")
	if path == "" || d.single != nil {
		return false, nil
	}
	dir, name, err := d.findRemovable(ctx, path)
	if err == nil {
		defer dir.close()
		err = dir.removeDir(name)
		if errors.Is(err, fs.ErrExist) { // includes ENOTEMPTY
			return false, nil
		}
		err = classify("delete", key, err)
	}
	if store.ClassOf(err) == store.NotFound {
		return true, nil
	}
	return err == nil, err
}

// SyncFile implements store.FileSyncer. Concurrent calls share a flush, as writes do.
func (d *disk) SyncFile(ctx context.Context, key string) error {
	const op = "flush"
	if err := contextError(ctx, op, key); err != nil {
		return err
	}
	dir, name, err := d.find(op, key)
	if err != nil {
		return err
	}
	defer dir.close()
	f, err := dir.OpenFile(name, syncFlags, 0)
	if err != nil {
		return classify(op, key, err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return classify(op, key, err)
	}
	return classify(op, key, d.syncs.Sync(f, info, nil))
}
