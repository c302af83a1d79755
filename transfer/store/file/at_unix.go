//go:build linux || darwin

package file

import (
	"cmp"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The functions in this file call the system directly on a directory's descriptor. Package os would
// take several more calls per file, because it tries to register each one with the network poller.

// create creates and opens a file. It fails with fs.ErrExist if the name exists, even as a link.
func (f folder) create(name string, perm fs.FileMode) (*rawFile, error) {
	var created int
	err := f.Control(func(fd int) (err error) {
		created, err = unix.Openat(fd, name, unix.O_RDWR|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, uint32(perm))
		return err
	})
	if err != nil {
		return nil, &fs.PathError{Op: "openat", Path: name, Err: err}
	}
	return newRawFile(created, name), nil
}

// renameNew atomically renames oldname to newname, and fails with EEXIST if newname exists.
// supported is false if the file system does not offer this operation.
func (f folder) renameNew(oldname, newname string) (supported bool, err error) {
	err = f.Control(func(fd int) error { return renameNoReplace(fd, oldname, fd, newname) })
	if errnoIn(err, unix.EINVAL, unix.ENOSYS, unix.ENOTSUP) {
		return false, nil
	}
	return true, err
}

// leadsStraightTo is like leadsTo for the prefix of a directory below f, but also requires that no
// part of the path is a symbolic link.
func (f folder) leadsStraightTo(prefix string, info fs.FileInfo) bool {
	var now unix.Stat_t
	err := f.Control(func(fd int) (err error) {
		now, err = statStraight(fd, prefix)
		return err
	})
	return err == nil && isInode(&now, info)
}

// straightLevels is the number of levels that statStraight checks from one descriptor. Each lookup repeats
// the levels before it, so the cost of a deep path would otherwise grow with the square of its length.
const straightLevels = 16

// statStraight describes the directory at a prefix below dir. It fails unless every part is a directory.
func statStraight(dir int, prefix string) (now unix.Stat_t, err error) {
	levels := 0
	for i := range len(prefix) {
		if prefix[i] != '/' {
			continue
		}
		if now, err = inodeAt(dir, prefix[:i]); err != nil {
			return now, err
		}
		if now.Mode&unix.S_IFMT != unix.S_IFDIR {
			return now, errNotDir
		}
		levels++
		if levels == straightLevels && i+1 < len(prefix) {
			below, err := unix.Openat(dir, prefix[:i], openPathOnly|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
			if err != nil {
				return now, err
			}
			defer func() { _ = unix.Close(below) }() // Closing a directory loses nothing.
			return statStraight(below, prefix[i+1:])
		}
	}
	return now, nil
}

// rightsAt returns the size, the times and the rights of the entry at a path below the open root. It fails for a
// symbolic link, unless the location has links=follow.
func (d *disk) rightsAt(path string) (store.Object, error) {
	held := d.held()
	if held == nil {
		return store.Object{}, fs.ErrClosed
	}
	flags := unix.AT_SYMLINK_NOFOLLOW
	if d.options.links == linksFollow {
		flags = 0
	}
	var s unix.Stat_t
	path = "./" + path
	if err := held.dir.Control(func(fd int) error { return unix.Fstatat(fd, path, &s, flags) }); err != nil {
		return store.Object{}, err
	}
	r := store.Rights{Mode: fs.FileMode(s.Mode).Perm(), UID: s.Uid, GID: s.Gid, Known: true}
	switch s.Mode & unix.S_IFMT {
	case unix.S_IFLNK:
		return store.Object{}, errLink
	case unix.S_IFDIR:
		r.Mode |= fs.ModeDir
	}
	if s.Mode&unix.S_ISGID != 0 {
		r.Mode |= fs.ModeSetgid
	}
	return store.Object{
		Size: s.Size, ModTime: time.Unix(s.Mtim.Unix()).UTC(), Written: time.Unix(s.Ctim.Unix()).UTC(), Rights: r,
		Identity: int64(s.Ino), //nolint:gosec // as in a listing
	}, nil
}

// touchDir sets the times of an open directory, including its ctime, to the file system's present time.
func touchDir(dir *os.File) error { return unix.UtimesNanoAt(int(dir.Fd()), ".", nil, 0) }

// syncFlags are the flags with which a file is opened in order to sync it.
const syncFlags = os.O_RDONLY | unix.O_NONBLOCK

// removeDir removes an empty directory. Unlike Remove, it never removes a file that has taken the name.
func (f folder) removeDir(name string) error {
	return f.Control(func(fd int) error { return unix.Unlinkat(fd, name, unix.AT_REMOVEDIR) })
}

// renameInto renames an entry to newname in the directory to, and fails with EEXIST if that exists.
func (f folder) renameInto(name string, to folder, newname string) error {
	return f.Control(func(oldfd int) error {
		return to.Control(func(newfd int) error {
			err := renameNoReplace(oldfd, name, newfd, newname)
			if !errnoIn(err, unix.EINVAL, unix.ENOSYS, unix.ENOTSUP) {
				return err
			}
			if _, err := to.Lstat(newname); !isMissing(err) {
				return cmp.Or(err, error(unix.EEXIST))
			}
			return unix.Renameat(oldfd, name, newfd, newname)
		})
	})
}
