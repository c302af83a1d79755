//go:build integration && unix

package nodecmd_test

import (
	"bufio"
	"net"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
)

// supervised is a node in a process of its own, and what stands in for systemd: a socket that it is told on.
type supervised struct {
	*treetest.Node
	cmd  *exec.Cmd
	told chan string // each assignment of each message; closed with the socket
}

// supervise starts a node with a notification socket.
func supervise(t *testing.T, env []string, args ...string) *supervised {
	t.Helper()
	return superviseBy(t, nil, env, args...)
}

// superviseBy is supervise with a command that the node is started by.
func superviseBy(t *testing.T, wrap, env []string, args ...string) *supervised {
	t.Helper()
	s := &supervised{Node: &treetest.Node{Bench: treetest.NewBench(t), End: make(chan int, 1), Wrap: wrap}, told: make(chan string, 1000)}
	s.Data = filepath.Join(s.Dir, "data")
	s.Env["BRIGADE_DATA"] = s.Data
	address := filepath.Join(s.Dir, "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	go func() {
		defer close(s.told)
		for message := make([]byte, 4096); ; {
			n, err := socket.Read(message)
			if err != nil {
				return
			}
			for lines := bufio.NewScanner(strings.NewReader(string(message[:n]))); lines.Scan(); {
				s.told <- lines.Text()
			}
		}
	}()
	s.cmd = s.ProcessWith(append(env, "NOTIFY_SOCKET="+address), args...)
	return s
}

// logs waits for a text in the log. That comes through a pipe, so it may arrive after what the node did later.
func (s *supervised) logs(text string) {
	s.T.Helper()
	s.Eventually("the log has "+text, func() bool { return strings.Contains(s.Log.String(), text) })
}
