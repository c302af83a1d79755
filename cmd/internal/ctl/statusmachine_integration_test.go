//go:build integration

package ctl_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestStatusOfAnotherNode(t *testing.T) {
	t.Parallel()
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	args := []string{"--cluster-key-file", key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0"}
	first := treetest.StartNode(t, args...)
	second := treetest.StartNode(t, append(args, "--name", "second", "--join", first.Gossip())...)
	shown := func() (m client.Machine) {
		nodes := first.Machines().Nodes
		if i := slices.IndexFunc(nodes, func(m client.Machine) bool { return m.Name == "second" }); i >= 0 {
			m = nodes[i]
		}
		return m
	}
	first.Eventually("the second node reports its usage", func() bool { return shown().Usage != nil })

	// A token of another data directory makes the second node log a warning.
	other := t.TempDir()
	if _, err := client.LocalToken(other); err != nil {
		t.Fatal(err)
	}
	second.Run(exitcode.Fatal, "ctl", "status", "--token-file", client.LocalTokenFile(other))
	for _, n := range []*treetest.Node{first, second} {
		n.Eventually("the status has the second node's warning", func() bool {
			out, _ := n.Run(exitcode.OK, "ctl", "status", "--ip", "second")
			return strings.Contains(out, "requests without a valid token")
		})
	}

	second.Kill <- os.Interrupt
	second.End <- <-second.End
	first.Eventually("the stopped node has a time, but no figures", func() bool {
		m := shown()
		return (m.State == client.Stopped || m.State == client.Dead) && !m.LastSeen.IsZero() && m.Usage == nil && m.Activity == nil
	})
}
