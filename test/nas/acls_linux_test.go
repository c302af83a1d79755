//go:build integration

package nas

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"regexp"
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

// The server keeps a client's delegation when another client changes the ACL.
func testACLBehindDelegation(t *testing.T) {
	from, to, u := newShare(t, nfs42, "old"), newShare(t, nfs42, "new"), newUser(t)
	write(t, from.disk, "a/salaries", "b/salaries", "c/salaries", "c/unchanged", "probe")
	await(t, "a server that grants delegations", func() bool {
		_, err := os.ReadFile(from.mount + "/probe")
		must(t, err)
		return isDelegated(t, from.disk+"/probe")
	})
	must(t, os.Remove(from.mount+"/probe"))
	u.brigade(succeeds, "migrate", from.mount, to.mount, "--yes")
	if isDelegated(t, from.disk+"/a/salaries") {
		t.Error("the pass has left a delegation")
	}
	var readers []*os.File // Another program gets delegations.
	for _, name := range []string{"/b/salaries", "/c/salaries", "/c/unchanged"} {
		reader, err := os.Open(from.mount + name)
		must(t, err)
		readers = append(readers, reader)
		run(t, "getfattr", "-n", "system.nfs4_acl", reader.Name())
	}
	wantDenied := func(name string) {
		t.Helper()
		output.Contains(t, "the ACL of "+name, run(t, "getfacl", "-n", to.disk+name), "user:2002:---")
	}

	admin := from.secondClient(t, nfs3)
	run(t, "setfacl", "-m", "u:2002:-", admin.mount+"/a/salaries", admin.mount+"/c/salaries")
	run(t, "setfacl", "-m", "u:2002:-,o:-", admin.mount+"/b/salaries") // Only a change of the mode gets past a delegation.
	age()
	last := []string{"migrate", from.mount, to.mount, "--final", "--yes"}
	for range 2 { // The doubt outlasts the pass that has recorded the new ctime.
		id, _, _ := strings.Cut(u.brigade(fails, last...), ":")
		out := u.brigade(append([]int{0}, fails...), "ctl", "report", id, "--local", "--lost")
		output.Contains(t, "the list of losses", out, "c/salaries", "mount the source again")
		if strings.Contains(out, "c/unchanged") {
			t.Errorf("the last pass doubts a file that has not changed:\n%s", out)
		}
	}
	wantDenied("/a/salaries")
	wantDenied("/b/salaries")

	for _, reader := range readers {
		must(t, reader.Close())
	}
	from.remount(t)
	u.brigade(succeeds, last...)
	wantDenied("/c/salaries")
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
