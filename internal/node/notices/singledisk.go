package notices

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/notify"
)

// statePart describes the record of how many disks hold the cluster's state. It has no node's ID in its key.
var statePart = part{
	prefix: "state-copies", alarm: notify.SingleDisk, allClear: notify.StateReplicated, sick: "one", healthy: "several",
}

const (
	causeSingleDisk fsm.CauseCode = "single_disk"
	// minForQuorum is the smallest cluster that has several voters. A cluster of two is expected to run on
	// one disk whenever a machine reboots.
	minForQuorum = 3
)

// census counts the permanent members.
type census struct {
	members, alive, stopped int
	voters, healthyVoters   int
}

func (w *watcher) takeCensus() (c census) {
	for _, m := range w.members {
		switch {
		case m.State == client.Left:
			continue
		case m.State == client.Alive:
			c.alive++
		case m.Stopped:
			c.stopped++
		}
		c.members++
		if m.Voter {
			c.voters++
		}
		if m.Voter && m.State == client.Alive && !m.DiskLow {
			c.healthyVoters++
		}
	}
	return c
}

// hasShrunkToOne reports whether clean stops have left a single node of a cluster that had several voters.
func (c census) hasShrunkToOne() bool {
	return c.alive == 1 && c.stopped > 0 && c.members >= minForQuorum
}

// isSafeAgain reports whether the cluster survives the loss of any one node. A cluster of two never does,
// so a second copy of the state is enough for it.
func (c census) isSafeAgain() bool {
	if c.members < minForQuorum {
		return c.alive > 1
	}
	return c.healthyVoters-1 > c.voters/2
}

// watchStateCopies reports that the leader's disk has the only current copy of the state, and when that
// ends. A leader that is alone must be the only voter, or it could not commit the notice.
func (w *watcher) watchStateCopies(ctx context.Context) error {
	c, alert := w.takeCensus(), w.openAlert(statePart, "")
	if !c.hasShrunkToOne() {
		w.aloneSince = time.Time{}
	} else if w.aloneSince.IsZero() {
		w.aloneSince = w.Now()
	}
	notice := fsm.PostNotice{Key: statePart.prefix, Value: statePart.healthy, First: true, Node: w.nodeName(w.Self)}
	if alert != nil && c.members == 1 { // The others were removed on purpose, which has been reported.
		return w.Post(ctx, notice)
	}
	lasts := !w.aloneSince.IsZero() && w.Now().Sub(w.aloneSince) >= gossipSettles
	next := w.nextStep(subject{
		key: statePart.prefix, alert: alert, sick: lasts, clear: c.isSafeAgain(), hold: gossipSettles, relapseHold: gossipSettles,
	})
	switch next {
	case stepNone:
		return nil
	case stepAllClear:
		notice.Kind, notice.Alert = string(statePart.allClear), &fsm.Alert{Condition: fsm.ConditionOK}
	default:
		notice.Kind, notice.Value, notice.Again = string(statePart.alarm), statePart.sick, int64(remindEvery)
		notice.Alert = &fsm.Alert{
			Condition: fsm.ConditionFailing, Cause: fsm.Cause{Code: causeSingleDisk}, Reminder: next == stepReminder,
		}
	}
	return w.Post(ctx, notice)
}
