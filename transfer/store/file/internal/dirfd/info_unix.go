//go:build linux || darwin

package dirfd

import (
	"io/fs"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// fileInfo implements fs.FileInfo.
type fileInfo struct {
	name string
	sys  unix.Stat_t
}

// Fstat describes an open file, which has the given name.
func Fstat(fd int, name string) (fs.FileInfo, error) {
	info := &fileInfo{name: name}
	if err := unix.Fstat(fd, &info.sys); err != nil {
		return nil, err
	}
	return info, nil
}

func (i *fileInfo) Name() string       { return i.name }
func (i *fileInfo) Size() int64        { return i.sys.Size }
func (i *fileInfo) ModTime() time.Time { return time.Unix(i.sys.Mtim.Unix()) }
func (i *fileInfo) IsDir() bool        { return i.sys.Mode&unix.S_IFMT == unix.S_IFDIR }

// Sys returns a *syscall.Stat_t, as package os does. Both packages declare the system's struct stat.
func (i *fileInfo) Sys() any { return (*syscall.Stat_t)(unsafe.Pointer(&i.sys)) } //nolint:gosec // see above

func (i *fileInfo) Mode() fs.FileMode {
	mode := fs.FileMode(i.sys.Mode).Perm()
	switch i.sys.Mode & unix.S_IFMT {
	case unix.S_IFDIR:
		mode |= fs.ModeDir
	case unix.S_IFLNK:
		mode |= fs.ModeSymlink
	case unix.S_IFIFO:
		mode |= fs.ModeNamedPipe
	case unix.S_IFSOCK:
		mode |= fs.ModeSocket
	case unix.S_IFCHR:
		mode |= fs.ModeDevice | fs.ModeCharDevice
	case unix.S_IFBLK:
		mode |= fs.ModeDevice
	}
	if i.sys.Mode&unix.S_ISUID != 0 {
		mode |= fs.ModeSetuid
	}
	if i.sys.Mode&unix.S_ISGID != 0 {
		mode |= fs.ModeSetgid
	}
	if i.sys.Mode&unix.S_ISVTX != 0 {
		mode |= fs.ModeSticky
	}
	return mode
}
