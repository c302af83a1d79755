//go:build integration && linux

package deploy_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestBadMachines: each machine that cannot be had says why, and the others become a cluster all the same.
func TestBadMachines(t *testing.T) {
	busy.Parallel(t)
	s := newSite(t, 6)
	first, refuses, full, changed, closes, good := s.machines[0], s.machines[1], s.machines[2], s.machines[3], s.machines[4], s.machines[5]
	refuses.must(t, "sh", "-c", ": >/root/.ssh/authorized_keys")
	full.must(t, "mount", "-t", "tmpfs", "-o", "size=1m", "tmpfs", "/usr/local/bin")
	other := filepath.Join(s.dir, "other")
	newKey(t, other)
	first.must(t, "sh", "-c", fmt.Sprintf(`echo "[%s]:%d $(cat %s.pub)" >>/root/.ssh/known_hosts`, changed.Address(), changed.port, other))
	listener := closes.Listen(t, 2299)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			conn.Close()
		}
	}()
	answers := closes.port
	closes.port = 2299
	list := s.list(t, refuses, full, changed, closes, first, good)

	out, _ := s.deploy(t, 1, "--hosts", list)
	for _, says := range []string{
		refuses.Address() + "  FAILED: SSH authentication failed for user root; tried the key ",
		full.Address() + "  FAILED: write /usr/local/bin/brigade: ",
		"No space left on device",
		changed.Address() + "  FAILED: the host key has changed",
		closes.Address() + "  FAILED: the SSH server closed the connection during login",
		first.Address() + "  started, created the cluster",
		good.Address() + "  started, joined",
	} {
		output.Contains(t, "deploy", out, says)
	}
	if left := full.must(t, "ls", "/usr/local/bin"); left != "" {
		t.Errorf("left on the full disk: %s", left)
	}

	// With a password the second machine lets the user in. It shows in no command line and no log.
	const password = "correct horse"
	refuses.must(t, "sh", "-c", "echo 'root:"+password+"' | chpasswd")
	file := filepath.Join(s.dir, "password")
	write(t, file, password+"\n")
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	out, errs := s.deploy(t, 0, "--hosts", list, "--ip", refuses.Address()+","+first.Address(), "--password-file", file)
	output.Contains(t, "by password", out, refuses.Address()+"  started, joined", first.Address()+"  running")
	output.Contains(t, "a password for all", errs, "warning: "+file+" is accessible to other users")
	if strings.Contains(out+errs, password) {
		t.Error("the password is shown")
	}

	// Another cluster's key is refused, and stays.
	own := good.must(t, "sha256sum", "/etc/brigade/cluster.key")
	out, _ = s.deploy(t, 1, "--hosts", list, "--ip", good.Address(), "--cluster-key-file", filepath.Join(s.dir, "another.key"))
	output.Contains(t, "without the key", out, "copy its key from /etc/brigade/cluster.key")
	good.must(t, "mv", "/etc/brigade/cluster.key", "/root/")
	out, _ = s.deploy(t, 1, "--hosts", list, "--ip", good.Address(), "--cluster-key-file", filepath.Join(s.dir, "another.key"))
	output.Contains(t, "where there is none", out, "but its cluster key is not in /etc/brigade/cluster.key")
	keyCopy := filepath.Join(s.dir, "copy.key")
	good.must(t, "cp", "/root/cluster.key", keyCopy)
	withKey := func() {
		t.Helper()
		text, _ := s.deploy(t, 0, "--hosts", list, "--ip", good.Address(), "--cluster-key-file", keyCopy)
		output.Contains(t, "deploy with a copy of the key", text, good.Address()+"  running")
	}
	withKey()
	good.must(t, "mv", "/root/cluster.key", "/etc/brigade/")
	first.must(t, program, "keygen", filepath.Join(s.dir, "another.key"))
	out, _ = s.deploy(t, 1, "--hosts", list, "--ip", good.Address(), "--cluster-key-file", filepath.Join(s.dir, "another.key"))
	output.Contains(t, "with another key", out, "the host has another cluster's key")
	withKey()
	if now := good.must(t, "sha256sum", "/etc/brigade/cluster.key"); now != own {
		t.Error("the key was replaced")
	}

	// A node that looks for its cluster at an address from an earlier list.
	closes.port = answers
	config := filepath.Join(s.dir, "config")
	good.must(t, "cp", "-r", "/etc/brigade", config)
	closes.must(t, "sh", "-c", `mkdir -p /var/log/brigade && cp -r "$1" /etc/brigade && cp "$2" /usr/local/bin/brigade &&
		sed -i 's/^join: .*/join: ["127.0.0.1"]/' /etc/brigade/node.yaml`, "sh", config, program)
	if _, _, code := closes.run(t, program, "ctl", "start", "--timeout", "1ms"); code != 1 {
		t.Errorf("a node without a cluster is started with exit %d", code)
	}
	eventually(t, "the node answers", func() bool { return closes.alive(t) > 0 })
	out, _ = s.deploy(t, 0, "--hosts", s.list(t, first, closes))
	output.Contains(t, "astray", out, first.Address()+"  running", closes.Address()+"  started")

	for flag, text := range map[string]string{"--cluster-key-file": "no key", "--config": "memry: 1GiB\n"} {
		file := filepath.Join(s.dir, "bad"+flag)
		write(t, file, text)
		out, errs := s.deploy(t, 2, "--hosts", list, flag, file)
		output.Contains(t, flag, errs, file)
		if out != "" {
			t.Errorf("%s: machines were asked:\n%s", flag, out)
		}
	}
	for name, text := range map[string]string{"itself": "10.0.0.1\nlocalhost\n", "empty": "# nobody\n",
		"secret": "root:" + password + "@10.0.0.1\n", "blanks": "10.0.0.1 10.0.0.2\n"} {
		file := filepath.Join(s.dir, name)
		write(t, file, text)
		_, errs := s.deploy(t, 2, "--hosts", file)
		output.Contains(t, name, errs, "brigade: "+file)
		if strings.Contains(errs, password) {
			t.Errorf("%s: the password is shown", name)
		}
	}
	_, errs = s.deploy(t, 2, "--hosts", s.dir)
	output.Contains(t, "a folder", errs, "is a directory, not a host list")
}
