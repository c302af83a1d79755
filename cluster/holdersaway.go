package cluster

// HoldersAway reports whether a member is down that has not left the cluster. A segment that no live
// node has may return with it.
func (s *SharedSpool) HoldersAway() bool {
	if s.node.net == nil {
		return false
	}
	known := map[string]bool{}
	for _, m := range s.node.Members() {
		if !m.Alive && !m.Leaving {
			return true
		}
		known[m.ID] = true
	}
	servers, err := s.node.Servers()
	if err != nil {
		return true
	}
	for _, server := range servers {
		if !known[server.ID] { // Gossip has not heard of it since this node started.
			return true
		}
	}
	return false
}
