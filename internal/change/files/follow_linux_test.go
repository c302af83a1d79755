package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/test/seeds"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// tree is a source directory and the reports of its feed. Names may start with "../".
type tree struct {
	feedtest.Sink
	Config
	t *testing.T
}

func newTree(t *testing.T, options string, names ...string) *tree {
	t.Parallel()
	at, err := store.Parse("file://" + t.TempDir() + "/parent/source?" + options)
	tr := &tree{Config: Config{Location: at, Guard: &store.Guard{}}, t: t}
	tr.check(err)
	tr.check(os.MkdirAll(at.Path, 0o755))
	tr.write(names...)
	return tr
}

func (tr *tree) check(err error) {
	tr.t.Helper()
	if err != nil {
		tr.t.Fatal(err)
	}
}

func (tr *tree) path(name string) string { return filepath.Join(tr.Location.Path, name) }

func (tr *tree) write(names ...string) {
	for _, name := range names {
		tr.check(os.MkdirAll(filepath.Dir(tr.path(name)), 0o755))
		tr.check(os.WriteFile(tr.path(name), []byte("x"), 0o644))
	}
}

func (tr *tree) move(from, to string) { tr.check(os.Rename(tr.path(from), tr.path(to))) }

func (tr *tree) follow() *feedtest.Sink {
	return tr.Start(tr.t, func(ctx context.Context, sink change.Sink) error { return Follow(ctx, tr.Config, sink) })
}

// followStalled starts a feed that handles no events until resume is called.
func (tr *tree) followStalled() (resume func()) {
	stalled, resumed := make(chan struct{}), make(chan struct{})
	tr.OnAdd = sync.OnceFunc(func() {
		close(stalled)
		select {
		case <-resumed:
		case <-tr.t.Context().Done():
		}
	})
	tr.follow().AwaitLive()
	tr.write("stall")
	<-stalled
	return func() { close(resumed) }
}

func TestFileChangesAreReportedWithoutAGap(t *testing.T) {
	tr := newTree(t, "", "unchanged", "a/b/written", "a/renamed", "touched", "gone/sub/f", "../outside/sub/f", "../target/f")
	tr.Deletes = true
	tr.follow().AwaitLive()
	tr.write("a/b/written", "new/deep/er/\xff %41", ".../f")
	tr.move("a/renamed", "renamed")
	tr.move("../outside", "inside")
	tr.check(os.Chtimes(tr.path("touched"), time.Unix(1, 0), time.Unix(1, 0)))
	tr.check(os.Symlink("../target", tr.path("link")))
	tr.TakeOnly("a/b/written", "new/deep/er/\xff %41", ".../f", "a/renamed", "renamed", "inside/sub/f", "touched", "link")
	tr.write("inside/sub/later")
	tr.check(os.RemoveAll(tr.path("gone")))
	tr.Take("inside/sub/later", "gone/sub/f")
	if r := tr.AwaitCaughtUp(); len(r.Gaps) > 0 {
		t.Errorf("gaps = %q, want none", r.Gaps)
	}
}

func TestMovedDirectoryIsAGapOnlyForAJobThatDeletes(t *testing.T) {
	for _, deletes := range []bool{false, true} {
		t.Run(strconv.FormatBool(deletes), func(t *testing.T) {
			tr := newTree(t, "", "a/sub/f", "out/sub/f")
			tr.Deletes = deletes
			tr.follow().AwaitLive()
			tr.move("out", "../out")
			tr.move("a", "b")
			tr.Take("b/sub/f")
			tr.write("../out/sub/g", "b/sub/g")
			if keys := tr.Take("b/sub/g"); slices.Contains(keys, "out/sub/g") {
				t.Errorf("keys = %q, want none from outside the source", keys)
			}
			if gaps := tr.Reports().Gaps; len(gaps) > 0 != deletes {
				t.Errorf("gaps = %q, want some only if the job deletes", gaps)
			}
		})
	}
}

func TestEveryDirectoryIsWatchedAfterRandomMoves(t *testing.T) {
	for round := range 4 {
		t.Run(strconv.Itoa(round), func(t *testing.T) {
			tr := newTree(t, "", "a/a/f", "b/b/f", "c/c/f")
			seed := seeds.For(t)
			random := rand.New(rand.NewPCG(seed, 0))
			pick := func() string {
				name := fmt.Sprintf("%c/%c/%c", 'a'+random.IntN(3), 'a'+random.IntN(3), 'a'+random.IntN(3))
				return tr.path(name[:1+2*random.IntN(3)])
			}
			resume := sync.OnceFunc(tr.followStalled())
			for step := range 600 {
				if step == 200*round {
					resume()
				}
				switch random.IntN(8) { // An impossible operation changes nothing.
				case 0:
					os.RemoveAll(pick())
				case 1, 2, 3:
					os.MkdirAll(pick(), 0o755)
				case 4:
					unix.Renameat2(unix.AT_FDCWD, pick(), unix.AT_FDCWD, pick(), unix.RENAME_EXCHANGE)
				default:
					unix.Rename(pick(), pick())
				}
			}
			resume()
			tr.write("last")
			tr.Take("last")
			var probes []string
			tr.check(fs.WalkDir(os.DirFS(tr.path(".")), ".", func(name string, e fs.DirEntry, err error) error {
				if err == nil && e.IsDir() {
					probes = append(probes, filepath.Join(name, "probe"))
				}
				return err
			}))
			tr.write(probes...)
			tr.Take(probes...)
		})
	}
}

func TestKeysFollowTheLocationsOptions(t *testing.T) {
	tr := newTree(t, "names=escape&empty_dirs=true", "emptied/f", "full/f", "full/g")
	tr.follow().AwaitLive()
	long := strings.Repeat("n", 600)
	tr.write(escape.Path("a//../b"), escape.Path(long))
	tr.check(errors.Join(os.Mkdir(tr.path("new"), 0o755), os.Remove(tr.path("emptied/f")), os.Remove(tr.path("full/f"))))
	if keys := tr.Take("a//../b", long, "new/", "emptied/", "emptied/f", "full/f"); slices.Contains(keys, "full/") {
		t.Errorf("keys = %q, want no marker for a directory with files", keys)
	}
	tr.check(os.Remove(tr.path("new")))
	tr.Take("new/")
}

func TestProtectedPathsAreNotReported(t *testing.T) {
	tr := newTree(t, "", "state/f")
	tr.Guard.Protect(tr.path("state"), tr.path("later"), tr.path("key"))
	tr.follow().AwaitLive()
	tr.write("state/f", "later/f", "key", "public")
	tr.TakeOnly("public")
}

func TestRootOutsideTheNodesPathsIsRefused(t *testing.T) {
	tr := newTree(t, "")
	tr.Guard.Confine(t.TempDir())
	if err := tr.follow().AwaitError(); !errors.Is(err, store.ErrOutside) {
		t.Errorf("Follow() = %v, want %v", err, store.ErrOutside)
	}
}

func TestReplacedRootEndsTheSubscription(t *testing.T) {
	for name, remove := range map[string]func(*tree){
		"removed":        func(tr *tree) { tr.check(os.Remove(tr.path("."))) },
		"moved":          func(tr *tree) { tr.move(".", "../old") },
		"ancestor moved": func(tr *tree) { tr.move("..", "../../old") },
	} {
		t.Run(name, func(t *testing.T) {
			tr := newTree(t, "")
			tr.follow().AwaitLive()
			remove(tr)
			tr.write("f")
			if err := tr.AwaitError(); !errors.Is(err, errRootGone) {
				t.Errorf("Follow() = %v, want %v", err, errRootGone)
			}
		})
	}
}

func TestQueueOverflowIsAGap(t *testing.T) {
	tr := newTree(t, "", "0", "1")
	text, err := os.ReadFile("/proc/sys/fs/inotify/max_queued_events")
	tr.check(err)
	limit, err := strconv.Atoi(strings.TrimSpace(string(text)))
	tr.check(err)
	resume := tr.followStalled()
	for i := range limit + eventBuffer + 5000 { // The kernel merges equal neighbors.
		tr.check(os.Chmod(tr.path(strconv.Itoa(i%2)), 0o644))
	}
	resume()
	if err := tr.AwaitError(); !strings.Contains(err.Error(), "overflowed") || len(tr.Reports().Gaps) == 0 {
		t.Errorf("Follow() = %v with gaps %q, want an overflow and a gap", err, tr.Reports().Gaps)
	}
}

func TestLastingProblemsAreUnavailable(t *testing.T) {
	for want, err := range map[string]error{
		"links=follow":     newTree(t, "links=follow").follow().AwaitError(),
		"max_user_watches": new(feed).walkError("a", fmt.Errorf("watch: %w", syscall.ENOSPC)), // the limit is shared with other processes
	} {
		if _, ok := errors.AsType[UnavailableError](err); !ok || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want an UnavailableError with %q", err, want)
		}
	}
}

func TestFileIsReportedWhenQuietOrOverdue(t *testing.T) {
	tr := newTree(t, "")
	root, err := os.OpenRoot(tr.path("."))
	tr.check(err)
	defer root.Close()
	synctest.Test(t, func(t *testing.T) {
		f := &feed{sink: tr, root: root, live: true, pending: map[string]activity{}}
		f.touch(t.Context(), "quiet")
		for range 2 * maxDelay / quietTime {
			f.touch(t.Context(), "busy")
			time.Sleep(quietTime / 2)
			f.release(t.Context(), quietTime)
		}
		if got, want := tr.Reports().Keys, []string{"quiet", "busy"}; !slices.Equal(got, want) {
			t.Errorf("keys after %v = %q, want %q", maxDelay, got, want)
		}
	})
}
