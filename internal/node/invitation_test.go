package node

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

// newKeylessNode returns a node with an empty, locked data directory, and no invitation.
func newKeylessNode(t *testing.T) *node {
	t.Helper()
	dir, err := cluster.OpenDir(filepath.Join(t.TempDir(), "data"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	return &node{
		dir: dir, cfg: &Config{DataDir: dir.Path, KeyFile: nodekeys.ManagedFile(dir.Path), Bind: "127.0.0.1", HTTP: "127.0.0.1:7460"},
		process: Process{Invitation: func() (client.Token, error) { return client.Token{}, errors.New("no invitation") }},
	}
}

// wantObtainKey checks that obtainKey fails with an error that contains want, or succeeds if want
// is "".
func wantObtainKey(t *testing.T, n *node, want string, join ...string) {
	t.Helper()
	n.cfg.Join = join
	if err := n.obtainKey(t.Context()); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("obtainKey() with join addresses %q = %v, want %q", join, err, want)
	}
}

func TestFounderCannotJoin(t *testing.T) {
	n := newKeylessNode(t)
	wantObtainKey(t, n, "")
	wantObtainKey(t, n, "rename this one: mv ", "127.0.0.1:1")
	wantObtainKey(t, n, "")
	if err := os.Remove(n.cfg.KeyFile); err != nil {
		t.Fatal(err)
	}
	wantObtainKey(t, n, "rename this one: mv ", "127.0.0.1:1")
}

func TestFounderWithMembersMayHaveJoinAddresses(t *testing.T) {
	n := newKeylessNode(t)
	wantObtainKey(t, n, "")
	for _, members := range []string{`[{"id":"a"},{"id":"b"}]`, `[{"id":"a"}]`} {
		if err := os.WriteFile(filepath.Join(n.dir.Path, "members.json"), []byte(members), 0o600); err != nil {
			t.Fatal(err)
		}
		wantObtainKey(t, n, "", "127.0.0.1:1")
	}
}

func TestJoinErrorsNameTheRemedy(t *testing.T) {
	n := newKeylessNode(t)
	wantObtainKey(t, n, "own address", "localhost:7460")
	wantObtainKey(t, n, "no invitation", "127.0.0.2:7460")
	if err := os.WriteFile(filepath.Join(n.dir.Path, cluster.KeysFile), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	wantObtainKey(t, n, "restore "+n.cfg.KeyFile, "127.0.0.1:1")
}

func TestSecondStartIsToldToStopTheFirst(t *testing.T) {
	data := newKeylessNode(t).dir.Path
	if err := client.WriteAddr(data, "127.0.0.1:7460"); err != nil {
		t.Fatal(err)
	}
	if err := explainRunning(net.ErrClosed, data); !strings.Contains(err.Error(), "brigade node stop") {
		t.Errorf("explainRunning() = %v, want the command that stops the node", err)
	}
}
