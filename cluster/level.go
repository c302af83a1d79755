package cluster

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

const codeOutdated = "outdated_node"

// Level returns the highest feature level that every member supports, and the ID of a member that
// prevents a higher level. It considers the members that hold the state and all live members. For a
// member that is down, it uses the level that the member last announced. Every member is assumed to
// support at least the state's current level and Config.MinLevel, because it could not return otherwise.
func (n *Node) Level() (level int, held string) {
	if n.net == nil {
		return n.level, ""
	}
	level = n.level
	floor := max(n.net.stateLevel(), n.net.minLevel)
	consider := func(id string, of int) {
		of = max(of, floor)
		if of < level {
			level, held = of, id
		}
	}
	servers, err := n.Servers()
	if err != nil {
		return 0, n.net.nodeID
	}
	for _, s := range servers {
		if m, _ := n.net.table.get(s.ID); s.ID != n.net.nodeID {
			consider(s.ID, m.Level)
		}
	}
	for _, m := range n.net.table.alive() {
		if !m.Self && !m.Leaving {
			consider(m.ID, m.Level)
		}
	}
	return level, held
}

// checkLevel returns an error if a node does not support the state's feature level, because it
// could not apply the log, or if it is below Config.MinLevel.
func (n *network) checkLevel(nodeID string, level int) error {
	if state := n.stateLevel(); level < state {
		return fmt.Errorf("node %s runs a version of Brigade that is too old for this cluster: "+
			"it supports feature level %d, but the cluster is at level %d; install the version that the other nodes run", nodeID, level, state)
	}
	if level < n.minLevel {
		return fmt.Errorf("node %s runs a version of Brigade that is too old for this cluster: "+
			"it supports feature level %d, but a rolling upgrade needs level %d; stop all nodes, and upgrade them together",
			nodeID, level, n.minLevel)
	}
	return nil
}

// SavedPeersBelow returns the ID of a data directory's node, and the other members that supported less
// than the given level when that node last saw them. It writes nothing, and needs no lock.
func SavedPeersBelow(dir string, level int) (self string, peers []Member) {
	text, err := fsutil.ReadSmall(filepath.Join(dir, StateFile))
	if err != nil {
		return "", nil
	}
	if self, err = parseNodeID(text); err != nil {
		return "", nil // OpenDir reports the damage.
	}
	return self, slices.DeleteFunc(savedMembers(dir), func(m Member) bool { return m.ID == self || m.Level >= level })
}

// rejectOutdated removes an outdated node from the member table, so that nothing is sent to it. It
// logs one warning for each start of that node.
func (n *network) rejectOutdated(m Member, err error) {
	// Gossip about an earlier process can arrive after the node has been upgraded and has joined.
	if known, _ := n.table.get(m.ID); known.Start <= m.Start {
		n.table.remove(m.ID)
	}
	if start, _ := n.loggedOutdated.Swap(m.ID, m.Start); start != m.Start {
		n.log.Warn("rejected a node that runs an outdated version", "node", m.ID, "address", m.Gossip, "version", m.Version, "error", err)
	}
}

// isOutdated reports whether the latest known process of a node was rejected by checkLevel.
func (n *network) isOutdated(nodeID string) bool {
	_, wasRejected := n.loggedOutdated.Load(nodeID)
	_, isMember := n.table.get(nodeID)
	return wasRejected && !isMember
}

// guardLevel rejects calls from outdated nodes, with an error message that such a node can show to
// its operator.
func (n *network) guardLevel(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		level, err := strconv.Atoi(r.Header.Get(rpc.LevelHeader))
		if err != nil || level < 0 {
			level = 0
		}
		if err := n.checkLevel(rpc.Caller(r.Context()), level); err != nil {
			if n.conf.Outdated != nil && n.conf.Outdated(w, r, err) {
				return
			}
			rpc.LogWriteError(n.log, rpc.WriteError(w, http.StatusConflict, codeOutdated, err.Error()))
			return
		}
		n.noteCaller(rpc.Caller(r.Context()))
		next.ServeHTTP(w, r)
	})
}
