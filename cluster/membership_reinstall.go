package cluster

import "slices"

// reinstalled reports whether m is down and a live member has both its name and its address. That is
// the same machine with an empty data directory, so m cannot return. Either alone proves nothing:
// addresses are reassigned, and the nodes on one machine have the same name by default.
func (m Member) reinstalled(members []Member) bool {
	if m.Alive || m.Name == "" {
		return false
	}
	return slices.ContainsFunc(members, func(other Member) bool {
		sameMachine := other.Name == m.Name && other.Peer == m.Peer
		return sameMachine && other.Alive && other.Cluster != "" // Without an ID, it has not joined yet.
	})
}

// forgetReinstalled removes the former identities of reinstalled nodes from the member table, once
// the leader has removed them from the Raft configuration. They would otherwise stay listed as dead.
func (n *Node) forgetReinstalled() {
	members := n.net.table.all()
	for _, m := range members {
		if !m.reinstalled(members) {
			continue
		}
		servers, err := n.Servers()
		if err != nil || slices.ContainsFunc(servers, func(s Server) bool { return s.ID == m.ID }) {
			continue
		}
		n.net.table.remove(m.ID)
		n.net.rpc.Drop(m.ID)
		n.net.log.Info("forgot the former ID of a reinstalled node", "node", m.Name, "id", m.ID)
	}
}
