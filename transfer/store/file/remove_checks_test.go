package file

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Each case changes the description of the file, which is like changing one property of the file.
func TestOnlyTheComparedVersionLeavesItsName(t *testing.T) {
	otherCtime := func(o *store.Object) { o.Written = o.Written.Add(-time.Second) }
	otherMtime := func(o *store.Object) { o.ModTime = o.ModTime.Add(-time.Second) }
	for name, c := range map[string]struct {
		link, kept bool
		change     func(*store.Object)
	}{
		"size":                 {false, true, func(o *store.Object) { o.Size++ }},
		"inode":                {false, true, func(o *store.Object) { o.Identity++ }},
		"mtime":                {false, true, otherMtime},
		"ctime":                {false, true, otherCtime},
		"ctime of a hard link": {false, false, func(o *store.Object) { otherCtime(o); o.Features = store.FeatureHardLink }},
		"a file for a link":    {false, true, func(o *store.Object) { o.Kind = store.KindSymlink }},
		"a link for a file":    {true, true, func(o *store.Object) { o.Kind, o.Features = store.KindObject, store.FeatureHardLink }},
		"the same link":        {true, false, func(*store.Object) {}},
		"a link's target":      {true, true, func(o *store.Object) { o.Target = "other" }},
		"a link's time":        {true, true, otherMtime},
	} {
		for _, renames := range []bool{false, true} {
			if runtime.GOOS != "linux" && (c.link || renames) {
				continue
			}
			d, path, was := removable(t, "f")
			if c.link {
				was = replaceWithLink(t, path)
			}
			c.change(was)
			var err error
			if renames {
				_, err = open(t, t.TempDir(), store.RoleDestination).RenameFrom(t.Context(), d, was)
			} else {
				err = d.RemoveFile(t.Context(), was, func() error { return nil })
			}
			if _, missing := os.Lstat(path); (missing == nil) != c.kept || (store.ClassOf(err) == store.Changed) != c.kept {
				t.Errorf("%s, renaming %t: error %v and Lstat() = %v, want the file kept: %t", name, renames, err, missing, c.kept)
			}
		}
	}
}

func replaceWithLink(t *testing.T, path string) *store.Object {
	t.Helper()
	err := errors.Join(os.Remove(path), os.Symlink("target", path))
	info, statErr := os.Lstat(path)
	if err := errors.Join(err, statErr); err != nil {
		t.Fatal(err)
	}
	return &store.Object{
		Key: filepath.Base(path), Kind: store.KindSymlink, Target: "target",
		Size: info.Size(), ModTime: info.ModTime(), Identity: inodeNumber(info),
	}
}

func TestRemoveFileDeletesNothingThroughLinks(t *testing.T) {
	d, path, was := removable(t, "f")
	d.options.links = linksFollow
	if err := d.RemoveFile(t.Context(), was, func() error { return nil }); store.ClassOf(err) != store.Permanent {
		t.Errorf("RemoveFile() with links=follow = %v, want a permanent error", err)
	}
	wantContents(t, filepath.Dir(path), "f=first")
}

func TestRemoveFileKeepsAnEarlierFileThatWasSetAside(t *testing.T) {
	d, path, was := removable(t, "f")
	if err := os.WriteFile(filepath.Join(filepath.Dir(path), asidePrefix+"f"), []byte("earlier"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := d.RecoverFile(t.Context(), "f"); err != nil {
		t.Errorf("RecoverFile() = %v, want nil", err)
	}
	if err := d.RemoveFile(t.Context(), was, func() error { return nil }); store.ClassOf(err) != store.Changed {
		t.Errorf("RemoveFile() = %v, want class changed", err)
	}
	wantContents(t, filepath.Dir(path), asidePrefix+"f=earlier", "f=first")
}

func TestNameBeforeRemoval(t *testing.T) {
	for aside, want := range map[string]bool{asidePrefix + "f": true, "f": false, asidePrefix: false, asidePrefix + "f" + digestSuffix: false} {
		if _, ok := nameBeforeRemoval(aside); ok != want {
			t.Errorf("nameBeforeRemoval(%q) reports %t, want %t", aside, ok, want)
		}
	}
}

func TestRemoveEmptyDirRemovesOne(t *testing.T) {
	d, path, _ := removable(t, "f")
	must(t, os.Mkdir(path+"-empty", 0o755))
	for range 2 {
		if gone, err := d.RemoveEmptyDir(t.Context(), "f-empty/"); !gone || err != nil {
			t.Errorf("RemoveEmptyDir() = %t, %v; want true", gone, err)
		}
	}
	if err := d.RecoverFile(t.Context(), "f-empty/gone"); err != nil {
		t.Errorf("RecoverFile() in a removed directory = %v, want nil", err)
	}
	wantContents(t, filepath.Dir(path), "f=first")
}

// A move must not overlook a file that a crash has left under its other name.
func TestWhichFilesAListingSkipsAsBeingRemoved(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the test needs a ctime")
	}
	for name, c := range map[string]struct {
		role          store.Role
		file          string
		age           time.Duration
		recovers, set bool
	}{
		"just set aside":     {store.RoleSource, asidePrefix + "f", 0, false, true},
		"a slow examination": {store.RoleSource, asidePrefix + "f", asideGrace / 2, false, true},
		"left by a crash":    {store.RoleSource, asidePrefix + "f", 2 * asideGrace, false, false},
		"in a move":          {store.RoleSource, asidePrefix + "f", 0, true, true},
		"a move waits less":  {store.RoleSource, asidePrefix + "f", asideGrace / 2, true, false},
		"an ordinary file":   {store.RoleSource, "f", 0, false, false},
		"at the destination": {store.RoleDestination, asidePrefix + "f", 0, false, false},
	} {
		dir := t.TempDir()
		write(t, dir, c.file)
		info, err := os.Lstat(filepath.Join(dir, c.file))
		must(t, err)
		d := open(t, dir, c.role)
		d.recovers.Store(c.recovers)
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(changeTime(info)) + c.age)
			if got := d.isBeingRemoved(c.file, info); got != c.set {
				t.Errorf("%s: isBeingRemoved() = %t, want %t", name, got, c.set)
			}
		})
	}
}

func TestWhichListedEntriesGetTheirNamesBack(t *testing.T) {
	for name, c := range map[string]struct {
		entry          string
		recovers, want bool
	}{
		"set aside":        {asidePrefix + "f", true, true},
		"not in a move":    {asidePrefix + "f", false, false},
		"a directory":      {asidePrefix + "f/", true, false},
		"under its digest": {asidePrefix + "f" + digestSuffix, true, false},
	} {
		dir := t.TempDir()
		write(t, dir, c.entry)
		d := open(t, dir, store.RoleSource)
		d.recovers.Store(c.recovers)
		root, err := takeDir(os.OpenRoot(dir))
		must(t, err)
		synctest.Test(t, func(t *testing.T) {
			if d.recoverListed(folder{Dir: root}, asidePrefix+"missing") {
				t.Errorf("%s: recoverListed() of a missing file = true, want false", name)
			}
			if got := d.recoverListed(folder{Dir: root}, strings.TrimSuffix(c.entry, "/")); got != c.want {
				t.Errorf("%s: recoverListed() = %t, want %t", name, got, c.want)
			}
		})
		must(t, root.Close())
	}
}

func TestRemoveFileSaysWhereAFileIsThatLostItsName(t *testing.T) {
	for want, meanwhile := range map[string]func(dir string) error{
		"now has the name":    func(dir string) error { return os.WriteFile(filepath.Join(dir, "f"), nil, 0o600) },
		"taken the file back": func(dir string) error { return os.Rename(filepath.Join(dir, asidePrefix+"f"), filepath.Join(dir, "f")) },
	} {
		d, path, was := removable(t, "f")
		err := d.RemoveFile(t.Context(), was, func() error {
			must(t, meanwhile(filepath.Dir(path)))
			return errors.New("not confirmed")
		})
		wantClass(t, "RemoveFile()", err, store.Changed, want)
	}
}

func TestWhichDirectoriesAMoveLeaves(t *testing.T) {
	dir := store.ResolvePath(t.TempDir())
	write(t, dir, "full/f", "keys/")
	d := open(t, dir, store.RoleSource)
	d.guard = new(store.Guard)
	d.guard.Protect(filepath.Join(dir, "keys", "future.key"))
	for key, want := range map[string]error{"": nil, "full/": nil, "keys/": store.ErrOwnState} {
		if gone, err := d.RemoveEmptyDir(t.Context(), key); gone || !errors.Is(err, want) {
			t.Errorf("RemoveEmptyDir(%q) = %t, %v, want false, %v", key, gone, err, want)
		}
	}
}
