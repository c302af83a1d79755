package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestSweepTemp: a job that is forgotten takes its temporary files and probes with it, and nothing of another job or of a user.
func TestSweepTemp(t *testing.T) {
	t.Parallel()
	dir, other := t.TempDir(), strings.Repeat("f", 32)
	stays := map[string]bool{
		store.TempPrefix + testNonce + "-3.17.tmp":                false,
		store.ProbePrefix(testNonce, "") + "5.0.tmp":              false,
		"sub/" + store.ProbePrefix(testNonce, "sub/") + "5.0.tmp": false,
		store.TempPrefix + other + "-3.17.tmp":                    true,
		store.ProbePrefix(other, "") + "5.0.tmp":                  true,
		"sub/a.tmp":                                               true,
	}
	if err := os.Mkdir(filepath.Join(dir, "sub"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name := range stays {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := open(t, dir, store.RoleDestination).SweepTemp(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s: %v, want it to stay: %v", name, err, want)
		}
	}
}

func TestWhenNothingIsSwept(t *testing.T) {
	dir, name := t.TempDir(), store.TempPrefix+testNonce+"-3.17.tmp"
	write(t, dir, name, "sub/"+name+"/")
	before := paths(t, dir)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	wantClass(t, "a source", open(t, dir, store.RoleSource).SweepTemp(t.Context()), store.Permanent)
	wantClass(t, "canceled", open(t, dir, store.RoleDestination).SweepTemp(canceled), store.Canceled)
	must(t, open(t, filepath.Join(dir, "missing"), store.RoleDestination).SweepTemp(t.Context()))
	must(t, open(t, filepath.Join(dir, "sub"), store.RoleDestination).SweepTemp(t.Context()))
	if got := paths(t, dir); !slices.Equal(got, before) {
		t.Errorf("SweepTemp() left %q, want %q", got, before)
	}
}

func TestWhenATemporaryFileReplacesItsTarget(t *testing.T) {
	absent := store.PutOptions{Condition: store.Condition{Absent: true}}
	fenced := &store.Error{Class: store.Changed, Err: errors.New("fenced")}
	for name, c := range map[string]struct {
		existing string // the entry that is created after the temporary file
		opts     store.PutOptions
		cancel   bool
		want     store.Class
	}{
		"no condition":         {existing: "k"},
		"absent":               {existing: "other", opts: absent},
		"no longer absent":     {existing: "k", opts: absent, want: store.Precondition},
		"a directory":          {existing: "k/", want: store.Permanent},
		"the last check fails": {existing: "k", opts: store.PutOptions{BeforeCommit: func() error { return fenced }}, want: store.Changed},
		"canceled at the end":  {existing: "k", cancel: true, want: store.Canceled},
	} {
		dir := t.TempDir()
		ctx, cancel := context.WithCancel(t.Context())
		if c.cancel {
			c.opts.BeforeCommit = func() error { cancel(); return nil }
		}
		c.opts.ModTime = time.Unix(1e9, 0)
		temp, err := open(t, dir, store.RoleDestination).createTemp("k", &c.opts, true)
		must(t, err)
		write(t, dir, c.existing)
		_, err = temp.commit(ctx, c.opts)
		temp.discard()
		cancel()
		wantClass(t, name, err, c.want)
		info, err := os.Stat(filepath.Join(dir, "k"))
		must(t, err)
		if replaced := info.ModTime().Equal(c.opts.ModTime); replaced != (c.want == "") {
			t.Errorf("%s: commit() has replaced the target: %t, want %t", name, replaced, !replaced)
		}
		if got := paths(t, dir); strings.HasPrefix(got[0], store.TempPrefix) {
			t.Errorf("%s: discard() left %q, want no temporary file", name, got)
		}
	}
}

func TestIsUnmodified(t *testing.T) {
	mtime := time.Unix(1e9, 0)
	for name, c := range map[string]struct {
		name, text string
		mtime      time.Time
		want       bool
	}{
		"untouched":    {"a", "text", mtime, true},
		"another file": {"b", "text", mtime, false},
		"another size": {"a", "more text", mtime, false},
		"another time": {"a", "text", mtime.Add(time.Hour), false},
	} {
		dir := t.TempDir()
		stat := func(name, text string, mtime time.Time) os.FileInfo {
			path := filepath.Join(dir, name)
			must(t, errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, mtime, mtime)))
			info, err := os.Lstat(path)
			must(t, err)
			return info
		}
		if got := isUnmodified(stat("a", "text", mtime), stat(c.name, c.text, c.mtime)); got != c.want {
			t.Errorf("%s: isUnmodified() = %t, want %t", name, got, c.want)
		}
	}
}

// The ways to rename without replacing are tried one after the other; each must refuse alike.
func TestRenameByLink(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "temp", "taken")
	root, err := takeDir(os.OpenRoot(dir))
	must(t, err)
	defer root.Close()
	tmp := &tempFile{dir: folder{Dir: root}, name: "temp", base: "taken"}
	if err := tmp.linkNew(); !errors.Is(err, fs.ErrExist) {
		t.Errorf("over a file: %v", err)
	}
	tmp.base = "free"
	must(t, tmp.linkNew())
	if got := paths(t, dir); !slices.Equal(got, []string{"free", "taken"}) {
		t.Errorf("paths = %q, want [free taken]", got)
	}
}

// A later pass trusts a file that still has this ctime, so it must not be that of another program's
// write.
func TestCtimeOfAPublishedFile(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "k", "other")
	root, err := takeDir(os.OpenRoot(dir))
	must(t, err)
	defer root.Close()
	stat := func(name string) fs.FileInfo {
		info, err := root.Lstat(name)
		must(t, err)
		return info
	}
	before := stat("k")
	if changeTime(before).IsZero() || runtime.GOOS == "windows" {
		t.Skip("the test needs a ctime")
	}
	for changeTime(stat("k")).Equal(changeTime(before)) {
		time.Sleep(time.Millisecond)
		must(t, errors.Join(root.Chmod("other", 0o600), root.Chmod("k", 0o600)))
	}
	for base, want := range map[string]fs.FileInfo{"k": stat("k"), "other": before, "missing": before} {
		temp := &tempFile{d: open(t, dir, store.RoleDestination), dir: folder{Dir: root}, base: base}
		if got := temp.publishedAt(before); !got.Equal(changeTime(want)) {
			t.Errorf("publishedAt() with the target %q = %v, want %v", base, got, changeTime(want))
		}
	}
}

func TestWhichFailuresToCreateAreRetried(t *testing.T) {
	d := open(t, t.TempDir(), store.RoleDestination)
	for cause, want := range map[error]struct {
		attempts  int
		transient bool
	}{
		fs.ErrExist:      {createAttempts, false},
		fs.ErrNotExist:   {createAttempts, true},
		fs.ErrPermission: {1, false},
	} {
		attempts := 0
		_, err := d.newTemp("put", "k", 1, func(folder, string) (*rawFile, error) {
			attempts++
			return nil, cause
		})
		if err == nil || attempts != want.attempts || (store.ClassOf(err) == store.Transient) != want.transient {
			t.Errorf("newTemp() after %q = %v in %d attempts, want %+v", cause, err, attempts, want)
		}
	}
}

func TestASecretIsNeverReplaced(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "token")
	d := open(t, dir, store.RoleDestination)
	d.guard = new(store.Guard)
	d.guard.Recognize(store.Marks{SecretSizes: []int{len("token")}, IsSecret: func(string, []byte) bool { return true }})
	if _, err := d.Put(t.Context(), "token", store.Body{Bytes: []byte{}}, store.PutOptions{}); !errors.Is(err, store.ErrOwnState) {
		t.Errorf("Put() = %v, want ErrOwnState", err)
	}
	wantContents(t, dir, "token=token")
}
