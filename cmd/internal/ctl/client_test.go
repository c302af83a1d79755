//go:build integration

package ctl_test

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/ports"
)

// TestWrongAddresses: whatever is at an address, one line says which address was tried, where it came from, and what to do.
func TestWrongAddresses(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	token := b.TokenFile()
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	tls := httptest.NewTLSServer(http.NotFoundHandler())
	defer tls.Close()
	mute := garbage(t)
	closed := treetest.ClosedPort(t)
	host := func(s *httptest.Server) string { return s.Listener.Addr().String() }
	b.Env["BRIGADE_TOKEN_FILE"] = token
	for name, test := range map[string]struct {
		addr  string
		code  int
		wants []string
	}{
		"nobody":         {closed, 1, []string{"cannot reach a node at http://" + closed, "(from --addr)", "connection refused", "start the node with"}},
		"not a node":     {host(other), 1, []string{host(other), "404", "does not appear to be a Brigade node", "(from --addr)"}},
		"HTTP to TLS":    {"http://" + host(tls), 1, []string{"requires TLS", "https://" + host(tls), "(from --addr)"}},
		"TLS to HTTP":    {"https://" + host(other), 1, []string{"does not use TLS", "http://" + host(other)}},
		"not HTTP":       {mute, 1, []string{mute, "does not speak HTTP", "7460"}},
		"unknown name":   {"http://localhost." + ports.NoHost + ":1", 2, []string{ports.NoHost}},
		"a path":         {"http://127.0.0.1:1/v1", 2, []string{"HOST:PORT"}},
		"secret in it":   {"http://user:word@127.0.0.1:1", 2, []string{"HOST:PORT"}},
		"without a port": {"127.0.0.1", 2, []string{"has no port", "7460"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, errs := b.As(t).Run(test.code, "ctl", "status", "--addr", test.addr)
			output.Contains(t, "stderr", errs, test.wants...)
			if strings.Count(errs, "\n") != 1 {
				t.Errorf("more than one line: %s", errs)
			}
			if name == "secret in it" && strings.Contains(errs, "word") {
				t.Errorf("a password is shown: %s", errs)
			}
		})
	}
	b.Env["BRIGADE_ADDR"] = closed
	_, errs := b.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "by variable", errs, "(from BRIGADE_ADDR)")
	delete(b.Env, "BRIGADE_ADDR")
	data := filepath.Join(b.Dir, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(data, "api.addr"), []byte(closed+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs = b.Run(exitcode.Fatal, "ctl", "status", "--data", data)
	output.Contains(t, "by data directory", errs, "(from "+filepath.Join(data, "api.addr")+")", "brigade node start")
}

// garbage answers every connection with something that is no HTTP.
func garbage(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			if _, err := c.Write([]byte("SSH-2.0-OpenSSH_9.2\r\n")); err != nil {
				t.Error(err)
			}
			c.Close()
		}
	}()
	return l.Addr().String()
}

// TestPeerPortIsNotTheAPI calls the other ports of a node.
func TestPeerPortIsNotTheAPI(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	n := treetest.StartNode(t, "--cluster-key-file", key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0")
	peer := n.Machines().Nodes[0].Address
	for _, addr := range []string{peer, n.Gossip()} {
		_, errs := n.Run(exitcode.Fatal, "ctl", "status", "--addr", addr)
		output.Contains(t, addr, errs, addr, "does not speak HTTP", "7460")
	}
}

// TestMachineVerbsTakeNoAddress: who names another node does not mean this machine's.
func TestMachineVerbsTakeNoAddress(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	_, errs := b.Run(exitcode.Usage, "ctl", "stop", "--data", b.Dir, "--addr", treetest.ClosedPort(t))
	output.Contains(t, "stderr", errs, "flag --addr", "--ip HOST", "brigade node stop --addr")
}
