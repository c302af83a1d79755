package file

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// prunedDir is a store.Pruner for one directory.
type prunedDir string

func (p prunedDir) PruneReason(dir string) string {
	if dir == string(p) {
		return "excluded"
	}
	return ""
}

func TestFindGone(t *testing.T) {
	replaceWith := func(dirs ...string) func(string) {
		return func(root string) {
			must(t, os.Rename(root, root+".old"))
			for _, dir := range dirs {
				must(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
			}
		}
	}
	remove := func(name string) func(string) {
		return func(root string) { must(t, os.RemoveAll(filepath.Join(root, name))) }
	}
	for name, c := range map[string]struct {
		change   func(root string)
		mounts   []string
		excluded prunedDir
		want     []string
	}{
		"a root that was emptied":     {change: remove("vol")},
		"an empty root":               {change: replaceWith("."), want: []string{""}},
		"a root with only folders":    {change: replaceWith("a/b", "c"), want: []string{""}},
		"another root with files":     {change: func(root string) { replaceWith(".")(root); write(t, root, "a/b") }},
		"an empty mount point":        {change: remove("vol/f"), mounts: []string{"vol/"}, want: []string{"vol/"}},
		"an excluded mount point":     {change: remove("vol/f"), mounts: []string{"vol/"}, excluded: "vol/"},
		"a removed mount point":       {change: remove("vol"), mounts: []string{"vol/"}},
		"files in place of the mount": {change: func(string) {}, mounts: []string{"vol/"}},
	} {
		root := filepath.Join(t.TempDir(), "src")
		write(t, root, "vol/f")
		known, err := open(t, root, store.RoleSource).SurveyDirs(store.SourceDirs{}, c.excluded)
		must(t, err)
		known.Mounts = c.mounts
		c.change(root)
		for night := range 2 {
			d := open(t, root, store.RoleSource)
			known, err = d.SurveyDirs(known, c.excluded)
			must(t, err)
			if got, err := d.FindGone(known, c.excluded); err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%s: FindGone() = %q, %v in night %d; want %q", name, got, err, night, c.want)
			}
		}
	}
}

func TestPassThatExcludesAMountRemembersIt(t *testing.T) {
	root := t.TempDir()
	write(t, root, "f")
	must(t, os.Mkdir(filepath.Join(root, "vol"), 0o755))
	d, want := open(t, root, store.RoleSource), []string{"vol/"}
	known, err := d.SurveyDirs(store.SourceDirs{Mounts: want}, prunedDir("vol/"))
	must(t, err)
	if got, err := d.FindGone(known, prunedDir("")); err != nil || !slices.Equal(got, want) {
		t.Errorf("FindGone() without the exclusion = %q, %v; want %q", got, err, want)
	}
}

func TestRootWithInventedInodes(t *testing.T) {
	was := rootID{inode: 1, capacity: 1600, modified: 10}
	for now, want := range map[rootID]bool{
		{1, 0, 1650, 11}: false, {1, 0, 1000, 11}: true, {1, 0, 1600, 9}: true, {2, 0, 1600, 10}: true,
	} {
		if got := now.replaces(was.String()); got != want {
			t.Errorf("%v.replaces(%v) = %t, want %t", now, was, got, want)
		}
	}
}

// The test stands in for an SMB server that shows its empty mount point, by emptying the root.
func TestListingFailsWhileTheServerLacksItsDisk(t *testing.T) {
	for name, pagesBefore := range map[string]int{"at the start": 0, "in the middle": 1} {
		root := t.TempDir()
		write(t, root, "a/f")
		write(t, root, "b/f")
		must(t, os.Chtimes(root, oldRootTime, oldRootTime))
		d := open(t, root, store.RoleSource)
		_, err := d.handle()
		must(t, err)
		d.root.identity.Type, d.root.identity.InventsInodes = "cifs", true
		l := d.List(store.ListOptions{Page: 1})
		for range pagesBefore {
			_, err = l.Next(t.Context())
			must(t, err)
		}
		must(t, errors.Join(os.RemoveAll(filepath.Join(root, "a")), os.RemoveAll(filepath.Join(root, "b"))))
		if _, err := l.Next(t.Context()); !errors.Is(err, errOtherRoot) || errors.Is(err, io.EOF) {
			t.Errorf("%s: Next() = %v, want %v", name, err, errOtherRoot)
		}
		must(t, l.Close())
	}
}

var oldRootTime = time.Unix(1e9, 0)

func TestNameThatReappearsIsLookedUpAgain(t *testing.T) {
	root := t.TempDir()
	write(t, root, "f")
	l := &lister{d: open(t, root, store.RoleSource)}
	for name, want := range map[string]error{"f": nil, "gone": fs.ErrNotExist} {
		if err := l.confirmAbsence(name, fs.ErrNotExist, func() error { return nil }); !errors.Is(err, want) {
			t.Errorf("confirmAbsence(%s) = %v, want %v", name, err, want)
		}
	}
}

func TestSystemDirsAreAtTheTopOfAMount(t *testing.T) {
	root := t.TempDir()
	d := open(t, root, store.RoleDestination)
	_, err := d.handle()
	must(t, err)
	if d.isSystemDir("lost+found/") {
		t.Error("isSystemDir(lost+found/) = true in an ordinary directory, want false")
	}
	d.root.identity.MountPoint = d.path
	for dir, want := range map[string]bool{
		"lost+found/": true, "System Volume Information/": true, "a/lost+found/": false, "private/": false,
	} {
		if got := d.isSystemDir(dir); got != want {
			t.Errorf("isSystemDir(%s) = %t, want %t", dir, got, want)
		}
	}
}

func TestWriteThatIsCrowdedOutIsRetried(t *testing.T) {
	d := open(t, t.TempDir(), store.RoleDestination)
	_, err := d.handle()
	must(t, err)
	full := classify("put", "k", syscall.ENOSPC)
	wantClass(t, "alone", d.blameQuota("k", false, full), store.Full, "")
	isOversized, end := d.beginWrite(1 << 62)
	defer end()
	wantClass(t, "the oversized write", d.blameQuota("k", isOversized, full), store.Full, "")
	wantClass(t, "another write", d.blameQuota("k", false, full), store.Transient, "")
}
