package transfer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

var (
	finishDirs = []string{".", "mon", "tue", "wed", "split", "odd"}
	errKilled  = errors.New("the node was killed")
)

// finishBench holds two directories as the copies of a pass leave them. The three names of f have
// separate copies, the two files in split share one, and the copies of the two names in odd differ.
type finishBench struct {
	*bench
	src, dst string
	task     Task
}

func newFinishBench(t *testing.T) *finishBench {
	t.Helper()
	f := &finishBench{src: t.TempDir(), dst: t.TempDir(), task: Task{ID: 7, Kind: Finish}}
	var errs []error
	write := func(root, text string, names ...string) {
		for i, name := range names {
			path := filepath.Join(root, name)
			errs = append(errs, os.MkdirAll(filepath.Dir(path), 0o755))
			if i == 0 {
				errs = append(errs, os.WriteFile(path, []byte(text), 0o644))
			} else {
				errs = append(errs, os.Link(filepath.Join(root, names[0]), path))
			}
		}
	}
	write(f.src, "f", "mon/f", "tue/f", "wed/f")
	write(f.src, "g", "split/1")
	write(f.src, "g", "split/2")
	write(f.src, "h", "odd/1", "odd/2")
	write(f.dst, "g", "split/1", "split/2")
	for name, text := range map[string]string{"mon/f": "f", "tue/f": "f", "wed/f": "f", "odd/1": "h", "odd/2": "x"} {
		write(f.dst, text, name)
	}
	for i, dir := range finishDirs {
		path, old := filepath.Join(f.src, dir), time.Date(2024, 4, 1+i, 0, 0, 0, 0, time.UTC)
		errs = append(errs, os.Chmod(path, 0o750), syscall.Setxattr(path, "user.name", []byte(dir), 0), os.Chtimes(path, old, old))
	}
	open := func(dir string, role store.Role) store.Destination {
		d, err := file.Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: dir + "/"}, Role: role})
		if err := errors.Join(append(errs, err)...); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { d.Close() })
		return d
	}
	f.bench = newBench(t, open(f.src, store.RoleSource), open(f.dst, store.RoleDestination))
	f.job.Keep = Preserve{HardLinks: true, DirTimes: true, Xattrs: true}
	return f
}

// tempFiles returns the paths of the temporary files at the destination.
func (f *finishBench) tempFiles() []string {
	paths, _ := filepath.Glob(filepath.Join(f.dst, "*", ".brigade-*")) // The pattern is valid.
	return paths
}

// killedLease is the lease of a node that dies at the first check for which dies returns true. It
// saves the temporary files of that moment, because a killed process cannot remove them.
type killedLease struct {
	*finishBench
	dies  func(check int) bool
	stash string

	checking sync.Mutex
	checks   int
	dead     bool
	saved    map[string]string // the name in stash of each temporary file
}

func (l *killedLease) Check() error {
	l.checking.Lock()
	defer l.checking.Unlock()
	l.checks++
	l.dead = l.dead || l.dies(l.checks)
	if !l.dead {
		return nil
	}
	for _, path := range l.tempFiles() {
		// The link fails if the file is already saved, or another worker has just removed it.
		if name := filepath.Join(l.stash, filepath.Base(filepath.Dir(path))+filepath.Base(path)); os.Link(path, name) == nil {
			l.saved[path] = name
		}
	}
	return errKilled
}

// runUntil runs the task on a node that is killed as dies decides, and reports whether it was.
func (f *finishBench) runUntil(dies func(check int) bool) (killed bool) {
	f.t.Helper()
	lease := &killedLease{finishBench: f, dies: dies, stash: f.t.TempDir(), saved: map[string]string{}}
	ledger := &benchLedger{bench: f.bench, task: &f.task}
	err := f.n.Run(f.t.Context(), f.job, f.task, lease, ledger)
	if lease.dead != (err != nil) || lease.dead == ledger.done {
		f.t.Fatalf("Run = %v with done = %v and killed = %v, want an error and no result exactly if killed", err, ledger.done, lease.dead)
	}
	for path, name := range lease.saved {
		if err := os.Rename(name, path); err != nil {
			f.t.Fatal(err)
		}
	}
	return lease.dead
}

// takeOver runs the task to its end as its next owner, and checks the result.
func (f *finishBench) takeOver() {
	f.t.Helper()
	f.task.Takeover = true
	if done, err := f.one(&f.task); !done || err != nil {
		f.t.Fatalf("the next owner's Run = %v with done = %v, want it to finish", err, done)
	}
	f.checkResult()
}

func (f *finishBench) checkResult() {
	f.t.Helper()
	if f.totals != (Counts{Lossy: 1}) || len(f.records) != 1 || f.records[0].Outcome != record.Incomplete || filepath.Dir(f.records[0].RawKey()) != "odd" {
		f.t.Errorf("totals = %+v with the records %+v, want only one incomplete name in odd", f.totals, f.records)
	}
	want := []string{"mon/f f 3", "odd/1 h 1", "odd/2 x 1", "split/1 g 1", "split/2 g 1", "tue/f f 3", "wed/f f 3"}
	var got []string
	err := fs.WalkDir(os.DirFS(f.dst), ".", func(key string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		var st syscall.Stat_t
		data, err := os.ReadFile(filepath.Join(f.dst, key))
		err = errors.Join(err, syscall.Stat(filepath.Join(f.dst, key), &st))
		got = append(got, fmt.Sprintf("%s %s %d", key, data, st.Nlink))
		return err
	})
	if err != nil || !slices.Equal(got, want) {
		f.t.Errorf("the names, contents and link counts are %q (%v), want %q", got, err, want)
	}
	for _, dir := range finishDirs {
		if got, want := f.describeDir(f.dst, dir), f.describeDir(f.src, dir); got != want {
			f.t.Errorf("the directory %s has %s, want %s", dir, got, want)
		}
	}
}

func (f *finishBench) describeDir(root, dir string) string {
	f.t.Helper()
	path, value := filepath.Join(root, dir), make([]byte, 16)
	info, errStat := os.Stat(path)
	n, errXattr := syscall.Getxattr(path, "user.name", value)
	if err := errors.Join(errStat, errXattr); err != nil {
		f.t.Fatalf("read the attributes of %s: %v", path, err)
	}
	return fmt.Sprintf("the mode %v, time %v and attribute %q", info.Mode(), info.ModTime(), value[:n])
}

func TestFinishTakeoverRemovesTemporaryFiles(t *testing.T) {
	// The task links a name in tue, and duplicates a file in split.
	for _, dir := range []string{"tue", "split"} {
		t.Run(dir, func(t *testing.T) {
			var f *finishBench
			hasTemp := func(int) bool {
				return slices.ContainsFunc(f.tempFiles(), func(path string) bool { return filepath.Base(filepath.Dir(path)) == dir })
			}
			// The test starts over if no file is left. The copy in tue is not relinked if it has the
			// lowest inode number, and another worker may see the file just before it is renamed.
			for try := 1; ; try++ {
				f = newFinishBench(t)
				if f.runUntil(hasTemp) && hasTemp(0) {
					break
				}
				if try == 30 {
					t.Fatalf("the first owner left the temporary files %q, want one in %s", f.tempFiles(), dir)
				}
			}
			f.takeOver()
		})
	}
}

func TestFinishCountsLossesOnceIfItsResultIsLost(t *testing.T) {
	f := newFinishBench(t)
	f.refuse = 1
	if done, err := f.one(&f.task); done || !errors.Is(err, errRefused) {
		t.Fatalf("Run = %v with done = %v, want %v", err, done, errRefused)
	}
	f.takeOver()
}

func TestProtectedFinishLeavesNewFilesAndDirectoriesAlone(t *testing.T) {
	f := newFinishBench(t)
	f.job.ProtectSince = time.Now().Add(-time.Hour)
	stat := func(name string) fs.FileInfo {
		info, err := os.Stat(filepath.Join(f.dst, name))
		if err != nil {
			t.Fatal(err)
		}
		return info
	}
	old := time.Unix(1e9, 0) // the pass has copied mon/f and tue/f, and an application has written wed/f
	for _, path := range []string{f.src + "/mon/f", f.dst + "/mon/f", f.dst + "/tue/f"} {
		if err := os.Chtimes(path, old, old); err != nil {
			t.Fatal(err)
		}
	}
	dir, written := stat("wed"), stat("wed/f")
	if done, err := f.one(&f.task); err != nil || !done {
		t.Fatalf("Run = %v, done %v, want nil, done", err, done)
	}
	if now := stat("wed"); now.Mode() != dir.Mode() || !now.ModTime().Equal(dir.ModTime()) || !os.SameFile(written, stat("wed/f")) {
		t.Error("the task changed wed or wed/f, want them left alone")
	}
	if !os.SameFile(stat("mon/f"), stat("tue/f")) {
		t.Error("the pass's own copies are separate files, want them linked")
	}
	f.wantOutcome(record.Incomplete, "", "wed/", "wed/f")
}
