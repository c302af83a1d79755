package limit

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Work is measured in bytes. An object counts as its size plus ObjectWork.
const (
	ObjectWork = 32 << 10
	// InitialWindow is the work that a node may have in flight until it has finished some, and minWindow
	// what it may always have.
	InitialWindow, minWindow = 4 << 20, 1 << 20
	// Lookahead is how much work a node needs in hand to stay busy while it gets more.
	Lookahead = 2 * time.Second

	// horizonParts divides the job's remaining time into what a node may have in flight at once.
	horizonParts = 16
	// maxRefusal is how long an object that is too large for the node waits for another one.
	maxRefusal = 10 * time.Second
	// progressStep is the number of bytes after which a Claim updates its Window.
	progressStep = 32 << 10
)

// Pace is the leader's estimate of what remains of a job. The zero value does not restrict a node.
type Pace struct {
	Share int64 `json:"s,omitempty"` // the node's fair share of the remaining work
	// Horizon is the time that all nodes together need for the remaining work, or 0 until the leader
	// knows this node's speed.
	Horizon time.Duration `json:"h,omitempty"`
	// Largest is the size of the largest object that the node should start, because much faster nodes would
	// finish a larger one sooner. Zero means no limit.
	Largest int64 `json:"l,omitempty"`
}

// Window limits the work that one job has in flight on a node to what the node can finish soon. Work
// that has not started can still go to another node, so a slow node does not delay the end of the job.
// Until that end is near, the window is wider than the node's other limits.
type Window struct {
	mu             sync.Mutex
	pace           Pace
	left           int64 // the unfinished work of all claims
	streams        int   // the claims that are in flight
	parts, objects []*windowWaiter
	speed          speedometer
	typical        int64 // the mean size of the objects whose size was looked up
}

type windowWaiter struct {
	claim   *Claim
	granted chan struct{}
}

// NewWindow returns a window that does not restrict anything until SetPace is called.
func NewWindow() *Window { return &Window{typical: InitialWindow / 2} }

// SetPace applies the leader's latest estimate.
func (w *Window) SetPace(p Pace) {
	w.update(func() { w.pace = p })
}

// Speed returns the node's measured speed for the job.
func (w *Window) Speed() (s Speed) {
	w.update(func() {
		s = w.speed.report()
		s.Room = len(w.parts)+len(w.objects) == 0 && w.streams < w.speed.usefulStreams()
	})
	return s
}

// update calls change, and then admits the waiting work that fits. Parts go first, because an object
// that has not started is easier to move to another node.
func (w *Window) update(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.speed.advance(time.Now(), w.streams, w.left)
	change()
	for _, queue := range []*[]*windowWaiter{&w.parts, &w.objects} {
		for i := 0; i < len(*queue); {
			switch next := (*queue)[i]; {
			case w.fits(next.claim):
				next.claim.start()
				close(next.granted)
				*queue = slices.Delete(*queue, i, i+1)
			case w.refuses(next.claim):
				i++
			default:
				return
			}
		}
	}
}

// fits reports whether a claim may start. It must be able to finish by the end of the job, unless the node
// has nothing else to do. Beyond the work that keeps the node busy, another stream must also be likely to
// make the node faster.
func (w *Window) fits(c *Claim) bool {
	moved, finished := w.speed.rates()
	inTime := float64(w.pace.Share) + moved*Lookahead.Seconds()/2
	if w.pace.Horizon == 0 { // The share is only a guess.
		inTime = min(inTime, w.speed.peakRead*rateSpan.Seconds())
	}
	busy := max(Lookahead, w.pace.Horizon/horizonParts).Seconds() * min(moved, finished)
	if busy == 0 {
		busy = InitialWindow
	}
	switch after := float64(w.left + c.size); {
	case w.pace.Share == 0:
		return true
	case w.refuses(c):
		return false
	case w.left < minWindow, w.speed.isSilent(w.left), w.pace.Horizon == 0 && after <= InitialWindow:
		return true
	case after > inTime:
		return false
	}
	return float64(w.left) < busy || w.streams < w.speed.usefulStreams() && float64(w.left+c.size) <= inTime/2
}

// refuses reports whether an object should be left to a faster node. If the leader does not move it in
// time, it starts here after all.
func (w *Window) refuses(c *Claim) bool {
	if c.part || w.pace.Largest == 0 || c.size <= w.pace.Largest {
		return false
	}
	if c.deadline.IsZero() {
		c.deadline = w.speed.last.Add(maxRefusal)
	}
	return w.speed.last.Before(c.deadline)
}

// Backlog describes the unfinished work of a task.
type Backlog struct {
	// Queued is the work that has not started and can be handed off, or -1 if it is not known yet. It
	// consists of Units keys and parts.
	Queued int64 `json:"q,omitempty"`
	Units  int64 `json:"n,omitempty"`
	// Pinned is the work that moves only if the task is abandoned: the rest of the objects and parts in
	// flight, and of the objects that cannot be shared.
	Pinned  int64 `json:"p,omitempty"`
	Streams int   `json:"s,omitempty"` // the number of objects and parts in flight
	Done    int64 `json:"d,omitempty"` // the work that would have to be repeated if they were abandoned
	// InOrder is set if an object cannot be shared because its checksum must be computed in order.
	InOrder bool `json:"o,omitempty"`
	// Refused is set if the next object is larger than Pace.Largest.
	Refused bool `json:"r,omitempty"`
	// Fixed is set if the task must not be abandoned.
	Fixed bool `json:"f,omitempty"`
}

// HandOff is the leader's request to give some of a task's queued work to other nodes.
type HandOff struct {
	Work   int64 `json:"w"`
	Pieces int   `json:"n"`
}

// Account is one task's use of a Window. A nil Account admits everything and records nothing.
type Account struct {
	window    *Window
	abandoned context.Context // is canceled by Abandon
	abandon   context.CancelFunc

	// The following fields are guarded by Window.mu.
	open    bool
	reads   bool // the task only reads, and reads both copies of an object
	backlog Backlog
	divided []*Claim
	handOff HandOff
}

// PacedLease is the Lease of a task that shares its job with other nodes.
type PacedLease interface {
	Lease
	// Account returns the task's account, or nil if it has none.
	Account() *Account
}

// AccountOf returns the account of a lease, or nil if it has none.
func AccountOf(lease Lease) *Account {
	if l, ok := lease.(PacedLease); ok {
		return l.Account()
	}
	return nil
}

// NewAccount returns the account for a task.
func (w *Window) NewAccount() *Account {
	a := &Account{window: w}
	a.abandoned, a.abandon = context.WithCancel(context.Background())
	return a
}

func (a *Account) update(change func()) {
	if a != nil {
		a.window.update(change)
	}
}

// Open begins the task's reports. reads is true if the task compares objects instead of copying them. For
// fixed, see Backlog.
func (a *Account) Open(reads, fixed bool) {
	a.update(func() { a.open, a.reads, a.backlog.Fixed, a.backlog.Queued = true, reads, fixed, -1 })
}

// SetQueued records the number of keys that the task has not started, and their work.
func (a *Account) SetQueued(keys, work int64) {
	a.update(func() { a.backlog.Units, a.backlog.Queued = keys, work })
}

// Backlog returns the task's unfinished work, or nil if Open has not been called.
func (a *Account) Backlog() *Backlog {
	var b Backlog
	var open bool
	var rests []func() Backlog
	a.update(func() {
		b, open = a.backlog, a.open
		b.Refused = slices.ContainsFunc(a.window.objects, func(x *windowWaiter) bool { return x.claim.account == a && a.window.refuses(x.claim) })
		for _, c := range a.divided {
			rests = append(rests, c.rest)
		}
	})
	if !open {
		return nil
	}
	for _, rest := range rests {
		r := rest()
		b.Queued, b.Units, b.Pinned, b.InOrder = max(b.Queued, 0)+r.Queued, b.Units+r.Units, b.Pinned+r.Pinned, b.InOrder || r.InOrder
	}
	return &b
}

// Paced reports whether the leader currently restricts the job on this node.
func (a *Account) Paced() (paced bool) {
	a.update(func() { paced = a.window.pace.Share > 0 })
	return paced
}

// TypicalSize returns the size to assume for an object whose size is unknown.
func (a *Account) TypicalSize() (size int64) {
	a.update(func() { size = a.window.typical })
	return size
}

// RequestHandOff stores the details of the split request that follows.
func (a *Account) RequestHandOff(h HandOff) { a.update(func() { a.handOff = h }) }

// TakeHandOff returns and clears the details of a split request. They are zero if it has none.
func (a *Account) TakeHandOff() (h HandOff) {
	a.update(func() { h, a.handOff = a.handOff, HandOff{} })
	return h
}

// Abandon makes the task's reads fail from now on, so that another node can take over its objects. An
// object that has been read completely is still written. Any other one never reaches its last byte, and
// so never appears at the destination.
func (a *Account) Abandon() {
	a.update(func() {
		if !a.backlog.Fixed {
			a.abandon()
		}
	})
}

// Claim is the place of one object or part in a Window. The methods of a nil Claim do nothing.
type Claim struct {
	account    *Account
	part       bool
	read, sent atomic.Int64

	// The following fields are guarded by Window.mu.
	size            int64
	started         bool
	deadline        time.Time // see Window.refuses
	began           time.Time
	counted         int64 // the bytes read that the window knows of
	moved, finished int64 // the progress that the window knows of; see progress
	partSize        int64
	rest            func() Backlog // nil unless the claim has been divided
}

// NewClaim returns a claim for an object of the given size. It has not started yet.
func (a *Account) NewClaim(size int64) *Claim {
	if a == nil {
		return nil
	}
	return &Claim{account: a, size: size}
}

// TryStart starts the claim if it fits into the window now.
func (c *Claim) TryStart() (started bool) {
	if c == nil {
		return true
	}
	w := c.account.window
	w.update(func() {
		if !c.started && len(w.parts) == 0 && (c.part || len(w.objects) == 0) && w.fits(c) {
			c.start()
		}
		started = c.started
	})
	return started
}

// Start waits until the claim fits into the window. The caller must call End even after an error.
func (c *Claim) Start(ctx context.Context) error {
	if c.TryStart() {
		return nil
	}
	w, waiter := c.account.window, &windowWaiter{c, make(chan struct{})}
	queue := &w.objects
	if c.part {
		queue = &w.parts
	}
	w.update(func() { *queue = append(*queue, waiter) })
	tick := time.NewTicker(sampleTime)
	defer tick.Stop()
	for {
		select {
		case <-waiter.granted:
			return nil
		case <-tick.C:
			w.update(func() {})
		case <-ctx.Done():
			w.update(func() { *queue = slices.DeleteFunc(*queue, func(x *windowWaiter) bool { return x == waiter }) })
			return context.Cause(ctx)
		}
	}
}

// start and stop add the claim to the totals of its window and its account, and remove it again.
func (c *Claim) start() {
	speed := &c.account.window.speed
	c.started, c.began, speed.silence = true, speed.last, 0
	c.count(1)
}

func (c *Claim) stop() {
	if c.started {
		c.started = false
		c.count(-1)
	}
}

func (c *Claim) count(sign int64) {
	w, b, left := c.account.window, &c.account.backlog, sign*(c.size+ObjectWork-c.moved)
	w.left, w.streams = w.left+left, w.streams+int(sign)
	b.Pinned, b.Streams, b.Done = b.Pinned+left, b.Streams+int(sign), b.Done+sign*min(c.counted, c.size)
}

// Resize corrects the size of an object that had to be looked up.
func (c *Claim) Resize(size int64) {
	if c == nil {
		return
	}
	c.account.update(func() {
		w := c.account.window
		c.count(-1)
		c.size, w.typical = size, w.typical+(size-w.typical)/4
		c.count(1)
	})
}

// Abandoned reports whether Account.Abandon has taken effect.
func (c *Claim) Abandoned() bool { return c != nil && c.account.abandoned.Err() != nil }

// UntilAbandoned calls send, and interrupts it with ErrStopped when the account is abandoned. That is safe
// only for a part, which is invisible until its upload is completed.
func (c *Claim) UntilAbandoned(ctx context.Context, send func(context.Context) error) error {
	if c == nil {
		return send(ctx)
	}
	sending, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.account.abandoned, cancel)()
	err := send(sending)
	if err != nil && ctx.Err() == nil && sending.Err() != nil {
		return ErrStopped
	}
	return err
}

// IsSlow reports whether the job is paced, and the node is not known to read the claim's bytes within half
// a second.
func (c *Claim) IsSlow() (slow bool) {
	if c != nil {
		w := c.account.window
		w.update(func() {
			moved, _ := w.speed.rates()
			rate := max(moved, w.speed.peakRead)
			slow = w.pace.Share > 0 && rate/2 < float64(c.size)
		})
	}
	return slow
}

// Transferred records that n bytes of content were read or sent.
func (c *Claim) Transferred(n int, sent bool) {
	if c == nil {
		return
	}
	counter := &c.read
	if sent {
		counter = &c.sent
	}
	if total := counter.Add(int64(n)); total/progressStep != (total-int64(n))/progressStep {
		c.account.update(c.progress)
	}
}

// progress updates the totals from the bytes transferred. Reading and sending are each half of the work,
// so the next object is read while this one is sent. Only sent bytes are finished, or a fast source would
// hide a slow destination.
func (c *Claim) progress() {
	if !c.started {
		return
	}
	finished := min(c.sent.Load(), c.size)
	moved := (min(c.read.Load(), c.size) + finished) / 2
	if c.account.reads {
		moved = min(c.read.Load()/2, c.size)
		finished = moved
	}
	speed, read := &c.account.window.speed, c.read.Load()
	speed.add(moved-c.moved, finished-c.finished)
	speed.read += read - c.counted
	c.count(-1)
	c.moved, c.finished, c.counted = moved, finished, read
	c.count(1)
}

// Divide replaces the claim of an object with one claim for each of its parts; see Part. The function
// rest describes the parts that have not started.
func (c *Claim) Divide(partSize int64, rest func() Backlog) {
	if c == nil {
		return
	}
	c.account.update(func() {
		c.stop()
		if c.rest == nil {
			c.account.divided = append(c.account.divided, c)
		}
		c.partSize, c.rest = partSize, rest
	})
}

// Part returns a new claim for one part, or nil unless the claim has been divided.
func (c *Claim) Part() (part *Claim) {
	if c == nil {
		return nil
	}
	c.account.update(func() {
		if c.rest != nil {
			part = &Claim{account: c.account, part: true, size: c.partSize}
		}
	})
	return part
}

// End removes the claim from the window. If settled is true, the work that transferred nothing counts as
// finished too, such as that of an object which turned out to be equal.
func (c *Claim) End(settled bool) {
	if c == nil {
		return
	}
	a := c.account
	a.update(func() {
		c.progress()
		if speed := &a.window.speed; c.started && c.finished == c.size && c.began.After(speed.crowded) {
			speed.timeStream(c.size, speed.last.Sub(c.began))
		}
		if settled && c.started {
			a.window.speed.add(c.size+ObjectWork-c.moved, c.size+ObjectWork-c.finished)
		}
		c.stop()
		a.divided = slices.DeleteFunc(a.divided, func(d *Claim) bool { return d == c })
	})
}
