package scheduler

import (
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// blockersOf returns the IDs of the nodes that keep a top-level job from continuing. The caller must
// hold mu.
func (hm *healthMonitor) blockersOf(state *fsm.State, job *fsm.Job) (nodes []string) {
	h := hm.healthOf(state, job)
	if h.Cause.Code == fsm.CausePlacement {
		return slices.DeleteFunc(hm.hostsOf(state, job), func(node string) bool {
			return !hm.sessions.absent(node) && !state.Draining(node)
		})
	}
	if blamesNodes(h.Cause.Code, h.Sick()) {
		for _, n := range h.Cause.Nodes {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

// blamesNodes reports whether a cause's nodes are at fault, rather than witnesses of a store's fault.
func blamesNodes(code fsm.CauseCode, sick bool) bool {
	switch code {
	case fsm.CauseNodeDown:
		return true
	case fsm.CauseFileCall, fsm.CauseLateWriter: // These are normal for a moment.
		return sick
	}
	return false
}

// isOnOtherMachine reports whether one side of a job is on the disk of another node's machine. The
// given node is not expected to have it. The caller must hold mu.
func (hm *healthMonitor) isOnOtherMachine(job *fsm.Job, side, node string) bool {
	if owner := hm.directoryOwner(job); owner == "" || owner == node {
		return false
	}
	return isOnDisk(hm.places.placesOf(job), side) || isOnDisk(hm.places.originPlaces(job), side)
}

// isOnDisk reports whether a side may use one machine's disk. An unknown side stands for any.
func isOnDisk(dirs place.Record, side string) bool {
	source, destination := mayBeOwnDisk(dirs.Source) || mayBeOwnDisk(dirs.List), mayBeOwnDisk(dirs.Destination)
	switch store.Role(side) {
	case store.RoleSource:
		return source
	case store.RoleDestination:
		return destination
	}
	return source || destination
}
