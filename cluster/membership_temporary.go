package cluster

import "time"

// vanished reports whether m is a temporary node that has been down for at least the given time.
func (m Member) vanished(now time.Time, after time.Duration) bool {
	return m.Temporary && !m.Alive && now.Sub(m.Since) >= after
}

// missed reports whether m is down and is expected to return.
func (m Member) missed() bool { return !m.Alive && !m.Leaving && !m.Temporary }

// holdsSegments reports whether m may store copies of the given cluster's segments.
func (m Member) holdsSegments(cluster string) bool {
	return m.Cluster == cluster && !m.Leaving && !m.Temporary
}

// forgetVanished removes the temporary nodes that no longer count as members. A node that was only
// cut off rejoins automatically.
func (n *network) forgetVanished(now time.Time) {
	for _, m := range n.table.removeVanished(now, n.conf.Timing.FailedVoter) {
		n.rpc.Drop(m.ID)
		n.log.Debug("forgot a temporary worker", "node", m.Name, "id", m.ID)
	}
}

// removeVanished removes and returns the temporary nodes that have been down for the given time.
func (t *memberTable) removeVanished(now time.Time, after time.Duration) (removed []Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for id, m := range t.members {
		if m.vanished(now, after) {
			delete(t.members, id)
			removed = append(removed, m)
		}
	}
	if len(removed) > 0 {
		t.signal()
	}
	return removed
}
