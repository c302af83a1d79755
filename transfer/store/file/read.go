package file

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"syscall"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// readAhead is the size in bytes above which the kernel is advised that a read is sequential.
const readAhead = 1 << 20

// openAttempts is the maximum number of attempts to open a file that keeps being replaced.
const openAttempts = 3

// Open reads a range of a regular file. Files have no ETag, so it always fails if opts.IfMatch is
// set.
func (d *disk) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	if err := contextError(ctx, "open", key); err != nil {
		return nil, store.Object{}, err
	}
	if opts.IfMatch != "" {
		return nil, store.Object{}, newError(store.Precondition, "open", key, "files have no ETag to match")
	}
	dir, name, err := d.find("open", key)
	if err != nil {
		return nil, store.Object{}, err
	}
	defer dir.close()
	f, info, err := d.openFile(dir, key, name)
	switch {
	case isAbsent(err), errors.Is(err, errIsDir):
		return nil, store.Object{}, notFound("open", key)
	case err != nil:
		return nil, store.Object{}, classify("open", key, err)
	}
	body, err := d.section(ctx, f, key, info.Size(), opts)
	if err != nil {
		_ = f.Close() // nothing was written, so the error does not matter
		return nil, store.Object{}, err
	}
	o, _, err := describeFile(key, info)
	o.Meta = &store.Metadata{}
	o.Features |= store.FeatureXattrs.If(d.role == store.RoleSource && hasXattrs(f))
	return body, o, err
}

// openFile opens a regular file and verifies that it is the same file that Lstat found, rather than
// a link or pipe that has replaced it.
func (d *disk) openFile(dir folder, key, name string) (*os.File, fs.FileInfo, error) {
	for range openAttempts {
		before, err := d.statBeforeOpen(dir, key, name)
		if err != nil {
			return nil, nil, err
		}
		f, err := d.openNamed(dir.Dir, key, name, before)
		if errors.Is(err, syscall.ELOOP) { // A link has replaced it.
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		after, err := f.Stat()
		if err == nil && d.options.links == linksFollow {
			err = d.guardOpen(f, d.native(key))
		}
		if err == nil && d.role == store.RoleSource && d.guard.MayBeOwn(path.Base(key), after.Size()) {
			err = d.guard.CheckFile(d.native(key), after.Size(), f)
		}
		if err == nil && store.SameFile(before, after) {
			return f, after, nil
		}
		_ = f.Close() // nothing was written, so the error does not matter
		if err != nil {
			return nil, nil, err
		}
	}
	return nil, nil, newError(store.Transient, "open", key, "the file keeps being replaced while it is being opened")
}

// openNamed opens the file for key, which is name in dir. It does not block if the file has been
// replaced by a pipe. info describes the file, and may be nil.
func (d *disk) openNamed(dir *dirfd.Dir, key, name string, info fs.FileInfo) (*os.File, error) {
	open := func(flag int) (*os.File, error) {
		if d.options.links == linksFollow {
			return os.OpenFile(d.native(key), os.O_RDONLY|openNonblock|flag, 0)
		}
		return dir.OpenFile(name, os.O_RDONLY|openNonblock|flag, 0)
	}
	return openToRead(d, info, open, (*os.File).Fd)
}

// openToRead combines openKeepingAtime and openUndelegated.
func openToRead[T any](d *disk, info fs.FileInfo, open func(flag int) (T, error), descriptor func(T) uintptr) (T, error) {
	return openKeepingAtime(info, func(noAtime int) (T, error) {
		return openUndelegated(d, func(direct int) (T, error) { return open(noAtime | direct) }, descriptor)
	})
}

func (d *disk) statBeforeOpen(dir folder, key, name string) (fs.FileInfo, error) {
	info, err := dir.Lstat(name)
	if err != nil {
		return nil, err
	}
	o, info, err := d.describeUnread(dir.Dir, key, name, info)
	switch {
	case err != nil:
		return nil, err
	case o.Kind == store.KindSymlink:
		return nil, newError(store.Permanent, "open", key, "a symbolic link has no content")
	case o.Kind != store.KindObject:
		return nil, &store.Error{Op: "open", Key: key, Class: store.Permanent, Err: store.NoObject(o.Reason)}
	}
	return info, nil
}

// section returns a reader for the requested range of f.
func (d *disk) section(ctx context.Context, f *os.File, key string, size int64, opts store.OpenOptions) (io.ReadCloser, error) {
	if opts.Offset < 0 || opts.Offset > size {
		return nil, newError(store.Changed, "open", key, "the range starts beyond the end of the file")
	}
	if opts.Offset > 0 {
		if _, err := f.Seek(opts.Offset, io.SeekStart); err != nil {
			return nil, classify("open", key, err)
		}
	}
	length := opts.Length
	if length < 0 || length > size-opts.Offset {
		length = size - opts.Offset
	}
	if length > readAhead {
		adviseSequential(f, opts.Offset, length)
	}
	r := &reader{ctx: ctx, f: f, key: key, left: opts.Length}
	if opts.Length < 0 {
		r.left = -1
	}
	return r, nil
}

// reader reads a limited number of bytes from a file. It reads to the end of the file if the limit,
// left, is negative. It fails once ctx is done.
type reader struct {
	ctx  context.Context
	f    *os.File
	key  string
	left int64
}

func (r *reader) Read(p []byte) (int, error) {
	if err := contextError(r.ctx, "read", r.key); err != nil {
		return 0, err
	}
	if r.left == 0 {
		return 0, io.EOF
	}
	if r.left > 0 && int64(len(p)) > r.left {
		p = p[:r.left]
	}
	n, err := r.f.Read(p)
	if r.left > 0 {
		r.left -= int64(n)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		err = classify("read", r.key, err)
	}
	return n, err
}

func (r *reader) Close() error { return classify("close", r.key, r.f.Close()) }
