//go:build integration

package cluster_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
)

// fuseFiles is the number of files in each source of these tests.
const fuseFiles = 120

// fuseCluster has three nodes, each in a mount namespace of its own.
type fuseCluster struct {
	*cluster
	root string // holds the mount points, and the directories behind them
}

func startFUSECluster(t *testing.T) *fuseCluster {
	t.Helper()
	needs.Tool(t, "bindfs", "bindfs")
	s := newShare(t)
	c := &fuseCluster{newCluster(t, 3), s.point}
	for _, n := range c.nodes {
		s.given(n, false)
		n.args = append(n.args, "--name", n.name)
		n.start(t)
	}
	c.waitWhole(t)
	return c
}

// dir creates a directory below the root, and returns its path.
func (c *fuseCluster) dir(t *testing.T, names ...string) string {
	t.Helper()
	dir := filepath.Join(c.root, filepath.Join(names...))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// serveFUSE runs a FUSE program in a node's namespace, and waits for its mount.
func (n *node) serveFUSE(t *testing.T, point string, line ...string) {
	t.Helper()
	nsenter := driver.Program{Path: "nsenter"}
	args := append([]string{"--target", fmt.Sprint(n.proc.PID()), "--mount", "--"}, line...)
	server, err := driver.StartLogged(nsenter.Command(context.Background(), args...), filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Kill)
	eventually(t, point+" is mounted on "+n.name, func() bool { return n.in(t, "mountpoint", "-q", point) == nil })
}

// mountStore gives each node a FUSE mount of one directory, and returns its path.
func (c *fuseCluster) mountStore(t *testing.T, dir string) string {
	t.Helper()
	point := c.dir(t, filepath.Base(dir)+"-mount")
	for _, n := range c.nodes {
		// Copies of a file then have equal ctimes, as they do on a cloned disk.
		n.serveFUSE(t, point, "bindfs", "-f", "--ctime-from-mtime", dir, point)
	}
	return point
}

// mountLookalikes gives each node a FUSE mount with the same type, source and inode number, but with files
// of its own. The function behind returns the path at which the test can reach a node's files.
func (c *fuseCluster) mountLookalikes(t *testing.T, name string) (point string, behind func(*node) string) {
	t.Helper()
	dir := c.dir(t, name)
	for _, n := range c.nodes {
		if err := n.in(t, "mount", "-t", "tmpfs", "tmpfs", dir); err != nil {
			t.Fatal(err)
		}
	}
	return c.mountStore(t, dir), func(n *node) string { return fmt.Sprintf("/proc/%d/root%s", n.proc.PID(), dir) }
}

// mountUSB gives each node an NTFS disk with the same device name and with files of its own, and returns
// its path.
func (c *fuseCluster) mountUSB(t *testing.T) string {
	t.Helper()
	needs.Tool(t, "ntfs-3g", "ntfs-3g")
	point, devices := c.dir(t, "usb"), c.dir(t, "dev")
	for _, n := range c.nodes {
		image, files := filepath.Join(t.TempDir(), "image"), t.TempDir()
		fillDirectory(t, files, n.name)
		out, err := exec.Command("sh", "-ec", `truncate -s 8M "$0"; mkntfs -FQq "$0" >/dev/null 2>&1; losetup -f --show "$0"`, image).Output()
		if err != nil {
			t.Fatalf("make an NTFS disk: %v", err)
		}
		loop := strings.TrimSpace(string(out))
		t.Cleanup(func() { _ = exec.Command("losetup", "-d", loop).Run() })
		const script = `mount -t tmpfs dev "$0"; cp -a "$1" "$0/sdb1"; exec ntfs-3g -o no_detach "$0/sdb1" "$2"`
		n.serveFUSE(t, point, "sh", "-ec", script, devices, loop, point)
		if err := n.in(t, "cp", "-r", files, point+"/in"); err != nil {
			t.Fatal(err)
		}
	}
	return point
}

// fillDirectory writes files whose names begin with prefix, and whose times are the same in each call.
func fillDirectory(t *testing.T, dir, prefix string) {
	t.Helper()
	for _, name := range filledNames(prefix) {
		path := filepath.Join(dir, name)
		writeText(t, path, strings.Repeat(name, 500))
		if err := os.Chtimes(path, time.Time{}, time.Unix(1_700_000_000, 0)); err != nil {
			t.Fatal(err)
		}
	}
}

func filledNames(prefix string) (names []string) {
	for i := range fuseFiles {
		names = append(names, fmt.Sprintf("%s-%03d", prefix, i))
	}
	return names
}

// slowJob returns the command line for a job that is slow enough for all nodes to take part.
func slowJob(id, source, destination string) []string {
	return []string{
		"ctl", "add", "file://" + source + "/", "file://" + destination + "/", "--id", id,
		"--bandwidth", "150K", "--set", "task.objects=4",
	}
}

func (n *node) submit(t *testing.T, id, source, destination string) {
	t.Helper()
	n.must(t, slowJob(id, source, destination)...)
}

// holdUntilAllAreReady submits a job that barely moves, and waits until all nodes have joined it.
func (n *node) holdUntilAllAreReady(t *testing.T, id, source, destination string) (release func()) {
	t.Helper()
	n.must(t, "ctl", "add", "file://"+source+"/", "file://"+destination+"/", "--id", id, "--bandwidth", "4K", "--set", "task.objects=2")
	n.awaitJob(t, id, "has been listed, and runs on all nodes", func(d *client.Job) bool { return len(d.WorkerNames()) == 3 })
	return func() { n.must(t, "ctl", "edit", id, "--set", "limits.bandwidth=300K") }
}

func removeFiles(t *testing.T, dir string, names []string) {
	t.Helper()
	for _, name := range names {
		if err := os.Remove(filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestMountsOfUnknownTypes(t *testing.T) {
	parallel(t)
	c := startFUSECluster(t)
	at, all := c.nodes[1], []string{"n1", "n2", "n3"}
	private, own := c.mountLookalikes(t, "private")
	shared := c.mountStore(t, c.dir(t, "store"))
	plain := c.dir(t, "plain")
	fillDirectory(t, plain, "f")

	t.Run("USB disks", func(t *testing.T) {
		out := t.TempDir()
		at.submit(t, "usb", c.mountUSB(t)+"/in", out)
		at.awaitWorkers(t, "usb", at.name)
		wantFiles(t, out, filledNames(at.name)...)
	})
	t.Run("private sources", func(t *testing.T) {
		for _, n := range c.nodes {
			fillDirectory(t, own(n), n.name)
			defer removeFiles(t, own(n), filledNames(n.name))
		}
		out := t.TempDir()
		at.submit(t, "private-source", private, out)
		at.awaitWorkers(t, "private-source", at.name)
		wantFiles(t, out, filledNames(at.name)...)
		if said, err := c.nodes[0].brigade(slowJob("private-source", private, out)...); err == nil {
			t.Errorf("ctl add on a node with other files = %q, want a refusal", said)
		}
	})
	t.Run("private destinations", func(t *testing.T) {
		at.submit(t, "private-destination", plain, private+"/new")
		at.awaitWorkers(t, "private-destination", at.name)
		wantFiles(t, filepath.Join(own(at), "new"), filledNames("f")...)
		wantFiles(t, own(c.nodes[0]))
		wantFiles(t, own(c.nodes[2]))
	})
	t.Run("one store", func(t *testing.T) {
		source := c.dir(t, "store", "in")
		fillDirectory(t, source, "f")
		release := at.holdUntilAllAreReady(t, "one-store", shared+"/in", shared+"/out/new")
		kept := filledNames("f")[:fuseFiles-30]
		removeFiles(t, source, filledNames("f")[len(kept):])
		release()
		at.awaitWorkers(t, "one-store", all...)
		wantFiles(t, filepath.Join(c.root, "store", "out", "new"), kept...)
		if got := len(folder(t, c.dir(t, "store"))); got != 2*len(kept) {
			t.Errorf("the store holds %d files, want %d and no probe", got, 2*len(kept))
		}
	})
	t.Run("clones that diverge", func(t *testing.T) {
		clone, behind := c.mountLookalikes(t, "clone")
		for _, n := range c.nodes {
			fillDirectory(t, behind(n), "f")
		}
		out := t.TempDir()
		release := at.holdUntilAllAreReady(t, "clones", clone, out)
		removeFiles(t, behind(c.nodes[0]), filledNames("f")[fuseFiles/2:])
		for _, name := range filledNames("f")[fuseFiles/2:] {
			writeText(t, filepath.Join(behind(c.nodes[2]), name), "another file")
		}
		release()
		at.awaitWorkers(t, "clones", all...)
		if !maps.Equal(folder(t, out), folder(t, behind(at))) {
			t.Errorf("the destination holds %q, want the submitting node's %d files", slices.Sorted(maps.Keys(folder(t, out))), fuseFiles)
		}
	})
	t.Run("the submitting node stops", func(t *testing.T) {
		leader, others := c.leader(t)
		fillDirectory(t, c.dir(t, "store", "last"), "f")
		release := leader.holdUntilAllAreReady(t, "last", shared+"/last", shared+"/last-copy")
		release()
		leader.stop(t)
		others[0].awaitWorkers(t, "last", all...)
		wantFiles(t, filepath.Join(c.root, "store", "last-copy"), filledNames("f")...)
	})
}
