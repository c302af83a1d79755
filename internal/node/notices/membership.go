package notices

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/notify"
)

// keyCause is the prefix of the keys that hold the cause of the latest alert about a node.
const keyCause = "cause/"

// valueGone records that an alert has ended because its node is no longer a member.
const valueGone = "gone"

// watchMembership announces a node that has joined or left. It also records a clean stop, because the
// next leader may not have seen it.
func (w *watcher) watchMembership(ctx context.Context, m member) error {
	last, known := w.lastNotified(nodePart.prefix + m.ID)
	post := func(kind notify.Kind, value string) error {
		return w.Post(ctx, w.nodeNotice(nodePart, m.Node, kind, value))
	}
	switch {
	case m.State == last.Value:
	case m.State == client.Left && known:
		if err := w.closeAlerts(ctx, m.Node); err != nil {
			return err
		}
		return post(notify.NodeLeft, client.Left)
	case m.State == client.Left:
		return post("", client.Left)
	case m.State == client.Dead:
		if m.Stopped && last.Value == client.Alive {
			return post("", client.Stopped)
		}
	case last.Value == client.Dead: // The all-clear will record that the node is alive.
	case last.Value == client.Left:
		if w.Now().Sub(m.since) >= gossipSettles {
			return post(notify.NodeRejoined, client.Alive)
		}
	case last.Value == client.Stopped, w.firstLeader:
		return post("", client.Alive)
	default:
		notice := w.nodeNotice(nodePart, m.Node, notify.NodeJoined, client.Alive)
		notice.Node = w.joinerName(m.Node)
		return w.Post(ctx, notice)
	}
	return nil
}

// StoppedCleanly reports whether the latest event that a leader has recorded for a node is a clean stop.
func StoppedCleanly(machine *fsm.Machine, id string) bool {
	var last, cause fsm.LastNotified
	machine.Read(func(s *fsm.State) {
		last, _ = s.LastNotified(nodePart.prefix + id)
		cause, _ = s.LastNotified(keyCause + id)
	})
	if last.Value == nodePart.sick {
		return cause.Value == string(causeStopped)
	}
	return last.Value == client.Stopped
}

// recordCause records why a node is about to be reported, because the alert overwrites the record of a
// clean stop.
func (w *watcher) recordCause(ctx context.Context, id string, cause fsm.CauseCode) error {
	last, _ := w.lastNotified(keyCause + id)
	unchanged := (cause == causeStopped) == (last.Value == string(causeStopped))
	if cause == "" || unchanged || w.openAlert(nodePart, id) != nil {
		return nil
	}
	return w.Post(ctx, fsm.PostNotice{Key: keyCause + id, Value: string(cause)})
}

// joinerName returns the name under which a new node is announced. One live namesake does not make it
// ambiguous: after a reinstallation, gossip may still report the former node as alive.
func (w *watcher) joinerName(n peers.Node) string {
	namesakes := 0
	for _, other := range w.Nodes() {
		if other.ID != n.ID && other.Name == n.Name && other.State == client.Alive {
			namesakes++
		}
	}
	if n.Name == "" || namesakes > 1 {
		return w.nodeName(n.ID)
	}
	return n.Name
}

// hasUnrecordedRemoval reports whether a node was removed after its record last changed. A supervisor
// may restart a removed node before the watcher has seen that it left.
func (w *watcher) hasUnrecordedRemoval(n peers.Node) bool {
	last, _ := w.lastNotified(nodePart.prefix + n.ID)
	return last.Value != client.Left && n.RemovedAt.After(time.Unix(0, last.At))
}

// watchFormerMembers closes the alerts about the nodes that the cluster no longer lists.
func (w *watcher) watchFormerMembers(ctx context.Context) error {
	var ids []string
	w.Machine.Read(func(s *fsm.State) { ids = s.NotifiedSubjects(nodePart.prefix) })
	var errs []error
	for _, id := range ids {
		if _, listed := w.members[id]; !listed {
			errs = append(errs, w.closeAlerts(ctx, peers.Node{ID: id}))
		}
	}
	return errors.Join(errs...)
}

// closeAlerts ends the open alerts about a former member, with one notification for all of them.
func (w *watcher) closeAlerts(ctx context.Context, n peers.Node) error {
	kind := notify.NodeRemoved
	for _, p := range []part{nodePart, diskPart} {
		if w.openAlert(p, n.ID) == nil {
			continue
		}
		notice := w.nodeNotice(p, n, kind, valueGone)
		if next := w.members[w.names().Successor(n.ID)]; kind != "" && next.State == client.Alive {
			// The machine has been reinstalled, so its users know the new node as the old one.
			notice.Kind, notice.Node, notice.Reason = string(notify.NodeBack), next.Name, next.Address
		}
		if err := w.Post(ctx, notice); err != nil {
			return err
		}
		delete(w.clearSince, p.prefix+n.ID)
		kind = ""
	}
	return nil
}
