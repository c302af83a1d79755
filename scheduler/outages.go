package scheduler

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// classOutage is the class of a pre-flight that got no answer from a side that answered before.
const classOutage = "outage"

// outageRetry is how long after a pre-flight that found an endpoint out the next one is.
const outageRetry = 3 * time.Second

// outageWatcher is a Runner that knows which endpoints do not answer its node.
type outageWatcher interface{ Outages() []transfer.Outage }

// Outage is an endpoint of a job that answered before and does not now. The job's tasks wait for it.
type Outage struct {
	Side     string // source or destination; "" where that is not known
	Endpoint string // "" where only a pre-flight met it
	Since    time.Time
	Reason   string
	Nodes    []string // that get no answer
}

// engine is the Runner that the worker was given.
func (w *Worker) engine() Runner {
	if safe, ok := w.cfg.Runner.(safeRunner); ok {
		return safe.to
	}
	return w.cfg.Runner
}

// outages are what the node's endpoints are like, for a poll.
func (w *Worker) outages() []transfer.Outage {
	if r, ok := w.engine().(outageWatcher); ok {
		return r.Outages()
	}
	return nil
}

// waitsFor reports whether tasks of a job at this node wait for an endpoint.
func (s *session) waitsFor(job string) bool {
	return slices.ContainsFunc(s.outages, func(o transfer.Outage) bool {
		return slices.ContainsFunc(o.Sides, func(side transfer.OutageSide) bool { return side.Job == job })
	})
}

// unreachable marks the failure to open a job that is under way as one that time may help: its endpoints answered before. For
// who begins with a place that does not answer, that place is a mistake.
func unreachable(job *fsm.Job, key JobKey, err error) error {
	if err == nil || job.State != fsm.Running || job.Pass != key.Pass || !transfer.NoAnswer(err) {
		return err
	}
	return &passing{err}
}

// passing is an error of a side that answered before.
type passing struct{ error }

// Error says why there is no answer, in few words: everything else is known of a job that is under way.
func (e *passing) Error() string { return transfer.WhyNoAnswer(e.error) }

// Unwrap gives the cause.
func (e *passing) Unwrap() error { return e.error }

// As gives the error a class of its own, whatever its cause has.
func (e *passing) As(target any) bool {
	to, ok := target.(**store.Error)
	if ok {
		*to = &store.Error{Op: "open", Class: classOutage, Err: e.error}
	}
	return ok
}

// openHere opens a job on this node.
func (w *Worker) openHere(ctx context.Context, key JobKey, job *fsm.Job) (*openJob, error) {
	opened, err := w.openInPlace(ctx, key, job)
	return opened, unreachable(job, key, err)
}

// mayPass reports whether a pre-flight failed for want of an answer, so that a job under way waits.
func (p *Preflight) mayPass() bool { return !p.OK && p.Class == classOutage }

// heard is a pre-flight as it arrives. One that fails for want of an answer as the one before did began to fail with that.
func (s *session) heard(p Preflight, mono time.Duration, now time.Time) preflightAt {
	at := preflightAt{Preflight: p, at: mono, since: now}
	if before, known := s.preflights[p.Job]; known && p.mayPass() && before.mayPass() {
		at.since = before.since
	}
	return at
}

// outagesOf are the endpoints that a running job waits for, the longest first. The caller holds mu.
func (r *leadership) outagesOf(job *fsm.Job) (out []Outage) {
	if job.State != fsm.Running {
		return nil
	}
	add := func(o Outage) {
		i := slices.IndexFunc(out, func(p Outage) bool { return p.Side == o.Side && (p.Endpoint == o.Endpoint || o.Endpoint == "") })
		if i < 0 {
			out = append(out, o)
			return
		}
		if o.Since.Before(out[i].Since) {
			out[i].Since = o.Since
		}
		out[i].Nodes = append(out[i].Nodes, o.Nodes...)
	}
	key := keyOf(job, job.Pass)
	for _, s := range r.sessions {
		for _, o := range s.outages {
			for _, side := range o.Sides {
				if side.Job == job.ID {
					add(Outage{Side: side.Side, Endpoint: o.Endpoint, Since: o.Since, Reason: oneLine(o.Reason), Nodes: []string{s.node}})
				}
			}
		}
	}
	for _, s := range r.sessions {
		if p, known := s.preflights[key]; known && p.mayPass() {
			add(Outage{Side: p.Side, Since: p.since, Reason: p.Reason, Nodes: []string{s.node}})
		}
	}
	for i := range out {
		slices.Sort(out[i].Nodes)
		out[i].Nodes = slices.Compact(out[i].Nodes)
	}
	slices.SortFunc(out, func(a, b Outage) int { return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Side, b.Side)) })
	return out
}

// pause is how long after a pre-flight that failed the next one is.
func (p *preflightAt) pause() time.Duration {
	if p.mayPass() {
		return outageRetry
	}
	return preflightRetry
}

// wait notes that a job's endpoint does not answer the node. It gets no more tasks there than the one that finds out when it
// does again.
func (n *nodeView) wait(job string) {
	if n.waits == nil {
		n.waits = map[string]bool{}
	}
	n.waits[job] = true
	if n.copies[job] > 0 {
		n.ready = maps.Clone(n.ready) // it is the session's
		n.ready[job] = false
	}
}

// maxOutages bounds what a poll may say.
const maxOutages = 1024

var errOutages = errors.New("too many outages in one call")

func validOutages(all []transfer.Outage) error {
	for _, o := range all {
		if len(o.Sides) > maxSyncRunning || len(o.Endpoint)+len(o.Reason) > 8*reasonLimit {
			return errOutages
		}
	}
	if len(all) > maxOutages {
		return errOutages
	}
	return nil
}
