//go:build integration && linux

package deploy_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestPlaces makes a cluster of a node that root runs, one that is a service, and one of a user without rights. All are stopped, started and
// removed; what they knew is there again when they come back.
func TestPlaces(t *testing.T) {
	busy.Parallel(t)
	s := newSite(t, 3)
	root, service, home := s.machines[0], s.machines[1], s.machines[2]
	service.must(t, "mkdir", "-p", "/run/systemd/system")
	service.must(t, program, "keygen", "/var/lib/own.key")
	service.must(t, "mv", "/var/lib/own.key", "/var/lib/brigade.key") // of a node that root ran before
	fake, err := filepath.Abs(filepath.Join("testdata", "systemctl"))
	if err != nil {
		t.Fatal(err)
	}
	service.must(t, "cp", fake, "/usr/local/bin/systemctl")
	home.must(t, "useradd", "--create-home", "--password", "*", "--shell", "/bin/sh", "ops")
	home.must(t, "sh", "-c", "mkdir /home/ops/.ssh && cp /root/.ssh/authorized_keys /home/ops/.ssh/ && chown -R ops /home/ops/.ssh")
	list := filepath.Join(s.dir, "conf", "machines_ip.cfg")
	write(t, list, fmt.Sprintf("%s:%d\n%s:%d\nops@%s:%d\n", root.Address(), root.port, service.Address(), service.port, home.Address(), home.port))

	s.deploy(t, 0, "--hosts", list)
	eventually(t, "three nodes see each other", func() bool { return root.alive(t) == 3 })
	for m, files := range map[*machine]string{
		service: "600 brigade /etc/brigade/cluster.key\n644 root /etc/brigade/node.yaml\n644 root /etc/systemd/system/brigade.service\n700 brigade /var/lib/brigade\n",
		home:    "600 ops /home/ops/brigade/cluster.key\n700 ops /home/ops/brigade\n",
	} {
		words := []string{"stat", "--format", "%a %U %n"}
		for line := range strings.Lines(files) {
			words = append(words, strings.Fields(line)[2])
		}
		if got := m.must(t, words...); got != files {
			t.Errorf("there are\n%swant\n%s", got, files)
		}
	}
	root.must(t, program, "ctl", "set", "max-worker-num=7")

	old, err := filepath.Abs(filepath.Join("..", "..", "deploy", "oldtools", "ts.py"))
	if err != nil {
		t.Fatal(err)
	}
	for _, verb := range []string{"restart", "stop", "start"} {
		root.must(t, "env", "BRIGADE="+program, "python3", old, verb)
	}
	eventually(t, "the node is back in its cluster", func() bool { return root.alive(t) == 3 })

	// The list names one machine twice: nobody is to stop or start its node while somebody else does.
	root.must(t, "sh", "-c", "echo '"+service.Address()+" twin' >>/etc/hosts")
	twice := filepath.Join(s.dir, "conf", "twice")
	write(t, twice, read(t, list)+fmt.Sprintf("twin:%d\n", service.port))
	for _, c := range []struct{ verb, said string }{{"restart", "restarted"}, {"stop", "stopped"}, {"start", "started"}} {
		out := root.must(t, program, "ctl", c.verb, "--hosts", twice, "--identity", s.key, "--accept-new")
		if strings.Count(out, "  "+c.said+"\n") != 3 || !strings.Contains(out, "same machine as "+service.Address()+"\n") {
			t.Errorf("ctl %s output:\n%s\nwant 3 hosts reported as %q and the duplicate as \"same machine as\"", c.verb, out, c.said)
		}
		if n := root.alive(t); c.verb == "stop" && n != 0 {
			t.Errorf("%d nodes run that were stopped", n)
		}
	}
	out, _ := s.deploy(t, 0, "--hosts", list, "--remove")
	if strings.Count(out, "  removed; its data remains in ") != 3 {
		t.Errorf("output does not report 3 hosts as removed:\n%s", out)
	}
	if left := home.must(t, "ls", "/home/ops"); left != "" {
		t.Logf("left: %s", left) // logs may stay
	}
	out, _ = s.deploy(t, 0, "--hosts", list)
	if strings.Count(out, "  started\n") != 3 {
		t.Errorf("back again:\n%s", out)
	}
	output.Contains(t, "settings", root.must(t, program, "ctl", "set", "--json"), `"max-worker-num"`, `"7"`)
}
