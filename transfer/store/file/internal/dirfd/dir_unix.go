//go:build linux || darwin

package dirfd

import (
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// dirFlags open a directory, and fail for anything else without blocking.
const dirFlags = unix.O_RDONLY | unix.O_DIRECTORY | unix.O_CLOEXEC

// Dir is an open directory. It is safe for concurrent use, and Close does not wait for calls in flight.
// A name may be ".", or a path below the directory. No method follows a symbolic link at any level.
type Dir struct {
	fd   int
	path string // for errors
	// users is the number of calls in flight, plus 1 until Close. At 0 the descriptor is closed.
	users   atomic.Int32
	closed  atomic.Bool
	cleanup runtime.Cleanup
}

func newDir(fd int, path string) *Dir {
	d := &Dir{fd: fd, path: path}
	d.users.Store(1)
	d.cleanup = runtime.AddCleanup(d, func(fd int) { _ = unix.Close(fd) }, fd) // Closing a directory loses nothing.
	return d
}

// FromRoot opens the directory of root again. The caller must still close root.
func FromRoot(root *os.Root) (*Dir, error) {
	f, err := root.Open(".")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	fd, err := unix.FcntlInt(f.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, &fs.PathError{Op: "dup", Path: root.Name(), Err: err}
	}
	return newDir(fd, root.Name()), nil
}

// Close releases the descriptor as soon as no call uses it.
func (d *Dir) Close() error {
	if !d.closed.Swap(true) {
		d.release()
	}
	return nil
}

func (d *Dir) acquire() bool {
	for !d.closed.Load() {
		if n := d.users.Load(); n > 0 && d.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

func (d *Dir) release() {
	if d.users.Add(-1) == 0 {
		d.cleanup.Stop()
		_ = unix.Close(d.fd) // Closing a directory loses nothing.
	}
}

// Control calls use with the descriptor, and repeats the call if a signal interrupts it.
func (d *Dir) Control(use func(fd int) error) error {
	if !d.acquire() {
		return fs.ErrClosed
	}
	defer d.release()
	for {
		if err := use(d.fd); !errors.Is(err, unix.EINTR) {
			return err
		}
	}
}

// errNotName is the error for a name that would lead out of the directory, or is a path where none is allowed.
var errNotName = errors.New("not the name of a directory entry")

func isName(name string) bool { return name != ".." && !strings.Contains(name, "/") }

// call is like Control, for the operation op on the entry at path. The arguments of use are the entry's
// directory and its name.
func (d *Dir) call(op, path string, use func(fd int, name string) error) error {
	if name, rest, isBelow := strings.Cut(path, "/"); isBelow {
		child, _, err := d.OpenDir(name)
		if err != nil {
			return err
		}
		defer func() { _ = child.Close() }() // Closing a directory loses nothing.
		return child.call(op, rest, use)
	}
	err := errNotName
	if isName(path) {
		err = d.Control(func(fd int) error { return use(fd, path) })
	}
	if err != nil {
		return &fs.PathError{Op: op, Path: path, Err: err}
	}
	return nil
}

func (d *Dir) open(name string, flags int, perm fs.FileMode) (opened int, err error) {
	err = d.call("openat", name, func(fd int, name string) (err error) {
		opened, err = unix.Openat(fd, name, flags|unix.O_NOFOLLOW|unix.O_CLOEXEC, uint32(perm.Perm()))
		return err
	})
	return opened, err
}

func (d *Dir) pathOf(name string) string {
	if name == "." {
		return d.path
	}
	return d.path + "/" + name
}

// OpenDir opens and describes a subdirectory. The error is ErrLink or ErrNotDir for another kind of entry.
func (d *Dir) OpenDir(name string) (*Dir, fs.FileInfo, error) {
	fd, err := d.open(name, dirFlags, 0)
	if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.ELOOP) {
		return nil, nil, d.whyNoDir(name)
	}
	if err != nil {
		return nil, nil, err
	}
	child, info := newDir(fd, d.pathOf(name)), &fileInfo{name: name}
	if err := child.call("fstat", ".", func(fd int, _ string) error { return unix.Fstat(fd, &info.sys) }); err != nil {
		return nil, nil, errors.Join(err, child.Close())
	}
	return child, info, nil
}

// whyNoDir returns the error for an entry that was no directory a moment ago.
func (d *Dir) whyNoDir(name string) error {
	info, err := d.Lstat(name)
	switch {
	case err != nil:
		return err
	case info.Mode()&fs.ModeSymlink != 0:
		return ErrLink
	}
	return ErrNotDir
}

// OpenSelf opens the directory as a file, with its own position and its own record of write errors.
func (d *Dir) OpenSelf() (*os.File, error) { return d.OpenFile(".", dirFlags, 0) }

// OpenFile is like os.OpenFile, but fails with ELOOP for a symbolic link.
func (d *Dir) OpenFile(name string, flag int, perm fs.FileMode) (*os.File, error) {
	fd, err := d.open(name, flag, perm)
	if err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), d.pathOf(name)), nil
}

// Lstat describes an entry.
func (d *Dir) Lstat(name string) (fs.FileInfo, error) {
	info := new(fileInfo)
	err := d.call("statat", name, func(fd int, name string) error {
		info.name = name
		return unix.Fstatat(fd, name, &info.sys, unix.AT_SYMLINK_NOFOLLOW)
	})
	if err != nil {
		return nil, err
	}
	return info, nil
}
