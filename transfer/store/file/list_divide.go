package file

import (
	"io/fs"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ store.Divider = (*lister)(nil)

const (
	// dirWork is the work of opening and reading a small directory, in units of one file's stat.
	dirWork = 5
	// rereadFactor is how many times longer than reading its ancestors a piece must take. Each piece reads
	// them again on both sides, which may take most of the time in a directory with a million files.
	rereadFactor = 4
	// maxBound is the length in bytes of the longest key at which a listing is divided. The other side of
	// the job must accept it as the start of a listing.
	maxBound = 512
	// divideTimeout is how long Divide waits for the page that is being read. A huge directory may take
	// minutes, during which the scan must be able to report its progress, and to stop.
	divideTimeout = 4 * pageTime
)

// treeShape holds the sizes of the directories that a listing has read, by depth. They predict the
// work below a directory that it has not read.
type treeShape struct {
	mu     sync.Mutex
	levels []treeLevel
}

type treeLevel struct{ dirs, files, subdirs float64 }

func (t *treeShape) add(depth, files, subdirs int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for len(t.levels) <= depth {
		t.levels = append(t.levels, treeLevel{})
	}
	level := &t.levels[depth]
	level.dirs++
	level.files += float64(files)
	level.subdirs += float64(subdirs)
}

// work returns the mean work of a directory and all below it, by depth. It covers one level more than
// has been read.
func (t *treeShape) work() []float64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	work := slices.Repeat([]float64{dirWork}, len(t.levels)+1)
	for depth, level := range slices.Backward(t.levels) {
		if level.dirs > 0 {
			work[depth] += (level.files + level.subdirs*work[depth+1]) / level.dirs
		}
	}
	return work
}

// nameSample holds evenly spaced names of a directory. It stands for the names that are still in the
// sorter.
type nameSample struct {
	names    []string
	halvings int
	sorted   bool
}

// A sample starts with one name in firstStride, and is halved whenever it has maxSampled names.
const firstStride, maxSampled = 32, 256

// stride returns the number of entries that each name stands for.
func (s *nameSample) stride() int { return firstStride << s.halvings }

// offer considers the directory's nth entry, counting from 1.
func (s *nameSample) offer(n int, e fs.DirEntry) {
	if n%s.stride() != 0 {
		return
	}
	name := e.Name()
	if e.IsDir() {
		name += "/"
	}
	s.names = append(s.names, name)
	if len(s.names) == maxSampled {
		for i := range maxSampled / 2 {
			s.names[i] = s.names[2*i+1]
		}
		s.names = s.names[:maxSampled/2]
		s.halvings++
	}
}

// walkPace measures how long a walk takes, including the time that its caller spends between pages. It starts
// at the first file. The way there is the cost of starting a piece, which another piece would only repeat.
type walkPace struct {
	began, pageEnd time.Time // zero before the first file
	// work and nanos are sums in which each page counts half as much as the next, because the calls in
	// flight and the number of pieces change.
	work, nanos float64
}

func (p *walkPace) addFiles(n int) {
	if p.began.IsZero() {
		now := time.Now()
		*p = walkPace{began: now, pageEnd: now}
	}
	p.work += float64(n)
}

func (p *walkPace) addDir() { p.work += dirWork }

func (p *walkPace) endPage() {
	if p.began.IsZero() {
		return
	}
	now := time.Now()
	p.work, p.nanos, p.pageEnd = p.work/2, (p.nanos+float64(now.Sub(p.pageEnd)))/2, now
}

// unitTime returns the recent duration of one unit of work in nanoseconds, and for how long the walk has
// been measured.
func (p *walkPace) unitTime() (nanos float64, measured time.Duration) {
	if p.nanos == 0 {
		return 1, 0
	}
	return p.nanos / p.work, p.pageEnd.Sub(p.began)
}

// remainder is an entry that the walk has not reached, or a sampled one that stands for several.
type remainder struct {
	dir            *frame
	name, previous string // previous is the name before it in the directory, if that is known
	work           float64
}

// remainders yields the rest of the listing, in order.
func (l *lister) remainders() iter.Seq[remainder] {
	dirWorks := l.shape.work()
	return func(yield func(remainder) bool) {
		for _, f := range slices.Backward(l.stack) {
			r := remainder{dir: f, name: f.passed}
			visit := func(names []string, entries int) bool {
				for _, name := range names {
					r.name, r.previous, r.work = name, r.name, float64(entries)
					if isDirName(name) {
						r.work *= dirWorks[f.depth+1]
					}
					if !yield(r) {
						return false
					}
				}
				return true
			}
			if !visit(f.names, 1) || !visit(l.sampleAfter(f, r.name), f.sample.stride()) {
				return
			}
		}
	}
}

// sampleAfter returns the sampled names of f that follow the given one, within the listing's bounds.
func (l *lister) sampleAfter(f *frame, name string) []string {
	if f.sorted == nil {
		return nil
	}
	byKey := func(a, b string) int { return strings.Compare(l.keyOf(a), l.keyOf(b)) }
	if !f.sample.sorted {
		slices.SortFunc(f.sample.names, byKey)
		f.sample.sorted = true
	}
	from, found := slices.BinarySearchFunc(f.sample.names, name, byKey)
	if found {
		from++
	}
	return l.beforeEnd(f, f.sample.names[from:])
}

// Divide implements store.Divider.
func (l *lister) Divide(n int, least time.Duration) (keys []string) {
	select {
	case l.turn <- struct{}{}:
		defer l.endTurn()
	case <-time.After(divideTimeout):
		return nil
	}
	l.applyEnd()
	unitTime, measured := l.speed.unitTime()
	if measured < least { // The first calls are slow, because few are in flight.
		return nil
	}
	left, smallest := 0.0, float64(least)/unitTime
	for r := range l.remainders() {
		left += r.work
	}
	target := max(left/float64(n+1), smallest)
	piece := 0.0 // the work since the latest key
	for r := range l.remainders() {
		if len(keys) == n {
			break
		}
		worthwhile := smallest
		if least > 0 {
			worthwhile = max(smallest, rereadFactor*float64(r.dir.pathTime)/unitTime)
		}
		isFull := piece > 0 && piece+r.work/2 >= target
		if isFull && min(piece, left) >= worthwhile {
			if key, ok := l.keyAt(r); ok {
				keys, piece = append(keys, key), 0
			}
		}
		piece += r.work
		left -= r.work
	}
	return keys
}

// keyAt returns a key after which the listing can be divided at r: that of a file, or one just before
// a directory, so that the directory's marker stays with its contents.
func (l *lister) keyAt(r remainder) (key string, ok bool) {
	key = l.keyOf(r.dir.prefix + r.name)
	if name, isDir := strings.CutSuffix(key, "/"); isDir {
		key = name + "." // The byte before "/". SeaweedFS would skip all of "a/" in a listing after "a".
	}
	isPlain := len(key) <= maxBound && utf8.ValidString(key) && !strings.ContainsFunc(key, unicode.IsControl)
	// The directory "a./" is before "a/", but all of it is after the key "a.".
	return key, isPlain && key > l.keyOf(r.dir.prefix+r.previous) && store.Next(key) != l.end
}

// SetEnd implements store.Divider.
func (l *lister) SetEnd(to string) { l.newEnd.Store(&to) }

// applyEnd carries out the latest call to SetEnd.
func (l *lister) applyEnd() {
	if l.newEnd.Load() == nil {
		return
	}
	l.end = *l.newEnd.Swap(nil)
	for _, f := range l.stack {
		l.dropBeyondEnd(f)
	}
}

// dropBeyondEnd removes the names of f that SetEnd has cut off.
func (l *lister) dropBeyondEnd(f *frame) {
	kept := l.beforeEnd(f, f.names)
	if len(kept) == len(f.names) {
		return
	}
	f.names = kept
	f.closeSorted()
	subdirs := 0
	for _, name := range kept {
		if isDirName(name) {
			subdirs++
		}
	}
	l.ahead.keep(f, subdirs)
}

// beforeEnd returns the first of some sorted names in f, up to the end of the listing.
func (l *lister) beforeEnd(f *frame, names []string) []string {
	if l.end == "" {
		return names
	}
	n, _ := slices.BinarySearchFunc(names, l.end, func(name, end string) int {
		return strings.Compare(l.keyOf(f.prefix+name), end)
	})
	return names[:n]
}
