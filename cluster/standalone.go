package cluster

// ElectNow makes a node that has not heard from a leader start an election without waiting for its
// heartbeat timeout. A standalone node can then start quickly without short timers, which would wake
// it dozens of times a second.
func (n *Node) ElectNow() error {
	// Raft fires a follower's heartbeat timer whenever a reload shortens the timeout.
	conf := n.raft.ReloadableConfig()
	conf.HeartbeatTimeout--
	return n.raft.ReloadConfig(conf)
}
