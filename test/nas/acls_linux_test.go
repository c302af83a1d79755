//go:build integration

package nas

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/output"
)

// isDelegated reports whether the server has delegated a file on its disk to a client.
func isDelegated(t *testing.T, path string) bool {
	var s unix.Stat_t
	must(t, unix.Stat(path, &s))
	lease := fmt.Sprintf(`DELEG .* %02x:%02x:%d `, unix.Major(s.Dev), unix.Minor(s.Dev), s.Ino)
	return regexp.MustCompile(lease).MatchString(run(t, "cat", "/proc/locks"))
}

// delegate makes another program get a delegation for a file, and cache its ACL.
func delegate(t *testing.T, s share, name string) *os.File {
	var reader *os.File
	await(t, "a delegation", func() bool { // A server that has just started grants none.
		var err error
		reader, err = os.Open(s.mount + name)
		must(t, err)
		if isDelegated(t, s.disk+name) {
			return true
		}
		must(t, reader.Close())
		return false
	})
	run(t, "getfattr", "-n", "system.nfs4_acl", reader.Name())
	return reader
}

func wantDenied(t *testing.T, path string) {
	t.Helper()
	output.Contains(t, "the ACL of "+path, run(t, "getfacl", "-n", path), "user:2002:---")
}

// The server keeps a client's delegation when another client changes the ACL.
func testACLBehindDelegation(t *testing.T) {
	from, to, u := newShare(t, nfs42, "old"), newShare(t, nfs42, "new"), newUser(t)
	write(t, from.disk, "unread", "salaries", "unchanged", "rewritten")
	run(t, "setfacl", "-m", "u:2003:r", from.disk+"/unchanged") // The next pass compares it.
	readers := []*os.File{delegate(t, from, "/unchanged")}
	age()
	pass := []string{"migrate", from.mount, to.mount, "--yes", "--set", "migration.allow_lost_acls=true"}
	u.brigade(succeeds, pass...)
	if isDelegated(t, from.disk+"/unread") {
		t.Error("the pass has left a delegation")
	}

	// Programs that only read or rewrite files cost a pass nothing.
	must(t, os.WriteFile(from.disk+"/rewritten", []byte("new"), 0o644))
	age()
	readers = append(readers, delegate(t, from, "/rewritten"), delegate(t, from, "/salaries"))
	u.brigade(succeeds, pass...)

	admin := from.secondClient(t, nfs3)
	run(t, "setfacl", "-m", "u:2002:-", admin.mount+"/unread", admin.mount+"/salaries")
	age()
	last := append(slices.Clone(pass), "--final")
	for range 2 { // A later pass would copy a failed file again, with its old ACL.
		output.Contains(t, "the last pass", u.brigade(fails, last...), "1 object failed", "salaries", "mount the source again")
	}
	wantDenied(t, to.disk+"/unread")

	for _, reader := range readers {
		must(t, reader.Close())
	}
	from.remount(t)
	u.brigade(succeeds, last...)
	wantDenied(t, to.disk+"/salaries")
}

// NFSv4.0 cannot decline a delegation. A listing still reveals an ACL that has changed the mode.
func testModeBehindDelegation(t *testing.T) {
	from, to, u := newShare(t, nfs40, "old"), newShare(t, nfs42, "new"), newUser(t)
	write(t, from.disk, "salaries")
	reader := delegate(t, from, "/salaries")
	defer reader.Close()
	u.brigade(succeeds, "migrate", from.mount, to.mount, "--yes")
	run(t, "setfacl", "-m", "u:2002:-,o:-", from.secondClient(t, nfs3).mount+"/salaries")
	age()
	u.brigade(succeeds, "migrate", from.mount, to.mount, "--final", "--yes")
	wantDenied(t, to.disk+"/salaries")
}

// descriptorOf returns the security descriptor of a file, which the client never caches.
func descriptorOf(t *testing.T, path string) []byte {
	t.Helper()
	data := make([]byte, 4096)
	n, err := unix.Getxattr(path, "system.cifs_acl", data)
	must(t, err)
	return data[:n]
}

func testSMBACLs(t *testing.T) {
	from, to, u := newShare(t, smb3, "old"), newShare(t, smb3, "new"), newUser(t)
	write(t, from.disk, "public", "private", "hr/named")
	run(t, "chown", "2001:3000", from.disk+"/private")
	run(t, "chmod", "go=", from.disk+"/private", from.disk+"/hr")
	run(t, "setfacl", "-m", "u:2002:rw", from.disk+"/hr/named")
	check := func(pass string) {
		t.Helper()
		for _, name := range []string{"/public", "/private", "/hr", "/hr/named"} {
			if want, got := descriptorOf(t, from.mount+name), descriptorOf(t, to.mount+name); !bytes.Equal(got, want) {
				t.Errorf("after the %s pass, %s has the descriptor %x, want %x", pass, name, got, want)
			}
		}
	}
	age()
	u.brigade(succeeds, "migrate", from.mount, to.mount, "--yes")
	check("first")

	unchanged := run(t, "stat", "-c", "%i %z", to.disk+"/private")
	run(t, "setfacl", "-m", "u:2003:rw", from.disk+"/public")
	run(t, "setfacl", "-m", "u:2003:rx", from.disk+"/hr")
	age()
	out := u.brigade(succeeds, "migrate", from.mount, to.mount, "--final", "--yes")
	check("last")
	if now := run(t, "stat", "-c", "%i %z", to.disk+"/private"); now != unchanged || strings.Contains(out, "SMB ACLs") {
		t.Errorf("the unchanged copy went from %q to %q, or SMB ACLs are listed as left behind:\n%s", unchanged, now, out)
	}
}

func testLostSMBACL(t *testing.T) {
	from, to, u := newShare(t, smb3, "old"), newDirectory(t, "new"), newUser(t)
	write(t, from.disk, "public", "private", "hr/memo", "shut")
	run(t, "chmod", "go=", from.disk+"/private", from.disk+"/hr")
	run(t, "setfacl", "-m", "u:2002:-", from.disk+"/shut")
	run(t, "chown", "2001", from.disk+"/public")
	age()
	last := []string{"migrate", from.mount, to, "--final", "--yes"}
	for range 2 { // The second pass finds the file unchanged.
		output.Contains(t, "migrate", u.brigade(fails, last...), "migration.allow_lost_acls", "owner")
	}
	u.brigade(succeeds, append(last, "--set", "migration.allow_lost_acls=true")...)
	copied := newDirectory(t, "new")
	u.brigade(succeeds, "copy", from.mount, copied)
	for _, dir := range []string{to, copied} {
		if got, want := run(t, "stat", "-c", "%a", dir+"/public", dir+"/private", dir+"/hr", dir+"/shut"), "755\n700\n700\n700\n"; got != want {
			t.Errorf("the copies of public, private, hr and shut have the modes %q, want %q", got, want)
		}
	}
}

func testAlteredSMBACL(t *testing.T) {
	from, dir, u := newShare(t, smb3, "old"), newDirectory(t, "new"), newUser(t)
	to := mount(t, smb3, addresses["new"], strings.Replace(dir, "/new/", "/posix/", 1))
	write(t, from.disk, "f")
	acl := descriptorOf(t, from.mount+"/f")
	const readAttributes, lastMask = 0x08, 16 // The last entry ends with its mask and the 12 bytes of Everyone.
	acl[len(acl)-lastMask] &^= readAttributes
	must(t, unix.Setxattr(from.mount+"/f", "system.cifs_acl", acl, 0))
	age()
	last := []string{"migrate", from.mount, to.mount, "--final", "--yes"}
	output.Contains(t, "migrate", u.brigade(fails, last...), "migration.allow_lost_acls")
	before := run(t, "stat", "-c", "%i %z", dir+"/f")
	u.brigade(succeeds, append(last, "--set", "migration.allow_lost_acls=true")...)
	if now := run(t, "stat", "-c", "%i %z", dir+"/f"); now != before {
		t.Errorf("the copy went from %q to %q, although a new one is no better", before, now)
	}
	checkNames(t, dir, "f")
}

// An SMB mount ignores the mode that would close the copy.
func testPlainCopyBetweenSMBMounts(t *testing.T) {
	from, to := newShare(t, smb3, "old"), newShare(t, smb3, "new")
	write(t, from.disk, "public", "private", "hr/memo")
	run(t, "chmod", "go=", from.disk+"/private", from.disk+"/hr")
	newUser(t).brigade(succeeds, "copy", from.mount, to.mount+"/new")
	for name, want := range map[string]bool{"/public": true, "/private": false, "/hr/memo": false} {
		reader := exec.Command("setpriv", "--reuid", "2002", "--regid", "3000", "--clear-groups", "cat", to.disk+"/new"+name)
		if got := reader.Run() == nil; got != want {
			t.Errorf("another user can read the copy of %s: %t, want %t", name, got, want)
		}
	}
}
