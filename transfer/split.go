package transfer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/keyspace"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// splitter hands off the upper portions of a running task to other tasks when the lease requests
// it. The task's own goroutine handles the splitter's channels between keys, so no key is
// dispatched while the task's end is being moved. Only the search for split points runs
// concurrently.
type splitter struct {
	t        *taskRun
	requests <-chan struct{} // nil if the task cannot be split
	found    chan splitPoints

	// The function parts hands off what it can and returns the rest of the request, or starts a search
	// for split points. The function cut hands off everything after the given key. An error from either
	// ends the task.
	parts func(ctx context.Context, h limit.HandOff) (rest limit.HandOff, err error)
	cut   func(ctx context.Context, behind string) (made bool, err error)
	ready func() bool // reports whether enough has been listed to choose split points
	// fallback hands off other work, such as parts of an upload, if there are too few split points.
	fallback func(ctx context.Context, h limit.HandOff) error
	queue    *keyQueue // the keys that a copy task has not started; nil for a scan

	searching bool
	unsampled bool // the latest search could not model the key distribution
	wanted    int  // portions requested during a search, or before the task was ready
	top       string
	searches  sync.WaitGroup
}

// splitPoints is the result of a search: the keys after which to split, in ascending order.
type splitPoints struct {
	keys      []string
	want      int
	top       string // an upper bound on all keys; "" if unknown
	unsampled bool   // enough keys remain, but their distribution could not be modeled
}

// newSplitter returns a splitter for the task. The splitter does nothing if the argument is false
// or the lease does not request splits.
func (t *taskRun) newSplitter(able bool) *splitter {
	s := &splitter{t: t, found: make(chan splitPoints, 1), fallback: func(context.Context, limit.HandOff) error { return nil }}
	if asks, ok := t.lease.(SplitLease); ok && able && !t.inheritsTempFiles() {
		s.requests = asks.SplitRequests()
	}
	return s
}

// inheritsTempFiles reports whether a previous owner may have left temporary files named after this
// task's ID. Such a task must not be split, because the new task would look for them under its own
// ID.
func (t *taskRun) inheritsTempFiles() bool {
	_, temporary := t.job.Destination.(store.TempCleaner)
	return temporary && t.task.Takeover
}

// serve handles a pending split request or search result, if there is one. It does not wait for
// either.
func (s *splitter) serve(ctx context.Context) error {
	select {
	case <-s.requests:
		return s.handleRequest(ctx)
	case p := <-s.found:
		return s.take(ctx, p)
	default:
		return s.resume(ctx)
	}
}

// resume handles the split requests that were deferred.
func (s *splitter) resume(ctx context.Context) error {
	if s.wanted == 0 || s.searching || !s.ready() {
		return nil
	}
	h := s.takeRequest()
	rest, err := s.parts(ctx, h)
	if err != nil || s.searching {
		return err
	}
	if rest.Pieces == h.Pieces || rest.Pieces > 0 && rest.Work > 0 {
		err = s.fallback(ctx, rest)
	}
	if rest.Pieces > 0 || h.Work > 0 {
		s.reportDeclined()
	}
	return err
}

// takeRequest returns the open request. Its Work is 0 unless the leader has said how much it wants.
func (s *splitter) takeRequest() limit.HandOff {
	h := cmp.Or(limit.AccountOf(s.t.lease).TakeHandOff(), limit.HandOff{Pieces: max(s.wanted, 1)})
	s.wanted = 0
	return h
}

// handleRequest handles one split request and any others that are already queued.
func (s *splitter) handleRequest(ctx context.Context) error {
	for s.wanted++; ; s.wanted++ {
		select {
		case <-s.requests:
		default:
			return s.resume(ctx)
		}
	}
}

// reportDeclined notifies the lease that its outstanding requests will produce no more splits.
func (s *splitter) reportDeclined() {
	if l, ok := s.t.lease.(LeftLease); ok {
		l.Declined()
	}
}

// take splits the task at the points found by a search. It starts with the highest, because each
// split removes everything above it from the task.
func (s *splitter) take(ctx context.Context, p splitPoints) error {
	s.searching = false
	if p.top != "" {
		s.top = p.top
	}
	made := 0
	for _, key := range slices.Backward(p.keys) {
		ok, err := s.cut(ctx, key)
		if err != nil {
			return err
		}
		if ok {
			made++
		}
	}
	s.queue.report(true)
	if p.unsampled && !s.unsampled {
		s.wanted += p.want // try once more with a later page
	}
	s.unsampled = p.unsampled && !s.unsampled
	if made == 0 && !s.unsampled {
		if err := s.fallback(ctx, limit.HandOff{Pieces: 1}); err != nil {
			return err
		}
	}
	if made < p.want && s.wanted == 0 {
		s.reportDeclined()
	}
	return s.resume(ctx)
}

// minSplitPages is the smallest number of listing pages that justifies a new scan task. Each split
// costs an extra request for the page at its end, and several to find its start.
const minSplitPages = 4

// search starts a background search for keys that divide the rest of the listing into n+1 portions.
func (s *splitter) search(ctx context.Context, j *listing.Joiner, n int) {
	side := j.DenserSide()
	sample, last, stop := s.sampler(j, side), j.Passed, s.t.task.To
	// Copy the field, because resuming a parked listing replaces its Source.
	source := side.Source
	again := s.unsampled
	s.searching = true
	s.searches.Go(func() {
		p := splitPoints{want: n}
		defer func() { s.found <- p }()
		var err error
		defer s.t.logPanic(&err)
		defer store.Recover(&err) // after a panic, the task continues without splitting
		if sample != nil {
			p.keys, p.top = sample.Find(ctx, n), sample.Top
		}
		p.unsampled = len(p.keys) == 0 && sample != nil && !sample.TooSmall
		if sample == nil || p.unsampled && again {
			if key := keyspace.Bisect(ctx, listing.KeysAbove(source, stop), last, stop); key != "" {
				p.keys = []string{key}
			}
		}
	})
}

// sampler returns a sampler for one of the joiner's listings, or nil if its keys cannot be sampled.
func (s *splitter) sampler(j *listing.Joiner, side *listing.Pager) *keyspace.Sampler {
	least := 1.0
	if s.t.task.Kind == Scan {
		least = minSplitPages * float64(side.MaxPage)
	}
	sample := keyspace.NewSampler(listing.KeysAbove(side.Source, s.t.task.To), side.Recent, side.MaxPage, j.Passed, s.t.task.To, least)
	if sample != nil {
		sample.Top = s.top
	}
	return sample
}

// reportLeft reports to the lease an estimate of the listing requests that remain.
func (s *splitter) reportLeft(j *listing.Joiner) {
	l, ok := s.t.lease.(LeftLease)
	if !ok || s.requests == nil {
		return
	}
	most := 0.0
	for _, side := range []*listing.Pager{j.Src, j.Dst} {
		if side == nil || side.Ended {
			continue
		}
		if sample := s.sampler(j, side); sample != nil {
			most = max(most, sample.Estimate()/float64(side.MaxPage))
		}
	}
	l.Left(max(1, int64(most)))
}

// close waits for any running search. The caller should cancel the search's context first.
func (s *splitter) close() { s.searches.Wait() }

// commitSplit commits a split and reports whether it took effect. An unknown outcome counts as
// success, because other tasks may already be working beyond the split point. No key is dispatched
// during the call.
func (t *taskRun) commitSplit(ctx context.Context, at string, atLine int64) (bool, error) {
	err := t.committer.Split(ctx, at, atLine)
	switch {
	case errors.Is(err, ErrFenced):
		return false, err
	case errors.Is(err, ErrSplitRefused):
		return false, nil
	}
	return true, nil
}

// newRangeSplitter returns a splitter for a task that reads its keys from j. Keys that j has
// already returned are never handed off.
func (t *taskRun) newRangeSplitter(j *listing.Joiner) *splitter {
	s := t.newSplitter(t.job.RangeCuts())
	s.ready = func() bool { return j.Passed != "" }
	s.parts = func(ctx context.Context, h limit.HandOff) (limit.HandOff, error) {
		s.search(ctx, j, h.Pieces)
		return h, nil
	}
	s.cut = func(ctx context.Context, behind string) (bool, error) {
		if behind <= j.Passed {
			return false, nil // the task has already passed this point
		}
		return t.endRange(ctx, j, behind)
	}
	return s
}

// endRange hands off everything after the given key, and reports whether it did.
func (t *taskRun) endRange(ctx context.Context, j *listing.Joiner, behind string) (bool, error) {
	at := store.Next(behind)
	if t.task.To != "" && at >= t.task.To {
		return false, nil
	}
	holds, err := t.commitSplit(ctx, at, 0)
	if holds {
		j.SetEnd(at)
		t.task.To = at
	}
	return holds, err
}
