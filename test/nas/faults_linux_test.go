//go:build integration

package nas

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/test/output"
)

func TestRealMounts(t *testing.T) {
	runInGuest(t, func(t *testing.T) {
		for _, p := range protocols {
			t.Run("one export twice/"+string(p), func(t *testing.T) { testOneExportTwice(t, p) })
		}
		t.Run("case twins", testCaseTwins)
		t.Run("rename by case", testRenameByCase)
		t.Run("unopenable names", testUnopenableNames)
		t.Run("child export", testChildExport)
		t.Run("quota", testQuota)
		t.Run("refused chown", testRefusedChown)
		t.Run("libfuse 2", testTimesOnLibfuse2)
		t.Run("cached name", testCachedName)
		t.Run("remount", testRemount)
		t.Run("leftovers", testLeftovers)
		t.Run("SMB ACLs", testSMBACLs)
		t.Run("plain SMB copy", testPlainCopyBetweenSMBMounts)
		t.Run("altered SMB ACL", testAlteredSMBACL)
		t.Run("lost SMB ACL", testLostSMBACL)
		t.Run("delegation", testACLBehindDelegation)
		t.Run("delegation in NFSv4.0", testModeBehindDelegation)
		for _, p := range []protocol{nfs3, nfs42} {
			t.Run("calls/"+string(p), func(t *testing.T) { testCalls(t, p) })
		}
		t.Run("service", testService)
	})
}

func checkNames(t *testing.T, dir string, want ...string) {
	t.Helper()
	if got := slices.Sorted(maps.Keys(contents(t, dir))); !slices.Equal(got, want) {
		t.Errorf("%s has the files %q, want %q", dir, got, want)
	}
}

// An operator mounts one export through two addresses, and takes the mounts for two shares.
func testOneExportTwice(t *testing.T, p protocol) {
	dir := newDirectory(t, "old")
	write(t, dir, "one/f", "many/a", "many/b", "many/c", "many/d/e")
	before, u := contents(t, dir), newUser(t)
	first, second := mount(t, p, addresses["old"], dir), mount(t, p, addresses["new"], dir)
	age()
	refuses := append([]int{2}, fails...)
	for _, below := range []string{"/one", "/many"} {
		u.brigade(refuses, "move", first.mount+below, second.mount+below, "--yes", "--set", "move.min_age=0s")
	}
	u.brigade(append(refuses, 0), "sync", first.mount+"/many/d", second.mount+"/many/d/", "--yes")
	if diff := cmp.Diff(before, contents(t, dir)); diff != "" {
		t.Errorf("the export has changed (-before +after):\n%s", diff)
	}
}

func testCaseTwins(t *testing.T) {
	from, to := t.TempDir(), newShare(t, smb3, "new")
	write(t, from, "project/docs/README.txt", "project/docs/Readme.txt")
	out := newUser(t).brigade(fails, "copy", from, to.mount)
	output.Contains(t, "copy", out, "differs only in case")
	files := contents(t, to.disk)
	for name, content := range files {
		if len(files) != 1 || content != name {
			t.Errorf("the share has %q, want one of the twins with its own content", files)
		}
	}
	output.Contains(t, "the mount's options", to.options(t), ",serverino")
}

func testRenameByCase(t *testing.T) {
	from, to, u := newShare(t, smb3, "old"), t.TempDir(), newUser(t)
	write(t, from.disk, "other", "report.txt")
	u.brigade(succeeds, "migrate", from.mount, to, "--yes")
	must(t, os.Rename(from.disk+"/report.txt", from.disk+"/Report.txt"))
	age()
	u.brigade(succeeds, "migrate", from.mount, to, "--final", "--yes")
	checkNames(t, to, "Report.txt", "other")
}

// Samba lists the names that NFS users have given to files, even if SMB cannot express them.
func testUnopenableNames(t *testing.T) {
	from, to, u := newShare(t, smb3, "old"), t.TempDir(), newUser(t)
	write(t, from.disk, "plain", "notes 10:15.txt", "Acme Inc./contract")
	out := u.brigade(fails, "migrate", from.mount, to, "--yes")
	output.Contains(t, "migrate", out, "notes 10:15.txt", "Acme Inc./", "the mount cannot open it")
	u.brigade(fails, "migrate", from.mount, to, "--final", "--yes")

	must(t, os.Rename(from.disk+"/notes 10:15.txt", from.disk+"/notes"))
	must(t, os.Rename(from.disk+"/Acme Inc.", from.disk+"/Acme"))
	age()
	u.brigade(succeeds, "migrate", from.mount, to, "--final", "--yes")
	checkNames(t, to, "Acme/contract", "notes", "plain")
}

// mountImage mounts a new file system on a new directory of the server.
func mountImage(t *testing.T, dir, options string, mkfs ...string) {
	image := filepath.Join(newDirectory(t, "old"), "image")
	run(t, "truncate", "-s", "310M", image)
	run(t, mkfs[0], append(mkfs[1:], image)...)
	must(t, os.MkdirAll(dir, 0o755))
	run(t, "mount", "-o", options, image, dir)
	must(t, os.RemoveAll(dir+"/lost+found"))
}

func testChildExport(t *testing.T) {
	from, dir, u := t.TempDir(), newDirectory(t, "new"), newUser(t)
	mountImage(t, dir+"/sales", "loop", "mkfs.ext4", "-q")
	to := mount(t, nfs42, addresses["new"], dir)
	write(t, from, "sales/draft", "sales/kept")
	u.brigade(succeeds, "migrate", from, to.mount, "--yes")
	must(t, os.Remove(from+"/sales/draft"))
	age()
	u.brigade(succeeds, "migrate", from, to.mount, "--final", "--yes")
	checkNames(t, dir, "sales/kept")

	// Another job deletes only its own copies there.
	other := t.TempDir()
	nightly := []string{"sync", other, to.mount, "--yes", "--max-delete", "100"}
	write(t, other, "index", "sales/daily", "sales/edited", "sales/weekly")
	u = newUser(t)
	u.brigade(succeeds, nightly...)
	run(t, "rm", other+"/sales/daily", other+"/sales/edited")
	write(t, to.mount, "sales/edited")
	age()
	u.brigade(succeeds, nightly...)
	checkNames(t, dir, "index", "sales/edited", "sales/kept", "sales/weekly")
}

func testQuota(t *testing.T) {
	from, dir := t.TempDir(), newDirectory(t, "new")
	mountImage(t, dir, "loop,prjquota", "mkfs.xfs", "-q")
	must(t, os.Mkdir(dir+"/art", 0o755))
	run(t, "xfs_quota", "-x", "-c", "project -s -p "+dir+"/art 7", "-c", "limit -p bhard=1m 7", dir)
	to := mount(t, nfs42, addresses["new"], dir)
	must(t, os.Mkdir(from+"/art", 0o755))
	for i := range 8 {
		must(t, os.WriteFile(fmt.Sprint(from, "/art/", i), bytes.Repeat([]byte("x"), 300<<10), 0o644))
	}
	const others = 100
	for i := range others {
		write(t, from, fmt.Sprint("sales/", i))
	}
	out := newUser(t).brigade([]int{3}, "copy", from, to.mount)
	output.Contains(t, "copy", out, "raise the quota")
	if got := len(contents(t, dir+"/sales")); got != others {
		t.Errorf("%d files outside the quota were copied, want %d", got, others)
	}
	for name := range contents(t, dir) {
		if strings.Contains(name, ".brigade") {
			t.Errorf("the temporary file %s was left behind", name)
		}
	}
}

// mountBindfs mounts a new directory through bindfs, which Debian builds with libfuse 2.
func mountBindfs(t *testing.T, options ...string) share {
	s := share{disk: newDirectory(t, "new"), mount: t.TempDir()}
	run(t, "modprobe", "-d", "/run", "fuse")
	run(t, "bindfs", append(options, s.disk, s.mount)...)
	t.Cleanup(func() { run(t, "umount", "-l", s.mount) })
	return s
}

func testRefusedChown(t *testing.T) {
	from, to, u := newDirectory(t, "old"), mountBindfs(t, "--chown-deny", "--chgrp-deny"), newUser(t)
	write(t, from, "db/a", "b")
	run(t, "chown", "-R", "2001:3000", from)
	age()
	u.brigade(succeeds, "migrate", from, to.mount+"/new", "--yes")
	age()
	if out := u.brigade(succeeds, "migrate", from, to.mount+"/new", "--yes"); strings.Contains(out, "without evidence") {
		t.Errorf("the second pass has lost the evidence of the first:\n%s", out)
	}
}

func testTimesOnLibfuse2(t *testing.T) {
	from, to, want := t.TempDir(), mountBindfs(t), time.Unix(1e9, 0)
	write(t, from, "f")
	must(t, os.Chtimes(from+"/f", want, want))
	newUser(t).brigade(succeeds, "copy", from, to.mount)
	info, err := os.Stat(to.disk + "/f")
	must(t, err)
	if !info.ModTime().Equal(want) {
		t.Errorf("the copy has the time %v, want %v", info.ModTime(), want)
	}
}

func testCachedName(t *testing.T) {
	from := mount(t, smb3, addresses["old"], newDirectory(t, "old"), "actimeo=600")
	to, u := newDirectory(t, "new"), newUser(t)
	write(t, from.disk, "draft", "other")
	u.brigade(succeeds, "sync", from.mount, to, "--yes")
	must(t, os.Rename(from.disk+"/draft", from.disk+"/report"))
	age()
	u.brigade(succeeds, "sync", from.mount, to, "--yes", "--max-delete", "100")
	checkNames(t, to, "other", "report")
}

func testRemount(t *testing.T) {
	from, u := newDirectory(t, "old"), newUser(t)
	to := mount(t, smb3, addresses["new"], newDirectory(t, "new"), "noserverino")
	for _, name := range []string{"monday", "tuesday"} {
		write(t, from, name)
		u.brigade(succeeds, "copy", from, to.mount+"/nightly")
		to.remount(t)
	}
	checkNames(t, to.disk, "nightly/monday", "nightly/tuesday")
}

// While its directory is append-only, a temporary file can neither be renamed nor removed, as in an outage.
func testLeftovers(t *testing.T) {
	from, to, u := newDirectory(t, "old"), newShare(t, nfs3, "new"), newUser(t)
	write(t, from, "first", "sub/first")
	u.brigade(succeeds, "copy", from, to.mount)
	write(t, from, "second", "sub/second")
	run(t, "chattr", "+a", to.disk+"/sub")
	u.brigade(fails, "copy", from, to.mount)
	run(t, "chattr", "-a", to.disk+"/sub")
	if left, _ := filepath.Glob(to.disk + "/sub/.brigade-*"); len(left) == 0 {
		t.Fatal("the failed write has left no temporary file")
	}
	age()
	u.brigade(succeeds, "copy", from, to.mount)
	checkNames(t, to.disk, "first", "second", "sub/first", "sub/second")
}
