//go:build unix

package hardlink

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// tree is a directory that is open as a store.
type tree struct {
	Destination
	t   *testing.T
	dir string
}

func newTree(t *testing.T, role store.Role) *tree {
	t.Helper()
	dir := t.TempDir()
	d, err := file.Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: dir + "/"}, Role: role})
	check(t, err)
	t.Cleanup(func() { check(t, d.Close()) })
	return &tree{d.(Destination), t, dir}
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// write writes a file in place, with a fixed modification time, and links more names to it.
func (r *tree) write(content, key string, links ...string) {
	r.t.Helper()
	path := filepath.Join(r.dir, key)
	check(r.t, os.WriteFile(path, []byte(content), 0o600), os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
	for _, name := range links {
		check(r.t, os.Link(path, filepath.Join(r.dir, name)))
	}
}

func (r *tree) status(key string) store.FileStatus {
	r.t.Helper()
	s, err := r.Status(key)
	check(r.t, err)
	return s
}

// scatter gives each of n names one of a few files, and returns the content of each name.
func (r *tree) scatter(random *rand.Rand, n int, contents ...string) (byName []string) {
	first := map[int]string{}
	for i := range n {
		key, f := fmt.Sprint(i), random.IntN(4)
		if first[f] == "" {
			first[f] = key
			r.write(contents[f%len(contents)], key)
		} else {
			check(r.t, os.Link(filepath.Join(r.dir, first[f]), filepath.Join(r.dir, key)))
		}
		byName = append(byName, contents[f%len(contents)])
	}
	return byName
}

// relinkAll corrects the links of the names 0 to n-1, and returns the number of failures.
func relinkAll(t *testing.T, src, dst *tree, n int) (failed int) {
	t.Helper()
	var set Set
	for i := range n {
		set.Add(fmt.Sprint(i), src.status(fmt.Sprint(i)), dst.status(fmt.Sprint(i)))
	}
	r := &Relinker{Destination: dst.Destination, Progress: func(int) error { return nil }, Attempt: func(_ string, work func() error) error {
		err := work()
		if store.ClassOf(err) == store.Permanent {
			failed++
			return nil
		}
		return err
	}}
	for g := range set.Wrong() {
		check(t, r.Relink(t.Context(), g))
	}
	return failed
}

func TestRelinkMirrorsAnyLinksAndKeepsEveryContent(t *testing.T) {
	const names = 7
	seed := seeds.For(t)
	random := rand.New(rand.NewPCG(seed, 0))
	for round := range 30 {
		src, dst := newTree(t, store.RoleSource), newTree(t, store.RoleDestination)
		src.scatter(random, names, "same")
		contents := dst.scatter(random, names, []string{"same", "else"}[:1+round%2]...)
		failed := relinkAll(t, src, dst, names)
		if entries, err := os.ReadDir(dst.dir); len(entries) != names || round%2 == 0 && failed > 0 {
			t.Fatalf("round %d: %d names (%v) and %d failures, want %d names and no failure for equal copies", round, len(entries), err, failed, names)
		}
		for i, want := range contents {
			a := fmt.Sprint(i)
			if got, err := os.ReadFile(filepath.Join(dst.dir, a)); string(got) != want {
				t.Errorf("round %d: %s holds %q (%v), want %q as before", round, a, got, err, want)
			}
			for k := range i {
				b := fmt.Sprint(k)
				if got, want := dst.status(a).ID == dst.status(b).ID, src.status(a).ID == src.status(b).ID; got != want && failed == 0 {
					t.Errorf("round %d: %s and %s are linked: %v, want %v", round, a, b, got, want)
				}
			}
		}
	}
}

func TestTrackerLinksOnlyUntouchedCopies(t *testing.T) {
	for name, c := range map[string]struct {
		change func(src, dst *tree)
		want   bool
	}{
		"untouched":                {func(_, _ *tree) {}, true},
		"source modified in place": {func(src, _ *tree) { src.write("TEXT", "a") }, false},
		"copy modified in place":   {func(_, dst *tree) { dst.write("TEXT", "a") }, false},
		"copy removed":             {func(_, dst *tree) { check(dst.t, dst.Delete(dst.t.Context(), "a")) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			src, dst := newTree(t, store.RoleSource), newTree(t, store.RoleDestination)
			src.write("text", "a", "b")
			dst.write("text", "a")
			time.Sleep(time.Until(dst.status("a").Changed.Add(2 * ctimeStep))) // A change must get a new ctime.
			var tracker Tracker
			enter := func(key string) *Turn {
				turn, err := tracker.Enter(t.Context(), nil, src, dst, key, func() {})
				check(t, err)
				return turn
			}
			turn := enter("a")
			turn.Remember(&store.Object{Written: dst.status("a").Changed}, Proof{})
			turn.Leave()
			c.change(src, dst)
			turn = enter("b")
			if got := turn.CanLink(&store.Object{Size: 4, ModTime: time.Unix(1e9, 0)}); got != c.want {
				t.Errorf("CanLink() = %v, want %v", got, c.want)
			}
			turn.Leave()
			if len(tracker.files) != 0 {
				t.Errorf("the tracker holds %d files after their last name, want 0", len(tracker.files))
			}
		})
	}
}
