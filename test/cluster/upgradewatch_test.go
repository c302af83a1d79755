//go:build integration

package cluster_test

import (
	"crypto/md5"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/binary"
)

// TestRollingUpgradeWhileWatching upgrades a cluster node by node while the source of a job keeps
// changing, and then cuts that job over.
func TestRollingUpgradeWhileWatching(t *testing.T) {
	parallel(t)
	release := binary.PreviousRelease()
	old, err := binary.Released(release.Commit)
	if err != nil {
		t.Fatal(err)
	}
	j := &changingJob{job: newJob(t), random: newRandom(t)}
	j.files(t, j.random, 20)
	c := newCluster(t, 3)
	c.useRealTime() // as the release does
	for _, n := range c.nodes {
		n.program = old
	}
	c.start(t)
	c.waitFormat(t, release.Format)
	first := c.nodes[0]
	first.must(t, "ctl", "add", j.jobFile(t, 4), "--watch", "--set", "delete.mode=apply", "--set", "delete.max_share=100%", "--yes")
	j.waitInSync(t, first)
	j.waitCopied(t)

	for _, n := range c.nodes {
		j.change(t) // The node stops while these changes are on their way.
		n.stop(t)
		j.change(t)
		n.program = ""
		n.start(t)
		c.waitWhole(t)
		j.change(t)
		j.waitCopied(t)
	}
	c.waitFormat(t, currentFormat)
	j.waitInSync(t, first)
	j.change(t)
	j.waitCopied(t)
	for _, step := range []string{"wait", "stopped"} {
		first.must(t, "ctl", "cutover", j.id, "--step", step)
	}
	j.checkContent(t)
	first.must(t, "ctl", "cutover", j.id, "--step", "switched", "-o", filepath.Join(t.TempDir(), "report.csv"))
}

// waitFormat waits until every node's data directory has the given version.
func (c *cluster) waitFormat(t *testing.T, format int) {
	t.Helper()
	for _, n := range c.nodes {
		eventually(t, fmt.Sprintf("%s records version %d", n.name, format), func() bool { return n.version(t) == format })
	}
}

// changingJob is a job whose source changes.
type changingJob struct {
	*job
	random  io.Reader
	changes int
	deleted []string
}

// change creates a file, rewrites another and deletes a third.
func (j *changingJob) change(t *testing.T) {
	t.Helper()
	j.changes++
	j.file(t, j.random, fmt.Sprintf("new/f%d", j.changes), 100)
	j.file(t, j.random, "d000/f00000", int64(100+j.changes))
	key := fmt.Sprintf("d000/f%05d", j.changes)
	if err := os.Remove(filepath.Join(j.source, key)); err != nil {
		t.Fatal(err)
	}
	delete(j.want, key)
	j.deleted = append(j.deleted, key)
}

// waitCopied waits until the server's own directory shows every change.
func (j *changingJob) waitCopied(t *testing.T) {
	t.Helper()
	dir := filepath.Join(j.gateway.Dir, j.bucket)
	for key, want := range j.want {
		eventually(t, key+" is copied", func() bool {
			content, err := os.ReadFile(filepath.Join(dir, key))
			sum := md5.Sum(content)
			return err == nil && hex.EncodeToString(sum[:]) == want.md5
		})
	}
	for _, key := range j.deleted {
		eventually(t, key+" is deleted", func() bool {
			_, err := os.Stat(filepath.Join(dir, key))
			return os.IsNotExist(err)
		})
	}
}

// waitInSync waits until the job follows the events of its directory, and has applied all of them.
func (j *changingJob) waitInSync(t *testing.T, at *node) {
	t.Helper()
	eventually(t, "the job is in sync", func() bool {
		var status struct{ Watch client.Watch }
		out, err := at.brigade("ctl", "status", "--jobID", j.id, "--json")
		return err == nil && json.Unmarshal(out, &status) == nil && status.Watch.InSync
	})
}
