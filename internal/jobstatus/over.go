package jobstatus

import (
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// IsOver reports whether a job has finished or needs an operator to resume it.
func IsOver(j *client.Job) bool {
	if j.Watching() {
		return j.State == fsm.Paused
	}
	if BeginsNow(j) {
		return false
	}
	// A job that waits for its next scheduled pass counts as over.
	return j.State == fsm.Paused || j.State == fsm.Waiting || j.State.Ended(j.NextRetryAt != nil)
}

// BeginsNow reports whether a job's next pass is about to start, as after `ctl run`, in which case
// the user wants to watch that pass. It allows for some clock skew. The status of a watching job
// is of interest between passes too.
func BeginsNow(j *client.Job) bool {
	const soon = 10 * time.Second
	betweenPasses := j.State == fsm.Waiting || j.State == fsm.Failed
	if j.Watching() || !betweenPasses {
		return false
	}
	return j.NextPassAt != nil && time.Until(*j.NextPassAt) < soon
}

// Actions returns the commands that change the state of a job and apply to it now.
func Actions(j *client.Job) map[string]bool {
	switch j.State {
	case fsm.Pending, fsm.Running:
		return map[string]bool{"pause": true}
	case fsm.Paused:
		return map[string]bool{"continue": true, "redo": true}
	case fsm.Failed:
		return map[string]bool{"retry": true, "redo": true}
	}
	if j.State != fsm.Canceled && j.Objects.DeadLinks > 0 {
		return map[string]bool{"retry": true, "redo": true}
	}
	return map[string]bool{"redo": true}
}
