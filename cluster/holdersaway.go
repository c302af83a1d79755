package cluster

import "slices"

// HoldersAway reports whether a member of the cluster is down. A segment that no live node has may
// return with it. Nodes that were removed, for example by Recover, do not count.
func (s *SharedSpool) HoldersAway() bool {
	if s.node.net == nil {
		return false
	}
	servers, err := s.node.Servers()
	if err != nil {
		return true
	}
	alive, anyDead := map[string]bool{}, false
	for _, m := range s.node.Members() {
		alive[m.ID] = m.Alive
		anyDead = anyDead || !m.Alive && !m.Leaving
	}
	if len(servers) >= MaxServers { // Further members have spools, but are not in the Raft configuration.
		return anyDead
	}
	return slices.ContainsFunc(servers, func(server Server) bool { return !alive[server.ID] })
}
