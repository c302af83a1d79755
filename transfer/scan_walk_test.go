//go:build linux || darwin

package transfer

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// openTree creates a directory with empty files, and opens it as a source.
func openTree(t *testing.T, keys ...string) store.Source {
	t.Helper()
	dir := t.TempDir()
	for _, key := range keys {
		path := filepath.Join(dir, key)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	s, err := file.Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: dir, Options: url.Values{}}, Role: store.RoleSource})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// unhurriedTree reads each page only when it is asked for. A small tree would otherwise have been listed
// before the scan can be split.
type unhurriedTree struct{ store.Source }

func (s unhurriedTree) List(opts store.ListOptions) store.Lister {
	opts.First = stretchKeys
	return s.Source.List(opts)
}

func TestSplitScanOfFilesCountsEveryKeyOnce(t *testing.T) {
	var keys []string
	dst := memstore.New()
	for i := range 2400 {
		keys = append(keys, fmt.Sprintf("d%02d/f%d", i%40, i))
		if i%10 == 0 {
			dst.Set(keys[i]+".extra", nil)
		}
	}
	b := &splitBench{
		bench: newBench(t, unhurriedTree{openTree(t, keys...)}, dst), rnd: rand.New(rand.NewPCG(1, 7)), requests: make(chan struct{}, 8),
		cutOf: map[uint64]*benchCut{}, splits: map[Kind]int{}, sure: true,
	}
	b.n.Tuning.ScanPiece = 0
	for range cap(b.requests) {
		b.requests <- struct{}{}
	}
	b.todo = []Task{{ID: 1000, Kind: Scan, Takeover: true}}
	b.run()
	if c := b.totals; c.Listed != 2400 || c.Copied != 2400 || c.Extra != 240 || b.splits[Scan] < 6 {
		t.Errorf("%d splits and the totals %+v, want about 8, with 2400 listed and copied, and 240 extra", b.splits[Scan], c)
	}
}

// localTree is an unhurriedTree that says where its files are.
type localTree struct {
	unhurriedTree
	isLocal bool
}

func (s localTree) ReadsLocally() bool { return s.isLocal }

func TestScansOfLocalDisksAreLimited(t *testing.T) {
	var keys []string
	for i := range stretchKeys + 200 {
		keys = append(keys, fmt.Sprintf("d%02d/f%d", i%40, i))
	}
	tree := unhurriedTree{openTree(t, keys...)}
	for name, c := range map[string]struct {
		isLocal, toBucket bool
		limit             int
		splits            bool
	}{
		"one scan is allowed": {isLocal: true, limit: 1},
		"two are allowed":     {isLocal: true, limit: 2, splits: true},
		"in a cluster":        {isLocal: true, splits: true},
		"from a NAS":          {limit: 1, splits: true},
		"to a bucket":         {isLocal: true, toBucket: true, limit: 1, splits: true},
	} {
		b := &splitBench{
			bench: newBench(t, localTree{tree, c.isLocal}, memstore.New()), rnd: rand.New(rand.NewPCG(1, 7)),
			requests: make(chan struct{}, 1), cutOf: map[uint64]*benchCut{}, splits: map[Kind]int{}, sure: true,
		}
		if !c.toBucket {
			b.job.Type, b.job.Destination = TypeList, nil
		}
		b.n.Tuning.ScanPiece, b.n.Tuning.LocalScans = 0, c.limit
		b.requests <- struct{}{}
		b.todo = []Task{{ID: 1000, Kind: Scan, Takeover: true}}
		b.run()
		if got := b.splits[Scan] > 0; got != c.splits || b.job.runningScans.Load() != 0 {
			t.Errorf("%s: %d splits, and %d scans left running; want splits = %v, and none",
				name, b.splits[Scan], b.job.runningScans.Load(), c.splits)
		}
	}
}

func TestWhichScansOfFilesAreSplit(t *testing.T) {
	unordered := memstore.New()
	unordered.Caps.ListsByKeys = false
	src := openTree(t)
	for name, c := range map[string]struct {
		job  *Job
		want bool
	}{
		"to a bucket":               {&Job{Stores: Stores{Source: src, Destination: memstore.New()}}, true},
		"with backups":              {&Job{Stores: Stores{Source: src, Destination: memstore.New()}, Options: Options{BackupDir: "old/"}}, true},
		"a listing":                 {&Job{Stores: Stores{Source: src}}, true},
		"to an unseekable listing":  {&Job{Stores: Stores{Source: src, Destination: unordered}}, false},
		"a move":                    {&Job{Stores: Stores{Source: src, Destination: memstore.New()}, Options: Options{Move: &Move{}}}, false},
		"a bucket is not a walk":    {&Job{Stores: Stores{Source: memstore.New()}}, false},
		"one file is not a listing": {&Job{Stores: Stores{Source: src}, Options: Options{SingleKey: new("a")}}, false},
	} {
		if got := c.job.dividesWalk(); got != c.want {
			t.Errorf("%s: dividesWalk() = %v, want %v", name, got, c.want)
		}
	}
}

func TestSnapshotDirectoriesAreNamed(t *testing.T) {
	keys := []string{".snapshot/daily.0/a", ".snapshot/daily.1/a", "a", "not.zfs/a", "pool/.zfs/snapshot/.snapshot/a", "x/#snapshot"}
	for name, c := range map[string]struct {
		change func(*Job)
		want   []string
		copied int64
	}{
		"first pass": {func(*Job) {}, []string{".snapshot/ .snapshot", "pool/.zfs/ .zfs"}, 6},
		"later pass": {func(j *Job) { j.PrevStart = time.Now() }, nil, 6},
		"excluded":   {func(j *Job) { j.Filter.Exclude = []string{"**/.snapshot/**/*"} }, nil, 3},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, openTree(t, keys...), memstore.New())
			var named []string
			b.job.OnSnapshots = func(dir, name string) { named = append(named, dir+" "+name) }
			c.change(b.job)
			b.pass()
			if !slices.Equal(named, c.want) || b.totals.Copied != c.copied {
				t.Errorf("the pass names %q and copies %d files, want %q and %d", named, b.totals.Copied, c.want, c.copied)
			}
		})
	}
}

// Other directories are walked, because reports count their files.
func TestExcludedSnapshotsAreNotWalked(t *testing.T) {
	b := newBench(t, openTree(t, ".snapshot/0/a", ".snapshot/1/a", ".zfs/a", ".zfs/b.tmp", "cache/a", "cache/b"), memstore.New())
	b.job.Filter.Exclude = []string{"**/.snapshot/", "**/.snapshot/**/*", "**/cache/**/*", "**/*.tmp"}
	b.pass()
	if r := b.record(".snapshot/"); r.Outcome != record.Filtered || b.totals.Filtered != 4 || b.totals.Copied != 1 {
		t.Errorf("the directory has the record %+v and the totals are %+v, want it filtered with three files, and one copy", r, b.totals)
	}
}

// mountedSource pretends that the listing of a source has skipped a mount.
type mountedSource struct {
	*memstore.Store
	results map[string]error // the keys below the mount, with nil, and those that cannot be examined
}

func (s mountedSource) SkipsMountOf(key string) (bool, error) {
	err, below := s.results[key]
	return below && err == nil, err
}

func TestKeysBelowASkippedMountAreLeftAlone(t *testing.T) {
	src := mountedSource{memstore.New(), map[string]error{"mount/a": nil, "unknown/a": os.ErrPermission}}
	dst := memstore.New()
	src.Set("a", nil)
	for _, key := range []string{"gone", "mount/a", "unknown/a"} {
		dst.Set(key, nil)
	}
	b := newBench(t, src, dst)
	b.job.Deletes, b.job.PassStart = &Deletes{}, time.Now().Add(time.Hour)
	b.pass()
	if b.totals.Extra != 2 || b.totals.ToDelete != 1 || b.record("gone").Reason != record.ReasonToDelete {
		t.Errorf("totals = %+v, want two extra objects, of which only \"gone\" is to be deleted", b.totals)
	}
	run := bareRun(&taskEnv{engine: b.n, job: b.job, task: &Task{}, lease: b})
	src.results["mount/"] = nil
	if why, err := run.directoryKeepReason(t.Context(), &store.Object{Key: "mount/", Kind: store.KindDir}); why == "" || err != nil {
		t.Errorf("directoryKeepReason() of the mount point's copy = %q, %v; want a reason", why, err)
	}
	if got := b.job.ignoreReason("mount/a"); got != store.ReasonOtherFileSystem {
		t.Errorf("ignoreReason() of a changed key below the mount = %q, want %q", got, store.ReasonOtherFileSystem)
	}
}
