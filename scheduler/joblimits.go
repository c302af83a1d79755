package scheduler

import (
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

// jobLimits hold the tasks of a worker to its shares of limits. A share ends with the last task that it is for: the next one waits until
// the leader tells a new one, which it does in the answer that brings the task.
type jobLimits struct {
	mu   sync.Mutex
	held map[capID]*heldLimit
}

type heldLimit struct {
	limiter *transfer.Limiter
	users   int // tasks
}

// taskLimits are what one task is held to.
type taskLimits struct {
	bytes    *transfer.Limiter
	requests *transfer.Limiter            // wherever they go
	to       map[string]*transfer.Limiter // requests to an endpoint
	ids      []capID
	whose    map[*transfer.Limiter]string // origins
}

// acquire returns what holds a task of a job to its shares, those told with the task among them; release gives it back.
func (l *jobLimits) acquire(job *fsm.Job, endpoints []string, told []Share) *taskLimits {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := &taskLimits{to: map[string]*transfer.Limiter{}, whose: map[*transfer.Limiter]string{}}
	bytes, requests := ceilingsOf(endpoints)
	aboveBytes, aboveRequests := l.ceilings(t, bytes, told), l.ceilings(t, requests, told)
	for _, e := range endpoints {
		t.to[e] = l.ceilings(t, []capID{ceilingID(fsm.Ceiling{Requests: true, Endpoint: e})}, told)[0]
	}
	for _, limit := range limitsOf(job) {
		above := aboveBytes
		if limit.of == ofRequests {
			above = aboveRequests
		}
		rate := int64(transfer.NoLimit)
		if len(limit.table) > 0 {
			rate = 0
		}
		own := l.hold(t, capID{capKey(job), limit.of}, rate, above...)
		if limit.of == ofRequests {
			t.requests = own
		} else {
			t.bytes = own
		}
	}
	return t
}

// ceilings are limits that tasks of other jobs may share. The leader tells those that there are with the first task that they hold for.
func (l *jobLimits) ceilings(t *taskLimits, ids []capID, told []Share) (limiters []*transfer.Limiter) {
	for _, id := range ids {
		rate := int64(transfer.NoLimit)
		for i := range told {
			if told[i].id() == id {
				rate = told[i].Rate
			}
		}
		limiters = append(limiters, l.hold(t, id, rate))
	}
	return limiters
}

// hold has a task use a limit, which begins with a rate.
func (l *jobLimits) hold(t *taskLimits, id capID, rate int64, above ...*transfer.Limiter) *transfer.Limiter {
	h := l.held[id]
	if h == nil {
		h = &heldLimit{limiter: transfer.NewLimiter(rate, above...)}
		l.held[id] = h
	}
	h.users++
	t.ids = append(t.ids, id)
	t.whose[h.limiter] = id.whose()
	return h.limiter
}

func (l *jobLimits) release(t *taskLimits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range t.ids {
		if h := l.held[id]; h != nil {
			if h.users--; h.users == 0 {
				delete(l.held, id)
			}
		}
	}
}

// set takes over what the leader tells.
func (l *jobLimits) set(shares []Share) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range shares {
		if h := l.held[shares[i].id()]; h != nil {
			h.limiter.Set(shares[i].Rate)
		}
	}
}

// uses is what a poll says of the shares; of those of bytes of jobs alone where the leader may know no others.
func (l *jobLimits) uses(all bool) (uses []ShareUse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, h := range l.held {
		if all || id.Of == "" {
			uses = append(uses, ShareUse{Share{id.Job, id.Of, h.limiter.Rate()}, h.limiter.Used()})
		}
	}
	return uses
}
