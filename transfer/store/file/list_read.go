package file

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// dirReader reads and sorts the names in one directory, for the walk or ahead of it.
type dirReader struct {
	*lister
	sortLimit int // the memory for sorting, in bytes
	// whenLarge is called before each further call once there are maxNames entries. An error ends the read.
	// It may be nil.
	whenLarge func() error

	acquired bool // the reader counts as a call in flight
}

// newReader returns a reader for the walk itself.
func (l *lister) newReader() *dirReader { return &dirReader{lister: l, sortLimit: l.d.sortLimit} }

func (r *dirReader) acquire(ctx context.Context) error {
	if r.acquired {
		return nil
	}
	err := r.d.calls.acquire(ctx)
	r.acquired = err == nil
	return err
}

func (r *dirReader) release() {
	if r.acquired {
		r.acquired = false
		r.d.calls.release()
	}
}

// open opens and reads the directory of f. The argument parent is the handle of f.parent.
func (r *dirReader) open(ctx context.Context, parent *dirfd.Dir, f *frame) (err error) {
	if err := checkListed(f.prefix); err != nil {
		return err
	}
	// This check catches a protected directory that was created after the guard's last snapshot.
	if err := r.d.guard.Covers(filepath.Join(r.d.path, filepath.FromSlash(f.prefix))); err != nil {
		return err
	}
	if err := r.acquire(ctx); err != nil {
		return err
	}
	defer r.release()
	name := f.prefix[len(f.parent.prefix) : len(f.prefix)-1]
	if err := r.skip(parent, f, name); err != nil {
		return err
	}
	began := time.Now()
	if r.d.options.links == linksFollow {
		f.dir.Dir, err = r.d.openLinked(f.prefix)
	} else {
		f.dir.Dir, f.info, err = r.d.descend(parent, name)
	}
	if err != nil {
		return err
	}
	f.dir.owned = true
	f.pathTime += time.Since(began)
	if err := r.read(ctx, f); err != nil {
		f.close()
		return err
	}
	if f.moved = r.moved(f.info); f.moved.Before(f.parent.moved) {
		f.moved = f.parent.moved
	}
	if r.mayBeRetargeted() {
		if info, err := parent.Lstat(name); err != nil || isLink(info) {
			f.moved = time.Now().UTC()
		}
	}
	return nil
}

// read reads and sorts the names in an open directory, omitting those outside the listing's bounds.
func (r *dirReader) read(ctx context.Context, f *frame) (err error) {
	if err := r.acquire(ctx); err != nil {
		return err
	}
	defer r.release()
	r.reads.Add(1)
	if f.info == nil {
		if f.info, err = f.dir.Lstat("."); err != nil {
			return err
		}
	}
	var file *os.File
	_, paceErr := r.call(ctx, func() { file, err = openNames(f.dir.Dir) })
	if file != nil {
		defer file.Close()
	}
	if err = errors.Join(paceErr, err); err != nil {
		return err
	}
	if r.fresh {
		r.d.forgetListing(file)
	}
	s := sorting.New(r.sortLimit)
	defer s.Discard()
	marks, subdirs := r.d.guard.StateFiles(), 0
	for ended := false; !ended; {
		var entries []fs.DirEntry
		entries, err = r.nextEntries(ctx, f, file)
		if ended = errors.Is(err, io.EOF); err != nil && !ended {
			return err
		}
		for _, e := range entries {
			if slices.Contains(marks, e.Name()) && r.d.guard.IsState(r.d.native(f.prefix)) {
				return store.ErrOwnState
			}
			if r.d.recoverListed(f.dir, e.Name()) {
				f.info, f.total, f.sample = nil, 0, nameSample{}
				return r.read(ctx, f) // The file's own name may or may not be among the rest.
			}
			f.total++
			if e.IsDir() {
				subdirs++
			}
			f.sample.offer(f.total, e)
			if r.d.options.emptyDirs && !f.hasContent {
				f.hasContent = !r.leavesOut(f, e)
			}
			if err := r.collect(f, e, s); err != nil {
				return err
			}
		}
	}
	if f.total == 0 {
		if err := r.d.checkSameRoot(); err != nil {
			return err
		}
	}
	r.shape.add(f.depth, f.total-subdirs, subdirs)
	f.sorted, err = newNames(ctx, s)
	return err
}

// nextEntries reads the next entries of the directory f from file. It returns io.EOF at the end.
func (r *dirReader) nextEntries(ctx context.Context, f *frame, file *os.File) ([]fs.DirEntry, error) {
	if err := r.interrupted(ctx); err != nil {
		return nil, err
	}
	if f.total >= maxNames && r.whenLarge != nil {
		if err := r.whenLarge(); err != nil {
			return nil, err
		}
	}
	if err := r.acquire(ctx); err != nil {
		return nil, err
	}
	began := time.Now()
	entries, err := file.ReadDir(maxNames)
	f.pathTime += time.Since(began)
	return entries, err
}

// collect adds an entry to the sorter if the listing may need it.
func (l *lister) collect(f *frame, e fs.DirEntry, s *sorting.Sorter) error {
	if l.d.options.escape {
		return l.collectEscaped(f, "", e, s)
	}
	name := l.listedName(f, e.Name(), e)
	if name == "" || !l.needs(f.prefix+name, strings.HasSuffix(name, "/")) {
		return nil
	}
	return s.Add(name, nil)
}

// listedName returns the name of the entry e with "/" appended if the walk descends into it, or "" if
// the entry is one of this job's temporary files.
func (l *lister) listedName(f *frame, name string, e fs.DirEntry) string {
	if e.IsDir() || e.Type()&fs.ModeSymlink != 0 && l.descends(f, name) {
		return name + "/"
	}
	if task, ours := l.d.tempTask(name); ours && l.d.role == store.RoleDestination {
		l.reportTemp(f, name, task)
		return ""
	}
	return name
}

// reportTemp passes a task's temporary file to store.ListOptions.OnTemp, unless it is gone by now.
func (l *lister) reportTemp(f *frame, name string, task uint64) {
	if l.onTemp == nil {
		return
	}
	if info, err := f.dir.Lstat(name); err == nil {
		l.onTemp(l.keyOf(f.prefix)+name, task, changeTime(info))
	}
}

// descends reports whether the walk should follow a symbolic link, which it does if links=follow
// and the target is a directory that would not cause a loop.
func (l *lister) descends(f *frame, name string) bool {
	if l.d.options.links != linksFollow {
		return false
	}
	target, err := os.Stat(l.d.native(f.prefix + name))
	return err == nil && target.IsDir() && !f.within(target)
}
