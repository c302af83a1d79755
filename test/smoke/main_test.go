// Package smoke_test runs the real program once through each of its main uses. It is part of make test,
// so its S3 and mail servers run in this process. Packages e2e, cluster, histories and watch cover the
// same uses in depth, against real servers.
package smoke_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/released"
)

// files is the number of files in a new source directory.
const files = 60

var programPath string

func TestMain(m *testing.M) {
	binary.Main(func(path, _ string) (int, error) {
		programPath = path
		return m.Run(), nil
	})
}

// world is a user's home directory, a source directory and an empty bucket.
type world struct {
	*testing.T
	program *released.Program
	home    string
	source  string
	want    map[string]string // the content of the files that the test wrote, by key
	bucket  *s3.Server
	url     string       // the bucket's URL for the program
	writes  atomic.Int64 // the number of PUT requests so far
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	w := &world{T: t, home: t.TempDir(), source: t.TempDir(), want: map[string]string{}}
	env := append(driver.Credentials("tester", "not-a-secret", "SRC", "DST"), binary.ShortLeases,
		"HOME="+w.home, "XDG_CONFIG_HOME="+w.home, "XDG_STATE_HOME="+w.home)
	w.program = &released.Program{Path: programPath, Dir: w.home, Env: env}

	var endpoint string
	w.bucket, endpoint = s3.Start(t, s3.Habits{})
	w.url = "s3://bucket/?region=us-east-1&path_style=true&endpoint=" + endpoint
	w.holdWritesAfter(0)() // This only counts them.
	for i := range files {
		w.write(fmt.Sprintf("d%d/f%02d", i/20, i), fmt.Sprint("content ", i))
	}
	return w
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// write creates a source file that is old enough for a move.
func (w *world) write(key, content string) {
	w.Helper()
	path, past := filepath.Join(w.source, key), time.Now().Add(-time.Hour)
	w.must(os.MkdirAll(filepath.Dir(path), 0o755))
	w.must(os.WriteFile(path, []byte(content), 0o644))
	w.must(os.Chtimes(path, past, past))
	w.want[key] = content
}

func (w *world) remove(key string) {
	w.Helper()
	w.must(os.Remove(filepath.Join(w.source, key)))
	delete(w.want, key)
}

// holdWritesAfter lets n PUT requests pass in all, and blocks the others until release is called.
func (w *world) holdWritesAfter(n int64) (release func()) {
	open := make(chan struct{})
	w.bucket.OnRequest(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut && w.writes.Add(1) > n {
			<-open
		}
		return false
	})
	release = sync.OnceFunc(func() { close(open) })
	w.Cleanup(release)
	return release
}

// awaitHeldWrite waits until the bucket has n objects, and a further write is blocked.
func (w *world) awaitHeldWrite(n int) {
	w.Helper()
	w.must(released.Eventually("a write is blocked", func() bool {
		return len(w.objects()) == n && w.writes.Load() > int64(n)
	}))
}

// run runs a command that must succeed with a positive verdict, and returns its job.
func (w *world) run(args ...string) client.Job {
	w.Helper()
	out, err := w.program.Run(0, append(args, "--json", "--yes")...)
	w.must(err)
	var job client.Job
	w.must(json.Unmarshal([]byte(out), &job))
	if job.Verdict == nil || !job.Verdict.Proven {
		w.Errorf("brigade %v has the verdict %+v, want a proven one", args, job.Verdict)
	}
	return job
}

// objects returns the content of the bucket, by key.
func (w *world) objects() map[string]string {
	all := map[string]string{}
	objects, _ := w.bucket.List("", "", 1000)
	for _, o := range objects {
		all[o.Key] = string(o.Data)
	}
	return all
}

// filesIn returns the content of a directory tree, by key.
func (w *world) filesIn(dir string) map[string]string {
	w.Helper()
	all, tree := map[string]string{}, os.DirFS(dir)
	w.must(fs.WalkDir(tree, ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(tree, key)
		all[key] = string(content)
		return err
	}))
	return all
}

// checkCopy compares a copy with the files that the test wrote.
func (w *world) checkCopy(got map[string]string) {
	w.Helper()
	if diff := cmp.Diff(w.want, got); diff != "" {
		w.Errorf("the copy differs from the source (-want +got):\n%s", diff)
	}
}
