//go:build integration

package cluster_test

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/servers"
)

const (
	diskSize = "440m"    // of a data directory's file system; a node needs 256 MiB of it to be free
	diskLess = 240 << 20 // what is written beside the data to make it nearly full
)

// TestLeaderDiskFillsUpMidJob fills the leader's disk: another node leads, the work goes on elsewhere, and comes back with
// the room.
func TestLeaderDiskFillsUpMidJob(t *testing.T) {
	parallel(t)
	needs.Root(t, "file systems of a test's own need root")
	j := newJob(t)
	j.files(t, newRandom(t), 1500)
	c := newCluster(t, 3)
	for _, n := range c.nodes {
		mountSmall(t, n.data)
		n.start(t)
	}
	c.waitWhole(t)
	j.prolong(300 * time.Millisecond)
	j.add(t, c.nodes[0], 4)
	j.waitWrites(t, 30)
	full, others := c.leader(t)
	witness, id := others[0], full.id(t)
	filler := filepath.Join(full.data, "filler")
	if err := os.WriteFile(filler, make([]byte, diskLess), 0o600); err != nil {
		t.Fatal(err)
	}
	begin := time.Now()
	eventually(t, "another node leads, and the full one holds nothing and says why", func() bool {
		m, ok := witness.machines(t)
		return ok && !m.Stale && m.Leader != "" && m.Leader != id && m.Node(id).Busy == 0 && diskState(m, id) == "low"
	})
	t.Logf("another node led, and the full one held nothing, after %v", time.Since(begin))
	full.waitSaid(t, "nearly full", "is releasing its tasks")
	done := j.tasksDone(t, witness)
	eventually(t, "the others work on", func() bool { return j.tasksDone(t, witness) > done+5 })
	if m, ok := witness.machines(t); !ok || m.Node(id).Busy != 0 || m.Node(id).State != "alive" {
		t.Errorf("the full node has work again: %v", m)
	}
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the node with room again works", func() bool {
		m, ok := witness.machines(t)
		return ok && diskState(m, id) == "" && m.Node(id).Busy > 0
	})
	j.proxy.Clear()
	d := j.finish(t, witness)
	if d.Tasks["failed"] != 0 {
		t.Errorf("%d tasks were given up", d.Tasks["failed"])
	}
	j.checkSameEverywhere(t, c)
}

// With full disks, one node after another wins an election, cannot write its log and steps down.
func TestFullDisksCauseNoLeaderAlert(t *testing.T) {
	parallel(t)
	needs.Root(t, "file systems of a test's own need root")
	m := servers.StartMail(t)
	c := newCluster(t, 3)
	for _, n := range c.nodes {
		mountSmall(t, n.data)
		n.start(t)
	}
	c.waitWhole(t)
	c.sendBy(t, m, "ops@test.local", "notify.severity=critical", "notify.no_leader=20s")
	for _, n := range c.nodes {
		eventually(t, "every node knows the settings", func() bool {
			d, ok := n.notices(t)
			return ok && len(d.Receivers) == 1
		})
	}
	for _, n := range c.nodes {
		fillDisk(t, n.data)
	}
	// The last page of each log still has room.
	for i := 1; ; i++ {
		if _, err := c.nodes[0].brigade("ctl", "set", "max-worker-num="+strconv.Itoa(i)); err != nil {
			break
		}
		if i == 200 {
			t.Fatalf("ctl set succeeded %d times with full disks, want an error", i)
		}
	}
	waitMail(t, m, "no-leader", "The cluster has no leader")
}

// fillDisk shrinks a file system from mountSmall to the space in use, and fills what is left.
func fillDisk(t *testing.T, dir string) {
	t.Helper()
	const spare = 1 << 20
	var fs syscall.Statfs_t
	if err := syscall.Statfs(dir, &fs); err != nil {
		t.Fatal(err)
	}
	size := (fs.Blocks-fs.Bfree)*uint64(fs.Bsize) + spare
	if err := syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT, "size="+strconv.FormatUint(size, 10)); err != nil {
		t.Fatalf("remount %s: %v", dir, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 16*spare), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("WriteFile(filler) = %v, want ENOSPC", err)
	}
}

// mountSmall makes a folder a small file system of its own.
func mountSmall(t *testing.T, dir string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size="+diskSize+",mode=0700"); err != nil {
		t.Fatalf("mount %s: %v", dir, err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
}

// diskState returns the reported state of a node's disk.
func diskState(m driver.Machines, id string) string {
	for _, n := range m.Nodes {
		if n.ID == id {
			return n.Disk
		}
	}
	return "(unknown node)"
}
