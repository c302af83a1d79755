//go:build linux || darwin

package dirfd

import (
	"errors"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// The methods in this file are like those of os.Root with the same names.

// Mkdir creates a subdirectory.
func (d *Dir) Mkdir(name string, perm fs.FileMode) error {
	return d.call("mkdirat", name, func(fd int, name string) error { return unix.Mkdirat(fd, name, uint32(perm.Perm())) })
}

// Remove removes a file or an empty directory.
func (d *Dir) Remove(name string) error {
	return d.call("removeat", name, func(fd int, name string) error {
		asFile := unix.Unlinkat(fd, name, 0)
		if asFile == nil {
			return nil
		}
		// Systems disagree on the error of unlinking a directory, but not on that of rmdir for a file.
		if asDir := unix.Unlinkat(fd, name, unix.AT_REMOVEDIR); !errors.Is(asDir, unix.ENOTDIR) {
			return asDir
		}
		return asFile
	})
}

// callWithTwo is like call, for an operation on two entries of the directory itself.
func (d *Dir) callWithTwo(op, oldname, newname string, use func(fd int) error) error {
	err := errNotName
	if isName(oldname) && isName(newname) {
		err = d.Control(use)
	}
	if err != nil {
		return &os.LinkError{Op: op, Old: oldname, New: newname, Err: err}
	}
	return nil
}

// Rename renames an entry, and replaces a file at newname.
func (d *Dir) Rename(oldname, newname string) error {
	return d.callWithTwo("renameat", oldname, newname, func(fd int) error { return unix.Renameat(fd, oldname, fd, newname) })
}

// Link creates newname as a hard link to oldname.
func (d *Dir) Link(oldname, newname string) error {
	return d.callWithTwo("linkat", oldname, newname, func(fd int) error { return unix.Linkat(fd, oldname, fd, newname, 0) })
}

// Symlink creates name as a symbolic link to target.
func (d *Dir) Symlink(target, name string) error {
	return d.call("symlinkat", name, func(fd int, name string) error { return unix.Symlinkat(target, fd, name) })
}

// Readlink returns the target of a symbolic link.
func (d *Dir) Readlink(name string) (string, error) {
	for size := 256; ; size *= 2 {
		target, n := make([]byte, size), 0
		err := d.call("readlinkat", name, func(fd int, name string) (err error) {
			n, err = unix.Readlinkat(fd, name, target)
			return err
		})
		if err != nil {
			return "", err
		}
		if n < size {
			return string(target[:n]), nil
		}
	}
}

// Lchown changes the owner of an entry.
func (d *Dir) Lchown(name string, uid, gid int) error {
	return d.call("lchownat", name, func(fd int, name string) error {
		return unix.Fchownat(fd, name, uid, gid, unix.AT_SYMLINK_NOFOLLOW)
	})
}

// Chmod changes the mode of an entry, which must be readable. Older kernels can only do that by name if
// they may follow a link.
func (d *Dir) Chmod(name string, mode fs.FileMode) error {
	f, err := d.OpenFile(name, os.O_RDONLY|unix.O_NONBLOCK, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Chmod(mode)
}

// Chtimes sets the times of an entry. Neither may be zero.
func (d *Dir) Chtimes(name string, atime, mtime time.Time) error {
	return d.call("chtimesat", name, func(fd int, name string) error {
		accessed, errAccessed := unix.TimeToTimespec(atime)
		modified, errModified := unix.TimeToTimespec(mtime)
		if err := errors.Join(errAccessed, errModified); err != nil {
			return err
		}
		return unix.UtimesNanoAt(fd, name, []unix.Timespec{accessed, modified}, unix.AT_SYMLINK_NOFOLLOW)
	})
}
