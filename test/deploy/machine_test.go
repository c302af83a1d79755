//go:build integration && linux

package deploy_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/netlab"
)

// patience is how long anything here may take on a machine that is busy with other things.
const patience = 10 * time.Minute

// machine is a host with an OpenSSH server and files of its own: it sees this machine's, and keeps what it changes to itself.
type machine struct {
	*netlab.Host
	dir  string
	port int
	sshd *exec.Cmd
}

// site is some machines, and the key that opens them. The first is where the tests type.
type site struct {
	machines []*machine
	key      string
	dir      string // seen by all machines
}

// newSite starts n machines, whose servers have other ports each.
func newSite(t *testing.T, n int) *site {
	t.Helper()
	sshd := needs.Tool(t, "sshd", "openssh-server")
	lab := netlab.New(t, n)
	s := &site{dir: t.TempDir()}
	s.key = filepath.Join(s.dir, "id")
	newKey(t, s.key)
	if err := os.Mkdir(filepath.Join(s.dir, "conf"), 0o755); err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(s.dir, "conf", "sys.properties"), "workerUserName=root\nworkerPassword=******\nprivateKeyFile="+s.key+"\nworkerMaxThroughput(KB/s)=50\n")
	for i, h := range lab.Hosts {
		m := &machine{Host: h, dir: filepath.Join(s.dir, fmt.Sprint("m", i+1)), port: 2201 + i}
		s.machines = append(s.machines, m)
		public, err := os.ReadFile(s.key + ".pub")
		if err == nil {
			err = os.Mkdir(m.dir, 0o755)
		}
		if err != nil {
			t.Fatal(err)
		}
		newKey(t, filepath.Join(m.dir, "host_key"))
		write(t, filepath.Join(m.dir, "authorized_keys"), string(public))
		write(t, filepath.Join(m.dir, "sshd_more"), "")
		m.serve(t, sshd)
	}
	return s
}

func newKey(t *testing.T, path string) {
	t.Helper()
	if out, err := exec.Command("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "test", "-f", path).CombinedOutput(); err != nil {
		t.Fatalf("make a key: %v: %s", err, out)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// serve starts the machine's SSH server. The lab ends it, and what was started by it.
func (m *machine) serve(t *testing.T, sshd string) {
	t.Helper()
	script, err := filepath.Abs(filepath.Join("testdata", "machine.sh"))
	if err != nil {
		t.Fatal(err)
	}
	log, err := os.OpenFile(filepath.Join(m.dir, "sshd.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	m.sshd = m.Command("unshare", "--mount", "--propagation", "private", "sh", script, m.dir, fmt.Sprint(m.port), sshd)
	m.sshd.Env = binary.Environment()
	m.sshd.Stdout, m.sshd.Stderr = log, log
	if err := m.sshd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = m.sshd.Wait() // the lab kills it
	}()
	t.Cleanup(func() {
		_ = m.sshd.Process.Kill()
		<-ended
		if t.Failed() {
			t.Logf("the SSH server of %s said:\n%s", m.Address(), read(t, log.Name()))
		}
	})
	eventually(t, "an SSH server listens", func() bool {
		select {
		case <-ended:
			t.Fatalf("the SSH server ended")
		default:
		}
		return strings.Contains(read(t, log.Name()), "Server listening on")
	})
}

// eventually waits for a condition.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(patience); !holds(); <-tick.C {
		if time.Now().After(end) {
			t.Fatalf("timed out waiting for: %s", what)
		}
	}
}

// run runs a command on the machine, as its root would, and returns what it printed and its exit code.
func (m *machine) run(t *testing.T, words ...string) (out, errs string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	line := append([]string{"--target", fmt.Sprint(m.sshd.Process.Pid), "--mount", "--net", "--wd=/root", "--"}, words...)
	cmd := exec.CommandContext(ctx, "nsenter", line...)
	cmd.Env = append(binary.Environment(), "HOME=/root", "SSH_AUTH_SOCK=")
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if cmd.ProcessState == nil {
		t.Fatalf("run %q: %v", words, err)
	}
	return stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()
}

// must is run for what has to succeed.
func (m *machine) must(t *testing.T, words ...string) string {
	t.Helper()
	out, errs, code := m.run(t, words...)
	if code != 0 {
		t.Fatalf("%q on %s: exit %d\n%s%s", words, m.Address(), code, out, errs)
	}
	return out
}

// list writes a list of machines as people have it, and returns its name.
func (s *site) list(t *testing.T, machines ...*machine) string {
	t.Helper()
	text := "\ufeff# machines\r\n\r\n"
	for _, m := range machines {
		text += fmt.Sprintf("%s:%d # a machine\r\n", m.Address(), m.port)
	}
	path := filepath.Join(s.dir, "conf", "workers")
	write(t, path, text)
	return path
}
