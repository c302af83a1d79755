package file

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// openFrames is the maximum number of directories that a listing keeps open. Directories further up
// are closed, and reopened when the walk returns to them.
const openFrames = 64

// lister walks the tree depth first. It appends "/" to directory names before sorting, which
// produces the full keys in byte order.
type lister struct {
	d        *disk
	from, to string
	since    time.Time          // see store.ListOptions
	steps    *atomic.Int64      // see store.ListOptions
	observer store.ListObserver // may be nil
	fresh    bool               // see store.ListOptions
	page     int
	ended    atomic.Bool // Close was called
	ahead    *prefetcher // nil if only the walk reads directories

	mu    sync.Mutex
	begun bool
	err   error // the error that ended the listing
	stack []*frame
	found []statResult // the results for the latest run of files; reused for the next
	reads atomic.Int64
}

// frame is one directory on the path from the root to the current position, or one that was read
// ahead.
type frame struct {
	parent *frame // nil for the root
	prefix string // "" or ending in "/"
	dir    folder // the open directory; its Root is nil while the frame is parked
	info   fs.FileInfo
	total  int          // the number of entries, including those that the listing omits
	sorted *sortedNames // the names that follow those in names; nil if there are none
	names  []string     // the next names, in order; those of subdirectories end in "/"

	subdirs []*subdir    // the subdirectories among names; guarded by prefetcher.mu
	stats   []statResult // the results for all files among names if they were read ahead, or nil
	readAt  time.Time    // when reading ahead ended
	// moved is when this directory or an ancestor was moved into place. It is zero unless that
	// happened at or after lister.since.
	moved time.Time
}

// List starts a listing. It reads each directory once, in walk order, and does not read subtrees
// that sort entirely before From or after To.
func (d *disk) List(opts store.ListOptions) store.Lister {
	page := opts.Page
	if page <= 0 || page > pageSize {
		page = pageSize
	}
	l := &lister{d: d, from: opts.From, to: opts.To, page: page, since: opts.Since, observer: opts.Observer, steps: opts.Steps}
	l.fresh = opts.Fresh
	// Other listings look for a few keys, or feed copies, which are slower than any walk. A recovery
	// renames files, which must not happen ahead of the walk.
	if (opts.Whole || opts.Page == 0) && opts.First == 0 && !d.recovers.Load() {
		l.ahead = &prefetcher{l: l}
	}
	return l
}

// DirectoriesRead returns the number of directories that the listing has read so far.
func (l *lister) DirectoriesRead() int { return int(l.reads.Load()) }

// Next returns the next page.
func (l *lister) Next(ctx context.Context) ([]store.Object, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended.Load() {
		l.release()
		return nil, classify("list", "", fs.ErrClosed)
	}
	if l.err != nil {
		return nil, l.err
	}
	page, err := l.fill(ctx)
	if err == nil && len(page) == 0 {
		err = io.EOF
	}
	if err != nil {
		l.err = err
		l.release()
	}
	if len(page) > 0 {
		return page, nil
	}
	return nil, l.err
}

// Close ends the listing.
func (l *lister) Close() error {
	l.ended.Store(true) // makes a concurrent Next return early
	l.mu.Lock()
	defer l.mu.Unlock()
	l.release()
	return nil
}

func (l *lister) release() {
	l.ahead.close()
	for _, f := range l.stack {
		f.close()
	}
	l.stack, l.found = nil, nil
}

func (f *frame) close() {
	f.park()
	if f.sorted != nil {
		f.sorted.close()
		f.sorted = nil
	}
}

// maxNames is the maximum length of frame.names.
const maxNames = 1024

// loadNames refills f.names once it is half empty, so that the next subdirectories are known before
// the walk reaches them.
func (l *lister) loadNames(f *frame) error {
	known := len(f.names)
	if f.sorted == nil || known > maxNames/2 {
		return nil
	}
	f.names = slices.Grow(f.names, min(f.total, maxNames-known))
	for f.sorted != nil && len(f.names) < maxNames {
		name, ok, err := f.sorted.next()
		if err != nil {
			return err
		}
		if ok {
			f.names = append(f.names, name)
		} else {
			f.sorted.close()
			f.sorted = nil
		}
	}
	l.ahead.add(f, f.names[known:])
	return nil
}

func isDirName(name string) bool { return strings.HasSuffix(name, "/") }

// park closes the directory handle. unpark reopens it.
func (f *frame) park() {
	if f.dir.Root != nil {
		f.dir.close()
		f.dir = folder{}
	}
}

// fill collects one page. On error, it also returns the objects collected so far.
func (l *lister) fill(ctx context.Context) (page []store.Object, err error) {
	if !l.begun {
		l.begun = true
		if page, err = l.begin(ctx); err != nil {
			return page, err
		}
	}
	for len(page) < l.page && len(l.stack) > 0 {
		if err := l.interrupted(ctx); err != nil {
			return page, err
		}
		top := l.stack[len(l.stack)-1]
		ok, err := l.prepare(top)
		if err != nil {
			return page, classify("list", top.prefix, err)
		}
		if !ok {
			l.pop()
			continue
		}
		if name := top.names[0]; isDirName(name) {
			top.names = top.names[1:]
			var found []store.Object
			found, err = l.enter(ctx, top, name)
			page = append(page, found...)
		} else {
			page, err = l.appendFiles(page, top)
		}
		if err != nil {
			return page, err
		}
	}
	return page, nil
}

// interrupted is called between two steps of the walk, and returns an error if it must end.
func (l *lister) interrupted(ctx context.Context) error {
	if l.steps != nil {
		l.steps.Add(1)
	}
	if l.ended.Load() {
		return classify("list", "", fs.ErrClosed)
	}
	return contextError(ctx, "list", "")
}

// prepare readies f for listing its next name. It returns false if there is none.
func (l *lister) prepare(f *frame) (bool, error) {
	if f.stats != nil && f.isStale() {
		f.stats = nil
	}
	if len(f.names) == 0 && f.sorted == nil {
		return false, nil
	}
	if f.stats != nil && !isDirName(f.names[0]) {
		return true, nil
	}
	if exists, err := l.unpark(f); !exists {
		return false, err
	}
	err := l.loadNames(f)
	return len(f.names) > 0, err
}

// unpark reopens the directory if it was parked. It returns false if the directory no longer
// exists.
func (l *lister) unpark(f *frame) (bool, error) {
	if f.dir.Root != nil {
		return true, nil
	}
	dir, err := l.d.openFolder(f.prefix)
	if isAbsent(err) || errors.Is(err, errLink) {
		return false, nil
	}
	f.dir = dir
	return err == nil, err
}

// begin reads the root directory.
func (l *lister) begin(ctx context.Context) ([]store.Object, error) {
	if one := l.d.single; one != nil {
		return l.listSingleFile(one)
	}
	root, err := l.d.handle()
	if isMissing(err) && l.d.role == store.RoleDestination {
		return nil, nil // the first write will create it
	}
	if err != nil {
		return nil, l.d.rootError("list", err)
	}
	f := &frame{dir: folder{Root: root}}
	if err := l.read(ctx, f, math.MaxInt); err != nil {
		return nil, classifyRoot("list", l.d.path, err)
	}
	f.moved = l.moved(f.info)
	l.push(f)
	return nil, nil
}

// listSingleFile lists a location that is a single file.
func (l *lister) listSingleFile(one *singleFile) ([]store.Object, error) {
	if one.key < l.from || l.to != "" && one.key >= l.to {
		return nil, nil
	}
	o, err := l.d.stat("list", one.key)
	if err != nil {
		return nil, err
	}
	o.Meta = nil
	return []store.Object{o}, nil
}

// enter descends into a directory, and returns its marker if one should be listed.
func (l *lister) enter(ctx context.Context, parent *frame, name string) ([]store.Object, error) {
	var err error
	f := l.ahead.take(parent)
	if f == nil {
		f = &frame{parent: parent, prefix: parent.prefix + name}
		err = l.open(ctx, parent.dir.Root, f, math.MaxInt)
	}
	switch {
	case err == nil:
	case errors.Is(err, errLink) && runtime.GOOS == "windows":
		// A directory entry need not reveal that it is a mounted folder. Those of Wine do not.
		return l.skippedDir(f.prefix, store.ReasonSymlink), nil
	case isAbsent(err) || errors.Is(err, errLink) && l.d.options.links != linksFollow:
		return nil, nil // deleted or replaced in the meantime
	case errors.Is(err, store.ErrOwnState):
		return l.skippedDir(f.prefix, store.WhyLeftOut(err)), nil
	default:
		return l.unreadable(f.prefix, err)
	}
	var found []store.Object
	if l.wants(f.prefix) && (l.d.role == store.RoleDestination || l.d.options.emptyDirs && f.total == 0) {
		found = append(found, directoryObject(f.prefix, f.info))
	} else if f.total == 0 && l.observer != nil && l.wants(f.prefix) {
		l.observer.OmitEmptyDir(f.prefix)
	}
	l.push(f)
	return found, nil
}

// open opens and reads the directory of f. The argument parent is the handle of f.parent, and limit
// is passed to read.
func (l *lister) open(ctx context.Context, parent *os.Root, f *frame, limit int) (err error) {
	if err := checkListed(f.prefix); err != nil {
		return err
	}
	// This check catches a protected directory that was created after the guard's last snapshot.
	if err := l.d.guard.Covers(filepath.Join(l.d.path, filepath.FromSlash(f.prefix))); err != nil {
		return err
	}
	name := f.prefix[len(f.parent.prefix) : len(f.prefix)-1]
	if l.d.options.links == linksFollow {
		f.dir.Root, err = l.d.openLinked(f.prefix)
	} else {
		f.dir.Root, f.info, err = l.d.descendInfo(parent, name)
	}
	if err != nil {
		return err
	}
	f.dir.owned = true
	if err := l.read(ctx, f, limit); err != nil {
		f.close()
		return err
	}
	if f.moved = l.moved(f.info); f.moved.Before(f.parent.moved) {
		f.moved = f.parent.moved
	}
	if l.mayBeRetargeted() {
		if info, err := parent.Lstat(name); err != nil || isLink(info) {
			f.moved = time.Now().UTC()
		}
	}
	return nil
}

// skippedDir returns the listing entries for a directory that is not entered. A source lists it as
// skipped, with the reason, and a destination omits it.
func (l *lister) skippedDir(prefix, reason string) []store.Object {
	if l.d.role == store.RoleDestination || !l.wants(prefix) {
		return nil
	}
	return []store.Object{{Key: prefix, Kind: store.KindSkipped, Reason: reason}}
}

// unreadable converts a directory's error into a listing entry, so that the listing continues and
// the directory is counted as failed. At a destination the entry keeps KindDir, so that the
// directory's contents are not treated as destination-only objects. A transient error fails the
// listing the first few times; see entryFailures.
func (l *lister) unreadable(key string, err error) ([]store.Object, error) {
	err = classify("list", key, err)
	if !l.d.failures.owns(key, err) {
		return nil, err
	}
	if !l.wants(key) {
		return nil, nil
	}
	o := store.Object{Key: key, Kind: store.KindSkipped, Reason: "unreadable directory", Err: err}
	if l.d.role == store.RoleDestination {
		o.Kind = store.KindDir
	}
	return []store.Object{o}, nil
}

// push makes f the directory being listed.
func (l *lister) push(f *frame) {
	l.stack = append(l.stack, f)
	if i := len(l.stack) - 1 - openFrames; i > 0 {
		l.stack[i].park()
	}
	l.ahead.moveTo(f)
}

// pop leaves the directory being listed.
func (l *lister) pop() {
	f := l.stack[len(l.stack)-1]
	l.stack = l.stack[:len(l.stack)-1]
	l.ahead.leave(f)
	f.close()
}

// errTooLarge means that a directory has more entries than its reader accepts.
var errTooLarge = errors.New("the directory has too many entries")

// read reads and sorts a directory's names, omitting those outside the listing's bounds. It fails if
// there are more than limit entries.
func (l *lister) read(ctx context.Context, f *frame, limit int) (err error) {
	l.reads.Add(1)
	if f.info == nil {
		if f.info, err = f.dir.Lstat("."); err != nil {
			return err
		}
	}
	file, err := openNames(f.dir.Root)
	if err != nil {
		return err
	}
	defer file.Close()
	s := sorting.New(l.d.sortLimit)
	defer s.Discard()
	marks := l.d.guard.StateFiles()
	for {
		if err := l.interrupted(ctx); err != nil {
			return err
		}
		entries, err := file.ReadDir(1024)
		for _, e := range entries {
			if slices.Contains(marks, e.Name()) && l.d.guard.IsState(l.d.native(f.prefix)) {
				return store.ErrOwnState
			}
			if l.d.recoverListed(f.dir, e.Name()) {
				f.info, f.total = nil, 0
				return l.read(ctx, f, limit) // The file's own name may or may not be among the rest.
			}
			f.total++
			if f.total > limit {
				return errTooLarge
			}
			if err := l.collect(f, e, s); err != nil {
				return err
			}
		}
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
	}
	f.sorted, err = newNames(ctx, s)
	return err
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
	if _, ours := l.d.tempTask(name); ours && l.d.role == store.RoleDestination {
		return ""
	}
	return name
}

// needs reports whether a key, or for a directory any key below it, is inside the listing's bounds.
func (l *lister) needs(key string, dir bool) bool {
	return (l.to == "" || key < l.to) && (key >= l.from || dir && strings.HasPrefix(l.from, key))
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

// within reports whether dir is f or one of its ancestors, comparing device and inode numbers.
func (f *frame) within(dir fs.FileInfo) bool {
	for ; f != nil; f = f.parent {
		if os.SameFile(f.info, dir) {
			return true
		}
	}
	return false
}

// wants reports whether the key for a path is inside the listing's bounds.
func (l *lister) wants(path string) bool { return l.needs(l.keyOf(path), false) }

// appendFiles appends the objects for consecutive names to page, until the page is full or the next
// name is a directory.
func (l *lister) appendFiles(page []store.Object, f *frame) ([]store.Object, error) {
	n := 0
	for n < min(l.page-len(page), len(f.names)) && !isDirName(f.names[n]) {
		n++
	}
	run := f.names[:n]
	f.names = f.names[n:]
	var found []statResult
	if f.stats != nil {
		found, f.stats = f.stats[:n], f.stats[n:]
	} else {
		l.found = slices.Grow(l.found[:0], n)[:n]
		found = l.found
		l.describeAll(f, run, found)
	}
	if len(page)+n > max(cap(page), l.page/8) { // The page will probably be filled.
		page = slices.Grow(page, l.page-len(page))
	}
	for i := range found {
		r := &found[i]
		if r.unreadable != nil {
			*r = l.unreadableFile(f.prefix+run[i], r.unreadable)
		}
		if r.err != nil {
			return page, r.err
		}
		if !r.gone {
			page = append(page, r.object)
		}
	}
	return page, nil
}

// statResult is the result of calling stat on one directory entry.
type statResult struct {
	object     store.Object
	gone       bool
	unreadable error // the entry's error, which has yet to be passed to unreadableFile
	err        error // an error that ends the listing
}

// A batch of at least statRun files is spread over statWorkers goroutines, because each stat takes
// a round trip on a network file system.
const (
	statWorkers = 8
	statRun     = 64
)

func (l *lister) describeAll(f *frame, run []string, found []statResult) {
	if len(run) < statRun {
		for i, name := range run {
			found[i] = l.describe(f, name)
		}
		return
	}
	var next atomic.Int64
	var workers sync.WaitGroup
	for range statWorkers {
		workers.Go(func() {
			for {
				end := int(next.Add(16))
				for i := end - 16; i < min(end, len(run)); i++ {
					if err := store.CatchPanic(func() error { found[i] = l.describe(f, run[i]); return nil }); err != nil {
						found[i].err = err
					}
				}
				if end >= len(run) {
					return
				}
			}
		})
	}
	workers.Wait()
}

// describe stats an entry that the walk does not descend into.
func (l *lister) describe(f *frame, name string) statResult {
	key := f.prefix + name
	if listed, ok := strings.CutSuffix(name, conflictSuffix); ok {
		return conflictEntry(f, listed)
	}
	if err := checkListed(key); err != nil {
		return statResult{unreadable: err}
	}
	var o store.Object
	at, fresh, err := l.d.lstat(f.dir, name, l.fresh) // the entry itself; info may describe a link's target
	info := at
	if err == nil {
		o, info, err = l.d.describe(f.dir.Root, key, name, at)
		o.Fresh = fresh
	}
	switch {
	case isAbsent(err) || errors.Is(err, errIsDir) && !f.within(info):
		return statResult{gone: true}
	case errors.Is(err, errIsDir):
		return statResult{object: skippedObject(key, info, store.ReasonLinkLoop)}
	case err == nil && store.IsLeftAlone(o.Reason) && l.d.role == store.RoleDestination:
		return statResult{gone: true}
	}
	if err == nil {
		moved := f.moved
		if l.mayBeRetargeted() && isLink(at) {
			moved = time.Now().UTC()
		}
		if o.Written.Before(moved) {
			o.Written, o.OwnWritten = moved, o.Written
		}
		return statResult{object: o}
	}
	return statResult{unreadable: err}
}

// unreadableFile is the equivalent of unreadable for an entry that is not a directory.
func (l *lister) unreadableFile(key string, err error) statResult {
	if err = classify("list", key, err); !l.d.failures.owns(key, err) {
		return statResult{err: err}
	}
	return statResult{object: store.Object{Key: key, Kind: store.KindSkipped, Reason: "unreadable", Err: err}}
}

// skippedObject returns an entry that is listed with a reason but never copied.
func skippedObject(key string, info fs.FileInfo, reason string) store.Object {
	return store.Object{Key: key, Kind: store.KindSkipped, ModTime: info.ModTime().UTC(), Reason: reason}
}

// directoryObject returns the marker for a directory.
func directoryObject(key string, info fs.FileInfo) store.Object {
	return store.Object{Key: key, Kind: store.KindDir, ModTime: info.ModTime().UTC(), Written: changeTime(info)}
}

// moved returns the time at which a directory was moved into place, or the zero time if that was
// before l.since. It infers a move from a ctime that is later than the mtime. A move does not
// change the times of the files inside the directory.
func (l *lister) moved(info fs.FileInfo) (at time.Time) {
	if at = changeTime(info); l.since.IsZero() || at.Before(l.since) || !at.After(info.ModTime()) {
		return time.Time{}
	}
	return at
}

// mayBeRetargeted reports whether a link may resolve to a different file than it did at l.since.
// The link, or any link or directory in its target path, may have changed without affecting the
// target's times. Files reached through a link are therefore reported as just written.
func (l *lister) mayBeRetargeted() bool { return !l.since.IsZero() && l.d.options.links == linksFollow }
