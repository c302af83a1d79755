package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// createAttempts is the maximum number of attempts to create a temporary file if its name is taken
// or its directory disappears.
const createAttempts = 5

// writable returns an error if key may not be written, because the store is a source or the key is
// invalid, protected or reserved. Otherwise it unlocks the key's directory; see UnlockDirs.
func (d *disk) writable(ctx context.Context, op, key string, dir bool) error {
	if d.role == store.RoleSource {
		return newError(store.Permanent, op, key, "the store was opened as a source and is read-only")
	}
	if err := d.checkKey(op, key, dir); err != nil {
		return err
	}
	if !dir && d.guard.LeadsThrough(d.absolute(key)) {
		return classify(op, key, store.ErrOwnState)
	}
	_, name := splitKey(strings.TrimSuffix(key, "/"))
	if _, ours := d.tempTask(name); ours {
		return newError(store.Permanent, op, key, "the name is reserved for this job's temporary files")
	}
	d.unlockParent(key)
	return contextError(ctx, op, key)
}

// Put writes a file, symbolic link or directory. The directory entry is durable only after Flush.
// The only supported condition is Absent: if the file exists, Put leaves it unchanged and returns
// an error of class Precondition.
func (d *disk) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if err := d.writable(ctx, "put", key, opts.Kind == store.KindDir); err != nil {
		return store.Object{}, err
	}
	isOversized, end := d.beginWrite(body.Size)
	defer end()
	o, err := d.put(ctx, key, body, opts)
	return o, d.blameQuota(key, isOversized, err)
}

func (d *disk) put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	switch opts.Kind {
	case store.KindObject:
		return d.putFile(ctx, key, body, opts)
	case store.KindDir:
		return d.putDir(ctx, key, opts)
	case store.KindSymlink:
		return d.putLink(ctx, key, opts)
	}
	return store.Object{}, newError(store.Permanent, "put", key, "this kind of object cannot be written")
}

func (d *disk) putFile(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	t, err := d.createTempFile(key, &opts, !opts.Condition.Absent, setsPermissionsEarly(body.Bytes, &opts))
	if err != nil {
		return store.Object{}, err
	}
	defer t.discard()
	// Let the other ready files be created first, while that code is in the processor's caches.
	runtime.Gosched()
	if err := d.fillFile(ctx, t.f, key, body, opts.Source); err != nil {
		return store.Object{}, err
	}
	return t.commit(ctx, opts)
}

// putDir creates a directory if it does not exist yet.
func (d *disk) putDir(ctx context.Context, key string, opts store.PutOptions) (store.Object, error) {
	if opts.BeforeCommit != nil {
		if err := opts.BeforeCommit(); err != nil {
			return store.Object{}, fmt.Errorf("put %q: %w", key, err)
		}
	}
	if err := contextError(ctx, "put", key); err != nil {
		return store.Object{}, err
	}
	dir, err := d.makeFolder("put", key, key)
	if err != nil {
		return store.Object{}, err
	}
	defer dir.close()
	if err := d.setDirXattrs(key, opts.Xattrs); err != nil {
		return store.Object{}, err
	}
	if !opts.ModTime.IsZero() {
		if err := setTimes(dir.Dir, ".", opts.AccessTime, opts.ModTime); err != nil && !refusesTimes(err) {
			return store.Object{}, classify("put", key, err)
		}
	}
	info, err := dir.Lstat(".")
	if err != nil {
		return store.Object{}, classify("put", key, err)
	}
	return directoryObject(key, info), nil
}

// putLink creates a symbolic link. The link may point anywhere, because writes never follow links.
func (d *disk) putLink(ctx context.Context, key string, opts store.PutOptions) (store.Object, error) {
	if opts.Target == "" || strings.Contains(opts.Target, "\x00") {
		return store.Object{}, newError(store.Permanent, "put", key, "the target of the symbolic link is empty or contains a NUL byte")
	}
	t, err := d.newTemp("put", key, opts.Task, func(dir folder, name string) (*rawFile, error) {
		return nil, dir.Symlink(opts.Target, name)
	})
	if err != nil {
		return store.Object{}, err
	}
	defer t.discard()
	if !opts.Condition.Absent && t.leadsToReplaced() {
		return store.Object{}, newError(store.Permanent, "put", key,
			"the symbolic link leads to the file that it would replace; remove or exclude the link")
	}
	if opts.Owner != nil {
		if err := t.dir.Lchown(t.name, opts.Owner.UID, opts.Owner.GID); err != nil {
			return store.Object{}, classify("put", key, err)
		}
	}
	if err := t.setLinkXattrs(opts.Xattrs); err != nil {
		return store.Object{}, err
	}
	if !opts.ModTime.IsZero() {
		if err := setLinkTime(t.dir.Dir, t.name, opts.ModTime); err != nil && !refusesTimes(err) {
			return store.Object{}, classify("put", key, err)
		}
	}
	info, err := t.dir.Lstat(t.name)
	if err != nil {
		return store.Object{}, classify("put", key, err)
	}
	if err := t.publish(ctx, opts); err != nil {
		return store.Object{}, err
	}
	return store.Object{Key: key, Kind: store.KindSymlink, ModTime: info.ModTime().UTC(), Target: opts.Target, Written: t.publishedAt(info)}, nil
}

// fillFile writes body to an empty file. If the source is sparse, so is the copy.
func (d *disk) fillFile(ctx context.Context, f *rawFile, key string, body store.Body, source store.FileAttrs) error {
	holes := body.Size > holeSize && d.wantsHoles(key, source)
	if !holes && body.Size <= writebackSize {
		return d.copyBody(ctx, f, key, body)
	}
	content, err := newContentWriter(f.osFile(), body.Size, holes)
	if err != nil {
		err = classify("put", key, err)
		if holes || store.ClassOf(err) == store.Full {
			return err
		}
		// Some FUSE file systems can only append.
		return d.copyBody(ctx, f, key, body)
	}
	return d.copyBody(ctx, io.NewOffsetWriter(content, 0), key, body)
}

// copyBody writes body to f, and fails unless it has exactly body.Size bytes or its size is unknown.
func (d *disk) copyBody(ctx context.Context, f io.Writer, key string, body store.Body) error {
	switch {
	case body.Bytes != nil && int64(len(body.Bytes)) != body.Size:
		return wrongSize(key, fmt.Sprintf("length %d", len(body.Bytes)), body.Size)
	case body.Bytes != nil:
		return writeAll(ctx, f, key, body.Bytes)
	case body.Reader == nil && body.Size != 0:
		return wrongSize(key, "no content", body.Size)
	case body.Reader == nil:
		return nil
	case body.Size == store.UnknownSize:
		return d.copyToEnd(ctx, f, key, body.Reader)
	}
	return d.copyStream(ctx, f, key, body.Reader, body.Size)
}

// copyToEnd copies r to f until r ends.
func (d *disk) copyToEnd(ctx context.Context, f io.Writer, key string, r io.Reader) error {
	buf := d.buffers.Get().(*[]byte)
	defer d.buffers.Put(buf)
	for {
		n, readErr := r.Read(*buf)
		if readErr != nil && readErr != io.EOF {
			return readErr
		}
		if err := writeAll(ctx, f, key, (*buf)[:n]); err != nil || readErr == io.EOF {
			return err
		}
	}
}

// copyStream copies size bytes from r to f. It fills a whole buffer before each write, however
// small the reads are.
func (d *disk) copyStream(ctx context.Context, f io.Writer, key string, r io.Reader, size int64) error {
	buf := d.buffers.Get().(*[]byte)
	defer d.buffers.Put(buf)
	for left := size; left > 0; {
		chunk := (*buf)[:min(left, bufferSize)]
		n, err := io.ReadFull(r, chunk)
		left -= int64(n)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return wrongSize(key, fmt.Sprintf("length %d", size-left), size)
		case err != nil:
			return fmt.Errorf("read the content for %q: %w", key, err)
		}
		if err := writeAll(ctx, f, key, chunk); err != nil {
			return err
		}
	}
	n, err := io.ReadFull(r, (*buf)[:1])
	switch {
	case n > 0:
		return wrongSize(key, "extra data", size)
	case !errors.Is(err, io.EOF):
		return fmt.Errorf("read the content for %q: %w", key, err)
	}
	return nil
}

// writeAll writes p in chunks of bufferSize, so that canceling ctx interrupts a large write.
func writeAll(ctx context.Context, f io.Writer, key string, p []byte) error {
	for len(p) > 0 {
		if err := contextError(ctx, "put", key); err != nil {
			return err
		}
		n := min(len(p), bufferSize)
		if _, err := f.Write(p[:n]); err != nil {
			return classify("put", key, err)
		}
		p = p[n:]
	}
	return nil
}

func wrongSize(key, got string, want int64) error {
	return newError(store.Mismatch, "put", key, fmt.Sprintf("the body has %s, but its declared size is %d", got, want))
}

// Delete removes a file or link, or an empty directory if the key ends in "/".
func (d *disk) Delete(ctx context.Context, key string) error {
	marker := strings.HasSuffix(key, "/")
	if err := d.writable(ctx, "delete", key, marker); err != nil {
		return err
	}
	prefix, name := splitKey(strings.TrimSuffix(key, "/"))
	root, err := d.handle()
	if isMissing(err) {
		return nil
	}
	if err != nil {
		return classify("delete", key, err)
	}
	dir, err := d.walk(root, prefix, keepMissing)
	if isAbsent(err) {
		return nil
	}
	if err != nil {
		return classify("delete", key, err)
	}
	defer dir.close()
	info, err := dir.Lstat(name)
	if isMissing(err) || err == nil && info.IsDir() != marker {
		return nil
	}
	if err == nil {
		err = dir.Remove(name)
	}
	if isMissing(err) {
		return nil
	}
	return classify("delete", key, err)
}
