//go:build linux || darwin

package file

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// hasHardLinks reports whether a regular file has more than one name.
func hasHardLinks(info fs.FileInfo) bool {
	s, ok := info.Sys().(*syscall.Stat_t)
	return ok && s.Nlink > 1
}

// hasXattrs reports whether an open file has extended attributes that a user would miss in a copy.
// It makes one system call, and two more on an NFSv4 mount.
func hasXattrs(f *os.File) bool {
	raw, err := f.SyscallConn()
	if err != nil {
		return false
	}
	found := false
	err = raw.Control(func(fd uintptr) { found, _ = listsXattrs(int(fd)) })
	return found && err == nil
}

// xattrNames holds buffers that are large enough for all the ignored names together.
var xattrNames = sync.Pool{New: func() any { return new([512]byte) }}

// listsXattrs is like hasXattrs. known is false if the attributes could not be listed.
func listsXattrs(fd int) (found, known bool) {
	names := xattrNames.Get().(*[512]byte)
	defer xattrNames.Put(names)
	n, err := unix.Flistxattr(fd, names[:])
	if err != nil {
		found = errors.Is(err, unix.ERANGE)
		return found, found || errors.Is(err, errors.ErrUnsupported)
	}
	listsACL := false
	for name := range bytes.SplitSeq(names[:n], []byte{0}) {
		if string(name) == xattr.NFS4ACL {
			listsACL = true
		} else if len(name) > 0 && !xattr.IsLocal(string(name)) {
			return true, true
		}
	}
	return listsACL && xattr.HasNFS4ACL(fd), true
}
