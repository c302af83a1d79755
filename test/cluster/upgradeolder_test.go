//go:build integration

package cluster_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestUpgradeFromAnOlderRelease tries to roll a cluster of the release before the previous one. The new
// program must refuse without changing anything, and continue the job once all nodes have been stopped.
func TestUpgradeFromAnOlderRelease(t *testing.T) {
	older := binary.OlderReleases()
	testUpgradeFromOlder(t, older[len(older)-1])
}

func testUpgradeFromOlder(t *testing.T, release binary.Release) {
	parallel(t)
	old, err := binary.Released(release.Commit)
	if err != nil {
		t.Fatal(err)
	}
	j := newJob(t)
	j.files(t, newRandom(t), 300)
	c := newCluster(t, 3)
	c.useRealTime() // as the release does
	for _, n := range c.nodes {
		n.program = old
	}
	c.start(t)
	c.waitFormat(t, release.Format)
	first, last, wantFormat := c.nodes[0], c.nodes[2], currentFormat
	if release.Format > 1 { // The first release has no max_level.
		first.must(t, "ctl", "set", fmt.Sprint("max_level=", release.Format-1))
		wantFormat = fsm.MinLevel + 1
	}
	j.prolong(time.Second)
	j.add(t, first, 4)
	j.waitWrites(t, 10)

	first.refusesToRoll(t)
	first.program = old
	first.start(t)
	c.waitWhole(t)

	// One node stays behind. The others must neither wait for it nor work with it.
	c.stopAll(t)
	for _, n := range c.nodes[:2] {
		n.program = ""
		n.start(t)
	}
	c.waitWhole(t)
	eventually(t, "the level is that of the previous release", func() bool { return first.version(t) >= fsm.MinLevel+1 })
	last.start(t)
	// The leader may reach it before gossip shows its version. It then stops at an entry that it cannot read.
	eventually(t, "the old node is kept out", func() bool {
		return strings.Contains(first.said(t), "too old for this cluster") || strings.Contains(last.said(t), "written by a newer version")
	})
	_, _ = last.proc.Stop(syscall.SIGTERM, timeout) // It may have exited already.
	last.waitEnd(t)
	last.program = ""
	last.start(t)
	c.waitWhole(t)
	c.waitFormat(t, wantFormat)
	j.proxy.Clear()
	j.finish(t, first)
	j.checkSameEverywhere(t, c)
}

// refusesToRoll checks that the new program refuses to replace a running node, and leaves that node
// stopped.
func (n *node) refusesToRoll(t *testing.T) {
	t.Helper()
	const remedy = "stop all nodes before you start the first with this version"
	n.program = ""
	_, err := n.executable().Output(t.Context(), append(slices.Clone(n.args), "--check")...)
	output.Contains(t, "node start --check", fmt.Sprint(err), remedy)

	n.stop(t)
	before, logged := describeFiles(t, n.data), len(n.said(t))
	n.start(t)
	n.waitExit(t, 1)
	output.Contains(t, "node start", n.said(t)[logged:], remedy)
	if diff := cmp.Diff(before, describeFiles(t, n.data)); diff != "" {
		t.Errorf("the refused start changed the data directory (-before +after):\n%s", diff)
	}
}

// describeFiles returns the modification time and the hash of everything in a directory, by path.
func describeFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		var content []byte
		if info.Mode().IsRegular() {
			content, err = os.ReadFile(path)
		}
		files[path] = fmt.Sprintf("%v %x", info.ModTime(), sha256.Sum256(content))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
