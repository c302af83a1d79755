package notices

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
)

const (
	// gossipSettles is how long good news about a node must last. A node that has just started has yet
	// to check its disk, and a new leader may have yet to hear that its predecessor has left.
	gossipSettles = 3 * time.Second
	// rebootTime is how long a node that no job waits for may stay stopped.
	rebootTime = 10 * time.Minute
	// relapseFactor times notify.node_dead is how long a node or disk must stay healthy after a relapse.
	relapseFactor = 10
)

// The causes in the alerts about nodes and disks. They appear in webhooks.
const (
	causeUnreachable fsm.CauseCode = "unreachable"
	causeStopped     fsm.CauseCode = "stopped"
	causeDiskLow     fsm.CauseCode = "disk_low"
)

// part describes the record of a node, or of its disk. Its keys and values are stored, so they must
// not change.
type part struct {
	prefix          string // of the key, which ends with the node's ID
	alarm, allClear notify.Kind
	sick, healthy   string // the values of fsm.LastNotified while an alert is open, and after it
}

var (
	nodePart = part{prefix: jobstatus.NodeKeyPrefix, alarm: notify.NodeDead, allClear: notify.NodeBack, sick: client.Dead, healthy: client.Alive}
	diskPart = part{prefix: "disk/", alarm: notify.DiskLow, allClear: notify.DiskOK, sick: "low", healthy: "enough"}
)

// nodeDelays holds how long each state of a node must last to be reported.
type nodeDelays struct{ dead, stopped, relapse time.Duration }

func nodeDelaysOf(s *fsm.State) nodeDelays {
	dead := durationSetting(s.Settings(), settings.NotifyNodeDead, defaultNodeDead)
	return nodeDelays{
		dead: dead, stopped: min(rebootTime, scheduler.StalledAfter(s)), relapse: min(relapseFactor*dead, fsm.RelapsePeriod),
	}
}

// member is a permanent node, as this leader has observed it.
type member struct {
	peers.Node
	since time.Time // when this leader first saw the node in its State
}

// finding is the health of a node or a disk at one moment.
type finding struct {
	cause  fsm.CauseCode // "" unless a problem is due to be reported
	reason string        // describes that problem
	clear  bool
}

// watchNodes reports the health and the membership of the permanent nodes. Temporary workers may
// vanish at any time, so only a job that cannot do without them is reported.
func (w *watcher) watchNodes(ctx context.Context) error {
	var delays nodeDelays
	w.Machine.Read(func(s *fsm.State) { delays = nodeDelaysOf(s) })
	var errs []error
	earlier := w.members
	w.members = map[string]member{}
	for _, n := range w.Nodes() {
		if n.Temporary {
			continue
		}
		if w.hasUnrecordedRemoval(n) {
			n.State = client.Left
		}
		m := member{n, w.Now()}
		if earlier[n.ID].State == n.State {
			m.since = earlier[n.ID].since
		}
		w.members[n.ID] = m
		errs = append(errs, w.watchMembership(ctx, m))
		found := w.assessNode(m, delays)
		errs = append(errs, w.recordCause(ctx, n.ID, found.cause))
		errs = append(errs, w.watchPart(ctx, nodePart, n, found, delays))
		errs = append(errs, w.watchPart(ctx, diskPart, n, assessDisk(n), delays))
	}
	w.firstLeader = false
	errs = append(errs, w.watchStateCopies(ctx))
	if w.Now().Sub(w.leadsSince) >= delays.dead { // A new leader may not know all members yet.
		errs = append(errs, w.watchFormerMembers(ctx))
	}
	return errors.Join(errs...)
}

// assessNode decides whether a node's absence is a problem.
func (w *watcher) assessNode(m member, delays nodeDelays) finding {
	if m.State != client.Dead || w.Now().Sub(m.since) < delays.dead {
		return finding{clear: m.State == client.Alive}
	}
	last, _ := w.lastNotified(nodePart.prefix + m.ID)
	switch last.Value {
	case client.Stopped:
		if !w.mayBeRebooting(m.ID, time.Unix(0, last.At), delays) {
			return finding{cause: causeStopped, reason: m.Address}
		}
	case client.Alive, client.Dead: // Any other node is no member, although this leader still lists it.
		if m.Stopped {
			return finding{cause: causeStopped, reason: m.Address}
		}
		if !m.Unobserved || !w.mayBeRebooting(m.ID, m.since, delays) {
			return finding{cause: causeUnreachable, reason: m.Address}
		}
	}
	return finding{}
}

// mayBeRebooting reports whether a node that has been down since the given time gets more time to return.
func (w *watcher) mayBeRebooting(id string, since time.Time, delays nodeDelays) bool {
	if w.Now().Sub(since) >= delays.stopped {
		return false
	}
	return !slices.ContainsFunc(w.dependentJobs(id, w.Nodes()), w.waitsForNode)
}

// assessDisk returns the health of a node's disk, which is known only while the node is alive.
func assessDisk(n peers.Node) finding {
	if n.State == client.Alive && n.DiskLow {
		return finding{cause: causeDiskLow, reason: "free space is below the required minimum (" + n.Address + ")"}
	}
	return finding{clear: n.State == client.Alive}
}

// openAlert returns the open alert about a part of a node, or nil.
func (w *watcher) openAlert(p part, id string) *fsm.OpenAlert {
	last, _ := w.lastNotified(p.prefix + id)
	switch {
	case last.Health != nil:
		return last.Health.Alert
	case last.Value == p.sick: // The alert was opened below fsm.ClusterHealthLevel.
		return &fsm.OpenAlert{Kinds: []string{string(p.alarm)}, At: last.At}
	}
	return nil
}

// watchPart posts the notification that is due about a part of a node, if there is one.
func (w *watcher) watchPart(ctx context.Context, p part, n peers.Node, f finding, delays nodeDelays) error {
	next := w.nextStep(subject{
		key: p.prefix + n.ID, alert: w.openAlert(p, n.ID), sick: f.cause != "", clear: f.clear,
		hold: gossipSettles, relapseHold: delays.relapse,
	})
	var notice fsm.PostNotice
	switch next {
	case stepNone:
		return nil
	case stepAllClear:
		notice = w.nodeNotice(p, n, p.allClear, p.healthy)
		notice.Alert = &fsm.Alert{Condition: fsm.ConditionOK}
	default:
		notice = w.nodeNotice(p, n, p.alarm, p.sick)
		notice.Reason, notice.Again = f.reason, int64(remindEvery)
		notice.Alert = &fsm.Alert{Condition: fsm.ConditionFailing, Cause: fsm.Cause{Code: f.cause}, Reminder: next == stepReminder}
		if jobs := w.dependentJobs(n.ID, w.Nodes()); len(jobs) > 0 {
			notice.Jobs = &jobs
		}
	}
	return w.Post(ctx, notice)
}

// nodeNotice returns the command that records a value for a part of a node. If kind is "", no message is sent.
func (w *watcher) nodeNotice(p part, n peers.Node, kind notify.Kind, value string) fsm.PostNotice {
	return fsm.PostNotice{
		Kind: string(kind), Key: p.prefix + n.ID, Value: value, First: true, Node: w.nodeName(n.ID), Reason: n.Address,
	}
}

// waitsForNode reports whether a job has work to do now, and no node to do it.
func (w *watcher) waitsForNode(job string) bool {
	st, _ := w.Status(job)
	switch st.Health.Cause.Code {
	case fsm.CauseNodeDown, fsm.CausePlacement, fsm.CauseNoNodes, fsm.CauseCannotOpen, fsm.CauseFeed:
		return true
	}
	return false
}

// dependentJobs returns the IDs of the jobs that no live node can run in place of a dead one.
func (w *watcher) dependentJobs(dead string, nodes []peers.Node) (ids []string) {
	var active []*fsm.Job
	w.Machine.Read(func(s *fsm.State) { active = s.Active() })
	for _, job := range active {
		if job.Parent != "" {
			continue
		}
		st, _ := w.Status(job.ID)
		replaces := func(n peers.Node) bool { return n.State == client.Alive && slices.Contains(st.Hosts, n.ID) }
		if slices.Contains(st.Hosts, dead) && !slices.ContainsFunc(nodes, replaces) {
			ids = append(ids, job.ID)
		}
	}
	return ids[:min(len(ids), fsm.MaxNoticeJobs)]
}
