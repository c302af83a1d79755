package file

import (
	"errors"

	"golang.org/x/sys/unix"
)

// hasWriter reports whether a process on this machine has a file open or mapped for writing. The
// kernel denies a read lease in that case (fcntl(2), "Leases"). It grants leases only to root and
// to the file's owner, so known is false for other users.
func (f folder) hasWriter(name string) (open, known bool) {
	err := f.Control(func(dir int) error {
		fd, err := unix.Openat(dir, name, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		defer func() { _ = unix.Close(fd) }() // also ends the lease
		var fs unix.Statfs_t
		if err := unix.Fstatfs(fd, &fs); err != nil {
			return err
		}
		switch uint32(fs.Type) { //nolint:gosec // the type is a 32-bit number
		case unix.NFS_SUPER_MAGIC, unix.CIFS_SUPER_MAGIC, unix.SMB2_SUPER_MAGIC:
			return errors.ErrUnsupported // These deny a lease whenever the server has not delegated the file.
		}
		_, err = unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_RDLCK) //nolint:gosec // fd is not negative
		return err
	})
	open = errors.Is(err, unix.EAGAIN)
	return open, open || err == nil
}
