//go:build integration

package nas

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// protocol is a way to mount a directory of the server.
type protocol string

const (
	nfs3  protocol = "NFSv3"
	nfs40 protocol = "NFSv4.0"
	nfs42 protocol = "NFSv4.2"
	smb3  protocol = "SMB3"
)

var protocols = []protocol{nfs3, nfs42, smb3}

// addresses holds the address through which each of the server's disks is usually mounted.
var addresses = map[string]string{"old": "10.9.0.1", "new": "10.9.0.2"}

// share is a directory of the server, and its mount.
type share struct {
	disk  string // the path on the server's disk
	mount string

	arguments []string // those of the command mount
}

// newDirectory creates a directory on the server's disk "old" or "new".
func newDirectory(t *testing.T, disk string) string {
	dir, err := os.MkdirTemp("/srv/"+disk, "share")
	must(t, err)
	must(t, os.Chmod(dir, 0o755))
	return dir
}

// newShare mounts a new directory on the server's disk "old" or "new".
func newShare(t *testing.T, p protocol, disk string) share {
	return mount(t, p, addresses[disk], newDirectory(t, disk))
}

// mount mounts a directory of the server through an address, until the test ends.
func mount(t *testing.T, p protocol, address, dir string, options ...string) share {
	t.Helper()
	s, exported := share{disk: dir, mount: t.TempDir()}, strings.TrimPrefix(dir, "/srv")
	var kind, always, source string
	switch p {
	case nfs3:
		kind, always, source = "nfs", "vers=3", address+":"+dir
	case nfs40, nfs42:
		kind, always, source = "nfs", "vers="+strings.TrimPrefix(string(p), "NFSv"), address+":"+exported
	case smb3:
		kind, always, source = "cifs", "vers=3.1.1,iocharset=utf8,user=root,password=test", "//"+address+exported
	}
	s.arguments = []string{"-t", kind, "-o", strings.Join(append(options, always), ","), source, s.mount}
	s.attach(t)
	t.Cleanup(func() { run(t, "umount", "-l", s.mount) })
	return s
}

// sambaNotReady matches what mount.cifs prints for ECONNREFUSED and EHOSTDOWN.
var sambaNotReady = regexp.MustCompile(`mount error\((111|112)\)`)

// attach runs the command mount until the server answers. An open port is not enough: the SMB client
// waits only 20 s for the first answer, and on a busy machine Samba needs longer for a new connection.
func (s share) attach(t *testing.T) {
	t.Helper()
	await(t, "an answer from Samba", func() bool {
		out, err := exec.Command("mount", s.arguments...).CombinedOutput()
		if err != nil && !sambaNotReady.Match(out) {
			t.Fatalf("mount %q: %v\n%s", s.arguments, err, out)
		}
		return err == nil
	})
}

// remount mounts the share again, which empties the client's caches.
func (s share) remount(t *testing.T) {
	run(t, "umount", s.mount)
	s.attach(t)
}

// secondClient mounts the share once more, with caches of its own.
func (s share) secondClient(t *testing.T, p protocol) share {
	if p == smb3 {
		return mount(t, p, addresses["new"], s.disk, "nosharesock")
	}
	return mount(t, p, addresses["new"], s.disk, "nosharecache")
}

// restartServer ends the server of a protocol as a crash would, and starts it again.
func restartServer(t *testing.T, p protocol) {
	if p != smb3 {
		run(t, "rpc.nfsd", "0")
		run(t, "rpc.nfsd", "--grace-time", "10", "8")
		return
	}
	// The process that listens has started one for each connection.
	run(t, "bash", "-c", `kill -9 -- -$(cat /run/samba/smbd.pid) && rm /run/samba/smbd.pid &&
		until smbd -D -s /run/smb.conf; do sleep 1; done </dev/null >/dev/null 2>&1`)
	await(t, "Samba", func() bool {
		conn, err := net.Dial("tcp", addresses["old"]+":445")
		return err == nil && conn.Close() == nil
	})
}

// await waits until a condition holds.
func await(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !holds(); time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// options returns the line of a share in the mount table.
func (s share) options(t *testing.T) string { return run(t, "grep", " "+s.mount+" ", "/proc/mounts") }

// user runs Brigade with one state directory.
type user struct {
	t     *testing.T
	state string
}

func newUser(t *testing.T) user { return user{t, t.TempDir()} }

// brigade runs a command, which must end with one of the exit codes, and returns its output.
func (u user) brigade(codes []int, args ...string) string {
	u.t.Helper()
	cmd := exec.Command("/mnt/brigade", args...)
	cmd.Env = []string{"HOME=" + u.state, "XDG_STATE_HOME=" + u.state}
	out, err := cmd.CombinedOutput()
	if _, exited := errors.AsType[*exec.ExitError](err); !exited {
		must(u.t, err)
	}
	if code := cmd.ProcessState.ExitCode(); !slices.Contains(codes, code) {
		u.t.Errorf("brigade %q: exit %d, want one of %v\n%s", args, code, codes, out)
	}
	return string(out)
}

// The exit codes of user.brigade.
var (
	succeeds = []int{0}
	fails    = []int{1, 3, 4}
)

// write creates files in a directory. Each holds its own name.
func write(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		path := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(name), 0o644))
	}
}

// contents returns the content of each regular file below a directory, by its relative path.
func contents(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	must(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		files[strings.TrimPrefix(path, dir+"/")] = string(data)
		return err
	}))
	return files
}

// age waits until the latest writes are too old to be taken for those of a pass that starts next.
func age() { time.Sleep(3 * time.Second) }
