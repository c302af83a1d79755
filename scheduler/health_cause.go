package scheduler

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// minResent is the number of bytes that a job must transfer without progress to be resending data.
const minResent = 1 << 20

// causeOf returns what a job with work to do waits for. It returns the zero value only if tasks of the
// job are running and have recently made progress. The caller must hold mu.
func (hm *healthMonitor) causeOf(state *fsm.State, job *fsm.Job, now time.Time) fsm.Cause {
	if !hm.passes.policy.inWindow(job) {
		return fsm.Cause{Code: fsm.CauseWindow}
	}
	memo := hm.memoOf(job)
	quiet := memo != nil && (memo.lasting || hm.cfg.Clock.Monotonic()-memo.quietAt >= causeSettles)
	var chosen fsm.Cause
	for _, owner := range workersOf(state, job, now) {
		if owner.IsFollower() && owner.Unfinished == 0 {
			continue
		}
		cause, works := hm.runningCause(state, owner)
		switch {
		case works && !quiet:
			return fsm.Cause{}
		case works:
			cause = hm.quietCause(owner, memo, cause.Nodes)
		case cause.Code == "":
			cause = hm.idleCause(state, owner)
		}
		if rank(cause.Code) > rank(chosen.Code) {
			chosen = cause
		}
		if owner.Child != nil && cause.Code == chosen.Code && cause.Side == chosen.Side {
			chosen.Buckets = append(chosen.Buckets, owner.Child.Bucket.Source)
		}
	}
	switch {
	case chosen.Code != "":
	case passHasWork(job, now):
		chosen = fsm.Cause{Code: fsm.CauseUnknown, Detail: "no bucket is running"}
	default:
		chosen = fsm.Cause{Code: fsm.CauseChanges, Detail: job.Watch.Queue.Problem}
	}
	return hm.withoutLocalNode(chosen).Clipped()
}

// withoutLocalNode removes the node from the cause of a local command, which has only one.
func (hm *healthMonitor) withoutLocalNode(cause fsm.Cause) fsm.Cause {
	if hm.cfg.Standalone && hm.cfg.Called == nil {
		cause.Nodes = nil
	}
	return cause
}

// rank orders the causes of a parent's children by how much they explain. A fault in one bucket
// matters more than the normal waits of the others.
func rank(code fsm.CauseCode) int {
	switch {
	case code == "":
		return 0
	case code == fsm.CauseUnknown, code == fsm.CausePreflight: // Each child passes through these.
		return 1
	case isExcused(code):
		return 2
	case code == fsm.CauseOutage:
		return 4
	}
	return 3
}

func (hm *healthMonitor) named(ids ...string) (nodes []fsm.NodeName) {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(ids))) {
		nodes = append(nodes, fsm.NodeName{ID: id, Name: hm.cfg.nodeName(id)})
	}
	return nodes
}

// runningCause examines the nodes that hold tasks of a job. If any of them reports no trouble, works is
// true and the cause has only those nodes. The cause is the zero value if no node holds a task.
func (hm *healthMonitor) runningCause(state *fsm.State, job *fsm.Job) (cause fsm.Cause, works bool) {
	var working, hung, absent []string
	for t := range state.LeasedOf(job.ID) {
		s := hm.sessions[t.Node]
		if s == nil || s.unheard {
			absent = append(absent, t.Node)
			continue
		}
		_, failing := s.failing[job.ID]
		switch {
		case failing, s.hasOutage(job.ID):
		case s.isStalled(job.ID):
			hung = append(hung, t.Node)
		default:
			working = append(working, t.Node)
		}
	}
	if len(working) > 0 {
		return fsm.Cause{Nodes: hm.named(working...)}, true
	}
	if counts := state.TaskCounts(job.ID); counts.Leased+counts.LeasedScans == 0 {
		return cause, false
	}
	failing, _ := hm.progress.failingOf(state, job)
	switch outage := hm.outageCause(job); {
	case len(failing) > 0:
		f := failing[0]
		cause = fsm.Cause{Code: fsm.CauseObjectsFail, Side: f.Side, Class: f.Class, Detail: f.Reason, Nodes: hm.named(f.Nodes...)}
	case outage.Code != "":
		cause = outage
	case len(hung) > 0:
		cause = hm.hangCause(job, hung)
	default:
		cause = fsm.Cause{Code: fsm.CauseUnknown, Detail: "the nodes that hold the job's tasks have not reported", Nodes: hm.named(absent...)}
	}
	return cause, false
}

// hangCause explains why a job's requests make no progress on the given nodes, as precisely as the first
// of them knows. It prefers a node that has seen an error.
func (hm *healthMonitor) hangCause(job *fsm.Job, nodes []string) fsm.Cause {
	s := hm.sessions[slices.Min(nodes)]
	for _, node := range slices.Backward(slices.Sorted(slices.Values(nodes))) {
		if other := hm.sessions[node]; other.troubles[job.ID].Error != "" {
			s = other
		}
	}
	trouble, bottleneck := s.troubles[job.ID], s.bottlenecks[job.ID]
	side := cmp.Or(trouble.Side, bottleneck.Side)
	if side == "" && (bottleneck.Cause == request.BySource || bottleneck.Cause == request.ByDestination) {
		side = bottleneck.Cause
	}
	cause := fsm.Cause{Code: fsm.CauseNoResponse, Side: side, Endpoint: endpointOf(job, side), Nodes: hm.named(nodes...)}
	if dirs := hm.places.placesOf(job); mayBeDirectory(side, dirs.Source != nil, dirs.Destination != nil) {
		cause = hm.fileCause(job, side, nodes)
	}
	cause.Detail = trouble.Error
	if trouble.Key != "" { // The key comes last, because the state may cut a long one.
		cause.Detail = strings.TrimPrefix(fmt.Sprintf("%s; still waiting for %q", trouble.Error, trouble.Key), "; ")
	}
	return cause
}

// retriedError returns the error of a request of the job that a node is repeating, or "" if there is none.
func (hm *healthMonitor) retriedError(job *fsm.Job) string {
	var texts []string
	for _, s := range hm.sessions {
		if text := s.troubles[job.ID].Error; text != "" && !s.unheard {
			texts = append(texts, text)
		}
	}
	if len(texts) == 0 {
		return ""
	}
	return slices.Min(texts) // The choice must not change from one round to the next.
}

// mayBeDirectory reports whether a side of a job, which is "" if it is unknown, may be a directory.
func mayBeDirectory(side string, sourceIs, destinationIs bool) bool {
	switch side {
	case "source":
		return sourceIs
	case "destination":
		return destinationIs
	}
	return sourceIs || destinationIs
}

// fileCause returns the cause for a file call that does not return. If the side is unknown, it is the
// job's only directory, if there is just one.
func (hm *healthMonitor) fileCause(job *fsm.Job, side string, nodes []string) fsm.Cause {
	switch dirs := hm.places.placesOf(job); {
	case side == "" && dirs.Source != nil && dirs.Destination == nil:
		side = "source"
	case side == "" && dirs.Source == nil && dirs.Destination != nil:
		side = "destination"
	}
	return fsm.Cause{Code: fsm.CauseFileCall, Side: side, Endpoint: endpointOf(job, side), Nodes: hm.named(nodes...)}
}

// endpointOf returns the server or the directory of one side of a job, or "" if it is unknown.
func endpointOf(job *fsm.Job, side string) string {
	if job.Ends == nil {
		return ""
	}
	at := map[string]fsm.Location{"source": job.Ends.Source, "destination": job.Ends.Destination}[side]
	scheme, scope, _ := strings.Cut(at.Server, " ")
	if _, host, isURL := strings.Cut(scope, "://"); isURL {
		scope = host
	}
	switch {
	case scheme == "file":
		return strings.ToValidUTF8(string(at.Path), "?")
	case scope == "":
		return ""
	}
	return scheme + "://" + scope
}

// outageCause returns the oldest outage that a job waits for, or the zero value.
func (hm *healthMonitor) outageCause(job *fsm.Job) fsm.Cause {
	outages := hm.sessions.outagesOf(job)
	if len(outages) == 0 {
		return fsm.Cause{}
	}
	o := outages[0]
	if o.Endpoint == "" { // A preflight does not name the endpoint.
		o.Endpoint = endpointOf(job, o.Side)
	}
	return fsm.Cause{Code: fsm.CauseOutage, Side: o.Side, Endpoint: o.Endpoint, Detail: o.Reason, Nodes: hm.named(o.Nodes...)}
}

// quietCause explains why tasks make no progress, although their nodes report no trouble.
func (hm *healthMonitor) quietCause(job *fsm.Job, memo *healthMemo, nodes []fsm.NodeName) fsm.Cause {
	if outage := hm.outageCause(job); outage.Code != "" { // The working tasks may depend on those that wait.
		return outage
	}
	limited := slices.ContainsFunc(nodes, func(n fsm.NodeName) bool {
		return hm.sessions[n.ID].bottlenecks[job.ID].Cause == request.ByLimit
	})
	troubled, retried := hm.troubledNodes(job, nodes), hm.retriedError(job)
	switch stuck := hm.stuckNodes(job); {
	case len(stuck) > 0:
		return hm.fileCause(job, "", stuck)
	case memo.moved >= minResent:
		return fsm.Cause{Code: fsm.CauseResending, Nodes: nodes}
	case limited && len(troubled) > 0: // The requests that get past the limit hang or fail.
		return hm.hangCause(job, troubled)
	case limited && retried == "": // A limit does not excuse a listing that keeps failing.
		return fsm.Cause{Code: fsm.CauseRateLimit}
	case job.Awaited() > 0 && job.Retried != 0:
		return fsm.Cause{Code: fsm.CauseArchive}
	case retried != "":
		return fsm.Cause{Code: fsm.CauseNoResponse, Detail: retried, Nodes: nodes}
	case memo.hang.Code != "": // The tasks have started again, and have yet to run into the same hang.
		return memo.hang
	}
	return fsm.Cause{Code: fsm.CauseUnknown, Detail: "its tasks are running, but report no progress", Nodes: nodes}
}

// troubledNodes returns those of the given nodes on which the requests for one of a job's keys hang or fail.
func (hm *healthMonitor) troubledNodes(job *fsm.Job, nodes []fsm.NodeName) (troubled []string) {
	for _, n := range nodes {
		if hm.sessions[n.ID].troubles[job.ID].Key != "" {
			troubled = append(troubled, n.ID)
		}
	}
	return troubled
}

// stuckNodes returns the nodes on which a task of the job does not stop although it has lost its lease.
func (hm *healthMonitor) stuckNodes(job *fsm.Job) (nodes []string) {
	for _, s := range hm.sessions {
		for _, h := range s.running {
			if h.Lost && h.Job == job.ID {
				nodes = append(nodes, s.node)
			}
		}
	}
	return nodes
}

// idleCause explains why no node holds a task of a job. It never returns the zero value. Its cases
// follow passController.commandFor.
func (hm *healthMonitor) idleCause(state *fsm.State, job *fsm.Job) fsm.Cause {
	key, active := hm.activeJobs.activeKey(job)
	starts := job.State != fsm.Running && job.Parent == ""
	switch {
	case job.IsFollower() && job.PausedByError():
		return fsm.Cause{Code: fsm.CauseCannotOpen, Class: job.Class, Detail: job.Reason}
	case starts && freeJobSlots(state) == 0:
		return fsm.Cause{Code: fsm.CauseMaxJobs, Jobs: runningRoots(state)}
	case !active:
		return fsm.Cause{Code: fsm.CauseUnknown, Detail: "the leader has yet to resume the pass"}
	case job.State == fsm.Running && job.Unfinished == 0 && !awaitsBucket(job):
		return hm.finishCause(job)
	}
	if stuck := hm.stuckNodes(job); len(stuck) > 0 {
		return hm.fileCause(job, "", stuck)
	}
	ready, cause := hm.readyNodes(state, job, key)
	switch {
	case awaitsBucket(job) && hasNodeForSetup(len(ready), cause.Code):
		cause.Code, cause.Detail = fsm.CauseBucketSetup, cmp.Or(cause.Detail, hm.retriedError(job))
		return cause
	case len(ready) == 0:
		return cause
	case job.State == fsm.Running:
		return hm.pendingCause(state, job, ready)
	case follow.AwaitsFeed(job):
		return feedCause(state, job)
	}
	if node, found := hm.sessions.lateWriter(state, hm.cfg.Clock.Monotonic()); found && starts && job.Pass == 0 {
		return fsm.Cause{Code: fsm.CauseLateWriter, Nodes: hm.named(node)}
	}
	return fsm.Cause{Code: fsm.CauseUnknown, Detail: "the leader has yet to start the pass"}
}

// hasNodeForSetup reports whether the results of readyNodes show a node that can try to set up a bucket.
// Once every node has failed, their error is the cause.
func hasNodeForSetup(ready int, code fsm.CauseCode) bool {
	return ready > 0 || code == fsm.CausePreflight
}

// runningRoots returns the IDs of the jobs that count toward the limit on concurrent jobs.
func runningRoots(state *fsm.State) (ids []string) {
	for _, job := range state.Active() {
		if takesJobSlot(job) {
			ids = append(ids, job.ID)
		}
	}
	return ids
}

// finishCause explains why a pass without tasks has not finished.
func (hm *healthMonitor) finishCause(job *fsm.Job) fsm.Cause {
	if hm.cfg.Hold != nil && hm.cfg.Hold(job) {
		return fsm.Cause{Code: fsm.CauseApproval}
	}
	return fsm.Cause{Code: fsm.CauseUnknown, Detail: "the leader has yet to finish the pass"}
}

// readyNodes returns the nodes that may receive tasks of a job or, if there are none, the cause.
func (hm *healthMonitor) readyNodes(state *fsm.State, job *fsm.Job, key protocol.JobKey) (ready []string, _ fsm.Cause) {
	var available, checking, failed []string
	var failure Eligibility
	for _, e := range hm.preflight.eligibilities(state, job, false) {
		if !hm.sessions[e.Node].isAvailable(state, job) {
			continue
		}
		available = append(available, e.Node)
		switch {
		case e.Ready:
			ready = append(ready, e.Node)
		case e.Class != "":
			failed, failure = append(failed, e.Node), cmp.Or(failure, e)
		default:
			checking = append(checking, e.Node)
		}
	}
	if len(ready) > 0 {
		return ready, fsm.Cause{}
	}
	// If the node with the directories is away, the other nodes' failures only follow from that.
	reason, owner := hm.chooser.waitReason(job, key), hm.directoryOwner(job)
	ownerAway := owner != "" && (hm.sessions.absent(owner) || state.Draining(owner))
	switch outage := hm.outageCause(job); {
	case ownerAway && needsOwner(reason != "", state.Draining(owner), len(available), len(checking)):
		return nil, fsm.Cause{Code: fsm.CauseNodeDown, Detail: reason, Nodes: hm.named(owner)}
	case reason != "":
		return nil, fsm.Cause{Code: fsm.CausePlacement, Detail: reason}
	case len(available) == 0:
		return nil, fsm.Cause{Code: fsm.CauseNoNodes}
	case outage.Code != "":
		return nil, outage
	case len(checking) > 0:
		return nil, fsm.Cause{Code: fsm.CausePreflight, Detail: hm.retriedError(job), Nodes: hm.named(checking...)}
	}
	return nil, fsm.Cause{Code: fsm.CauseCannotOpen, Side: failure.Side, Class: failure.Class, Detail: failure.Reason, Nodes: hm.named(failed...)}
}

// needsOwner reports whether a job without a ready node depends on the absent node with its directories.
// available counts the other nodes, and checking those among them whose preflight is outstanding.
func needsOwner(awaitsPlace, ownerDrains bool, available, checking int) bool {
	switch {
	case awaitsPlace, available == 0:
		return true
	case ownerDrains: // The placeChooser does not wait for a node that is still there.
		return checking == 0
	}
	return false
}

// pendingCause explains why none of a running job's tasks is granted to the nodes that are ready.
func (hm *healthMonitor) pendingCause(state *fsm.State, job *fsm.Job, ready []string) fsm.Cause {
	now, lingering := hm.cfg.Clock.Now().UnixNano(), hm.sessions.lingering(state, hm.cfg.Clock.Monotonic())
	var cause fsm.Cause
	for t := range state.TasksOf(job.ID) {
		switch {
		case lingering[t.ID]:
			cause = fsm.Cause{Code: fsm.CauseLateWriter}
			for _, node := range slices.Sorted(maps.Keys(hm.sessions)) {
				if _, runs := hm.sessions[node].running[t.ID]; runs {
					cause.Nodes = hm.named(node)
				}
			}
		case t.NotBefore > now:
			cause = fsm.Cause{Code: fsm.CauseBackoff, Detail: cmp.Or(cause.Detail, hm.failures.latestError(t.ID))}
			if spool, ok := hm.cfg.Spool.(SharedSpool); ok && t.Segment != nil && spool.HoldersAway() {
				return fsm.Cause{Code: fsm.CauseLostSegment}
			}
		case state.MustWait(t):
			cause.Code = cmp.Or(cause.Code, fsm.CauseChanges)
		default:
			return hm.slotCause(state, job, ready)
		}
	}
	return cause
}

// slotCause explains why a task that could run has no slot. Other jobs are an excuse only if they are
// working, and are more urgent or fill the nodes.
func (hm *healthMonitor) slotCause(state *fsm.State, job *fsm.Job, ready []string) fsm.Cause {
	var working []string
	full, urgent := true, false
	for _, node := range ready {
		held := 0
		for t := range state.LeasedBy(node) {
			held++
			other := state.Job(state.Job(t.Job).Root())
			if memo := hm.memoOf(other); memo == nil || !memo.lasting || isExcused(memo.wait.Cause.Code) {
				working, urgent = append(working, other.ID), urgent || other.Priority > job.Priority
			}
		}
		s := hm.sessions[node]
		lacksSlots := 2*held >= slotsOf(state, s)-1 // The leader's node uses half of its slots.
		lacksTurns := s.memory > 0 && held >= turnsFor(s.memory)
		full = full && (lacksSlots || lacksTurns)
	}
	if len(working) == 0 || !full && !urgent {
		return fsm.Cause{Code: fsm.CauseUnknown, Detail: "a task is ready, but no node has taken it", Nodes: hm.named(ready...)}
	}
	slices.Sort(working)
	return fsm.Cause{Code: fsm.CauseBusy, Jobs: slices.DeleteFunc(slices.Compact(working), func(id string) bool { return id == job.Root() })}
}

// directoryOwner returns the node on which a job's paths were resolved, or "" if there is none.
func (hm *healthMonitor) directoryOwner(job *fsm.Job) string {
	return cmp.Or(hm.places.placesOf(job).Node, hm.places.originPlaces(job).Node)
}

// hostsOf returns the value of Status.Hosts. The caller must hold mu.
func (hm *healthMonitor) hostsOf(state *fsm.State, job *fsm.Job) (hosts []string) {
	if job.State.Ended(job.RetryAt != 0) && !job.Scheduled() {
		return nil
	}
	recorded, origin := hm.places.placesOf(job).Paths(), hm.places.originPlaces(job).Paths()
	onDisk := slices.ContainsFunc(append(recorded[:], origin[:]...), mayBeOwnDisk)
	owner, rule := hm.directoryOwner(job), ruleOf(job)
	switch {
	case owner != "" && onDisk:
		hosts = append([]string{owner}, job.Workers...) // Several nodes may run on its machine.
		for _, e := range hm.preflight.eligibilities(state, job, false) {
			if e.Ready {
				hosts = append(hosts, e.Node)
			}
		}
	case !rule.IsZero():
		for _, s := range hm.sessions {
			if s.eligible(job) {
				hosts = append(hosts, s.node)
			}
		}
		// The labels of a node without a session are unknown, but it matched them if it has had a task.
		byName := placement.Rule{Nodes: rule.Nodes}
		for _, n := range append(hm.named(job.Workers...), state.NodeNames()...) {
			mayMatch := len(rule.Labels) == 0 || slices.Contains(job.Workers, n.ID)
			if hm.sessions[n.ID] == nil && mayMatch && byName.Allows(placement.Node{ID: n.ID, Name: n.Name}) {
				hosts = append(hosts, n.ID)
			}
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
