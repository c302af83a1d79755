//go:build integration && linux

package deploy_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

var program string // that is tested; set before any test runs

func TestMain(m *testing.M) {
	busy.RaiseParallel()
	binary.Main(func(path, _ string) (code int, err error) {
		program = path
		return m.Run(), nil
	})
}

// deploy runs `brigade deploy` on the first machine. Unless a test says otherwise new hosts are taken for themselves.
func (s *site) deploy(t *testing.T, code int, words ...string) (out, errs string) {
	t.Helper()
	return s.deployBy(t, program, code, append([]string{"--accept-new"}, words...)...)
}

func (s *site) deployBy(t *testing.T, program string, code int, words ...string) (out, errs string) {
	t.Helper()
	out, errs, got := s.machines[0].run(t, append([]string{program, "deploy"}, words...)...)
	if got != code {
		t.Fatalf("deploy %q: exit %d, want %d\n%s%s", words, got, code, out, errs)
	}
	return out, errs
}

// alive is how many nodes a machine's own sees alive.
func (m *machine) alive(t *testing.T) (n int) {
	t.Helper()
	out, _, _ := m.run(t, program, "ctl", "status", "--machine", "--json")
	var d struct{ Nodes []struct{ State string } }
	if out == "" || json.Unmarshal([]byte(out), &d) != nil {
		return 0
	}
	for _, node := range d.Nodes {
		if node.State == "alive" {
			n++
		}
	}
	return n
}

// submit gives the cluster the job file of ossimport for so many files, and waits until some have arrived. It is too slow to end before
// finish lets it.
func (s *site) submit(t *testing.T, files int) {
	t.Helper()
	for i := range files {
		name := filepath.Join(s.dir, "src", fmt.Sprint(i%7), fmt.Sprint(i))
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		write(t, name, strings.Repeat(fmt.Sprintf("%08d", i), 8<<10))
	}
	conf := filepath.Join(s.dir, "conf")
	write(t, filepath.Join(conf, "job.cfg"), "jobName=photos\nsrcType=local\nsrcPrefix="+s.dir+"/src/\ndestType=nas\ndestMountDir="+s.dir+"/dst/\n")
	s.machines[0].must(t, program, "ctl", "submit", filepath.Join(conf, "job.cfg"))
	eventually(t, "the job copies", func() bool {
		some, err := filepath.Glob(filepath.Join(s.dir, "dst", "*", "*"))
		return err == nil && len(some) > 0
	})
}

// finish lets the job end, and compares what arrived.
func (s *site) finish(t *testing.T, files int) {
	t.Helper()
	first := s.machines[0]
	if out := first.must(t, program, "ctl", "status", "--format", "ossimport"); !strings.Contains(out, "JobState:Running") {
		t.Errorf("the job does not run any more:\n%s", out)
	}
	first.must(t, program, "ctl", "edit", "photos", "--set", "limits.bandwidth=off")
	eventually(t, "the job succeeds", func() bool {
		out, _, _ := first.run(t, program, "ctl", "status", "--format", "ossimport")
		return strings.Contains(out, "JobState:Succeed")
	})
	for i := range files {
		name := filepath.Join(fmt.Sprint(i%7), fmt.Sprint(i))
		if read(t, filepath.Join(s.dir, "src", name)) != read(t, filepath.Join(s.dir, "dst", name)) {
			t.Errorf("%s arrived otherwise", name)
		}
	}
}

// TestTakeOver takes over a set-up of ossimport by two commands. A machine is added and another one removed while the job runs.
func TestTakeOver(t *testing.T) {
	busy.Parallel(t)
	const files = 1200 // for half an hour at the speed that sys.properties allows
	s := newSite(t, 4)
	first, second, third, fourth := s.machines[0], s.machines[1], s.machines[2], s.machines[3]
	list := s.list(t, first, second, third)

	out, _ := s.deployBy(t, program, 1, "--hosts", list)
	if strings.Count(out, "FAILED: unknown host: its key is ssh-ed25519 SHA256:") != 3 {
		t.Errorf("hosts that nobody knows:\n%s", out)
	}
	write(t, filepath.Join(s.dir, "conf", "sys.properties"), read(t, filepath.Join(s.dir, "conf", "sys.properties"))+"workerTaskThreadNum=7\n")
	console, err := filepath.Abs(filepath.Join("..", "..", "deploy", "oldtools", "console.sh"))
	if err != nil {
		t.Fatal(err)
	}
	out = first.must(t, "env", "BRIGADE="+program, "OSS_IMPORT_HOME="+s.dir, "sh", console, "deploy", "--accept-new")
	output.Contains(t, "deploy", out, first.Address()+"  started, created the cluster\n", second.Address()+"  started, joined\n", third.Address()+"  started, joined\n")
	eventually(t, "three nodes see each other", func() bool { return first.alive(t) == 3 })
	for _, m := range s.machines[:3] {
		output.Contains(t, "configuration", m.must(t, "cat", "/etc/brigade/node.yaml"), "\nconcurrency: 7\n")
		if got := m.must(t, "stat", "--format", "%a %U", "/etc/brigade/cluster.key"); got != "600 root\n" {
			t.Errorf("the cluster key is %s", got)
		}
		if left := m.must(t, "find", "/etc/brigade", "/usr/local/bin", "-name", "*.new"); left != "" {
			t.Errorf("left behind: %s", left)
		}
	}
	before := first.must(t, "find", "/etc/brigade", "/usr/local/bin/brigade", "-printf", "%p %T@ %i\n")
	first.must(t, "sh", "-c", "echo '"+third.Address()+" thrice' >>/etc/hosts")
	twice := filepath.Join(s.dir, "conf", "twice")
	write(t, twice, read(t, list)+fmt.Sprintf("thrice:%d\n", third.port))
	out, _ = s.deploy(t, 0, "--hosts", twice)
	output.Contains(t, "another name", out, "same machine as "+third.Address()+"\n")
	if after := first.must(t, "find", "/etc/brigade", "/usr/local/bin/brigade", "-printf", "%p %T@ %i\n"); strings.Count(out, "  running\n") != 3 || after != before {
		t.Errorf("the second run changed something:\n%s%s%s", out, before, after)
	}

	s.submit(t, files)
	out, _ = s.deploy(t, 0, "--hosts", s.list(t, s.machines...))
	output.Contains(t, "one more", out, first.Address()+"  running\n", fourth.Address()+"  started, joined\n")
	eventually(t, "the fourth node is seen", func() bool { return first.alive(t) == 4 })
	out, _ = s.deploy(t, 0, "--hosts", list, "--remove", "--ip", third.Address())
	output.Contains(t, "one less", out, third.Address()+"  left the cluster, removed; its data remains in /var/lib/brigade\n")
	eventually(t, "the third node is gone", func() bool { return first.alive(t) == 3 })
	if left, _, _ := third.run(t, "find", "/etc/brigade", "/usr/local/bin/brigade"); left != "" {
		t.Errorf("not removed: %s", left)
	}

	// Another build: what stands behind a program is not part of it.
	newer := filepath.Join(s.dir, "brigade")
	first.must(t, "sh", "-c", `cp "$1" "$2" && echo newer >>"$2"`, "sh", program, newer)
	list = s.list(t, first, second, fourth)
	out, _ = s.deployBy(t, newer, 0, "--hosts", list)
	if strings.Count(out, "  running, but with a different program; use --upgrade to update it\n") != 3 {
		t.Errorf("with another program:\n%s", out)
	}
	out, _ = s.deployBy(t, newer, 0, "--hosts", list, "--upgrade")
	if strings.Count(out, "  updated\n") != 3 {
		t.Errorf("--upgrade output does not report 3 hosts as updated:\n%s", out)
	}
	out, _ = s.deployBy(t, newer, 0, "--hosts", list, "--upgrade")
	if strings.Count(out, "  running\n") != 3 {
		t.Errorf("the second update changed something:\n%s", out)
	}

	// Machines that are stopped one by one leave the job to the last one.
	first.must(t, newer, "ctl", "stop", "--hosts", list, "--ip", second.Address())
	out = first.must(t, newer, "ctl", "stop", "--hosts", list, "--ip", fourth.Address())
	output.Contains(t, "the second stop", out, "job photos continues on ", " alone, which must be running for the cluster to start")
	s.finish(t, files)
}
