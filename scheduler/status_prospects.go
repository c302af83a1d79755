package scheduler

import (
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// Prospect describes which nodes a top-level job needs for its remaining work.
type Prospect struct {
	Job string `json:"job"`
	// Working is set if the job has a pass to work on now, or follows changes. Otherwise it waits for
	// its schedule, its time window or an approval.
	Working bool `json:"working,omitempty"`
	// Hosts is Status.Hosts, and Unable holds the nodes whose preflight has failed.
	Hosts  []string `json:"hosts,omitempty"`
	Unable []string `json:"unable,omitempty"`
	// DirectoryOn is the node on which the job's paths were resolved, or "" if the job has none.
	DirectoryOn string `json:"directory_on,omitempty"`
	// Helpers holds the nodes that can run the job only while the node DirectoryOn does.
	Helpers []string `json:"helpers,omitempty"`
}

// RunsOn reports whether a node can run the job, as far as that is known.
func (p Prospect) RunsOn(node string) bool {
	allowed := len(p.Hosts) == 0 || slices.Contains(p.Hosts, node)
	return allowed && !slices.Contains(p.Unable, node)
}

// Prospects returns the jobs that will work again without an operator, ordered by ID. On a node that
// is not the leader, every job appears to run on any node.
func (l *Leader) Prospects() (all []Prospect) {
	r := l.established()
	if r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
	}
	now := l.cfg.Clock.Now()
	l.cfg.Machine.Read(func(state *fsm.State) {
		for _, job := range state.Active() {
			busy := passHasWork(job, now) || job.AppliesChanges()
			planned := job.Scheduled() || job.Rests() && job.RetryAt != 0
			if job.Parent != "" || !busy && !planned {
				continue
			}
			p, health := Prospect{Job: job.ID}, HealthOf(state, job, now)
			if r != nil {
				health = r.health.healthOf(state, job)
				p.Hosts, p.DirectoryOn = r.health.hostsOf(state, job), r.health.directoryOwner(job)
				p.Unable, p.Helpers = r.preflight.unableNodes(state, job), r.places.helpersOf(job)
			}
			p.Working = busy && !waitsByDesign(health.Cause.Code)
			all = append(all, p)
		}
	})
	return all
}

// waitsByDesign reports whether a cause keeps a job idle however many nodes are running.
func waitsByDesign(code fsm.CauseCode) bool {
	return code == fsm.CauseWindow || code == fsm.CauseApproval
}

// unableNodes returns the nodes whose preflight rules them out for a job's pass. An outage does not
// count, because it ends by itself. The caller must hold mu.
func (pt *preflightTracker) unableNodes(state *fsm.State, job *fsm.Job) (nodes []string) {
	for _, e := range pt.eligibilities(state, job, false) {
		if e.Class != "" && e.Class != protocol.ClassOutage {
			nodes = append(nodes, e.Node)
		}
	}
	return nodes
}
