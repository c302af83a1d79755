//go:build linux || darwin

package file

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A listing with First does not read ahead.
func TestReadingAheadListsTheSame(t *testing.T) {
	seed := seeds.For(t)
	t.Logf("seed %d", seed)
	rng, dir := rand.New(rand.NewPCG(seed, 0)), t.TempDir()
	paths := []string{strings.Repeat("deep/", openFrames+5) + "f", "deep/z/f", "closed/f", "unsearchable/f"}
	for range 300 {
		path := ""
		for range rng.IntN(5) {
			path += []string{"a/", "a-b/", "b/", "c/"}[rng.IntN(4)]
		}
		paths = append(paths, path+[]string{"a.", "b0", "f", "empty/"}[rng.IntN(4)])
	}
	for i := range maxNames + 10 {
		paths = append(paths, fmt.Sprint("large/", i))
		if i%50 == 0 {
			paths = append(paths, fmt.Sprint("large/", i, "d/f"))
		}
		if i <= 8*maxRun {
			paths = append(paths, fmt.Sprint("medium/", i))
		}
	}
	write(t, dir, paths...)
	must(t, os.Symlink("..", filepath.Join(dir, "medium", "loop")))
	for name, mode := range map[string]os.FileMode{"closed": 0, "unsearchable": 0o400} { // no obstacle for root
		must(t, os.Chmod(filepath.Join(dir, name), mode))
		t.Cleanup(func() { os.Chmod(filepath.Join(dir, name), 0o700) })
	}
	sameError := cmp.Comparer(func(a, b error) bool { return fmt.Sprint(a) == fmt.Sprint(b) })
	for i, options := range [][]string{nil, {"empty_dirs=true"}, {"links=follow"}, nil} {
		role := store.RoleSource
		if i == 3 {
			role = store.RoleDestination
		}
		s := open(t, dir, role, options...)
		for _, opts := range []store.ListOptions{{}, {Page: 7, From: "a/b/", To: "large/5"}} {
			opts.First = 1
			want, _ := listAll(t, s, opts)
			opts.First, opts.Whole = 0, true
			got, _ := listAll(t, s, opts)
			if diff := cmp.Diff(want, got, sameError); diff != "" {
				t.Errorf("List(%+v) of a %s with %q differs when it reads ahead (-want +got):\n%s", opts, role, options, diff)
			}
		}
	}
}

// startAhead lists the first key, and waits until reading ahead has stopped. It must be called in a
// bubble.
func startAhead(t *testing.T, dir string) *lister {
	l := open(t, dir, store.RoleSource).List(store.ListOptions{Whole: true, Page: 1}).(*lister)
	t.Cleanup(func() { l.Close() })
	l.ownPages = 0 // The walk stays at the first key.
	_, err := l.Next(t.Context())
	must(t, err)
	synctest.Wait()
	return l
}

func TestReadingAheadIsBoundedAndReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		const most = 8 * initialCalls
		write(t, dir, "a")
		for i := range most {
			write(t, dir, fmt.Sprint("d", i, "/sub/"))
		}
		l := startAhead(t, dir)
		if n := l.DirectoriesRead(); n < 3 || n > 1+overflow*initialCalls {
			t.Errorf("%d of %d directories were read for the first key, want from 3 to %d", n, 2*most, 1+overflow*initialCalls)
		}
		root := l.stack[0]
		first := root.subdirs[0].frame
		must(t, l.Close())
		if a := l.ahead; a.dirs != 0 || a.large != 0 || first.dir.Dir != nil {
			t.Errorf("Close left %d directories, %d large ones and the handle %v; want none", a.dirs, a.large, first.dir.Dir)
		}
		if calls := l.d.calls; calls.inFlight != 0 || calls.listings.Load() != 0 {
			t.Errorf("Close left %d calls in flight and %d open listings, want none", calls.inFlight, calls.listings.Load())
		}
	})
}

// The walk reports a directory that could not be read ahead as it finds it.
func TestFailedReadAheadDoesNotLookEmpty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		write(t, dir, "a", "b/f")
		l := open(t, dir, store.RoleSource).List(store.ListOptions{Whole: true}).(*lister)
		defer l.Close()
		_, err := l.begin(t.Context())
		must(t, err)
		l.begun = true
		root, moved := l.stack[0], filepath.Join(t.TempDir(), "b")
		must(t, os.Rename(filepath.Join(dir, "b"), moved))
		must(t, l.loadNames(root))
		synctest.Wait()
		must(t, os.Rename(moved, filepath.Join(dir, "b")))
		got, err := drain(t.Context(), l)
		if want := []string{"a", "b/f"}; err != nil || !slices.Equal(keysOf(got), want) {
			t.Errorf("listing = %q, %v; want %q", keysOf(got), err, want)
		}
	})
}

func TestOnlyTheNearestLargeDirectoriesAreReadAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		const dirs = minLargeAhead + 2
		write(t, dir, "a")
		for i := range dirs {
			write(t, dir, fmt.Sprint("d", i, "/"))
			for j := range maxNames + 1 {
				must(t, os.Link(filepath.Join(dir, "a"), filepath.Join(dir, fmt.Sprint("d", i, "/", j))))
			}
		}
		src := open(t, dir, store.RoleSource)
		src.calls.listings.Add(maxLargeAhead) // Others share the store.
		l := src.List(store.ListOptions{Whole: true, Page: 1}).(*lister)
		defer l.Close()
		l.ownPages = 0
		_, err := l.Next(t.Context())
		must(t, err)
		synctest.Wait()
		for i, s := range l.stack[0].subdirs {
			if want := i < minLargeAhead; (s.frame != nil) != want {
				t.Errorf("directory %d has been read: %v, want %v", i, s.frame != nil, want)
			}
		}
		if n := src.calls.inFlight; n != 0 {
			t.Errorf("the directories that wait count as %d calls in flight, want 0", n)
		}
		l.page = pageSize
		rest, err := drain(t.Context(), l)
		if len(rest) != dirs*(maxNames+1) || err != nil || l.DirectoriesRead() != 1+dirs {
			t.Errorf("%d more keys from %d reads, error %v; want all keys, and one read for each directory", len(rest), l.DirectoriesRead(), err)
		}
	})
}

// A scan that has yielded leaves its listings open. The bubble would report a goroutine that never ends.
func TestClosingTheStoreEndsItsListings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		for i := range 2 * maxPagesAhead {
			write(t, dir, fmt.Sprint("d", i, "/f"))
		}
		src := open(t, dir, store.RoleSource)
		l := src.List(store.ListOptions{Whole: true, Page: 1})
		_, err := l.Next(t.Context())
		must(t, err)
		synctest.Wait()
		must(t, src.Close())
		synctest.Wait()
		if rest, err := drain(t.Context(), l); err == nil || src.calls.listings.Load() != 0 {
			t.Errorf("the listing returns %q, %v; want an error, and no open listing", keysOf(rest), err)
		}
	})
}

func TestDirectoryIsParkedOnlyAfterItsStats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		write(t, dir, "d/a")
		l := startAhead(t, dir)
		outer := l.stack[1]
		l.batch.workers.Go(func() {
			time.Sleep(time.Second)
			if outer.dir.Dir == nil {
				t.Error("a directory was closed while one of its files had a stat in flight")
			}
		})
		for range openFrames {
			l.push(l.stack[len(l.stack)-1].child("d/"))
		}
		l.batch.wait()
		if outer.dir.Dir != nil {
			t.Errorf("the directory is still open %d levels above the walk", openFrames)
		}
	})
}
