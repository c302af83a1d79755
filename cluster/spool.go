package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
)

// repairGrace is how long to wait after gossip declares a member dead before replacing its copies
// of segments. It is short, because an extra copy is cheap and another crash could destroy the last
// one.
const repairGrace = 5 * time.Second

// ShareSpool returns a spool that replicates the segments in local across the cluster. It must be
// called only once.
func (n *Node) ShareSpool(local *spool.Local) *spool.Shared {
	if n.net == nil {
		return spool.NewShared(local, spool.Config{})
	}
	s := spool.NewShared(local, spool.Config{
		Cluster: spoolCluster{n}, Transport: n.net.rpc, Logger: n.net.log, Temporary: n.net.conf.Temporary,
		RepairInterval: n.net.conf.Timing.Replenish, RetryInterval: n.net.conf.Timing.Rejoin,
	})
	n.net.run(s.CopySingles)
	return s
}

// spoolCluster provides a shared spool with the membership from gossip and Raft.
type spoolCluster struct{ node *Node }

// Peers implements spool.Cluster.
func (s spoolCluster) Peers() (peers []spool.Peer) {
	own := s.node.net.identity.cluster()
	for _, m := range s.node.net.table.alive() {
		peers = append(peers, spool.Peer{ID: m.ID, Start: m.Start, Eligible: m.holdsSegments(own)})
	}
	return peers
}

// Name implements spool.Cluster.
func (s spoolCluster) Name(id string) string {
	m, _ := s.node.net.table.get(id)
	return cmp.Or(m.Name, id)
}

// Changed implements spool.Cluster.
func (s spoolCluster) Changed() <-chan struct{} { return s.node.net.table.wait() }

// Settled implements spool.Cluster.
func (s spoolCluster) Settled(now time.Time) bool {
	servers, err := s.node.Servers()
	if err != nil {
		return false
	}
	for _, m := range s.node.net.table.all() {
		member := slices.ContainsFunc(servers, func(v Server) bool { return v.ID == m.ID })
		if !m.Alive && !m.Leaving && member && now.Sub(m.Since) < repairGrace {
			return false
		}
	}
	return true
}

// HoldersAway implements spool.Cluster.
func (s spoolCluster) HoldersAway() bool {
	servers, err := s.node.Servers()
	if err != nil {
		return true
	}
	alive, anyDead := map[string]bool{}, false
	for _, m := range s.node.Members() {
		alive[m.ID] = m.Alive
		anyDead = anyDead || m.missed()
	}
	// The Raft configuration is full, so some nodes with spools may not be in it. Any dead node
	// then counts.
	if len(servers) >= MaxServers {
		return anyDead
	}
	return slices.ContainsFunc(servers, func(server Server) bool { return !alive[server.ID] })
}
