package notices

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/notify"
)

// remindEvery is the interval between the notifications about a problem that lasts.
const remindEvery = 24 * time.Hour

// subject is the health of a job, a node or a disk at one moment.
type subject struct {
	key   string         // unique among all subjects
	alert *fsm.OpenAlert // from the subject's record; nil if no problem has been reported
	sick  bool           // whether the subject has a problem that is due to be reported
	news  bool           // whether the open alert does not cover that problem
	clear bool           // whether the subject is known to be healthy
	// hold is how long the subject must stay clear to count as recovered, and relapseHold is the same
	// after a relapse.
	hold, relapseHold time.Duration
}

// step is a notification in the course of a problem.
type step int

const (
	stepNone step = iota
	stepAlarm
	stepReminder
	stepAllClear
)

// nextStep returns the notification that is due about a subject.
func (w *watcher) nextStep(s subject) step {
	now := w.Now()
	if s.alert == nil || !s.clear {
		delete(w.clearSince, s.key)
	}
	switch {
	case s.sick && (s.alert == nil || s.news):
		return stepAlarm
	case s.sick && now.Sub(time.Unix(0, s.alert.At)) >= remindEvery:
		return stepReminder
	case s.sick, s.alert == nil, !s.clear:
		return stepNone
	}
	if w.clearSince[s.key].IsZero() {
		w.clearSince[s.key] = now
	}
	hold := s.hold
	if s.alert.Relapse {
		hold = s.relapseHold
	}
	if now.Sub(w.clearSince[s.key]) < hold {
		return stepNone
	}
	return stepAllClear
}

// endsClusterAlert reports whether a notice is the all-clear for a node, a disk or the quorum. It goes
// by the kind, because such notices have no Closes below fsm.ClusterHealthLevel.
func endsClusterAlert(n *fsm.Notice) bool {
	switch notify.Kind(n.Kind) {
	case notify.NodeBack, notify.NodeRemoved, notify.DiskOK, notify.LeaderBack, notify.StateReplicated:
		return true
	}
	return false
}
