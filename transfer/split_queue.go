package transfer

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
)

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
	q.account.SetQueued(keys, work)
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
