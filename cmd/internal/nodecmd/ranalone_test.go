//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestNodeThatRanAloneIsKeptOut: its log has the same terms and indexes as the cluster's, so raft would splice the two.
func TestNodeThatRanAloneIsKeptOut(t *testing.T) {
	busy.Parallel(t) // it mostly waits
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	several := []string{"--cluster-key-file", key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0"}
	first, n := treetest.StartNode(t, several...), treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("own"))
	n.Reaches("own", fsm.Succeeded)
	n.Kill <- os.Interrupt
	n.End <- <-n.End
	n.Start(append(several, "--join", first.Gossip())...)
	n.Eventually("it says whom it keeps out", func() bool { return len(n.Machines().KeptOut) == 1 })
	out, _ := n.Run(exitcode.OK, "ctl", "status", "--machine")
	output.Contains(t, "status", out, "belong to another cluster: "+first.Gossip(), "move its data directory away")
	n.Reaches("own", fsm.Succeeded)
	if n.Machines().Leader == first.Machines().Leader {
		t.Error("the clusters have merged")
	}
}
