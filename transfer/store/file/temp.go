package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// tempFile is a temporary file or link in the same directory as its target. It must be finished
// with commit, publish or discard.
type tempFile struct {
	d         *disk
	op, key   string
	dir       folder
	base      string           // the target's name
	name      string           // the temporary name; "" once it has been renamed or removed
	f         *rawFile         // nil for links, and once closed
	source    store.FileRights // the rights that the file gets
	early     bool             // the result of setsPermissionsEarly
	info      fs.FileInfo      // describes the complete file; set by setAttrs
	discarded bool
}

// createTemp creates an empty temporary file for key, along with any missing parent directories.
// If replaces is false, the file must be committed with the Absent condition.
func (d *disk) createTemp(key string, opts *store.PutOptions, replaces bool) (*tempFile, error) {
	return d.createTempFile(key, opts, replaces, false)
}

// createTempFile is like createTemp. The argument early is the result of setsPermissionsEarly.
func (d *disk) createTempFile(key string, opts *store.PutOptions, replaces, early bool) (*tempFile, error) {
	var source store.FileRights
	t, err := d.newTemp("put", key, opts.Task, func(dir folder, name string) (f *rawFile, err error) {
		f, source, err = d.createFile(dir, name, key, opts.Source, replaces, early)
		return f, err
	})
	if err == nil {
		t.source, t.early = source, early
	}
	return t, err
}

// newTemp calls create with an unused temporary name. It retries, because a crashed owner of the
// task may have left a file with that name, and another process may remove the directory after it
// was opened.
func (d *disk) newTemp(op, key string, task uint64, create func(dir folder, name string) (*rawFile, error)) (*tempFile, error) {
	prefix, base := splitKey(key)
	var err error
	for range createAttempts {
		var dir folder
		if dir, err = d.makeFolder(op, key, prefix); isMissing(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		name := d.tempName(task)
		var f *rawFile
		if f, err = create(dir, name); err == nil {
			return &tempFile{d: d, op: op, key: key, dir: dir, base: base, name: name, f: f}, nil
		}
		dir.close()
		if isMissing(err) || errors.Is(err, syscall.ESTALE) {
			// A file server may give a new directory the inode number of the one that was cached.
			d.recent.forget()
		}
		if !isMissing(err) && !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	if isMissing(err) {
		return nil, newError(store.Transient, op, key, "the directory keeps being removed while the file is being created")
	}
	return nil, classify(op, key, err)
}

// commit sets the file's attributes, syncs it and renames it to its target.
func (t *tempFile) commit(ctx context.Context, opts store.PutOptions) (store.Object, error) {
	if err := contextError(ctx, t.op, t.key); err != nil {
		return store.Object{}, err
	}
	if err := t.finish(&opts); err != nil {
		return store.Object{}, classify(t.op, t.key, err)
	}
	if err := t.publish(ctx, opts); err != nil {
		return store.Object{}, err
	}
	return t.published(), nil
}

// published describes the file after it has been renamed.
func (t *tempFile) published() store.Object {
	o := store.Object{Key: t.key, Size: t.info.Size(), ModTime: t.info.ModTime().UTC(), Written: t.publishedAt(t.info)}
	o.Accessed = accessedOf(t.info)
	return o
}

// publishedAt returns the ctime that publish gave to the file described by before. Later passes use
// it to recognize the file as the one that was written, and it takes a stat because a rename changes
// the ctime. If the file has already been modified or replaced, publishedAt returns the old ctime.
func (t *tempFile) publishedAt(before fs.FileInfo) time.Time {
	now, err := t.dir.Lstat(t.base)
	if err != nil || !isUnmodified(before, now) {
		return changeTime(before)
	}
	return t.d.changeTimeAt(t.dir.Dir, t.base, now)
}

// isUnmodified reports whether now describes the same file as before, with the same size and
// modification time.
func isUnmodified(before, now fs.FileInfo) bool {
	return store.SameFile(before, now) && now.Size() == before.Size() && now.ModTime().Equal(before.ModTime())
}

// finish sets the file's attributes, then syncs and closes it.
func (t *tempFile) finish(opts *store.PutOptions) error {
	if err := t.setAttrs(opts); err != nil {
		return err
	}
	if err := t.sync(opts.Waiter); err != nil {
		return err
	}
	return t.close()
}

// setAttrs sets the file's owner, permissions and modification time, and then fills in t.info.
func (t *tempFile) setAttrs(opts *store.PutOptions) (err error) {
	if owner := opts.Owner; owner != nil {
		if err := t.f.osFile().Chown(owner.UID, owner.GID); err != nil && !t.hasOwner(*owner) {
			return err
		}
	}
	if t.source.Known && !opts.Source.Known && !t.early { // The source may have been closed during a long copy.
		if now, _ := t.d.permissions(t.key); now.Known {
			t.source = now
		}
	}
	mayHavePerm := t.early && isPublic(t.source)
	if !mayHavePerm {
		err = t.setAccess(opts.Xattrs)
	} else if opts.Xattrs != nil { // This only removes what the file has inherited.
		_, err = xattr.Of(t.f.osFile()).Apply(opts.Xattrs)
	}
	if err != nil {
		return err
	}
	if !opts.ModTime.IsZero() {
		if err := t.setTime(opts.AccessTime, opts.ModTime); err != nil && !refusesTimes(err) {
			return err
		}
	}
	t.info, err = t.f.Stat()
	if err == nil && mayHavePerm {
		return t.correctAccess()
	}
	return err
}

// sync makes the file durable. The waiter may be nil.
func (t *tempFile) sync(waiter store.FlushWaiter) error {
	if waiter == nil {
		return t.d.syncs.Sync(t.f, t.info, nil)
	}
	return t.d.syncs.Sync(t.f, t.info, func() {
		t.d.sharesFlushes.Store(true)
		waiter.AwaitsFlush()
	})
}

// close closes the file. An error must fail the write, because some file systems report write errors
// only then.
func (t *tempFile) close() error {
	f := t.f
	t.f = nil
	return f.Close()
}

// publish renames the temporary file to its target, subject to opts.Condition.
func (t *tempFile) publish(ctx context.Context, opts store.PutOptions) error {
	if opts.BeforeCommit != nil {
		if err := opts.BeforeCommit(); err != nil {
			return fmt.Errorf("%s %q: %w", t.op, t.key, err)
		}
	}
	if err := contextError(ctx, t.op, t.key); err != nil {
		return err
	}
	// With the Absent condition no file can be overwritten, so the check is not needed.
	if !opts.Condition.Absent {
		if err := t.d.guardReplaced(t.dir.Dir, t.key, t.base); err != nil {
			return err
		}
	}
	err := t.rename(func() error {
		if opts.Condition.Absent {
			return t.renameNew()
		}
		return t.dir.Rename(t.name, t.base)
	})
	if err == nil {
		t.name = ""
		return nil
	}
	if isMissing(err) {
		return newError(store.Transient, t.op, t.key, "the temporary file was removed before it could be renamed")
	}
	if info, statErr := t.dir.Lstat(t.base); statErr == nil && info.IsDir() {
		return newError(store.Permanent, t.op, t.key, fmt.Sprintf("%q is a directory at the destination, so the file %q cannot be created",
			t.key+"/", t.key))
	}
	return classify(t.op, t.key, err)
}

// renameNew renames the file only if the target does not exist, using a single system call if one
// is available.
func (t *tempFile) renameNew() error {
	if supported, err := t.dir.renameNew(t.name, t.base); supported {
		return err
	}
	return t.linkNew()
}

// linkNew is the fallback for renameNew, and uses a hard link. If the file system has no hard
// links, it checks for the target and then renames, which is not atomic.
func (t *tempFile) linkNew() error {
	err := t.dir.Link(t.name, t.base)
	if err == nil {
		return t.dir.Remove(t.name)
	}
	if errors.Is(err, fs.ErrExist) {
		return err
	}
	if _, err := t.dir.Lstat(t.base); !isMissing(err) {
		if err == nil {
			err = fs.ErrExist
		}
		return err
	}
	return t.dir.Rename(t.name, t.base)
}

// discard closes the temporary file and removes it, unless it has been renamed.
func (t *tempFile) discard() {
	if t.discarded {
		return
	}
	t.discarded = true
	if t.f != nil {
		_ = t.f.Close() // the content is being discarded
	}
	if t.name != "" {
		// Ignore the error, because the one that caused the discard matters more. RemoveTemp cleans
		// up any leftover.
		_ = t.dir.Remove(t.name)
	}
	t.dir.close()
}

var _ store.TempSweeper = (*disk)(nil)

// SweepTemp implements store.TempSweeper. It walks the whole tree without following links, because
// nothing is ever written through them.
func (d *disk) SweepTemp(ctx context.Context) error {
	const op = "remove temporary files"
	if d.role == store.RoleSource {
		return newError(store.Permanent, op, "", "the store was opened as a source and is read-only")
	}
	root, err := d.pathRoot()
	if isMissing(err) {
		return nil
	}
	if err != nil {
		return classify(op, "", err)
	}
	var errs []error
	err = fs.WalkDir(root.FS(), ".", func(path string, e fs.DirEntry, err error) error {
		switch {
		case ctx.Err() != nil:
			return contextError(ctx, op, path)
		case err != nil: // skip an unreadable directory and continue
			if !isMissing(err) {
				errs = append(errs, classify(op, path, err))
			}
			return nil
		case e.IsDir():
			return nil
		}
		if !d.isOwnTemp(path) {
			return nil
		}
		if err := d.removeAt(path); !isMissing(err) {
			errs = append(errs, classify(op, path, err))
		}
		return nil
	})
	return errors.Join(append(errs, err)...)
}

// removeAt removes the file at a path below the root.
func (d *disk) removeAt(path string) error {
	prefix, name := splitKey(path)
	dir, err := d.openFolder(prefix)
	if err != nil {
		return err
	}
	defer dir.close()
	return dir.Remove(name)
}

// isOwnTemp reports whether path names a temporary file or a probe of this job.
func (d *disk) isOwnTemp(path string) bool {
	folder, name := splitKey(path)
	_, isTaskFile := d.tempTask(name)
	isProbe := strings.HasPrefix(name, store.ProbePrefix(d.nonce, folder))
	return isTaskFile || isProbe
}
