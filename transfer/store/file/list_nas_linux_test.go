//go:build integration

package file

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// writeTree creates dirs directories with the given number of files each.
func writeTree(t *testing.T, dirs, files int) (root string) {
	root = t.TempDir()
	for i := range dirs * files {
		write(t, root, fmt.Sprintf("p%d/d%d/f%d", i%dirs%4, i%dirs, i))
	}
	return root
}

func TestListingKeepsCallsInFlightForAnyShape(t *testing.T) {
	for _, shape := range [][2]int{{300, 1}, {40, 17}, {1, 1500}} {
		for _, concurrency := range []int{5, 48} {
			t.Run(fmt.Sprintf("%d directories of %d files at %d", shape[0], shape[1], concurrency), func(t *testing.T) {
				t.Parallel()
				// A busy machine must not add much to the delay, which would rightly stop the growth.
				delay := time.Duration(concurrency) * time.Millisecond
				nas := slowfs.New(t, writeTree(t, shape[0], shape[1]), slowfs.Options{Delay: delay, Cache: time.Minute})
				src := open(t, nas.Dir, store.RoleSource)
				src.calls = newCallLimiter(concurrency)
				listed, _ := listAll(t, src, store.ListOptions{Whole: true})
				stats := nas.TakeStats()
				if n := stats.MaxInFlight; n < concurrency*2/3 || n > concurrency {
					t.Errorf("%d calls were in flight, want nearly %d", n, concurrency)
				}
				if most := len(listed) + 8*shape[0] + 60; len(listed) != shape[0]*shape[1] || stats.Total() > most {
					t.Errorf("listing %d files took the calls %v, want all files and at most %d calls", len(listed), stats.Calls, most)
				}
			})
		}
	}
}

// countingPacer is a store.Pacer that never waits.
type countingPacer struct{ passes atomic.Int64 }

func (p *countingPacer) Pass(context.Context, string) error { p.passes.Add(1); return nil }
func (p *countingPacer) Answered(string, time.Time, int)    {}

func TestOnlyCallsToAServerCountTowardTheRequestLimit(t *testing.T) {
	const dirs, files = 8, 20
	root := writeTree(t, dirs, files)
	nas := slowfs.New(t, root, slowfs.Options{Delay: time.Millisecond})
	for dir, want := range map[string]int64{root: 0, nas.Dir: 1 + 4 + dirs + dirs*files} {
		src, pacer := open(t, dir, store.RoleSource), &countingPacer{}
		if id, _ := src.Identity(t.Context()); dir == root && !id.IsLocal() {
			continue
		}
		l := src.List(store.ListOptions{Whole: true})
		_, err := drain(store.WithHooks(t.Context(), &store.Hooks{Pacer: pacer}), l)
		must(t, err)
		if got := pacer.passes.Load(); got != want {
			t.Errorf("a listing of %s counts as %d requests, want %d", dir, got, want)
		}
	}
}

func TestOneFileSystem(t *testing.T) {
	other := t.TempDir()
	write(t, other, "deep/f")
	mount := slowfs.New(t, other, slowfs.Options{})
	root := filepath.Dir(mount.Dir)
	write(t, root, "a/f", "mount.txt")
	for _, links := range []string{"links=skip", "links=follow"} {
		src := open(t, root, store.RoleSource, "one_file_system=true", links)
		listed, _ := listAll(t, src, store.ListOptions{})
		want := []string{"a/f object", "mount.txt object", "mount/ skipped on another file system"}
		if got := brief(listed); !slices.Equal(got, want) {
			t.Errorf("with %s, the listing = %q, want %q", links, got, want)
		}
		for key, want := range map[string]bool{
			"mount/": true, "mount/gone/f": true, "mount": false, "a/f": false, "gone/f": false, "a/../mount/f": false, "mount.txt/f": false,
		} {
			if got, err := src.SkipsMountOf(key); got != want || err != nil {
				t.Errorf("with %s, SkipsMountOf(%q) = %v, %v; want %v", links, key, got, err, want)
			}
		}
	}
	for _, s := range []*disk{open(t, root, store.RoleSource), open(t, root, store.RoleDestination, "one_file_system=true")} {
		listed, _ := listAll(t, s, store.ListOptions{})
		if skips, _ := s.SkipsMountOf("mount/deep/f"); skips || !slices.Contains(keysOf(listed), "mount/deep/f") {
			t.Errorf("the %s lists %q and skips the mount: %v; want the mount's file", s.role, keysOf(listed), skips)
		}
	}
}

// endedPacer is the store.Pacer of a task that has ended.
type endedPacer struct{ countingPacer }

func (*endedPacer) Pass(context.Context, string) error { return context.Canceled }

func TestParkedListingWaitsForItsNextTask(t *testing.T) {
	nas := slowfs.New(t, writeTree(t, 1, 20), slowfs.Options{Delay: time.Millisecond})
	l := open(t, nas.Dir, store.RoleSource).List(store.ListOptions{Whole: true, Page: 1}).(*lister)
	defer l.Close()
	_, err := l.Next(store.WithHooks(t.Context(), &store.Hooks{Pacer: &endedPacer{}}))
	must(t, err)
	if r, ok := <-l.pages.ready; ok {
		t.Fatalf("the listing has read the page %q without a pacer, want none", keysOf(r.page))
	}
	pacer := &countingPacer{}
	rest, err := drain(store.WithHooks(t.Context(), &store.Hooks{Pacer: pacer}), l)
	if len(rest) != 19 || err != nil || pacer.passes.Load() != 19 {
		t.Errorf("%d more files took %d requests, error %v; want 19 of each", len(rest), pacer.passes.Load(), err)
	}
}
