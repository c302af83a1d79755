package limitshare

import (
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
)

// revisitAfter is how long a deferred task waits before running tasks make room for it again. Until
// then it is known to have only keys for slow hosts.
const revisitAfter = 2 * time.Minute

// Hosts divides the limits on the hosts of URL lists. A list may have any number of hosts, so each is
// divided only among the nodes that report keys for it. The zero value is ready to use. It is not safe
// for concurrent use.
type Hosts struct {
	jobs map[string]*jobHosts // by job ID
}

// jobHosts holds the shares of one job's hosts.
type jobHosts struct {
	since uint64 // the Raft index at the job's first report to this leader
	// held has the highest shares that each node may be using: those that it last reported, or higher
	// ones that it was granted since.
	held map[string]hostlimit.Report
}

// ForgetJobs drops the shares of the jobs for which gone returns true.
func (h *Hosts) ForgetJobs(gone func(id string) bool) {
	maps.DeleteFunc(h.jobs, func(id string, _ *jobHosts) bool { return gone(id) })
}

// Grant records a node's report about a running job, and returns its new shares. A decrease takes effect
// immediately. An increase is limited to the amount that other nodes have already given up.
func (h *Hosts) Grant(state *fsm.State, job *fsm.Job, node string, report hostlimit.Report, now time.Time) *hostlimit.Grant {
	j := h.jobs[job.ID]
	if j == nil {
		j = &jobHosts{since: state.Index(), held: map[string]hostlimit.Report{}}
		if h.jobs == nil {
			h.jobs = map[string]*jobHosts{}
		}
		h.jobs[job.ID] = j
	}
	j.held[node] = maps.Clone(report)
	anyUnheard := j.keepHolders(state, job, node)

	settings := hostlimit.Settings{Connections: job.Limits.HostConnections, Requests: job.Limits.HostRequests}
	grant := &hostlimit.Grant{Settings: settings, Shares: map[string]hostlimit.Share{}, TasksWait: hasWaitingTask(state, job, now)}
	limits, nodes := settings.Parse(), slices.Sorted(maps.Keys(j.held))
	for host, held := range report {
		whole, _ := limits.Of(host)
		target, room := j.divide(host, whole, nodes, node)
		if anyUnheard {
			room = held
		}
		share := hostlimit.Share{
			Connections: min(target.Connections, max(room.Connections, held.Connections)),
			Rate:        min(target.Rate, max(room.Rate, held.Rate)),
		}
		if share.Rate < target.Rate/minShareDivisor { // One request would take the host from the node for long.
			share.Rate = 0
		}
		grant.Shares[host] = share
		j.held[node][host] = hostlimit.Share{
			Connections: max(share.Connections, held.Connections), Rate: max(share.Rate, held.Rate),
		}
	}
	return grant
}

// keepHolders forgets the nodes other than caller that copy nothing for the job. It reports whether a
// node may still be using the shares of a previous leader.
func (j *jobHosts) keepHolders(state *fsm.State, job *fsm.Job, caller string) (anyUnheard bool) {
	copying := map[string]bool{caller: true}
	for t := range state.LeasedOf(job.ID) {
		if t.Kind != fsm.ListTask || t.Delete {
			continue
		}
		copying[t.Node] = true
		_, heard := j.held[t.Node]
		anyUnheard = anyUnheard || !heard && t.Epoch <= j.since
	}
	maps.DeleteFunc(j.held, func(node string, _ hostlimit.Report) bool { return !copying[node] })
	return anyUnheard
}

// divide returns a node's even share of a host's limits, and the part of them that no other node holds.
// If there are fewer connections than nodes, the host's name selects the nodes that get one.
func (j *jobHosts) divide(host string, whole hostlimit.Share, nodes []string, node string) (target, room hostlimit.Share) {
	room = whole
	wanting, position := 0, 0
	for _, other := range nodes {
		held, wants := j.held[other][host]
		switch {
		case !wants:
			continue
		case other == node:
			position = wanting
		default:
			room.Connections -= held.Connections
			room.Rate -= held.Rate
		}
		wanting++
	}
	position = (position + int(crc32.ChecksumIEEE([]byte(host))>>1)) % wanting
	served := wanting
	if whole.Connections > 0 {
		served = min(wanting, whole.Connections)
	}
	if position >= served {
		return hostlimit.Share{}, room
	}
	target = hostlimit.Share{Connections: whole.Connections / served, Rate: whole.Rate / float64(served)}
	if position < whole.Connections%served {
		target.Connections++
	}
	return target, room
}

// hasWaitingTask reports whether the job has a pending task that may have keys for idle hosts. A task that
// has just been deferred or has just failed does not count.
func hasWaitingTask(state *fsm.State, job *fsm.Job, now time.Time) bool {
	for t := range state.Pending(job.ID) {
		if now.Sub(time.Unix(0, t.NotBefore)) >= revisitAfter {
			return true
		}
	}
	return false
}
