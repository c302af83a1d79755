package file

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// openFrames is the maximum number of directories that a listing keeps open. Directories further up
// are closed, and reopened when the walk returns to them.
const openFrames = 64

// pageTime is how long a listing that reads ahead collects a page. A scan responds to the leader only
// between pages.
const pageTime = 250 * time.Millisecond

// lister walks the tree depth first. It appends "/" to directory names before sorting, which
// produces the full keys in byte order. The walk itself only orders names: a prefetcher reads the
// directories ahead of it, and a statBatch stats the files behind it.
type lister struct {
	d        *disk
	from, to string
	since    time.Time                                        // see store.ListOptions
	steps    *atomic.Int64                                    // see store.ListOptions
	observer store.ListObserver                               // may be nil
	onDir    func(store.Object)                               // may be nil
	onTemp   func(key string, task uint64, changed time.Time) // may be nil
	fresh    bool                                             // see store.ListOptions
	pruner   store.Pruner                                     // may be nil
	page     int
	began    time.Time
	remote   bool                        // the file system is not known to be local; set by begin
	pacer    atomic.Pointer[store.Pacer] // that of the latest call to Next; nil if there is none
	ended    atomic.Bool                 // Close was called
	ahead    *prefetcher                 // nil if only the walk reads directories
	// ownPages is the number of pages that Next reads itself before it starts pages. 0 means all.
	ownPages int
	pages    *pageQueue         // nil until pages are read in the background; used only by Next
	stop     context.CancelFunc // called by Close
	ctx      context.Context    // canceled when the listing or its store is closed
	reads    atomic.Int64
	shape    treeShape

	newEnd  atomic.Pointer[string] // the argument of SetEnd, until the walk has applied it
	unpaced atomic.Bool            // the pacer has failed, because its task has ended

	// turn guards the following fields. It is a channel of capacity 1, so that a wait for it can time out.
	turn  chan struct{}
	begun bool
	err   error  // the error that ended the listing
	end   string // like to, but lowered by SetEnd
	stack []*frame
	batch statBatch
	speed walkPace
}

// frame is one directory on the path from the root to the current position, or one that was read
// ahead.
type frame struct {
	parent *frame // nil for the root
	depth  int    // 0 for the root
	prefix string // "" or ending in "/"
	dir    folder // the open directory; its Dir is nil while the frame is parked
	info   fs.FileInfo
	total  int          // the number of entries, including those that the listing omits
	sorted *sortedNames // the names that follow those in names; nil if there are none
	names  []string     // the next names, in order; those of subdirectories end in "/"
	passed string       // the name before those in names; "" at first
	sample nameSample
	// hasContent is set if an entry may be copied, which creates the directory. Only empty_dirs=true needs it.
	hasContent bool
	// pathTime is how long it took to read this directory and its ancestors.
	pathTime time.Duration

	subdirs []*subdir // the subdirectories among names; guarded by prefetcher.mu
	// moved is when this directory or an ancestor was moved into place. It is zero unless that
	// happened at or after lister.since.
	moved time.Time
}

// child returns the frame of a subdirectory, which has yet to be opened. name ends in "/".
func (f *frame) child(name string) *frame {
	return &frame{parent: f, depth: f.depth + 1, prefix: f.prefix + name, pathTime: f.pathTime}
}

// take removes the next n names, and returns them.
func (f *frame) take(n int) []string {
	taken := f.names[:n]
	f.names, f.passed = f.names[n:], taken[n-1]
	return taken
}

// List starts a listing. It reads each directory once, in walk order, and does not read subtrees
// that sort entirely before From or after To.
func (d *disk) List(opts store.ListOptions) store.Lister {
	page := opts.Page
	if page <= 0 || page > pageSize {
		page = pageSize
	}
	l := &lister{
		d: d, from: opts.From, to: opts.To, end: opts.To, page: page, since: opts.Since, fresh: opts.Fresh,
		observer: opts.Observer, onDir: opts.OnDir, onTemp: opts.OnTemp, pruner: opts.Pruner, steps: opts.Steps,
		began: time.Now(), turn: make(chan struct{}, 1),
	}
	l.batch.l = l
	l.ctx, l.stop = context.WithCancel(d.life)
	// Other listings look for a few keys, or feed copies, which are slower than any walk. A recovery
	// renames files, which must not happen ahead of the walk.
	if (opts.Whole || opts.Page == 0) && opts.First == 0 && !d.recovers.Load() {
		l.ahead, l.ownPages = newPrefetcher(l), 1
		if !opts.Whole { // The caller may need only one page.
			l.ownPages = 2
		}
	}
	return l
}

// DirectoriesRead returns the number of directories that the listing has read so far.
func (l *lister) DirectoriesRead() int { return int(l.reads.Load()) }

// Next returns the next page. A listing that reads ahead soon does so with whole pages, in the background.
func (l *lister) Next(ctx context.Context) ([]store.Object, error) {
	if pacer := store.PacerOf(ctx); pacer != nil {
		l.pacer.Store(&pacer)
	}
	if l.pages != nil {
		if r, ok := l.pages.next(ctx); ok {
			return r.page, r.err
		}
	}
	page, err := l.readPage(ctx)
	switch {
	case l.ownPages > 1:
		l.ownPages--
	case l.ownPages == 1 && err == nil:
		l.pages = l.readPagesAhead()
	}
	return page, err
}

// readPage walks on until it has a page.
func (l *lister) readPage(ctx context.Context) ([]store.Object, error) {
	l.turn <- struct{}{}
	defer l.endTurn()
	if l.ended.Load() {
		l.release()
		return nil, classify("list", "", fs.ErrClosed)
	}
	if l.err != nil {
		return nil, l.err
	}
	page, err := l.fill(ctx)
	l.speed.endPage()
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
	l.stop()
	l.turn <- struct{}{}
	defer l.endTurn()
	l.release()
	return nil
}

func (l *lister) endTurn() { <-l.turn }

func (l *lister) release() {
	l.ahead.close()
	for _, f := range l.stack {
		f.close()
	}
	l.stack, l.batch.buffer = nil, nil
}

func (f *frame) close() {
	f.park()
	f.closeSorted()
}

func (f *frame) closeSorted() {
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
			f.closeSorted()
		}
	}
	l.ahead.add(f, f.names[known:])
	return nil
}

func isDirName(name string) bool { return strings.HasSuffix(name, "/") }

// park closes the directory handle. unpark reopens it.
func (f *frame) park() {
	if f.dir.Dir != nil {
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
	due := time.Now().Add(pageTime)
	for len(page) < l.page && len(l.stack) > 0 {
		walkErr := l.walk(ctx, l.page-len(page), due)
		page, err = l.batch.finish(page)
		if err = cmp.Or(err, walkErr); err != nil {
			return page, err
		}
		if len(page) > 0 && l.isOverdue(due) {
			break
		}
	}
	return page, nil
}

// isOverdue reports whether a page should be returned although it is not full.
func (l *lister) isOverdue(due time.Time) bool { return l.ahead != nil && time.Until(due) < 0 }

// walk adds up to n entries to the batch.
func (l *lister) walk(ctx context.Context, n int, due time.Time) error {
	for len(l.stack) > 0 && !l.batch.isFull(n) {
		if l.batch.entries > 0 && l.isOverdue(due) {
			return nil
		}
		if err := l.interrupted(ctx); err != nil {
			return err
		}
		l.applyEnd()
		top := l.stack[len(l.stack)-1]
		ok, err := l.prepare(top)
		switch {
		case err != nil:
			return classify("list", top.prefix, err)
		case !ok:
			l.pop()
		case isDirName(top.names[0]):
			found, err := l.enter(ctx, top, top.take(1)[0])
			if err != nil {
				return err
			}
			l.batch.addObjects(found)
			l.speed.addDir()
		default:
			files := top.take(top.filesNext(min(n-l.batch.entries, maxRun)))
			l.speed.addFiles(len(files))
			l.batch.addFiles(ctx, top, files)
		}
	}
	return nil
}

// filesNext returns the number of names, up to most, that come before the next directory.
func (f *frame) filesNext(most int) (n int) {
	for n < min(most, len(f.names)) && !isDirName(f.names[n]) {
		n++
	}
	return n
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
	if len(f.names) == 0 && f.sorted == nil {
		return false, nil
	}
	if exists, err := l.unpark(f); !exists {
		return false, err
	}
	err := l.loadNames(f)
	if l.end != l.to {
		l.dropBeyondEnd(f)
	}
	return len(f.names) > 0, err
}

// unpark reopens the directory if it was parked. It returns false if the directory no longer
// exists.
func (l *lister) unpark(f *frame) (bool, error) {
	if f.dir.Dir != nil {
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
	if held := l.d.held(); held != nil {
		l.remote = !held.identity.IsLocal()
	}
	f := &frame{dir: folder{Dir: root}}
	if err := l.newReader().read(ctx, f); err != nil {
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
	f := l.ahead.take(ctx, parent)
	if f == nil {
		f = parent.child(name)
		err = l.newReader().open(ctx, parent.dir.Dir, f)
	}
	if isAbsent(err) {
		err = l.confirmAbsence(f.prefix, err, func() error {
			f = parent.child(name)
			return l.newReader().open(ctx, parent.dir.Dir, f)
		})
	}
	skip, isSkipped := errors.AsType[skipError](err)
	switch {
	case err == nil:
	case isSkipped:
		return l.skippedDir(f.prefix, string(skip)), nil
	case errors.Is(err, errLink) && runtime.GOOS == "windows":
		// A directory entry need not reveal that it is a mounted folder. Those of Wine do not.
		return l.skippedDir(f.prefix, store.ReasonSymlink), nil
	case isAbsent(err):
		return nil, nil
	case errors.Is(err, errLink) && l.d.options.links != linksFollow:
		return nil, nil // replaced in the meantime
	case errors.Is(err, store.ErrOwnState):
		return l.skippedDir(f.prefix, store.WhyLeftOut(err)), nil
	default:
		return l.unreadable(f.prefix, err)
	}
	var found []store.Object
	if l.wants(f.prefix) && (l.d.role == store.RoleDestination || l.d.options.emptyDirs && !f.hasContent) {
		found = append(found, directoryObject(f.prefix, f.info))
	} else if f.total == 0 && l.observer != nil && l.wants(f.prefix) {
		l.observer.OmitEmptyDir(f.prefix)
	}
	l.push(f)
	return found, nil
}

// confirmAbsence returns absent, the error of a lookup, unless a source still lists the path. If the path
// exists again, it returns the result of lookUp.
func (l *lister) confirmAbsence(path string, absent error, lookUp func() error) error {
	if l.d.role != store.RoleSource {
		return absent
	}
	err := l.d.checkGone(path)
	if errors.Is(err, errReappeared) {
		return lookUp()
	}
	return cmp.Or(err, absent)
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
// the directory is counted as failed. At a destination the entry keeps KindDir. A transient error
// fails the listing the first few times; see entryFailures.
func (l *lister) unreadable(key string, err error) ([]store.Object, error) {
	err = classify("list", key, err)
	if !l.d.failures.owns(key, err) {
		return nil, err
	}
	if l.d.role == store.RoleSource && l.startsInside(key) {
		return nil, err // No entry within the bounds could stand for the keys that would be missed.
	}
	if !l.wants(key) || l.d.role == store.RoleDestination && l.d.isSystemDir(key) {
		return nil, nil
	}
	o := store.Object{Key: key, Kind: store.KindSkipped, Reason: "unreadable directory", Err: err}
	if l.d.role == store.RoleDestination {
		o.Kind = store.KindDir
	}
	return []store.Object{o}, nil
}

// startsInside reports whether the listing starts after a key below a directory, which an earlier
// listing has therefore read.
func (l *lister) startsInside(prefix string) bool {
	key := l.keyOf(prefix)
	return strings.HasPrefix(l.from, key) && l.from > store.Next(key)
}

// push makes f the directory being listed.
func (l *lister) push(f *frame) {
	if observer, ok := l.observer.(store.DirObserver); ok {
		observer.EnterDir(f.prefix, dirTimesOf(f.info))
	}
	if l.onDir != nil {
		dir := directoryObject(l.keyOf(f.prefix), f.info)
		noteMoved(&dir, f.moved)
		l.onDir(dir)
	}
	l.stack = append(l.stack, f)
	if i := len(l.stack) - 1 - openFrames; i > 0 {
		l.batch.wait()
		l.stack[i].park()
	}
	l.ahead.moveTo(f)
}

// pop leaves the directory being listed.
func (l *lister) pop() {
	f := l.stack[len(l.stack)-1]
	l.stack = l.stack[:len(l.stack)-1]
	l.ahead.leave(f)
	f.closeSorted()
	l.batch.closeLater(f)
}

// needs reports whether a key, or for a directory any key below it, is inside the listing's bounds.
func (l *lister) needs(key string, dir bool) bool {
	return (l.to == "" || key < l.to) && (key >= l.from || dir && strings.HasPrefix(l.from, key))
}

// within reports whether dir is f or one of its ancestors, comparing device and inode numbers.
func (f *frame) within(dir fs.FileInfo) bool {
	for ; f != nil; f = f.parent {
		if store.SameFile(f.info, dir) {
			return true
		}
	}
	return false
}

// wants reports whether the key for a path is inside the listing's bounds.
func (l *lister) wants(path string) bool { return l.needs(l.keyOf(path), false) }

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
	var at, info fs.FileInfo // at is the entry itself; info may describe a link's target
	lookUp := func() (err error) {
		var fresh bool
		if at, fresh, err = l.d.lstat(f.dir, name, l.fresh); err == nil {
			o, info, err = l.d.describe(f.dir.Dir, key, name, at)
			o.Fresh = fresh
		}
		return err
	}
	err := lookUp()
	if isAbsent(err) {
		err = l.confirmAbsence(key, err, lookUp)
	}
	switch {
	case isAbsent(err):
		return statResult{gone: true}
	case errors.Is(err, errIsDir) && !f.within(info):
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
		noteMoved(&o, moved)
		return statResult{object: o}
	}
	return statResult{unreadable: err}
}

// noteMoved makes an entry count as written when its directory was moved into place, if that was later.
func noteMoved(o *store.Object, moved time.Time) {
	if o.Written.Before(moved) {
		o.Written, o.OwnWritten = moved, o.Written
	}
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
	return store.Object{
		Key: key, Kind: store.KindDir, ModTime: info.ModTime().UTC(), Written: changeTime(info), Rights: rightsOf(info),
	}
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
