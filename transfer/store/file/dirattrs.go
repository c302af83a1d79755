package file

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// OpenDir implements store.FileSystem.
func (d *disk) OpenDir(key string) (*os.File, error) {
	const op = "open directory"
	dir, err := d.findDir(op, key)
	if err != nil {
		return nil, err
	}
	defer dir.close()
	f, err := dir.OpenSelf()
	return f, classify(op, key, err)
}

// SetDirTime implements store.FileSystem.
func (d *disk) SetDirTime(key string, mtime time.Time) error {
	return d.setDirTimes(key, time.Time{}, mtime)
}

// setDirTimes sets the times of a directory. A zero atime means now.
func (d *disk) setDirTimes(key string, atime, mtime time.Time) error {
	const op = "set time"
	if d.role == store.RoleSource {
		return newError(store.Permanent, op, key, "the store was opened as a source and is read-only")
	}
	dir, err := d.findDir(op, key)
	if err != nil {
		return err
	}
	defer dir.close()
	return classify(op, key, setTimes(dir.Dir, ".", atime, mtime))
}

// DirRights implements store.FileSystem.
func (*disk) DirRights(info fs.FileInfo) store.Rights { return rightsOf(info) }

// findDir opens the directory for a key. At a destination it never follows a symbolic link.
func (d *disk) findDir(op, key string) (folder, error) {
	if key != "" {
		if err := d.checkKey(op, key, true); err != nil {
			return folder{}, err
		}
	}
	var dir folder
	root, err := d.handle()
	switch {
	case err != nil:
	case d.role == store.RoleSource:
		dir, err = d.openRecent(key)
	default:
		dir, err = d.walkRecent(root, key, keepMissing)
	}
	if isAbsent(err) || errors.Is(err, errLink) || errors.Is(err, store.ErrOwnState) {
		return folder{}, notFound(op, key)
	}
	return dir, classify(op, key, err)
}

// UnlockDirs implements store.FileSystem. It does nothing for root, whom permissions do not stop.
func (d *disk) UnlockDirs() { d.unlocks.Store(os.Geteuid() != 0) }

// unlockParent gives the owner write access to the nearest existing directory above key, if
// UnlockDirs asked for that. It ignores errors, because the write that follows reports them.
func (d *disk) unlockParent(key string) {
	if !d.unlocks.Load() {
		return
	}
	for prefix := parentOf(key); ; prefix = parentOf(prefix) {
		dir, err := d.findDir("unlock", prefix)
		if store.ClassOf(err) == store.NotFound && strings.HasSuffix(prefix, "/") {
			continue
		}
		if err != nil {
			return
		}
		if info, err := dir.Lstat("."); err == nil && info.Mode()&0o200 == 0 {
			_ = dir.Chmod(".", info.Mode()|0o200)
		}
		dir.close()
		return
	}
}

// DirChanged implements store.FileSystem.
func (*disk) DirChanged(info fs.FileInfo) time.Time { return changeTime(info) }
