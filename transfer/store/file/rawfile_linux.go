package file

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

// rawFile is a file that has just been created. The calls that every small file needs use its
// descriptor directly, which saves the system call, the finalizer and the locking of an os.File. It
// is not safe for concurrent use.
type rawFile struct {
	fd      int
	name    string
	wrapped *os.File // owns fd once osFile has been called
}

func newRawFile(fd int, name string) *rawFile { return &rawFile{fd: fd, name: name} }

// osFile returns the same open file as an os.File.
func (f *rawFile) osFile() *os.File {
	if f.wrapped == nil {
		f.wrapped = os.NewFile(uintptr(f.fd), f.name)
	}
	return f.wrapped
}

// Fd returns the file's descriptor.
func (f *rawFile) Fd() uintptr { return uintptr(f.fd) }

// Sync makes the file durable.
func (f *rawFile) Sync() error { return f.call("sync", syscall.Fsync) }

// Chmod sets the file's permissions.
func (f *rawFile) Chmod(perm fs.FileMode) error {
	return f.call("chmod", func(fd int) error { return syscall.Fchmod(fd, uint32(perm.Perm())) })
}

// Write implements io.Writer.
func (f *rawFile) Write(p []byte) (written int, err error) {
	for written < len(p) && err == nil {
		err = f.call("write", func(fd int) error {
			n, err := syscall.Write(fd, p[written:])
			if n == 0 && err == nil {
				return io.ErrShortWrite
			}
			written += max(n, 0)
			return err
		})
	}
	return written, err
}

// Stat describes the file. The result works with sameInode, but not with os.SameFile.
func (f *rawFile) Stat() (fs.FileInfo, error) {
	info := &regularInfo{name: f.name}
	if err := f.call("stat", func(fd int) error { return syscall.Fstat(fd, &info.sys) }); err != nil {
		return nil, err
	}
	return info, nil
}

// Close closes the file. It never retries, because Linux frees the descriptor even after an error.
func (f *rawFile) Close() error {
	fd := f.fd
	f.fd = -1
	if f.wrapped != nil {
		return f.wrapped.Close()
	}
	if err := syscall.Close(fd); err != nil {
		return &fs.PathError{Op: "close", Path: f.name, Err: err}
	}
	return nil
}

// call makes a system call, and repeats it if a signal interrupts it.
func (f *rawFile) call(op string, do func(fd int) error) error {
	for {
		err := do(f.fd)
		if err == nil {
			return nil
		}
		if !errors.Is(err, syscall.EINTR) {
			return &fs.PathError{Op: op, Path: f.name, Err: err}
		}
	}
}

// regularInfo is the fs.FileInfo of a regular file.
type regularInfo struct {
	name string
	sys  syscall.Stat_t
}

func (i *regularInfo) Name() string       { return i.name }
func (i *regularInfo) Size() int64        { return i.sys.Size }
func (i *regularInfo) Mode() fs.FileMode  { return fs.FileMode(i.sys.Mode).Perm() }
func (i *regularInfo) ModTime() time.Time { return time.Unix(i.sys.Mtim.Unix()) }
func (i *regularInfo) IsDir() bool        { return false }
func (i *regularInfo) Sys() any           { return &i.sys }

// sameInode is like os.SameFile, but also accepts the result of rawFile.Stat.
func sameInode(a, b fs.FileInfo) bool {
	x, y := a.Sys().(*syscall.Stat_t), b.Sys().(*syscall.Stat_t)
	return x.Dev == y.Dev && x.Ino == y.Ino
}
