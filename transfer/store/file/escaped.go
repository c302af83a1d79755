package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// escapeHint is the advice for a key that only names=escape can store.
const escapeHint = "to store such keys under escaped names, use the option names=escape, as in file:///DIR/?names=escape"

// escaped is a store with the option names=escape. It translates between its callers' keys and the
// paths of the disk, so it must override every method that takes or returns a key.
type escaped struct{ *disk }

// asDisk returns the disk of a store from this package, with or without names=escape.
func asDisk(s any) (d *disk, ok bool) {
	if e, ok := s.(escaped); ok {
		return e.disk, true
	}
	d, ok = s.(*disk)
	return d, ok
}

// PathOf implements escape.Store.
func (e escaped) PathOf(key string) string {
	path, _ := e.resolve("stat", key)
	return path
}

// resolve returns the path for a key. A file or directory that was created without the option, and
// whose name would now be escaped, keeps its name, so that turning the option on does not copy it again.
// If the escaped name exists as well, either entry may belong to another key, and resolve returns an
// error along with the escaped path.
func (e escaped) resolve(op, key string) (path string, conflict error) {
	path = escape.Path(key)
	if path == key || !e.hasRoot() {
		return path, nil
	}
	path = ""
	for segment, rest, more := "", key, true; more && rest != ""; {
		segment, rest, more = strings.Cut(rest, "/")
		name := escape.Segment(segment)
		if name != segment && e.hasUnescaped(path, segment) {
			if _, err := os.Lstat(e.native(path + name)); err != nil {
				name = segment
			} else {
				conflict = twinError(op, key, path+segment, path+name)
			}
		}
		path += name
		if more {
			path += "/"
		}
	}
	return path, conflict
}

func (e escaped) hasRoot() bool {
	_, err := e.handle()
	return err == nil
}

// twinError returns the error for a key whose name exists both unescaped and escaped.
func twinError(op, key, plain, encoded string) error {
	return &store.Error{Op: op, Key: key, Class: store.Permanent,
		Err: fmt.Errorf("%w: both %q and %q exist; rename or remove one of them", escape.ErrConflict, plain, encoded)}
}

// hasUnescaped reports whether the directory at prefix has an entry named segment that stands for
// that same segment.
func (d *disk) hasUnescaped(prefix, segment string) bool {
	if segment == "" || d.badName(segment) != "" || escape.Key(segment) != segment {
		return false
	}
	found, err := os.Lstat(d.native(prefix + segment))
	if err != nil || found.IsDir() && escape.IsEncoded(segment) { // some names are encoded only in directories
		return false
	}
	// FAT and SMB ignore trailing dots and spaces, so the entry may belong to another key.
	if short := strings.TrimRight(segment, ". "); short != segment {
		if other, err := os.Lstat(d.native(prefix + short)); err == nil && store.SameFile(found, other) {
			return false
		}
	}
	return true
}

func (e escaped) pathsOf(keys []string) []string {
	paths := make([]string, len(keys))
	for i, key := range keys {
		paths[i] = e.PathOf(key)
	}
	return paths
}

// keyError makes an error from the disk name a key instead of a path.
func keyError(err error) error {
	failure, ok := err.(*store.Error) //nolint:errorlint // replacing a wrapped error would drop its context
	if !ok {
		return err
	}
	named := *failure
	named.Key = escape.Key(failure.Key)
	if named.Hint == escapeHint {
		named.Hint = ""
	}
	return &named
}

// keyObject makes a result from the disk name a key instead of a path.
func keyObject(o store.Object, err error) (store.Object, error) {
	o.Key, o.Err = escape.Key(o.Key), keyError(o.Err)
	return o, keyError(err)
}

// List implements store.Source. The disk's lister orders and bounds the paths by their keys.
func (e escaped) List(opts store.ListOptions) store.Lister {
	if opts.Observer != nil {
		opts.Observer = escapedObserver{opts.Observer}
	}
	return escapedLister{e.disk.List(opts).(*lister)}
}

type escapedObserver struct{ store.ListObserver }

func (o escapedObserver) OmitEmptyDir(path string) { o.ListObserver.OmitEmptyDir(escape.Key(path)) }

func (o escapedObserver) EnterDir(path string, times store.DirTimes) {
	if dirs, ok := o.ListObserver.(store.DirObserver); ok {
		dirs.EnterDir(path, times)
	}
}

type escapedLister struct{ *lister }

func (l escapedLister) Next(ctx context.Context) ([]store.Object, error) {
	page, err := l.lister.Next(ctx)
	for i := range page {
		page[i], _ = keyObject(page[i], nil)
	}
	return page, keyError(err)
}

// Stat implements store.Source.
func (e escaped) Stat(ctx context.Context, key string) (store.Object, error) {
	path, err := e.resolve("stat", key)
	if err != nil {
		return store.Object{}, err
	}
	return keyObject(e.disk.Stat(ctx, path))
}

// Open implements store.Source.
func (e escaped) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	path, err := e.resolve("open", key)
	if err != nil {
		return nil, store.Object{}, err
	}
	body, o, err := e.disk.Open(ctx, path, opts)
	o, err = keyObject(o, err)
	return body, o, err
}

// Put implements store.Destination.
func (e escaped) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	path, err := e.resolve("put", key)
	if err != nil {
		return store.Object{}, err
	}
	return keyObject(e.disk.Put(ctx, path, body, opts))
}

// PutBundle implements store.BundleWriter.
func (e escaped) PutBundle(ctx context.Context, files []store.BundledFile) {
	paths := slices.Clone(files)
	for i := range paths {
		if f := &paths[i]; f.Err == nil {
			f.Key, f.Err = e.resolve("put", f.Key)
		}
	}
	e.disk.PutBundle(ctx, paths)
	for i := range files {
		files[i].Stored, files[i].Err = keyObject(paths[i].Stored, paths[i].Err)
	}
}

// CreateRanged implements store.RangeWriter.
func (e escaped) CreateRanged(ctx context.Context, key string, size int64, opts store.PutOptions) (store.Ranged, error) {
	path, err := e.resolve("put", key)
	if err != nil {
		return nil, err
	}
	r, err := e.disk.CreateRanged(ctx, path, size, opts)
	if err != nil {
		return nil, keyError(err)
	}
	return escapedRanged{r}, nil
}

type escapedRanged struct{ store.Ranged }

func (r escapedRanged) Commit(ctx context.Context) (store.Object, error) {
	return keyObject(r.Ranged.Commit(ctx))
}

// Delete implements store.Destination. It also removes the directories that held only the start of a
// long name, because no listing shows them.
func (e escaped) Delete(ctx context.Context, key string) error {
	path, err := e.resolve("delete", key)
	if err != nil {
		return err
	}
	if err := e.disk.Delete(ctx, path); err != nil {
		return keyError(err)
	}
	for dir := parentOf(path); continues(dir); dir = parentOf(dir) {
		if e.disk.Delete(ctx, dir) != nil {
			break // another name starts the same way
		}
	}
	return nil
}

// continues reports whether the directory at prefix holds the rest of a long name.
func continues(prefix string) bool {
	_, name := splitKey(strings.TrimSuffix(prefix, "/"))
	return strings.HasSuffix(prefix, "/") && escape.Continues(name)
}

// Flush implements store.Flusher.
func (e escaped) Flush(ctx context.Context, keys []string) error {
	paths := e.pathsOf(keys)
	for i := range paths { // Delete may have removed the directories of a long name
		for continues(parentOf(paths[i])) {
			if _, err := e.disk.Stat(ctx, parentOf(paths[i])); store.ClassOf(err) != store.NotFound {
				break
			}
			paths[i] = parentOf(paths[i])
		}
	}
	return keyError(e.disk.Flush(ctx, paths))
}

// RemoveTemp implements store.TempCleaner.
func (e escaped) RemoveTemp(ctx context.Context, task uint64, keys []string) error {
	return e.disk.RemoveTemp(ctx, task, e.pathsOf(keys))
}

// CheckKey implements store.KeyChecker.
func (e escaped) CheckKey(key string) error {
	if reason := e.badName(strings.TrimSuffix(escape.Path(key), "/")); reason != "" {
		return errors.New(reason)
	}
	_, err := e.resolve("put", key)
	return err
}

// Protected implements store.Protector.
func (e escaped) Protected(key string) error { return keyError(e.disk.Protected(e.PathOf(key))) }

// Doubt implements store.DeleteChecker.
func (e escaped) Doubt(ctx context.Context, key string, q store.DeleteQuery) (string, error) {
	reason, err := e.disk.Doubt(ctx, e.PathOf(key), q)
	return reason, keyError(err)
}

// IsListed implements store.NameChecker.
func (e escaped) IsListed(key string) (bool, error) {
	listed, err := e.disk.IsListed(e.PathOf(key))
	return listed, keyError(err)
}

// Unopenable implements store.NameChecker.
func (e escaped) Unopenable(key string) error { return keyError(e.disk.Unopenable(e.PathOf(key))) }

// IsFormerName implements store.NameChecker.
func (e escaped) IsFormerName(key string) bool { return e.disk.IsFormerName(e.PathOf(key)) }

// EmptySince implements store.EmptyFolderSource.
func (e escaped) EmptySince(ctx context.Context, key string) (time.Time, bool, error) {
	since, empty, err := e.disk.EmptySince(ctx, e.PathOf(key))
	return since, empty, keyError(err)
}

// HasHoles implements store.SparseSource.
func (e escaped) HasHoles(key string) bool { return e.disk.HasHoles(e.PathOf(key)) }

// Xattrs implements store.XattrStore.
func (e escaped) Xattrs(key string) (store.Xattrs, store.Object, error) {
	attrs, version, err := e.disk.Xattrs(e.PathOf(key))
	version, err = keyObject(version, err)
	return attrs, version, err
}

// SMBDescriptor implements store.ACLStore.
func (e escaped) SMBDescriptor(key string) (string, error) {
	text, err := e.disk.SMBDescriptor(e.PathOf(key))
	return text, keyError(err)
}

// StorableXattrs implements store.XattrStore.
func (e escaped) StorableXattrs(key string, want store.Xattrs) store.Xattrs {
	return e.disk.StorableXattrs(e.PathOf(key), want)
}

// RemoveFile implements store.FileRemover.
func (e escaped) RemoveFile(ctx context.Context, was *store.Object, confirm func() error) error {
	file := *was
	var err error
	if file.Key, err = e.resolve("delete", was.Key); err != nil {
		return err
	}
	return keyError(e.disk.RemoveFile(ctx, &file, confirm))
}

// RecoverFile implements store.FileRemover.
func (e escaped) RecoverFile(ctx context.Context, key string) error {
	return keyError(e.disk.RecoverFile(ctx, e.PathOf(key)))
}

// RemoveEmptyDir implements store.FileRemover.
func (e escaped) RemoveEmptyDir(ctx context.Context, key string) (bool, error) {
	gone, err := e.disk.RemoveEmptyDir(ctx, e.PathOf(key))
	return gone, keyError(err)
}

// SyncFile implements store.FileSyncer.
func (e escaped) SyncFile(ctx context.Context, key string) error {
	return keyError(e.disk.SyncFile(ctx, e.PathOf(key)))
}

// MayHaveWriter implements store.WriterFinder.
func (e escaped) MayHaveWriter(key string) bool { return e.disk.MayHaveWriter(e.PathOf(key)) }

// HasWriter implements store.FileRemover.
func (e escaped) HasWriter(key string) bool { return e.disk.HasWriter(e.PathOf(key)) }
