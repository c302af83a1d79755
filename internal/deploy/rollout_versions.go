package deploy

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// findOldNodes returns the running members of the hosts' cluster that are too old for a rolling upgrade,
// by ID. They may be missing from the host list. If no host can list them, each node still checks for
// itself before it starts.
func findOldNodes(ctx context.Context, hosts []*host) map[string]buildinfo.OldNode {
	for _, h := range hosts {
		if !h.running || h.standalone {
			continue
		}
		if status, err := h.clusterStatus(ctx); err == nil && status != nil {
			return oldNodesIn(status.Nodes)
		}
	}
	return nil
}

func oldNodesIn(nodes []client.Machine) map[string]buildinfo.OldNode {
	old := map[string]buildinfo.OldNode{}
	for _, m := range nodes {
		isDown := m.State == client.Dead || m.State == client.Stopped || m.State == client.Left
		if !isDown && buildinfo.IsTooOld(m.Version) {
			old[m.ID] = buildinfo.OldNode{Name: display.Printable(cmp.Or(m.Name, m.Address)), Version: m.Version}
		}
	}
	return old
}

// checkNoOtherOldNodes returns an error if a node with this version could not run on the host. It precedes
// the installation, so that the host keeps a program that can start.
func (r *Rollout) checkNoOtherOldNodes(h *host) error {
	var others []buildinfo.OldNode
	for _, id := range slices.Sorted(maps.Keys(r.oldNodes)) {
		if id != h.nodeID {
			others = append(others, r.oldNodes[id])
		}
	}
	return buildinfo.CheckRollingUpgrade(others)
}
