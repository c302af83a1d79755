package finish

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/xattr"
)

// finishDir gives a destination directory the attributes of the source directory with the same key,
// if there is one and the job selects it. None of the changes affects another directory, so the
// order of the calls does not matter.
func (t *Task) finishDir(ctx context.Context, key string) error {
	if !t.selectsDir(key) {
		return nil
	}
	return t.attempt(ctx, key, "directory attributes", func() error {
		from, err := openFresh(t.from, key)
		if err != nil {
			return ignoreUnreadable(err)
		}
		defer from.Close()
		to, err := openFresh(t.to, key)
		if err != nil {
			return err
		}
		defer to.Close()
		if protected, err := t.protectsDir(key, from, to); protected || err != nil {
			return err
		}
		return t.copyAttributes(key, from, to)
	})
}

// selectsDir reports whether the task sets the attributes of a directory.
func (t *Task) selectsDir(key string) bool {
	switch {
	case !t.DirTimes && !t.Xattrs:
		return false
	case key == "":
		return true
	}
	return !t.Filter.Reserves(key) && !t.Filter.SkipsDirectory(key[:len(key)-1])
}

// HasChanged reports whether a source directory has changed since the given time, and has attributes that the task
// would give to its copy. It writes nothing, and ignores a directory that it cannot read.
func (t *Task) HasChanged(src store.Source, dst store.Destination, key string, since time.Time) bool {
	sources, fromFiles := src.(store.FileSystem)
	copies, toFiles := dst.(store.FileSystem)
	if !fromFiles || !toFiles || !t.selectsDir(key) {
		return false
	}
	from, err := openFresh(sources, key)
	if err != nil {
		return false
	}
	defer from.Close()
	want, err := from.Stat()
	if err != nil || sources.DirChanged(want).Before(since) {
		return false
	}
	to, err := openFresh(copies, key)
	if err != nil {
		return false
	}
	defer to.Close()
	have, err := to.Stat()
	if err != nil {
		return false
	}
	if t.DirTimes && !want.ModTime().Equal(have.ModTime()) {
		return true
	}
	if t.Xattrs && xattr.SMBDiffers(src, dst, key) {
		return true
	}
	return t.rightsDiffer(sources, from, to, want, have)
}

// rightsDiffer reports whether copying the attributes of the directory from may change who can use the
// directory to. want and have describe the two, and files is the store of either.
func (t *Task) rightsDiffer(files store.FileSystem, from, to *os.File, want, have fs.FileInfo) bool {
	switch {
	case want.Mode() != have.Mode():
		return true
	case t.Owner && files.DirRights(want).Owner() != files.DirRights(have).Owner():
		return true
	}
	return t.Xattrs && !sameXattrs(from, to)
}

func sameXattrs(from, to *os.File) bool {
	want, wantErr := xattr.Of(from).Read()
	have, haveErr := xattr.Of(to).Read()
	return wantErr == nil && haveErr == nil && maps.Equal(want, have)
}

// openFresh opens a directory whose attributes then do not come from the cache of a network file system.
func openFresh(files store.FileSystem, key string) (*os.File, error) {
	dir, err := files.OpenDir(key)
	if tracker, ok := files.(store.ChangeTracker); ok && err == nil {
		tracker.RefreshDir(dir)
	}
	return dir, err
}

func (t *Task) copyAttributes(key string, from, to *os.File) error {
	want, err := from.Stat()
	if err != nil {
		return err
	}
	have, err := to.Stat()
	if err != nil || os.SameFile(want, have) { // never change the source, even through a bind mount
		return err
	}
	if have, err = t.copyAccess(key, from, to, want, have); err != nil {
		return err
	}
	if !t.DirTimes || have.ModTime().Equal(want.ModTime()) {
		return nil
	}
	return t.setTime(key, to, want)
}

func (t *Task) setTime(key string, dir *os.File, source fs.FileInfo) (err error) {
	want := source.ModTime()
	if to, ok := t.to.(store.DirTimesWriter); ok && t.AccessTimes {
		err = to.SetDirTimes(key, source)
	} else {
		err = t.to.SetDirTime(key, want)
	}
	if err != nil {
		return err
	}
	now, err := dir.Stat()
	if err == nil && want.Sub(now.ModTime()).Abs() > compare.CoarsestTime {
		t.lose(key, store.Loss{What: "mtime", Reason: "the file system did not store the date " + want.Format(time.DateOnly)})
	}
	return err
}

// causeOf returns the text of err without the path, which the record's key already gives.
func causeOf(err error) string {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err
	}
	return err.Error()
}
