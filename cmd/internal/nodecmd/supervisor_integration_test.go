//go:build integration && unix

package nodecmd_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// hears waits for an assignment that begins in a way, and returns it and all that came before it.
func (s *supervised) hears(start string) (heard string, before []string) {
	s.T.Helper()
	over := time.After(treetest.Patience)
	for {
		select {
		case line, open := <-s.told:
			if strings.HasPrefix(line, start) {
				return line, before
			}
			if !open {
				s.T.Fatalf("no %s; heard %q", start, before)
			}
			before = append(before, line)
		case <-over:
			s.T.Fatalf("timed out waiting for %s; heard %q; the node logged:\n%s", start, before, s.Log.String())
		}
	}
}

func (s *supervised) signal(sig os.Signal) {
	s.T.Helper()
	if err := s.cmd.Process.Signal(sig); err != nil {
		s.T.Fatal(err)
	}
}

// ends waits for the process and checks its exit code.
func (s *supervised) ends(code int) {
	s.T.Helper()
	if err := treetest.IgnoreExit(s.cmd.Wait()); err != nil {
		s.T.Fatal(err)
	}
	if got := s.cmd.ProcessState.ExitCode(); got != code {
		s.T.Errorf("exit %d, want %d; the node logged:\n%s", got, code, s.Log.String())
	}
}

// TestSupervisorIsTold follows a node through readiness, watchdog, reloads and stop, as systemd hears of them.
func TestSupervisorIsTold(t *testing.T) {
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "node.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("log-level: info\nmemory: 64MiB\nconcurrency: 8\n")
	s := supervise(t, []string{"WATCHDOG_USEC=400000"}, "--config", file) // every 0.2 s, then
	s.hears("READY=1")
	if status, _ := s.hears("STATUS="); !strings.Contains(status, "leader, 127.0.0.1:") {
		t.Errorf(`supervisor status = %q, want it to contain "leader, 127.0.0.1:"`, status)
	}
	s.WaitForNode() // that is ready answers
	for range 3 {
		s.hears("WATCHDOG=1")
	}

	write("log-level: debug\nmemory: 32MiB\nconcurrency: 9\n")
	s.signal(syscall.SIGHUP)
	s.hears("RELOADING=1")
	if usec, _ := s.hears("MONOTONIC_USEC="); len(usec) < len("MONOTONIC_USEC=")+4 {
		t.Errorf("supervisor message = %q, want MONOTONIC_USEC with at least 4 digits", usec)
	}
	s.hears("READY=1")
	s.Eventually("the reload is logged", func() bool { return strings.Contains(s.Log.String(), "configuration reloaded") })
	output.Contains(t, "log", s.Log.String(), "flag=log-level from=info to=debug", "flag=memory from=64MiB to=32MiB",
		`msg="configuration change requires a restart" flag=concurrency now=8 then=9`)
	s.Eventually("the log is more verbose", func() bool {
		s.Run(exitcode.OK, "ctl", "set", "task_stall=")
		return strings.Contains(s.Log.String(), "level=DEBUG")
	})

	write("log-levl: debug\n")
	s.signal(syscall.SIGHUP)
	s.hears("READY=1")
	if status, _ := s.hears("STATUS=reload failed"); !strings.Contains(status, `did you mean "log-level"`) || !strings.Contains(status, "leader, ") {
		t.Errorf(`supervisor status = %q, want the suggestion "log-level" and the role leader`, status)
	}
	s.logs("keeping the previous configuration")

	s.signal(syscall.SIGTERM)
	s.hears("STOPPING=1")
	s.ends(exitcode.OK)
}

// TestReadyMeansUsable: a node that waits for others says so, and is ready only once they are there.
func TestReadyMeansUsable(t *testing.T) {
	busy.Parallel(t)
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	args := []string{"--cluster-key-file", key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0", "--bootstrap-expect", "2"}
	first := supervise(t, nil, args...)
	status, before := first.hears("STATUS=")
	if !strings.Contains(status, "waiting for a leader") || len(before) > 0 {
		t.Errorf("said %q after %q", status, before)
	}
	first.Eventually("it says its gossip address", func() bool { return strings.Contains(first.Log.String(), "gossip=") })
	first.Eventually("it answers, and has counted the founders", func() bool {
		return strings.Contains(first.Log.String(), "node started") && strings.Contains(first.Log.String(), "found 1 of 2")
	})
	const waiting = "waiting for nodes to form a cluster: found 1 of 2"
	_, refusal := first.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "status", refusal, waiting)
	machines, _ := first.Run(exitcode.OK, "ctl", "status", "--machine")
	output.Contains(t, "status --machine", machines, waiting)
	second := supervise(t, nil, append(args, "--join", first.Gossip())...)
	_, before = first.hears("READY=1")
	for _, said := range before { // A slow election changes the reason for the wait.
		if !strings.HasPrefix(said, "STATUS=waiting for a leader") {
			t.Errorf("before it was ready it said %q, want only that it waits for a leader", said)
		}
	}
	second.hears("READY=1")
	if status, _ := second.hears("STATUS="); !strings.Contains(status, "leader, ") && !strings.Contains(status, "follower, ") {
		t.Errorf("supervisor status = %q, want the role leader or follower", status)
	}
}

// TestKeyFileAtReload puts another key into the file of a node that runs.
func TestKeyFileAtReload(t *testing.T) {
	busy.Parallel(t)
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	s := supervise(t, nil, "--cluster-key-file", key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0")
	s.hears("READY=1")
	if err := os.Remove(key); err != nil {
		t.Fatal(err)
	}
	s.signal(syscall.SIGHUP)
	s.Eventually("the missing key is said", func() bool { return strings.Contains(s.Log.String(), "its key file cannot be read") })
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	s.signal(syscall.SIGHUP)
	s.Eventually("the other key is said", func() bool { return strings.Contains(s.Log.String(), "is missing from its key file") })
	s.signal(syscall.SIGTERM)
	s.ends(exitcode.OK)
}

// TestStops: a signal stops in order, two at once, and what takes too long is cut off.
func TestStops(t *testing.T) {
	t.Run("in order", func(t *testing.T) {
		s := supervise(t, nil)
		s.WaitForNode()
		s.Run(exitcode.OK, "ctl", "add", s.JobFile("photos"))
		s.Reaches("photos", fsm.Succeeded)
		s.signal(syscall.SIGINT)
		s.ends(exitcode.OK)
		output.Contains(t, "log", s.Log.String(), "node stopped")
	})
	t.Run("at once", func(t *testing.T) {
		s := supervise(t, nil)
		s.WaitForNode()
		hold := s.slowRequest()
		defer hold.Close()
		s.signal(syscall.SIGTERM)
		s.hears("STOPPING=1")
		s.signal(syscall.SIGTERM)
		s.ends(exitcode.Interrupted)
		output.Contains(t, "stderr", s.Log.String(), "stopped immediately")
	})
	t.Run("too long", func(t *testing.T) {
		s := supervise(t, nil, "--stop-timeout", "1s")
		s.WaitForNode()
		hold := s.slowRequest() // which the server waits for longer than that
		defer hold.Close()
		s.signal(syscall.SIGTERM)
		s.ends(exitcode.Fatal)
		output.Contains(t, "stderr", s.Log.String(), "graceful shutdown exceeded --stop-timeout")
	})
}

// slowRequest sends the beginning of a request, whose end never comes, and waits until the server has begun with it.
func (s *supervised) slowRequest() io.Closer {
	s.T.Helper()
	text, err := os.ReadFile(filepath.Join(s.Data, "api.addr"))
	if err != nil {
		s.T.Fatal(err)
	}
	token, err := os.ReadFile(filepath.Join(s.Data, "token"))
	if err != nil {
		s.T.Fatal(err)
	}
	conn, err := net.Dial("tcp", strings.TrimSpace(string(text)))
	if err != nil {
		s.T.Fatal(err)
	}
	_, err = fmt.Fprintf(conn, "POST /v1/jobs HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nExpect: 100-continue\r\nContent-Length: 100\r\n\r\n",
		strings.TrimSpace(string(token)))
	if err != nil {
		s.T.Fatal(err)
	}
	// "100 Continue" comes when the handler reads the body: from then on a stop has to wait for it.
	if line, err := bufio.NewReader(conn).ReadString('\n'); err != nil || !strings.Contains(line, "100") {
		s.T.Fatalf("the server says %q: %v", line, err)
	}
	return conn
}
