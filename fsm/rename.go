package fsm

// ClusterID returns the cluster's ID in the state that the log has built, or "" if there is none.
func (m *Machine) ClusterID() string {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.clusterID
}

// Rename replaces the cluster's ID for a recovery. It is not a command: no log may be feeding m.
// After an error, m must be discarded.
func (m *Machine) Rename(id string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state.clusterID = ""
	return m.state.setClusterID(SetClusterID{ID: id})
}
