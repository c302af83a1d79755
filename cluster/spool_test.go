package cluster

import (
	"encoding/hex"
	"errors"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/spool"
)

// testSpool is a node's shared spool, with access to its local files.
type testSpool struct {
	*spool.Shared
	local *spool.Local
	dir   string
}

func shareSpool(t testing.TB, n *testNode) *testSpool {
	t.Helper()
	dir := filepath.Join(n.dir, "spool")
	local, err := spool.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	return &testSpool{n.ShareSpool(local), local, dir}
}

func (s *testSpool) path(name [32]byte) string {
	file := hex.EncodeToString(name[:])
	return filepath.Join(s.dir, file[:2], file)
}

// spools shares a spool on every node that runs.
func (c *testCluster) spools() []*testSpool {
	c.t.Helper()
	var all []*testSpool
	for _, n := range c.running() {
		all = append(all, shareSpool(c.t, n))
	}
	return all
}

func (c *testCluster) everybodySeesAll() {
	c.t.Helper()
	for _, n := range c.running() {
		eventually(c.t, n.name+" sees all, in one cluster", func() bool {
			all := n.net.table.alive()
			for _, m := range all {
				if m.Cluster == "" || m.Cluster != n.net.identity.cluster() {
					return false
				}
			}
			return len(all) == len(c.running())-1
		})
	}
}

func copies(t *testing.T, spools []*testSpool, name [32]byte) (n int) {
	t.Helper()
	for _, s := range spools {
		if _, err := s.local.Get(deadline(t), name); err == nil {
			n++
		} else if !errors.Is(err, spool.ErrNoSegment) {
			t.Fatal(err)
		}
	}
	return n
}
