//go:build integration && nightly

package nas

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/seeds"
)

// NAS_TREES is the number of trees for each protocol.
func TestRandomTreesOnRealMounts(t *testing.T) {
	trees, err := strconv.Atoi(cmp.Or(os.Getenv("NAS_TREES"), "5"))
	must(t, err)
	runInGuest(t, func(t *testing.T) {
		for i := range trees {
			for _, p := range protocols {
				t.Run(fmt.Sprint(p, "/", i), func(t *testing.T) { testRandomTree(t, p, i%5 == 0) })
			}
		}
	})
}

// testRandomTree migrates, syncs and moves a tree. If restarts is set, the server crashes during the first pass.
func testRandomTree(t *testing.T, p protocol, restarts bool) {
	from, to, u := newShare(t, p, "old"), newShare(t, p, "new"), newUser(t)
	seed := seeds.For(t)
	tree := &tree{t: t, random: rand.New(rand.NewPCG(seed, 0)), root: from.disk, isPOSIX: p != smb3, dirs: []string{"."}}
	tree.grow(20)

	// These passes may fail for the files that change. Only the later ones must be complete.
	stop := keepChanging(from.secondClient(t, p).mount, tree.dirs, rand.New(rand.NewPCG(seed, 1)))
	mayFail := append([]int{0}, fails...)
	var first sync.WaitGroup
	first.Go(func() { u.brigade(mayFail, "migrate", from.mount, to.mount+"/migrated", "--yes") })
	if restarts {
		await(t, "the first write", func() bool {
			written, _ := os.ReadDir(to.disk + "/migrated")
			return len(written) > 0
		})
		restartServer(t, p)
	}
	first.Wait()
	u.brigade(mayFail, "sync", from.mount, to.mount+"/synced", "--yes")
	stop()

	// These changes bypass the caches of both clients.
	tree.shrink(3)
	tree.grow(4)
	want := contents(t, from.disk)
	check := func(name string) {
		t.Helper()
		if diff := gocmp.Diff(want, contents(t, to.disk+"/"+name)); diff != "" {
			t.Errorf("the %s files differ (-source +copy):\n%.2000s", name, diff)
		}
	}
	age()
	u.brigade(succeeds, "migrate", from.mount, to.mount+"/migrated", "--final", "--yes")
	check("migrated")
	if tree.isPOSIX {
		if pending := run(t, "rsync", "-aHAX", "--dry-run", "--itemize-changes", "--delete", from.disk+"/", to.disk+"/migrated/"); pending != "" {
			t.Errorf("after the migration, rsync would still carry:\n%s", pending)
		}
	}
	u.brigade(succeeds, "sync", from.mount, to.mount+"/synced", "--yes", "--set", "delete.max_share=100%")
	check("synced")

	u.brigade(succeeds, "move", from.mount, to.mount+"/moved", "--yes", "--set", "move.min_age=0s", "--accept-loss", "all")
	check("moved")
	checkNames(t, from.disk)
}

// keepChanging creates, rewrites, renames and deletes files in some directories below root, until stop is called.
func keepChanging(root string, dirs []string, random *rand.Rand) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	name := func() string {
		return filepath.Join(root, dirs[random.IntN(len(dirs))], fmt.Sprint("live", random.IntN(2)))
	}
	var user sync.WaitGroup
	user.Go(func() {
		for range tick.Every(ctx, 100*time.Millisecond) {
			// The file may not exist, and the server may be down.
			switch random.IntN(4) {
			case 0:
				_ = os.Remove(name())
			case 1:
				_ = os.Rename(name(), name())
			default:
				_ = os.WriteFile(name(), fmt.Append(nil, random.Uint32()), 0o644)
			}
		}
	})
	return func() {
		cancel()
		user.Wait()
	}
}

// tree builds a random tree on the server's disk.
type tree struct {
	t       *testing.T
	random  *rand.Rand
	root    string
	isPOSIX bool // the protocol carries owners, ACLs, hard links and any name

	dirs, files []string // relative to root
	made        int
}

func (tr *tree) pick(list []string) string { return list[tr.random.IntN(len(list))] }

// newName returns an unused path.
func (tr *tree) newName() string {
	stems := []string{"plain", "with space", "照片", "é", "100%", "-dash", ".hidden", "a&b'c"}
	if tr.isPOSIX {
		stems = append(stems, "10:15", "line\nbreak", `back\slash`, "star*")
	}
	tr.made++
	return filepath.Join(tr.pick(tr.dirs), fmt.Sprint(tr.pick(stems), tr.made))
}

// grow adds n files, and some directories.
func (tr *tree) grow(n int) {
	for range n {
		if tr.random.IntN(4) == 0 {
			dir := tr.newName()
			must(tr.t, os.Mkdir(filepath.Join(tr.root, dir), 0o755))
			tr.dirs = append(tr.dirs, dir)
		}
		name := tr.newName()
		if tr.isPOSIX && len(tr.files) > 0 && tr.random.IntN(6) == 0 {
			must(tr.t, os.Link(filepath.Join(tr.root, tr.pick(tr.files)), filepath.Join(tr.root, name)))
		} else {
			tr.create(name)
		}
		tr.files = append(tr.files, name)
	}
}

func (tr *tree) create(name string) {
	t, path := tr.t, filepath.Join(tr.root, name)
	write(t, tr.root, name)
	if tr.random.IntN(8) == 0 {
		must(t, os.Truncate(path, 1<<20))
	}
	if tr.isPOSIX {
		must(t, os.Chown(path, 2001+tr.random.IntN(3), 3000+tr.random.IntN(2)))
		must(t, os.Chmod(path, []os.FileMode{0o600, 0o640, 0o644, 0o755}[tr.random.IntN(4)]))
	}
	if tr.isPOSIX && tr.random.IntN(6) == 0 {
		run(t, "setfacl", "-m", "u:2004:r", path)
	}
	mtime := time.Unix(1e9+tr.random.Int64N(5e8), 0)
	must(t, os.Chtimes(path, mtime, mtime))
}

// shrink deletes n files.
func (tr *tree) shrink(n int) {
	tr.random.Shuffle(len(tr.files), func(i, j int) { tr.files[i], tr.files[j] = tr.files[j], tr.files[i] })
	for _, name := range tr.files[:n] {
		must(tr.t, os.Remove(filepath.Join(tr.root, name)))
	}
	tr.files = tr.files[n:]
}
