package file

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// A tree deeper than the handles that a listing keeps open.
func TestListDeepTree(t *testing.T) {
	const depth = 3 * openFrames
	dir := t.TempDir()
	prefix := ""
	var want []string
	for range depth {
		write(t, dir, prefix+"a", prefix+"z")
		want = append(want, prefix+"a", prefix+"z")
		prefix += "d/"
	}
	sort.Strings(want)
	before := descriptors(t)
	src := open(t, dir, store.RoleSource)
	l := src.List(store.ListOptions{Page: 1})
	var got []string
	most := 0
	for {
		page, err := l.Next(t.Context())
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		got = append(got, keysOf(page)...)
		most = max(most, descriptors(t)-before)
	}
	if !slices.Equal(want, got) {
		t.Errorf("%d keys, want %d in order", len(got), len(want))
	}
	if most > openFrames+8 {
		t.Errorf("%d descriptors open at once, want about %d", most, openFrames)
	}
	if left := descriptors(t) - before; left > 3 { // those of heldDir
		t.Errorf("%d descriptors left open", left)
	}
}

// descriptors counts the open descriptors of this process, or gives 0 where the system does not tell.
func descriptors(t *testing.T) int {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return 0
	}
	return len(entries)
}

func TestListSortsLargeDirectoriesOnDisk(t *testing.T) {
	dir := t.TempDir()
	rng := rand.New(rand.NewPCG(5, 5))
	var want []string
	for i := range 500 {
		name := fmt.Sprintf("%x-%d", rng.Uint64()%100, i)
		if i%50 == 0 {
			name += "/file"
		}
		want = append(want, name)
	}
	write(t, dir, want...)
	sort.Strings(want)
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	for _, limit := range []int{1, 150, 6_000, 20_000} {
		src := open(t, dir, store.RoleSource)
		src.sortLimit = limit
		l := src.List(store.ListOptions{Page: 13})
		first, err := l.Next(t.Context())
		must(t, err)
		if left, err := os.ReadDir(tmp); err != nil || len(left) != 0 {
			t.Errorf("limit %d: %d runs with a name, %v", limit, len(left), err)
		}
		rest, err := drain(t.Context(), l)
		if got := keysOf(append(first, rest...)); err != nil || !slices.Equal(want, got) {
			t.Errorf("limit %d: %d keys, %v; want %d in order", limit, len(got), err, len(want))
		}
	}
	src := open(t, dir, store.RoleSource)
	src.sortLimit = 200
	before := descriptors(t)
	l := src.List(store.ListOptions{Page: 1})
	_, err := l.Next(t.Context())
	must(t, err)
	must(t, l.Close())
	if left := descriptors(t) - before; left > 3 { // those of heldDir
		t.Errorf("%d descriptors left open after Close", left)
	}
	t.Setenv("TMPDIR", filepath.Join(tmp, "missing"))
	write(t, dir, "below/many/a", "below/many/b", "below/many/c")
	src.sortLimit = 20
	_, err = drain(t.Context(), src.List(store.ListOptions{From: "below/", To: "below0"}))
	wantClass(t, "list without a place for the runs", err, store.Misconfigured, "TMPDIR")
}
