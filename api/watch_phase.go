package api

import (
	"context"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// phaseRest is how many times longer a request rests than it took to compute a job's phase. It keeps
// the requests that wait for a job with many buckets from holding up the state machine.
const phaseRest = 10

// pollPhase blocks while the requested job is in the given phase, for at most the timeout. It does not
// wait if there are too many waiting requests, because the client then pauses instead.
func (wa *watcher) pollPhase(w http.ResponseWriter, in *request, phase string, timeout time.Duration) error {
	leave, _ := wa.waiting.tryAcquire(in.caller)
	if leave == nil {
		return nil
	}
	defer leave()
	extendDeadline(w, timeout+responseTimeout)
	ctx, cancel := context.WithTimeout(in.Context(), timeout)
	defer cancel()
	job := &phaseReader{state: wa.state, id: in.PathValue("id")}
	if job.read() != phase {
		// The client has its phase from the leader, which this node may lag behind. Without a leader,
		// the response is marked as stale.
		_ = wa.state.syncWithLeader(ctx)
	}
	wa.awaitOtherPhase(ctx, job, phase)
	return wa.auth.recheck(in)
}

func (wa *watcher) awaitOtherPhase(ctx context.Context, job *phaseReader, phase string) {
	for {
		changed, began := wa.state.Changed(), time.Now()
		if job.read() != phase || !tick.Sleep(ctx, min(phaseRest*time.Since(began), changePoll)) {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		case <-wa.waiting.closed:
			return
		}
	}
}

// phaseReader computes the client.Job.Phase of one job, once for each version of the job.
type phaseReader struct {
	state State
	id    string
	job   *fsm.Job // the version that phase belongs to
	phase string
}

// read returns the job's current phase, or "" if this node's state has no such job.
func (r *phaseReader) read() string {
	r.state.Read(func(s *fsm.State) {
		job := s.Job(r.id)
		switch {
		case job == nil || job.IsFollower():
			r.phase = ""
		case job != r.job:
			d := jobstatus.NewJob(job)
			jobstatus.AddMigration(&d, s, job)
			r.phase = d.Phase()
		}
		r.job = job
	})
	return r.phase
}
