package samefiles

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// pair is two nodes, "known" and "other". On each, the path /mnt leads to the directory in roots.
type pair struct {
	*testing.T
	known      *Service
	roots      map[string]string
	mount      mount.Identity
	beforeStat func() // may be nil
	// wrap replaces each directory that a node opens. It may be nil.
	wrap  func(mounted) mounted
	asked int // number of keys that nodes were asked for
}

// mount has the methods that a comparison needs of a directory.
type mounted interface {
	store.Destination
	store.PathBacked
	store.Identifier
	store.DirDescriber
}

func newPair(t *testing.T, known, other string) *pair {
	p := &pair{T: t, roots: map[string]string{"known": known, "other": other}}
	p.known = p.node("known")
	dir, err := p.known.open(t.Context(), store.Location{Scheme: "file", Path: "/mnt"}, store.RoleSource)
	p.must(err)
	defer dir.Close()
	p.mount, err = dir.(store.Identifier).Identity(t.Context())
	p.must(err)
	return p
}

func (p *pair) must(err error) {
	p.Helper()
	if err != nil {
		p.Fatal(err)
	}
}

func (p *pair) node(name string) *Service {
	open := func(ctx context.Context, at store.Location, role store.Role) (store.Destination, error) {
		if name == "other" && role != store.RoleSource {
			p.Errorf("the other node opened %s for writing", at)
		}
		path := strings.TrimPrefix(filepath.ToSlash(p.roots[name]), "/") + strings.TrimPrefix(at.Path, "/mnt")
		at.Path = "/" + path
		dir, err := file.Open(ctx, store.Config{Location: at, Role: role})
		if err != nil || p.wrap == nil {
			return dir, err
		}
		return p.wrap(dir.(mounted)), nil
	}
	return &Service{open: open, call: p.statOn}
}

// statOn passes a call to statPath or dirsPath to a node, in its encoded form.
func (p *pair) statOn(ctx context.Context, node, path string, request, response any) error {
	recode := func(from, to any) error {
		text, err := json.Marshal(from)
		return errors.Join(err, json.Unmarshal(text, to))
	}
	var req statRequest
	p.must(recode(request, &req))
	if path == dirsPath {
		found, err := p.node(node).dirsHere(ctx, req)
		return errors.Join(err, recode(found, response))
	}
	if p.beforeStat != nil {
		p.beforeStat()
	}
	p.asked += len(req.Keys)
	found, err := p.node(node).statHere(ctx, req)
	return errors.Join(err, recode(found, response))
}

func (p *pair) compare(url, nonce string) error {
	_, err := p.known.compareHere(p.Context(), Request{Directory: Directory{url, p.mount}, Other: "other", ProbeNonce: nonce})
	return err
}

func write(t *testing.T, root string, keys ...string) string {
	t.Helper()
	for _, key := range keys {
		path := filepath.Join(root, key)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(key), 0o644),
			os.Chtimes(path, time.Time{}, time.Unix(1e9, 0)))
		if err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("the comparison returned %v, want %q", err, want)
	}
}

func TestSampleOfOneStore(t *testing.T) {
	root := write(t, t.TempDir(), "deep/er/f")
	for i := range 200 {
		write(t, root, fmt.Sprintf("wide/%d/%d", i%10, i))
	}
	for _, url := range []string{"file:///mnt/", "file:///mnt/deep/?names=escape", "file:///mnt/deep/er/f"} {
		p := newPair(t, root, root)
		wantError(t, p.compare(url, ""), "")
		if p.asked > maxSampleFiles {
			t.Errorf("the comparison of %s asked for %d files, want at most %d", url, p.asked, maxSampleFiles)
		}
	}
}

// slowMount delays each stat of a file.
type slowMount struct {
	mounted
	delay time.Duration
}

func (m slowMount) Stat(ctx context.Context, key string) (store.Object, error) {
	time.Sleep(m.delay)
	return m.mounted.Stat(ctx, key)
}

func TestSampleIsSmallerOnASlowMount(t *testing.T) {
	root := t.TempDir()
	for i := range 200 {
		write(t, root, fmt.Sprintf("%d/%d", i%10, i))
	}
	filesByDelay := map[time.Duration]int{10 * time.Millisecond: 32, 100 * time.Millisecond: 10, time.Second: 8}
	for delay, want := range filesByDelay {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, root, root)
			p.wrap = func(dir mounted) mounted { return slowMount{dir, delay} }
			wantError(t, p.compare("file:///mnt/", ""), "")
			if p.asked != want {
				t.Errorf("with %v for each stat, the comparison asked for %d files, want %d", delay, p.asked, want)
			}
		})
	}
}

func TestSampleOfOtherFiles(t *testing.T) {
	known := write(t, t.TempDir(), "a", "d/b")
	wantError(t, newPair(t, known, write(t, t.TempDir(), "c")).compare("file:///mnt/", ""), `lacks "a"`)
	empty := t.TempDir()
	wantError(t, newPair(t, empty, empty).compare("file:///mnt/", ""), "no files")
}

func TestCopyThatKeptItsTimesIsNotTheSameStore(t *testing.T) {
	known, other := write(t, t.TempDir(), "a"), t.TempDir()
	p := newPair(t, known, other)
	var err error
	for start := time.Now(); err == nil && time.Since(start) < 5*time.Second; { // The ctimes may be of one clock tick.
		write(t, other, "a")
		err = p.compare("file:///mnt/", "")
	}
	wantError(t, err, "another size or time")
}

func TestSampleDisregardsFilesThatChange(t *testing.T) {
	root := write(t, t.TempDir(), "a", "b")
	p := newPair(t, root, root)
	p.beforeStat = func() { p.must(os.Remove(filepath.Join(root, "a"))) }
	wantError(t, p.compare("file:///mnt/", ""), "")
	p.beforeStat = func() { p.must(os.Remove(filepath.Join(root, "b"))) }
	wantError(t, p.compare("file:///mnt/", ""), "all files changed")
}

func TestProbe(t *testing.T) {
	for _, url := range []string{"file:///mnt/", "file:///mnt/not/yet/"} {
		known, other := t.TempDir(), t.TempDir()
		wantError(t, newPair(t, known, known).compare(url, "00"), "")
		wantError(t, newPair(t, known, other).compare(url, "00"), "does not show")
		for _, dir := range []string{known, other} {
			if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
				t.Errorf("the comparisons of %s left %v, %v; want nothing", url, left, err)
			}
		}
	}
}

func TestListingNode(t *testing.T) {
	p := newPair(t, t.TempDir(), write(t, t.TempDir(), "there"))
	node := p.known.ListingNode("other", Directory{"file:///mnt/", p.mount})
	if o, err := node.Find(t.Context(), "there"); err != nil || o == nil || o.Size != 5 || o.ModTime.Unix() != 1e9 {
		t.Errorf(`Find("there") = %+v, %v; want its size and time`, o, err)
	}
	if o, err := node.Find(t.Context(), "gone"); err != nil || o != nil {
		t.Errorf(`Find("gone") = %+v, %v; want nil`, o, err)
	}
	p.mount.Source = "unmounted since"
	if _, err := p.known.ListingNode("other", Directory{"file:///mnt/", p.mount}).Find(t.Context(), "gone"); err == nil {
		t.Error("Find() on another mount = nil, want an error")
	}
}

func TestDirectoriesOfAReplicaDiffer(t *testing.T) {
	root, replica := write(t, t.TempDir(), "d/f"), t.TempDir()
	p := newPair(t, root, root)
	before, err := p.known.ListingNode("other", Directory{"file:///mnt/", p.mount}).FindDirs(t.Context(), []string{"d/", "gone/", "../"})
	p.must(err)
	if before[0].Modified.IsZero() || !before[1].Equal(store.DirTimes{}) || !before[2].Equal(store.DirTimes{}) {
		t.Errorf("FindDirs() = %v, want times only for the directory that exists below the source", before)
	}
	p.must(os.Mkdir(filepath.Join(replica, "d"), 0o755))
	p.must(os.Link(filepath.Join(root, "d", "f"), filepath.Join(replica, "d", "f")))
	p.must(os.Chtimes(filepath.Join(replica, "d"), time.Time{}, time.Unix(1e9, 0)))
	hasExactCtimes := before[0].Changed.Nanosecond() != 0
	for other, want := range map[string]bool{root: hasExactCtimes, replica: false} {
		p.roots["other"] = other
		found, err := p.known.compareHere(t.Context(), Request{Directory: Directory{"file:///mnt/", p.mount}, Other: "other"})
		if err != nil || found.DirTimes != want {
			t.Errorf("the comparison with %s returned %+v, %v; want DirTimes to be %v", other, found, err, want)
		}
	}
}
