package page

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// machineList is the data for the Nodes page.
type machineList struct {
	client.Freshness
	Rows            []machineRow
	Invitations     []client.Invitation // the open ones; only for admins
	Leader          string
	Operates, Rules bool
	Lively          bool
	NoState         bool // this node does not know which tasks the nodes hold

	Alive          int // includes draining nodes
	Members        int // excludes the nodes that have left
	BytesPerSecond float64
	// The counts of voters are zero if this node does not know the voters.
	Voters, HealthyVoters, Tolerance int
}

type machineRow struct {
	client.Machine
	Called string
	Leads  bool
	Look   string
	Gone   bool // the node is down and can be removed
	Live   bool // the node has just responded, so its figures are current
	client.MachineActivity
}

// jobTasks is the number of tasks that a node holds for one job.
type jobTasks struct {
	Job   string
	Tasks int
}

func readMachines(p *Page, r *http.Request, who *visitor) (any, error) {
	var all client.Machines
	if err := p.get(r, who, "/v1/machines", &all); err != nil {
		return nil, err
	}
	slices.SortFunc(all.Nodes, func(a, b client.Machine) int {
		return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.ID, b.ID))
	})
	d := &machineList{Freshness: all.Freshness, Members: countMembers(all.Nodes), NoState: all.StateUnavailable}
	if !all.Stale { // Every action needs a leader.
		d.Operates, d.Rules = who.Operates(), who.Rules()
	}
	if d.Rules {
		var err error
		if d.Invitations, err = p.openInvitations(r, who); err != nil {
			return nil, err
		}
	}
	// Without a leader, this node's list of voters may be outdated.
	if all.FailureTolerance != nil && all.Halt == nil {
		d.Voters, d.HealthyVoters, d.Tolerance = all.Voters, all.HealthyVoters, *all.FailureTolerance
	}
	for _, m := range all.Nodes {
		live := m.State == client.Alive || m.State == client.Draining
		if live {
			d.Alive++
			d.BytesPerSecond += m.BytesPerSecond
		}
		row := machineRow{Machine: m, Called: displayName(all.Nodes, m), Leads: m.ID == all.Leader, Live: live,
			Look: machineStyle(m), Gone: m.State == client.Dead || m.State == client.Stopped}
		if row.Leads {
			d.Leader = row.Called
		}
		d.Lively = d.Lively || m.Busy > 0
		if m.Activity != nil {
			row.MachineActivity = *m.Activity
		}
		if all.Stale { // The leases in the state have expired.
			row.Jobs = nil
		}
		d.Rows = append(d.Rows, row)
	}
	return d, nil
}

// countMembers returns the number of nodes that have not left the cluster.
func countMembers(all []client.Machine) (n int) {
	for _, m := range all {
		if m.State != client.Left {
			n++
		}
	}
	return n
}

// tasksByJob counts tasks by job.
func tasksByJob(tasks []client.HeldTask) (all []jobTasks) {
	counts := map[string]int{}
	for _, t := range tasks {
		counts[t.Job]++
	}
	for _, job := range slices.Sorted(maps.Keys(counts)) {
		all = append(all, jobTasks{job, counts[job]})
	}
	return all
}

// displayName returns a node's name, its short ID if it has no name, or both if the name is not
// unique.
func displayName(all []client.Machine, m client.Machine) string {
	id := m.ID[:min(8, len(m.ID))]
	if m.Name == "" {
		return id
	}
	if slices.ContainsFunc(all, func(o client.Machine) bool { return o.Name == m.Name && o.ID != m.ID }) {
		return m.Name + " (" + id + ")"
	}
	return m.Name
}

// isAtFault reports whether a node blocks a job, cannot be reached, or has died unexpectedly.
func isAtFault(m client.Machine) bool {
	died := m.State == client.Dead && !m.Temporary
	return died || len(m.BlockedJobs()) > 0 || m.BlockedPorts != ""
}

func machineStyle(m client.Machine) string {
	if isAtFault(m) {
		return jobstatus.ToneFailed
	}
	switch m.State {
	case client.Alive:
		return jobstatus.ToneDone
	case client.Suspect:
		return jobstatus.ToneHeld
	case client.Draining:
		return jobstatus.TonePaused
	}
	return jobstatus.ToneIdle
}

// eventList is the data for the History page, newest event first.
type eventList struct {
	client.Freshness
	Events []client.Event
	Lively bool
}

const maxEvents = 200

func readHistory(p *Page, r *http.Request, who *visitor) (any, error) {
	d := &eventList{}
	for after := uint64(0); ; {
		var page client.History
		if err := p.get(r, who, "/v1/history?after="+strconv.FormatUint(after, 10), &page); err != nil {
			return nil, err
		}
		d.Events, d.Freshness = append(d.Events, page.Events...), page.Freshness
		if after = page.Next; after == 0 {
			break
		}
	}
	slices.Reverse(d.Events)
	d.Events = d.Events[:min(maxEvents, len(d.Events))]
	return d, nil
}
