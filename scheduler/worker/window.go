package worker

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// windowTTL is how long a job's window, and with it the measured speed, outlives its last task.
const windowTTL = time.Minute

// jobWindows holds the window of each job, by ID. Only the poll loop uses it.
type jobWindows map[string]*jobWindow

type jobWindow struct {
	*limit.Window
	usedAt time.Duration
}

// account returns the account for a new task. A follower gets none, because its changes should start at
// once, and it has no end to wait for.
func (ws jobWindows) account(job *fsm.Job) *limit.Account {
	if job.IsFollower() {
		return nil
	}
	return ws.of(job.ID).NewAccount()
}

func (ws jobWindows) of(job string) *jobWindow {
	if ws[job] == nil {
		ws[job] = &jobWindow{Window: limit.NewWindow()}
	}
	return ws[job]
}

// speeds returns the node's speed for the jobs of the running tasks, and forgets unused windows.
func (ws jobWindows) speeds(running map[fsm.TaskEpoch]*leasedTask, now time.Duration) map[string]limit.Speed {
	speeds := map[string]limit.Speed{}
	for _, t := range running {
		if w := ws[t.job.ID]; w != nil && w.usedAt != now {
			w.usedAt = now
			if speed := w.Speed(); speed.Rate > 0 {
				speeds[t.job.ID] = speed
			}
		}
	}
	for job, w := range ws {
		if now-w.usedAt > windowTTL {
			delete(ws, job)
		}
	}
	return speeds
}

// setPaces applies the paces in a response. A job without one keeps the last.
func (ws jobWindows) setPaces(resp *protocol.SyncResponse) {
	for job, pace := range resp.Paces {
		ws.of(job).SetPace(pace)
	}
}
