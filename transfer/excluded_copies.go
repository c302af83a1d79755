package transfer

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ExcludedCopies is a directory that has copies at the destination, and that a pattern such as
// "tmp*" excludes, which may have been meant only for files. Both fields are printable, and may be
// shortened.
type ExcludedCopies struct{ Dir, Pattern string }

const (
	// maxExcludedCopies is the number of directories that a scan reports. It exceeds the number
	// that a job names, so that the job can report that there are more.
	maxExcludedCopies = 11
	// maxExcludedName is the maximum length in bytes of each field of ExcludedCopies.
	maxExcludedName = 200
	// maxProbedDirs is the number of directories that the scan of a list remembers having looked
	// for.
	maxProbedDirs = 50_000
	// probedEntries is the number of entries that are read to find a copy in a directory.
	probedEntries = 100
)

// excludedCopyFinder collects the ExcludedCopies of one scan or preview. A nil finder finds none.
type excludedCopyFinder struct {
	t        *taskRun
	found    []ExcludedCopies
	reported int // the number of entries in found that take has returned

	// dir is the excluded directory that the listings have reached. atSource and hasCopies say what
	// they have shown of it so far.
	dir                 string
	atSource, hasCopies bool

	probed map[string]bool // the directories of a list that have been checked at the destination
}

// newExcludedCopyFinder returns nil if the job cannot have such directories, or cannot see them.
func (t *taskRun) newExcludedCopyFinder() *excludedCopyFinder {
	if t.job.Destination == nil || t.job.WriteOnly || !t.job.Filter.HasAmbiguousExcludes() {
		return nil
	}
	return &excludedCopyFinder{t: t, probed: map[string]bool{}}
}

func (f *excludedCopyFinder) isDone() bool { return f == nil || len(f.found) == maxExcludedCopies }

// meetPair examines the next pair of the listings. It sends no requests.
func (f *excludedCopyFinder) meetPair(p listing.Pair) {
	if f.isDone() {
		return
	}
	job := f.t.job
	dir, pattern := job.Filter.AmbiguousDirectory(p.Key())
	if dir == "" {
		return
	}
	if dir != f.dir {
		f.dir, f.atSource, f.hasCopies = dir, false, false
	}
	f.atSource = f.atSource || p.Src != nil
	f.hasCopies = f.hasCopies || p.Dst != nil && f.isCopy(p.Dst)
	// A directory that only the destination has is no backup. It matters only if the job would
	// delete it.
	if f.hasCopies && (f.atSource || job.deletesExcluded()) {
		f.add(dir, pattern)
	}
}

// meetLine examines a key of the job's list. A list has no listing of the destination, so each
// excluded directory takes a request. meetLine returns an error only if the task must end.
func (f *excludedCopyFinder) meetLine(ctx context.Context, key string) error {
	if f.isDone() {
		return nil
	}
	dir, pattern := f.t.job.Filter.AmbiguousDirectory(key)
	if dir == "" || f.probed[dir] || !f.t.job.Filter.ExcludesAmbiguously(key) {
		return nil
	}
	if len(f.probed) == maxProbedDirs {
		clear(f.probed)
	}
	f.probed[dir] = true
	found, err := f.probe(ctx, dir, key)
	if found {
		f.add(dir, pattern)
	}
	if request.IsAborted(err) {
		return err
	}
	return context.Cause(ctx) // A key that the job leaves out must not fail it.
}

// probe reports whether the destination has a copy in dir. If the first entries of a listing do not
// decide that, it stats the copy of key.
func (f *excludedCopyFinder) probe(ctx context.Context, dir, key string) (bool, error) {
	if a := f.t.job.Destination.Abilities(); a.CanSeek() {
		opts := store.ListOptions{From: store.Next(dir), To: store.EndOf(dir), Page: probedEntries}
		pager := listing.NewPager(f.t.requests.Destination(), opts)
		defer pager.Close()
		for range probedEntries {
			o, err := pager.Peek(ctx)
			if err != nil { // The key may still be readable.
				break
			}
			if o == nil || f.isCopy(o) {
				return o != nil, nil
			}
			pager.Take()
		}
	}
	o, err := f.t.statDestination(ctx, key)
	return o != nil && f.isCopy(o), err
}

// isCopy reports whether a destination entry is an object that the job would cover but for an
// ambiguous pattern.
func (f *excludedCopyFinder) isCopy(dst *store.Object) bool {
	job := f.t.job
	switch {
	case dst.Kind == store.KindDir, dst.Deleted:
		return false
	case job.isBackup(dst.Key), store.IsTemporary(dst.Key):
		return false
	}
	return job.Filter.ExcludesAmbiguously(dst.Key)
}

func (f *excludedCopyFinder) add(dir, pattern string) {
	short := func(text string) string { return clip.Middle(display.Printable(text), maxExcludedName) }
	if e := (ExcludedCopies{short(dir), short(pattern)}); !slices.Contains(f.found, e) {
		f.found = append(f.found, e)
	}
}

// take returns the directories that have been found since the previous call.
func (f *excludedCopyFinder) take() (more []ExcludedCopies) {
	if f != nil {
		more, f.reported = f.found[f.reported:], len(f.found)
	}
	return more
}
