package file

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"syscall"

	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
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

// Stat describes the file.
func (f *rawFile) Stat() (info fs.FileInfo, err error) {
	err = f.call("stat", func(fd int) (err error) {
		info, err = dirfd.Fstat(fd, f.name)
		return err
	})
	return info, err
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
