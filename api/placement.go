package api

import (
	"context"

	"github.com/bucketbrigade/brigade/placement"
	"github.com/bucketbrigade/brigade/scheduler"
)

// PlacementClass is the Class of a pending or running job that waits for an eligible node, for the
// node that has its directories, or for a placement.
const PlacementClass = "placement"

// Worker is a node that was assigned tasks of a job.
type Worker struct {
	ID   string `json:"id"`
	Name string `json:"name"` // the beginning of the ID if the node has no name of its own
}

// ReceivedBy returns the ID of the node that received the request of ctx from its client. For a
// forwarded request that is not the node which handles it.
func ReceivedBy(ctx context.Context) string { return callerOf(ctx).Node }

// addPlacement adds the nodes that worked on a job, and the reason why none can.
func (d *Job) addPlacement(st *scheduler.Status) {
	for _, w := range st.Workers {
		d.WorkedBy = append(d.WorkedBy, Worker(w))
	}
	if st.Waits != "" && d.WaitsUntil == nil {
		d.Reason, d.Class = st.Waits, PlacementClass
	}
}

// WorkerNames returns the names of the nodes that worked on the job's current pass.
func (d *Job) WorkerNames() (names []string) {
	for _, w := range d.WorkedBy {
		names = append(names, w.Name)
	}
	return names
}

// Member returns the machine as a placement rule sees it.
func (m Machine) Member() placement.Node {
	n := placement.Node{ID: m.ID, Name: m.Name}
	if m.Labels != nil {
		n.Labels = *m.Labels
	}
	return n
}
