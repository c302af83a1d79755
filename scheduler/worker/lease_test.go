package worker

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// slowLeader gives every call the same result, after a second of its clock.
type slowLeader struct {
	clock *manualClock
	resp  protocol.SyncResponse
	err   error
}

func (l slowLeader) Sync(context.Context, protocol.SyncRequest) (protocol.SyncResponse, error) {
	l.clock.now += time.Second
	return l.resp, l.err
}

func TestWhichResponsesRenewTheLease(t *testing.T) {
	for name, c := range map[string]struct {
		term           uint64
		results        int
		err            error
		renews, aborts bool
	}{
		"the same term":      {term: 2, renews: true},
		"a later term":       {term: 3, renews: true},
		"a deposed leader":   {term: 1},
		"unexpected results": {term: 2, results: 1},
		"an error":           {term: 2, err: protocol.ErrNotLeader},
		"a newer process":    {term: 2, err: protocol.ErrSuperseded, aborts: true},
	} {
		clock, aborted := &manualClock{}, false
		resp := protocol.SyncResponse{Term: c.term, Results: make([]protocol.CommandResult, c.results)}
		w := &Worker{cfg: Config{Clock: clock, Leader: slowLeader{clock, resp, c.err}}, stopCtx: t.Context()}
		w.abort = func(error) { aborted = true }
		w.term.Store(2)
		_, err := w.sync(t.Context(), protocol.SyncRequest{})
		if (err == nil) != c.renews || aborted != c.aborts {
			t.Errorf("%s: sync() = %v, aborted: %v; want success: %v, aborted: %v", name, err, aborted, c.renews, c.aborts)
		}
		for sinceSent, want := range map[time.Duration]bool{protocol.WorkerTTL - 1: c.renews, protocol.WorkerTTL: false} {
			clock.now = sinceSent
			if err := (&leasedTask{w: w}).Check(); (err == nil) != want {
				t.Errorf("%s: Check() = %v, %v after the call was sent; want a valid lease: %v", name, err, sinceSent, want)
			}
		}
	}
}

func TestTaskStaysFencedAfterItsLeaseExpires(t *testing.T) {
	for name, c := range map[string]struct {
		left, later       time.Duration
		fenced, abandoned bool
	}{
		"a valid lease": {1, abandonAfter, false, false},
		"just expired":  {0, abandonAfter - 1, true, false},
		"stuck":         {0, abandonAfter, true, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			clock, canceled := &manualClock{now: time.Minute}, false
			w := &Worker{cfg: Config{Clock: clock}, stopCtx: t.Context()}
			task := &leasedTask{w: w, cancel: func(error) { canceled = true }}
			w.tasks = map[fsm.TaskEpoch]*leasedTask{{}: task}
			w.deadline.Store(int64(clock.now + c.left))
			ctx, cancel := context.WithTimeout(t.Context(), 2*fenceTick)
			defer cancel()
			w.watchLease(ctx)

			w.deadline.Store(int64(time.Hour))
			clock.now += c.later
			if err := task.Check(); (err != nil) != c.fenced || canceled != c.fenced || task.isAbandoned() != c.abandoned {
				t.Errorf("%s: Check() = %v, canceled: %v, abandoned: %v; want %+v", name, err, canceled, task.isAbandoned(), c)
			}
		})
	}
}
