//go:build integration && linux

package chaos_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

const (
	treeFiles, treeNames = 8, 20 // the other names are hard links to those files
	treeXattr            = "user.chaos"
)

// treeJob copies between two directories with a random choice of preserve.hard_links, dir_times and
// xattrs, so that each of its passes ends with a finish task. Every pass has new directories, so no
// pass can repair the result of another, and no late write can affect the next one.
type treeJob struct {
	*job
	root string
}

// preserved holds the options of one pass, in the form that a job description has.
type preserved struct {
	HardLinks bool `json:"hard_links"`
	DirTimes  bool `json:"dir_times"`
	Xattrs    bool `json:"xattrs"`
}

func newTreeJob(t *testing.T, w *world) *treeJob {
	t.Helper()
	return &treeJob{&job{world: w, id: "tree", rand: w.random("tree")}, t.TempDir()}
}

// mayWriteLate reports whether a node may still write after its lease has ended, or the cluster may
// forget that a task had an owner. Either can leave a temporary file, a separate copy of a linked
// file or a new directory time behind a finish task.
func (f fault) mayWriteLate() bool {
	return slices.Contains([]fault{suspend, tamper, twin, restore, recovery}, f)
}

// trackLateWrites counts a fault that may cause late writes, and returns the function that ends it.
func (w *world) trackLateWrites(f fault) (end func()) {
	if !f.mayWriteLate() {
		return func() {}
	}
	w.lateBegun.Add(1)
	return func() { w.lateEnded.Add(1) }
}

// live runs passes until everything is healed, and then one with all the options.
func (j *treeJob) live(ctx context.Context, t *testing.T) error {
	for {
		healed, keep := j.healed(), preserved{true, true, true}
		if !healed {
			bits := pick(j.rand, 1, 2, 3, 4, 5, 6, 7, 7, 7)
			keep = preserved{bits&1 != 0, bits&2 != 0, bits&4 != 0}
		}
		j.passes++
		if err := j.pass(ctx, t, keep, healed); err != nil {
			return fmt.Errorf("%s, pass %d with %+v: %w", j.id, j.passes, keep, err)
		}
		if healed {
			return nil
		}
	}
}

// pass adds the job for a new tree, checks its result, and removes it.
func (j *treeJob) pass(ctx context.Context, t *testing.T, keep preserved, healed bool) error {
	src, dst := filepath.Join(j.root, fmt.Sprint("from", j.passes)), filepath.Join(j.root, fmt.Sprint("to", j.passes))
	if err := j.fill(src, dst); err != nil {
		return err
	}
	j.spec = map[string]any{
		"id": j.id, "source": map[string]any{"url": "file://" + src + "/"}, "destination": map[string]any{"url": "file://" + dst + "/"},
		"task": map[string]any{"objects": pick(j.rand, 3, 8, 200)}, "preserve": keep,
	}
	began, ended := time.Now(), j.lateEnded.Load()
	if err := j.add(ctx, j.rand, encode(j.spec)); err != nil {
		return err
	}
	d, err := j.finish(ctx, began, true) // The source does not change during the pass.
	if err != nil {
		return err
	}
	exact := j.lateBegun.Load() == ended
	t.Logf("%s %s, pass %d with %+v: %s after %v (exact check: %v) %s", time.Now().Format(time.TimeOnly), j.id, j.passes, keep,
		d.State, time.Since(began).Round(time.Millisecond), exact, d.Reason)
	if healed || d.State == "succeeded" {
		if err := judgeTree(d, src, dst, keep, exact); err != nil {
			return err
		}
	}
	return j.insist(ctx, j.rand, request{method: http.MethodDelete, path: "/v1/jobs/" + j.id})
}

// fill creates the source tree. Some names already have a separate copy at the destination, so that
// the finish task has links to merge even if one node copies everything.
func (j *treeJob) fill(src, dst string) error {
	old := time.Now().Add(-time.Hour)
	errs := []error{os.Mkdir(dst, 0o755)}
	write := func(path string, file int) {
		errs = append(errs, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, fmt.Append(nil, "file ", file), 0o644),
			syscall.Setxattr(path, treeXattr, fmt.Append(nil, file), 0), os.Chtimes(path, old, old))
	}
	var paths []string
	for i := range treeNames {
		key, file := fmt.Sprintf("d%d/e%d/f%d", j.rand.IntN(4), j.rand.IntN(2), i), i
		path := filepath.Join(src, key)
		if i < treeFiles {
			write(path, file)
			paths = append(paths, path)
		} else {
			file = j.rand.IntN(treeFiles)
			errs = append(errs, os.MkdirAll(filepath.Dir(path), 0o755), os.Link(paths[file], path))
		}
		if j.rand.IntN(3) == 0 {
			write(filepath.Join(dst, key), file)
		}
	}
	return errors.Join(append(errs, filepath.WalkDir(src, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		old = old.Add(-time.Minute)
		return errors.Join(os.Chmod(path, pick[fs.FileMode](j.rand, 0o755, 0o750, 0o770|fs.ModeSticky)),
			syscall.Setxattr(path, treeXattr, []byte(e.Name()), 0), os.Chtimes(path, old, old))
	}))...)
}

// judgeTree checks the counts and the destination of a pass. Unless exact is set, late writes were
// possible, and it checks only the names and their content.
func judgeTree(d *client.Job, src, dst string, keep preserved, exact bool) error {
	o := d.Objects
	if d.State != "succeeded" || o.Found != treeNames || o.Copied+o.Skipped != treeNames || exact && keep.HardLinks && keep.Xattrs && o.Lossy != 0 {
		return fmt.Errorf("the job is %s (%s) with the objects %+v and errors %+v, want %d copied or skipped and no losses",
			d.State, d.Reason, o, d.Errors, treeNames)
	}
	if !exact {
		keep = preserved{}
	}
	want, errSrc := describeTree(src, keep, exact)
	got, errDst := describeTree(dst, keep, exact)
	if err := errors.Join(errSrc, errDst); err != nil {
		return err
	}
	if got != want {
		return fmt.Errorf("the destination has\n%swant\n%s", got, want)
	}
	return nil
}

// describeTree returns a line for each entry below root, with its content and the properties in
// keep. It omits temporary files unless withTemp is set.
func describeTree(root string, keep preserved, withTemp bool) (string, error) {
	var b strings.Builder
	firstName := map[uint64]string{} // by inode
	err := fs.WalkDir(os.DirFS(root), ".", func(key string, e fs.DirEntry, err error) error {
		if err != nil || !withTemp && strings.Contains(key, ".brigade-") {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		b.WriteString(key)
		if !e.IsDir() {
			data, err := os.ReadFile(filepath.Join(root, key))
			if err != nil {
				return err
			}
			fmt.Fprintf(&b, " content=%q", data)
		}
		if inode := info.Sys().(*syscall.Stat_t).Ino; keep.HardLinks && firstName[inode] != "" {
			fmt.Fprintf(&b, " link=%s", firstName[inode])
		} else {
			firstName[inode] = key
		}
		if e.IsDir() && keep.DirTimes {
			fmt.Fprintf(&b, " mtime=%d", info.ModTime().UnixNano())
		}
		if e.IsDir() && (keep.DirTimes || keep.Xattrs) {
			fmt.Fprintf(&b, " mode=%v", info.Mode())
		}
		if keep.Xattrs {
			value := make([]byte, 64)
			n, err := syscall.Getxattr(filepath.Join(root, key), treeXattr, value)
			if err != nil {
				return fmt.Errorf("read %s of %s in %s: %w", treeXattr, key, root, err)
			}
			fmt.Fprintf(&b, " xattr=%q", value[:n])
		}
		b.WriteByte('\n')
		return nil
	})
	return b.String(), err
}
