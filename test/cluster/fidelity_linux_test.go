//go:build integration

package cluster_test

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
)

const sparseSize = 70 << 20 // large enough to be written in ranges

// runIn runs a program in dir and returns its output.
func runIn(t *testing.T, dir, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v: %s", program, args, err, out)
	}
	return string(out)
}

// fillNAS creates a tree with everything that rsync -aHAX keeps, apart from special files. The names
// of each linked file are far apart in key order, so that they fall into different tasks.
func fillNAS(t *testing.T, j *job) {
	t.Helper()
	path := func(key string) string { return filepath.Join(j.source, key) }
	random := newRandom(t)
	var errs []error
	for i := range 60 {
		key := fmt.Sprintf("mon/d%d/f%02d", i%3, i)
		j.file(t, random, key, 32<<10)
		for _, day := range []string{"tue", "wed"}[:i%3] {
			name := path(day + key[len("mon"):])
			errs = append(errs, os.MkdirAll(filepath.Dir(name), 0o750), os.Link(path(key), name))
		}
	}
	j.file(t, random, "sparse", 4096)
	errs = append(errs, os.Truncate(path("sparse"), sparseSize), os.Link(path("sparse"), path("mon/sparse")),
		os.MkdirAll(path("empty/nested"), 0o700), os.Symlink("mon/d0/f00", path("link")), os.Link(path("link"), path("wed/link")),
		os.Chmod(path("tue"), 0o775|fs.ModeSetgid), os.Chmod(path("empty"), 0o777|fs.ModeSticky), os.Chmod(path("mon/d2/f05"), 0o400))
	if os.Geteuid() == 0 {
		errs = append(errs, os.Chown(path("mon/d2/f02"), 1234, 5678), os.Chown(path("wed"), 1234, 5678), os.Chown(j.source, 12, 34))
	}
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	setfattr, setfacl := needs.Tool(t, "setfattr", "attr"), needs.Tool(t, "setfacl", "acl")
	runIn(t, j.source, setfattr, "-n", "user.origin", "-v", "0x00ff01", ".", "mon/d0/f00", "mon/d2/f02", "tue/d1", "empty/nested", "sparse")
	runIn(t, j.source, setfacl, "-m", "u:1234:rx,g:5678:r", "mon/d0/f03", "mon/d1/f01", "wed/d2")
	runIn(t, j.source, setfacl, "-d", "-m", "u:1234:rwx", ".", "mon", "empty/nested")
	age := 24 * time.Hour
	err := filepath.WalkDir(j.source, func(name string, e fs.DirEntry, err error) error {
		if err != nil || !e.IsDir() {
			return err
		}
		age += time.Hour
		return os.Chtimes(name, time.Time{}, time.Now().Add(-age))
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestKilledNodeLeavesNothingForRsync(t *testing.T) {
	parallel(t)
	rsync := needs.Tool(t, "rsync", "rsync")
	j, dst := &job{id: "nas", source: t.TempDir(), want: map[string]object{}}, t.TempDir()
	fillNAS(t, j)
	c := startCluster(t, 3)
	leader, _ := c.leader(t)
	// The bandwidth limit keeps the job running until a node has been killed.
	text := fmt.Sprintf(`id: nas
source: {url: "file://%s/?links=keep&empty_dirs=true"}
destination: {url: "file://%s/"}
preserve: {hard_links: true, xattrs: true, dir_times: true, owner: %v}
task: {objects: 7}
limits: {bandwidth: 256KiB}
`, j.source, dst, os.Geteuid() == 0)
	file := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	leader.must(t, "ctl", "add", file)

	var victim *node
	eventually(t, "files arrive, and a node holds a task", func() bool {
		copies, _ := filepath.Glob(filepath.Join(dst, "*", "d*", "f*")) // the pattern is valid
		m, ok := leader.machines(t)
		for _, n := range c.nodes {
			if ok && len(copies) >= 5 && m.Node(n.id(t)).Busy > 0 {
				victim = n
			}
		}
		return victim != nil
	})
	victim.signal(t, syscall.SIGKILL)
	witness := c.otherThan(victim)
	eventually(t, "the limit is lifted", func() bool {
		_, err := witness.brigade("ctl", "edit", "nas", "--set", "limits.bandwidth=off")
		return err == nil
	})
	var d driver.Job
	eventually(t, "the job ends", func() (ok bool) {
		d, ok = j.status(t, witness)
		return ok && !d.Stale && d.State != "running"
	})
	if d.State != "succeeded" || d.Objects["lossy"] != 0 {
		t.Errorf("the job is %s (%s) with the objects %v, want it to succeed without losses", d.State, d.Reason, d.Objects)
	}

	// --checksum and --delete make rsync report wrong content and leftover files too.
	if out := runIn(t, dst, rsync, "-aHAXn", "--itemize-changes", "--checksum", "--delete", j.source+"/", dst+"/"); out != "" {
		t.Errorf("rsync would change the following, want nothing:\n%s", out)
	}
	var sparse syscall.Stat_t
	if err := syscall.Stat(filepath.Join(dst, "sparse"), &sparse); err != nil || sparse.Blocks*512 > sparseSize/8 {
		t.Errorf("the sparse file has %d blocks (%v), want it to keep its holes", sparse.Blocks, err)
	}
}
