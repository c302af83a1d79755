//go:build linux || darwin

package file

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// listDivided lists a range, divides it after some pages, and lists the pieces in the same way. It returns
// the keys of all pieces, and how many pieces it has split off.
func listDivided(t *testing.T, s store.Source, opts store.ListOptions, rng *rand.Rand) (keys []string, splits int) {
	l := s.List(opts)
	defer l.Close()
	if l, ok := l.(*lister); ok && rng.IntN(4) > 0 {
		l.ownPages = 0 // Otherwise the walk of a small tree may end before it is divided.
	}
	var later []string
	for {
		page, err := l.Next(t.Context())
		if errors.Is(err, io.EOF) {
			return append(keys, later...), splits
		}
		must(t, err)
		for _, o := range page {
			if opts.To == "" || o.Key < opts.To { // A page may have been read before the split.
				keys = append(keys, o.Key)
			}
		}
		points := l.(store.Divider).Divide(rng.IntN(4), 0)
		for _, key := range slices.Backward(points) {
			last := page[len(page)-1].Key
			if key <= last || opts.To != "" && store.Next(key) >= opts.To {
				t.Fatalf("Divide() = %q, want ascending keys between %q and %q", points, last, opts.To)
			}
			piece := opts
			piece.From, opts.To = store.Next(key), store.Next(key)
			l.(store.Divider).SetEnd(opts.To)
			found, more := listDivided(t, s, piece, rng)
			later, splits = append(found, later...), splits+1+more
		}
	}
}

func TestPiecesListEveryKeyOnce(t *testing.T) {
	seed := seeds.For(t)
	t.Logf("seed %d", seed)
	rng, splits := rand.New(rand.NewPCG(seed, 0)), 0
	for range 12 {
		dir := t.TempDir()
		tree(t, dir, rng)
		write(t, dir, "m./f", "m.a/f", "m/f", "m-")
		for _, option := range []string{"empty_dirs=true", "names=escape"} {
			var s store.Source = open(t, dir, store.RoleSource, "empty_dirs=true")
			if option == "names=escape" {
				s = escaped{open(t, dir, store.RoleSource)}
				s.(escaped).options.escape = true
			}
			whole, _ := listAll(t, s, store.ListOptions{})
			got, n := listDivided(t, s, store.ListOptions{Whole: true, Page: 1 + rng.IntN(4)}, rng)
			if want := keysOf(whole); !slices.Equal(got, want) {
				t.Errorf("with %s, the pieces list\n%q, want\n%q", option, got, want)
			}
			splits += n
		}
	}
	if splits < 12 {
		t.Errorf("%d pieces were split off, want at least one for each tree", splits)
	}
}

// startListing returns a listing that has returned its first page, and has not gone further.
func startListing(t *testing.T, dir string, page int) *lister {
	l := open(t, dir, store.RoleSource).List(store.ListOptions{Whole: true, Page: page}).(*lister)
	t.Cleanup(func() { l.Close() })
	l.ownPages = 0
	_, err := l.Next(t.Context())
	must(t, err)
	return l
}

// millisecondPace returns a pace of 1 ms for each file, as measured over the given time.
func millisecondPace(measured time.Duration) walkPace {
	now := time.Now()
	return walkPace{began: now.Add(-measured), pageEnd: now, work: 1, nanos: float64(time.Millisecond)}
}

func TestPaceLeavesOutTheWayToTheFirstFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p walkPace
		p.addDir()
		time.Sleep(time.Minute)
		p.endPage()
		for range 2 {
			p.addFiles(100)
			time.Sleep(time.Second)
			p.endPage()
		}
		if unit, measured := p.unitTime(); time.Duration(unit) != 10*time.Millisecond || measured != 2*time.Second {
			t.Errorf("unitTime() = %v, %v; want 10ms, 2s", time.Duration(unit), measured)
		}
	})
}

func TestDirectoriesAreDividedByTheirExpectedSize(t *testing.T) {
	dir := t.TempDir()
	for i := range 200 {
		write(t, dir, fmt.Sprintf("d%d/f%03d", i%10, i))
	}
	for i := range 20 {
		write(t, dir, fmt.Sprint("z", i))
	}
	l := startListing(t, dir, 20)
	if got, want := l.Divide(1, 0), []string{"d6."}; !slices.Equal(got, want) {
		t.Errorf("Divide(1) = %q, want %q", got, want)
	}
	l.ahead.readers.Wait() // They read pathTime.
	l.speed, l.stack[0].pathTime = millisecondPace(time.Millisecond), 0
	if got := l.Divide(64, 50*time.Millisecond); len(got) != 0 {
		t.Errorf("Divide(64, 50ms) after 1 ms = %q, want none yet", got)
	}
	l.speed = millisecondPace(time.Minute)
	for least, want := range map[time.Duration]int{50 * time.Millisecond: 3, 100 * time.Millisecond: 1, time.Second: 0} {
		if got := l.Divide(64, least); len(got) != want {
			t.Errorf("Divide(64, %v) of 245 ms of work = %q, want %d keys", least, got, want)
		}
	}
}

func TestLargeDirectoryIsDividedOnlyIfReadingItAgainIsCheap(t *testing.T) {
	const files = 3 * maxNames
	dir := t.TempDir()
	for i := range files {
		write(t, dir, fmt.Sprintf("%04d", i))
	}
	l := startListing(t, dir, 1)
	l.speed, l.stack[0].pathTime = millisecondPace(time.Minute), 100*time.Millisecond
	if got := l.Divide(1, time.Millisecond); len(got) != 1 || got[0] < "1100" || got[0] > "2100" {
		t.Fatalf("Divide(1) of %d files = %q, want a key near the middle", files, got)
	}
	l.SetEnd("2000")
	if got := l.Divide(64, time.Millisecond); len(got) == 0 || got[len(got)-1] >= "2000" {
		t.Errorf("Divide(64) = %q, want some keys, all before the end at 2000", got)
	}
	l.stack[0].pathTime = time.Second
	if got := l.Divide(64, time.Millisecond); len(got) != 0 {
		t.Errorf("Divide(64) = %q, want none if reading the names takes half as long as the rest", got)
	}
	if rest, err := drain(t.Context(), l); len(rest) != 1999 || err != nil {
		t.Errorf("the listing has %d more keys and the error %v, want 1999 and nil", len(rest), err)
	}
}

func TestListingIsNotDividedAtKeysThatABucketRejects(t *testing.T) {
	dir := t.TempDir()
	long := strings.Repeat(strings.Repeat("l", 200)+"/", 3)
	write(t, dir, long+"a", long+"b", long+"c", "m\xff", "n\x01", "o", "p")
	if got, want := startListing(t, dir, 1).Divide(64, 0), []string{"o", "p"}; !slices.Equal(got, want) {
		t.Errorf("Divide(64) = %q, want %q", got, want)
	}
}

// A piece has no key under which it could report a directory that began before it.
func TestUnreadableDirectoryFailsAPieceThatStartsInIt(t *testing.T) {
	for from, fails := range map[string]bool{"": false, store.Next("a/"): false, store.Next("a/m"): true} {
		l := &lister{d: open(t, t.TempDir(), store.RoleSource), from: from}
		if _, err := l.unreadable("a/", syscall.EACCES); (err != nil) != fails {
			t.Errorf("a listing from %q gets the error %v, want one: %v", from, err, fails)
		}
	}
}

func TestDivideAndSetEndDoNotWaitForASlowPage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		write(t, dir, "a", "b", "c", "d")
		l := startListing(t, dir, 1)
		l.turn <- struct{}{} // as while a page is being read
		l.SetEnd("d")
		if got := l.Divide(1, 0); got != nil {
			t.Errorf("Divide(1) = %q, want none", got)
		}
		l.endTurn()
		if rest, err := drain(t.Context(), l); !slices.Equal(keysOf(rest), []string{"b", "c"}) || err != nil {
			t.Errorf("the rest of the listing = %q, %v; want b and c", keysOf(rest), err)
		}
	})
}
