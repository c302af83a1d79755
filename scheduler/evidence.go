package scheduler

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

const (
	maxCarrying   = 4 // the number of jobs whose evidence is carried at a time, which bounds memory
	carryAttempts = 3
	carryRetry    = time.Second // the delay between attempts
)

// evidenceCarrier adds the evidence of earlier passes to the records of each pass that has run all
// of its tasks. The pass does not finish until that is done or has failed.
type evidenceCarrier struct {
	cfg   *LeaderConfig
	batch *batcher
	wake  signal // triggers a dispatcher round

	mu       sync.Mutex             // never held while acquiring another lock
	carrying map[carryKey]*carrying // the jobs whose evidence is due
}

// carryKey identifies the records of a pass at one point in time.
type carryKey struct {
	job                  string
	ledger               *fsm.Ledger // replaced by each new pass and each CarryEvidence
	tasksDone, unchanged int64
}

func carryKeyOf(j *fsm.Job) carryKey {
	return carryKey{j.ID, j.Ledger, j.TasksDone, j.Counts.Skipped + j.Counts.Filtered}
}

// carrying is the work for one carryKey.
type carrying struct {
	cancel context.CancelFunc
	failed bool
}

// blocks reports whether a job's pass must wait for its evidence before it finishes.
func (ec *evidenceCarrier) blocks(job *fsm.Job) bool {
	if ec.cfg.CarryEvidence == nil || !job.EvidenceDue() {
		return false
	}
	ec.mu.Lock()
	defer ec.mu.Unlock()
	work := ec.carrying[carryKeyOf(job)]
	return work == nil || !work.failed
}

// run starts the work for each job whose evidence is due, and cancels it if the job is paused or
// removed. It returns after ctx is canceled and all work has ended.
func (ec *evidenceCarrier) run(ctx context.Context) {
	if ec.cfg.CarryEvidence == nil {
		return
	}
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, maxCarrying)
	for {
		changed, due := ec.cfg.Machine.Changed(), ec.due()
		ec.mu.Lock()
		for key, work := range ec.carrying {
			if due[key] == nil {
				work.cancel()
				delete(ec.carrying, key)
			}
		}
		for key, job := range due {
			if ec.carrying[key] == nil {
				jobCtx, cancel := context.WithCancel(ctx)
				work := &carrying{cancel: cancel}
				ec.carrying[key] = work
				running.Go(func() { ec.carry(jobCtx, job, work, slots) })
			}
		}
		ec.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

func (ec *evidenceCarrier) due() map[carryKey]*fsm.Job {
	due := map[carryKey]*fsm.Job{}
	ec.cfg.Machine.Read(func(state *fsm.State) {
		for _, job := range state.Active() {
			if job.EvidenceDue() {
				due[carryKeyOf(job)] = job
			}
		}
	})
	return due
}

// carry carries one job's evidence. If every attempt fails, it lets the pass finish without the
// evidence, which stays in the ledger for the next pass.
func (ec *evidenceCarrier) carry(ctx context.Context, job *fsm.Job, work *carrying, slots chan struct{}) {
	select {
	case slots <- struct{}{}:
		defer func() { <-slots }()
	case <-ctx.Done():
		return
	}
	err := ec.attempt(ctx, job)
	for n := 1; err != nil && n < carryAttempts && sleep(ctx, carryRetry); n++ {
		err = ec.attempt(ctx, job)
	}
	if err == nil || ctx.Err() != nil {
		return
	}
	ec.cfg.Logger.Warn("cannot add the evidence of earlier passes to the records; the next pass will try again", "job", job.ID, "pass", job.Pass, "error", err)
	ec.mu.Lock()
	work.failed = true
	ec.mu.Unlock()
	ec.wake.send()
}

func (ec *evidenceCarrier) attempt(ctx context.Context, job *fsm.Job) error {
	cmd, err := ec.cfg.CarryEvidence(ctx, job)
	if err != nil {
		return err
	}
	ec.cfg.Machine.Read(func(state *fsm.State) {
		if state.Level() < 3 {
			cmd.Lost = nil
		}
	})
	o := ec.batch.propose(ctx, cmd)[0]
	return cmp.Or(o.err, o.result.Err)
}
