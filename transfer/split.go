package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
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
	reported  time.Time // when reportPieces last reported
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
	return temporary && t.task.Takeover && t.task.Kind != Scan // A scan writes none.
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

// A scan of files reports the pieces that it could be divided into, up to maxCountedPieces, as that many
// times requestsPerPiece. The leader splits a listing that has at least twice as many requests left.
const maxCountedPieces, requestsPerPiece = 1024, minSplitPages

// reportLeft reports to the lease an estimate of the listing requests that remain.
func (s *splitter) reportLeft(j *listing.Joiner) {
	l, ok := s.t.lease.(LeftLease)
	if !ok || s.requests == nil {
		return
	}
	if s.t.job.dividesWalk() {
		s.reportPieces(l, j.Src)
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

// reportPieces is reportLeft for a scan of files. It does not ask the lister for each page, because that
// waits for the page that is being read.
func (s *splitter) reportPieces(l LeftLease, source *listing.Pager) {
	engine := s.t.engine
	if engine.Now().Sub(s.reported) < stretchTime {
		return
	}
	pieces := 1 + len(s.t.divideWalk(source, maxCountedPieces))
	l.Left(int64(pieces * requestsPerPiece))
	s.reported = engine.Now()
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

// newScanSplitter returns the splitter of a scan that reads its keys from j.
func (t *taskRun) newScanSplitter(j *listing.Joiner) *splitter {
	if !t.job.dividesWalk() {
		return t.newRangeSplitter(j)
	}
	s := t.newSplitter(true)
	s.ready = func() bool { return j.Passed != "" }
	s.parts = func(ctx context.Context, h limit.HandOff) (limit.HandOff, error) {
		for _, key := range slices.Backward(t.divideWalk(j.Src, h.Pieces)) {
			if key <= j.Passed { // The destination's keys have taken the scan further.
				break
			}
			made, err := t.endRange(ctx, j, key)
			if err != nil {
				return h, err
			}
			if made {
				t.engine.Log.Debug("split a scan of files", "job", t.job.ID, "task", t.task.ID, "after", key)
				h.Pieces--
			}
		}
		return h, nil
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

// keyQueue holds the keys that a copy task has not started. It reports their work to the leader, and hands
// them off when asked. Only the task's own goroutine uses it.
type keyQueue struct {
	t       *taskRun
	account *limit.Account // may be nil
	unread  unreadKeys
	// waiting is the key before the unread ones, while it waits for room to start. A hand-off that
	// includes it sets it to nil.
	waiting  *item
	idle     func() bool // reports whether the task has nothing in flight
	reported time.Time
	parking  *parking // holds further keys that have not started; nil unless the keys are URLs
}

// unreadKeys is the rest of a range or a list.
type unreadKeys interface {
	// count returns the number of keys that are known, and whether there are no others.
	count() (n int, all bool)
	// size returns the size of key i in bytes, or -1 if it is unknown.
	size(i int) int64
	// readAhead makes more keys known if there are only a few.
	readAhead(context.Context) error
	// cut hands off the keys from index i on, and reports whether it did. The index -1 stands for the key
	// that was read last.
	cut(ctx context.Context, i int) (bool, error)
}

// A long queue is reported at most once per queueReportTime, because that adds up all of its keys.
const shortQueue, queueReportTime = 100, 100 * time.Millisecond

func (t *taskRun) newKeyQueue(unread unreadKeys) *keyQueue {
	return &keyQueue{t: t, account: limit.AccountOf(t.lease), unread: unread}
}

// sizes returns the bytes that would pass through this node for each key, starting with the waiting one.
func (q *keyQueue) sizes() []int64 {
	n, _ := q.unread.count()
	sizes, typical := make([]int64, 0, n+1), q.account.TypicalSize()
	if q.waiting != nil {
		sizes = append(sizes, q.waiting.knownSize())
	}
	for i := range n {
		sizes = append(sizes, q.unread.size(i))
	}
	direct := q.t.traits.NoContent
	for i, size := range sizes {
		if direct {
			sizes[i] = 0
		} else if size < 0 {
			sizes[i] = typical
		}
	}
	return sizes
}

func workOf(sizes ...int64) (work int64) {
	for _, size := range sizes {
		work += size + limit.ObjectWork
	}
	return work
}

// report passes the queued work to the task's account. It may skip a long queue unless force is set. The
// receiver may be nil.
func (q *keyQueue) report(force bool) {
	if q == nil || q.account == nil {
		return
	}
	n, all := q.unread.count()
	if !force && n > shortQueue && time.Since(q.reported) < queueReportTime {
		return
	}
	sizes := q.sizes()
	keys, work := int64(len(sizes)), workOf(sizes...)
	if !all { // Assume that as many follow again.
		keys, work = 2*keys, 2*work
	}
	parkedKeys, parkedWork := q.parking.work(q.account)
	q.account.SetQueued(keys+parkedKeys, work+parkedWork)
	q.reported = time.Now()
}

// handOff divides the requested work at the end of the queue into pieces of about equal size, and hands
// them off. It returns what is left of the request. All keys must be known.
func (q *keyQueue) handOff(ctx context.Context, h limit.HandOff) (rest limit.HandOff, err error) {
	defer q.report(true)
	sizes := q.sizes()
	unread, _ := q.unread.count()
	waiting, total := len(sizes)-unread, workOf(sizes...)
	pieces, piece, lowest := h.Pieces, h.Work/int64(h.Pieces), 0
	if h.Work == 0 { // Keep an equal piece, which includes the next key.
		pieces, lowest = q.t.piecesWorth(pieces, sizes[waiting:]), waiting+1
		piece = workOf(sizes[waiting:]...) / int64(pieces+1)
	}
	at, given := len(sizes), int64(0)
	for made := int64(1); made <= int64(pieces) && at > lowest; made++ {
		at--
		given += workOf(sizes[at])
		for ; at > lowest && given+workOf(sizes[at-1])/2 < made*piece; at-- {
			given += workOf(sizes[at-1])
		}
		holds, err := q.unread.cut(ctx, at-waiting)
		switch {
		case err != nil:
			return h, err
		case !holds && at < waiting && q.idle():
			return h, ErrStopped // Nothing would be left of the task, so it moves as a whole.
		case !holds:
			return h, nil
		case at < waiting:
			q.waiting = nil
		}
		h.Pieces--
	}
	h.Work = max(0, h.Work-total)
	return h, nil
}

// objectCost is the fixed cost of an object's one or two requests, expressed in bytes.
const objectCost = 256 << 10

// piecesWorth returns how many pieces, up to n, are worth handing off from keys of the given sizes.
func (t *taskRun) piecesWorth(n int, sizes []int64) int {
	most := int64(math.MaxInt64)
	if worth := t.engine.Tuning.SplitWorth; worth > 0 {
		most = (workOf(sizes...) + (objectCost-limit.ObjectWork)*int64(len(sizes))) / worth
	}
	return int(max(0, min(int64(n), most-1, int64(len(sizes)-1))))
}

// rangeKeys implements unreadKeys for a range task.
type rangeKeys struct {
	t        *taskRun
	j        *listing.Joiner
	previous string // the key before j.Passed; "" if there is none
}

func (r *rangeKeys) count() (n int, all bool) { return len(r.j.Src.Page), r.j.Src.Ended }

func (r *rangeKeys) size(i int) int64 { return r.j.Src.Page[i].Size }

func (r *rangeKeys) readAhead(ctx context.Context) error {
	for !r.j.Src.Ended && len(r.j.Src.Page) < stretchKeys/2 {
		if err := r.j.Src.ReadAhead(ctx); err != nil {
			return fmt.Errorf("source: %w", err)
		}
	}
	return nil
}

func (r *rangeKeys) cut(ctx context.Context, i int) (bool, error) {
	behind := r.j.Passed
	switch {
	case i > 0:
		behind = r.j.Src.Page[i-1].Key
	case i < 0:
		behind = r.previous
	}
	if behind == "" {
		return false, nil
	}
	return r.t.endRange(ctx, r.j, behind)
}

// newCopySplitter returns the splitter of a range task. It searches for split points only if the rest of
// the range has not been listed yet.
func (r *rangeKeys) newCopySplitter() *splitter {
	s := r.t.newRangeSplitter(r.j)
	s.queue = r.t.newKeyQueue(r)
	search := s.parts
	s.parts = func(ctx context.Context, h limit.HandOff) (limit.HandOff, error) {
		if _, all := r.count(); !all {
			return search(ctx, h)
		}
		return s.queue.handOff(ctx, h)
	}
	return s
}

// listKeys implements unreadKeys for a list task.
type listKeys struct {
	t     *taskRun
	lines *taskLines
}

func (l listKeys) count() (n int, all bool) { return len(l.lines.sizes), true }

func (l listKeys) size(i int) int64 {
	if size := l.lines.sizes[i]; size > 0 || !l.lines.named {
		return size
	}
	return -1
}

func (listKeys) readAhead(context.Context) error { return nil }

func (l listKeys) cut(ctx context.Context, i int) (bool, error) {
	at := l.lines.next + int64(i)
	if at <= l.t.task.Line {
		return false, nil
	}
	holds, err := l.t.commitSplit(ctx, "", at)
	if holds {
		keep := max(i, 0)
		l.t.countRetryBacklog(-1, l.lines.sizes[keep:]...)
		l.lines.sizes, l.t.task.EndLine = l.lines.sizes[:keep], at
	}
	return holds, err
}

// newListSplitter returns the splitter of a list task.
func (t *taskRun) newListSplitter(lines *taskLines) *splitter {
	// An inherited upload stays with this task, so a task that has one must keep all its lines.
	s := t.newSplitter(len(t.task.Uploads) == 0)
	s.queue = t.newKeyQueue(listKeys{t, lines})
	s.ready, s.parts = func() bool { return true }, s.queue.handOff
	return s
}

// sharedUploads is the objectcopy.Sharer of a task. It tracks the uploads whose parts can be given to
// other nodes.
type sharedUploads struct {
	uploadstate.Sharer // nil if the task's committer cannot share
	now                func() time.Time
	offered            chan struct{} // signals that an upload was added; has capacity 1

	mu          sync.Mutex
	open        []*objectcopy.HandOut
	lastRequest time.Time // the time of the latest split request that found nothing to share
}

// splitRequestTTL is how long an unsatisfied split request is remembered, in case an upload is
// about to start.
const splitRequestTTL = 10 * time.Second

func (t *taskRun) newUploads() *sharedUploads {
	u := &sharedUploads{now: t.engine.Now, offered: make(chan struct{}, 1)}
	u.Sharer, _ = t.committer.(uploadstate.Sharer)
	return u
}

// forCopies returns the Sharer that the task's copies should use, or nil.
func (u *sharedUploads) forCopies() objectcopy.Sharer {
	if u.Sharer == nil {
		return nil
	}
	return u
}

// Offer implements objectcopy.Sharer.
func (u *sharedUploads) Offer(handOut objectcopy.HandOut) (withdraw func()) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.open = append(u.open, &handOut)
	select {
	case u.offered <- struct{}{}:
	default:
	}
	return func() {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.open = slices.DeleteFunc(u.open, func(other *objectcopy.HandOut) bool { return other == &handOut })
	}
}

// handOut gives parts of the open uploads to other nodes.
func (u *sharedUploads) handOut(ctx context.Context, h limit.HandOff) (err error) {
	u.mu.Lock()
	open := slices.Clone(u.open)
	u.mu.Unlock()
	for _, handOut := range open {
		if h, err = (*handOut)(ctx, h); h.Pieces == 0 || err != nil {
			return err
		}
	}
	if h.Work > 0 {
		return nil // The leader sees from the task's backlog when there is more.
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.lastRequest = u.now()
	return nil
}

// takeRequest reports whether there is a recent unsatisfied split request, and clears it.
func (u *sharedUploads) takeRequest() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	asked := u.lastRequest
	u.lastRequest = time.Time{}
	return !asked.IsZero() && u.now().Sub(asked) < splitRequestTTL
}
