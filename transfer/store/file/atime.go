package file

import (
	"errors"
	"io/fs"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// Reading a file updates its access time, unless it was opened with O_NOATIME. Only the file's owner and
// a privileged process may use that flag. It matters at a destination too, whose copies may have been
// given the access times of their sources.

// noAtimeRefused is set once this process has turned out to lack the privilege.
var noAtimeRefused atomic.Bool

// openKeepingAtime calls open with the flag to add to a read-only open. info describes the file, and may be
// nil. After one refusal, the flag is used only for files that are known to belong to this user.
func openKeepingAtime[T any](info fs.FileInfo, open func(flag int) (T, error)) (T, error) {
	if openNoAtime == 0 || (noAtimeRefused.Load() && !isOwnFile(info)) {
		return open(0)
	}
	f, err := open(openNoAtime)
	if !errors.Is(err, syscall.EPERM) {
		return f, err
	}
	f, err = open(0)
	if err == nil {
		noAtimeRefused.Store(true)
	}
	return f, err
}

// effectiveUID is cached, because it would take a system call for each file.
var effectiveUID = os.Geteuid()

func isOwnFile(info fs.FileInfo) bool {
	if info == nil {
		return false
	}
	owner, ok := ownerOf(info)
	return ok && owner.UID == effectiveUID
}

// accessedOf returns the store.Object.Accessed of a file.
func accessedOf(info fs.FileInfo) int64 {
	if at := accessTime(info); fitsNanoseconds(at) {
		return at.UnixNano()
	}
	return 0
}

var _ store.DirTimesWriter = (*disk)(nil)

// SetDirTimes implements store.DirTimesWriter.
func (d *disk) SetDirTimes(key string, like fs.FileInfo) error {
	var atime time.Time
	if accessed := accessedOf(like); accessed != 0 {
		atime = time.Unix(0, accessed)
	}
	return d.setDirTimes(key, atime, like.ModTime())
}

// setTimes sets the times of a file. A zero atime means now, because libfuse 2 ignores a request that sets
// only the modification time.
func setTimes(dir *dirfd.Dir, name string, atime, mtime time.Time) error {
	if !fitsNanoseconds(mtime) {
		return setLinkTime(dir, name, mtime)
	}
	if atime.IsZero() {
		atime = time.Now()
	}
	return dir.Chtimes(name, atime, mtime)
}
