//go:build integration

package cluster_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/slowfs"
)

// nasCluster has three nodes, each with its own slow mount of one tree at the same path.
type nasCluster struct {
	*cluster
	source string // that path
	mounts []*slowfs.FS
	dirs   int
}

// nasFiles is the number of files in each directory of the tree.
const nasFiles = 17

func startNASCluster(t *testing.T, dirs int, opts slowfs.Options) *nasCluster {
	t.Helper()
	s := newShare(t)
	c := &nasCluster{source: s.point, dirs: dirs}
	c.fill(t, s.folder)
	for range 3 { // They are unmounted after the nodes have stopped.
		c.mounts = append(c.mounts, slowfs.New(t, s.folder, opts))
	}
	c.cluster = newCluster(t, 3)
	for i, n := range c.nodes {
		(&share{folder: c.mounts[i].Dir, point: s.point}).given(n, true)
		n.args = append(n.args, "--name", n.name, "--concurrency", "512")
		n.start(t)
	}
	c.waitWhole(t)
	return c
}

// fill writes the tree to a directory.
func (c *nasCluster) fill(t *testing.T, root string) {
	t.Helper()
	for i := range c.dirs * nasFiles {
		d := i / nasFiles
		path := filepath.Join(root, fmt.Sprintf("p%d/q%d/d%d/f%d", d%8, d/8%8, d, i))
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644),
			os.Chtimes(path, time.Time{}, time.Unix(1_700_000_000, 0)))
		if err != nil {
			t.Fatal(err)
		}
	}
}

// rerun copies the tree to a directory that already has it. It returns how long the pass took, and the
// number of calls that each node made.
func (c *nasCluster) rerun(t *testing.T, id string, flags ...string) (took time.Duration, calls []int) {
	t.Helper()
	at, destination := c.nodes[0], t.TempDir()
	c.fill(t, destination)
	at.must(t, append([]string{"ctl", "add", "file://" + c.source + "/", "file://" + destination + "/", "--id", id, "--yes"}, flags...)...)
	job := at.awaitJob(t, id, "has ended", func(d *client.Job) bool { return d.FinishedAt != nil })
	if want := int64(c.dirs * nasFiles); job.State != "succeeded" || job.Objects.Skipped != want || job.Objects.Found != want {
		t.Errorf("job %s is %s with the objects %+v, want it to have skipped each of %d once", id, job.State, job.Objects, want)
	}
	for _, m := range c.mounts {
		calls = append(calls, m.TakeStats().Total())
	}
	return job.FinishedAt.Sub(*job.StartedAt), calls
}

func TestNodesShareTheScanOfAMount(t *testing.T) {
	parallel(t)
	c := startNASCluster(t, 150, slowfs.Options{Delay: 20 * time.Millisecond, Slots: 4, Cache: 3 * time.Second})
	// A walk is divided only if that is worth reading its first directories again. If the machine stalls
	// while it reads them, it rightly is not, so such a pass is repeated.
	least := c.dirs * nasFiles / 10
	var passes [][]int
	for i := range 3 {
		_, calls := c.rerun(t, fmt.Sprint("shared", i))
		if slices.Min(calls) >= least {
			return
		}
		passes = append(passes, calls)
	}
	t.Errorf("the nodes made %v calls in three passes, want at least %d from each in one of them", passes, least)
}

func TestStatusNamesASnapshotDirectory(t *testing.T) {
	parallel(t)
	c, source := newCluster(t, 1), t.TempDir()
	at := c.nodes[0]
	at.start(t)
	c.waitWhole(t)
	snapshot := filepath.Join(source, "pool", ".zfs")
	if err := os.MkdirAll(snapshot, 0o755); err != nil {
		t.Fatal(err)
	}
	writeText(t, filepath.Join(snapshot, "old"), "old")
	at.must(t, "ctl", "add", "file://"+source+"/", "file://"+t.TempDir()+"/", "--id", "nas")
	at.awaitJob(t, "nas", "has ended", func(d *client.Job) bool { return d.FinishedAt != nil })
	if status, want := string(at.must(t, "ctl", "status", "nas")), "--exclude '.zfs/'"; !strings.Contains(status, want) {
		t.Errorf("ctl status = %q, want it to contain %q", status, want)
	}
}
