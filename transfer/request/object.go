package request

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// scopePoll is how often an operation that waits for its scope asks for a turn.
	scopePoll = 250 * time.Millisecond
	// minAside is the number of objects that a job may set aside however few slots the node has.
	// Each has a goroutine, and possibly a connection.
	minAside = 256
	// A write shows no progress while the store finishes it. It therefore counts as hanging only
	// after the task's writes could have been stored at slowRate bytes per second, or after
	// maxStoreTime. That is maxUploadTime for content that is sent to a server, whose progress is
	// visible until then.
	slowRate                    = 1 << 20
	maxStoreTime, maxUploadTime = 20 * time.Second, 3 * time.Second
	// cutAfter is how long a request in a blamed scope may hang on to a buffer that other work
	// needs. A breaker has begun to probe by then if the whole bucket hangs.
	cutAfter = 7 * time.Second
)

// Object follows the requests for one key, and reports them to the job's blame.Tracker. While they
// hang or wait for a retry, it sets the key aside: other work gets its permits and slots. The key
// takes them back without waiting, because work that holds them may be waiting for this key.
//
// An Object must not be copied after its first use. The methods that a Client calls, and Pin and
// Unpin, do nothing on a nil receiver.
type Object struct {
	Key     blame.Key
	task    *task
	hooks   store.Hooks
	hosts   hostPacer // see SetSeat
	flights store.Flights

	waits  atomic.Int32  // the calls and reads that are waiting for a store
	events atomic.Uint32 // grows at the start and end of each call and read
	kind   atomic.Uint32 // the blame.Kind of the latest call or read
	served atomic.Uint32 // the kinds that were served and are not yet reported
	aside  atomic.Bool   // changes only while mu is held
	denial atomic.Pointer[denial]
	extras atomic.Pointer[store.Metadata] // see DeniedExtras

	scopeWaits atomic.Int32 // the operations in awaitScope
	inStore    atomic.Bool  // the store has been asked to copy or assemble the content, which may take minutes

	mu         sync.Mutex
	size       int64
	running    bool                   // the key has a slot
	wasAside   bool                   // aside has been true at some time
	permit     *concurrency.Admission // nil if the key has no permit
	claim      *limit.Claim           // nil once it has left its window
	lanes      int                    // the additional parts, each with a slot and a permit
	seen       uint32                 // the sum of events and flights.Pieces at quietSince
	quietSince time.Time              // zero unless Watch has seen the key wait for a store
}

// denial is a call that failed with the class Auth.
type denial struct {
	kind blame.Kind
	err  error
}

// WithObject returns a client for the requests that concern the key of o.
func (c Client) WithObject(o *Object) Client {
	if c.task.flow != nil {
		o.task, c.object = c.task, o
		o.flights.PartOf(&c.task.flow.inFlight)
		o.hooks = store.Hooks{Pacer: c.task.hooks.Pacer, InFlight: &o.flights}
	}
	return c
}

// Object returns the argument of WithObject, or nil.
func (c Client) Object() *Object { return c.object }

// Start records that the key has a slot, and the given permit and claim. Both may be nil.
func (o *Object) Start(size int64, permit *concurrency.Admission, claim *limit.Claim) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.running, o.size, o.permit, o.claim = true, size, permit, claim
}

// End must be called before the key releases its slot for good. The argument wrote is true if the
// key was copied, which may have happened outside its own client.
func (o *Object) End(began time.Time, wrote bool) {
	if o.task == nil {
		return
	}
	o.mu.Lock()
	o.takeBack()
	o.running, o.claim = false, nil
	o.mu.Unlock()
	if wrote {
		o.served.Or(uint32(blame.DestinationWrite))
	}
	o.passed(began)
	o.task.job.Blame.Forget(&o.Key)
}

// Pin keeps the key from being set aside until Unpin is called, so that it can release its slot and
// its permit by itself for a while.
func (o *Object) Pin() { o.setRunning(false) }

// Unpin undoes Pin. The key must have its slot and its permit again.
func (o *Object) Unpin() { o.setRunning(true) }

func (o *Object) setRunning(running bool) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.takeBack()
	o.running = running
}

// DropPermit must be called before the key releases its permit for good.
func (o *Object) DropPermit() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.takeBack()
	o.permit = nil
}

// Resize corrects the size of a key that had to be looked up, also in its claim.
func (o *Object) Resize(size int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.size = size
	o.claim.Resize(size)
}

// Denial returns the kind and the error of the latest call that failed with the class Auth. The
// error is nil if there was none.
func (o *Object) Denial() (blame.Kind, error) {
	if d := o.denial.Load(); d != nil {
		return d.kind, d.err
	}
	return 0, nil
}

// DeniedExtras returns the properties of the latest denied write that need permissions of their
// own.
func (o *Object) DeniedExtras() (extras store.Metadata) {
	if m := o.extras.Load(); m != nil {
		extras = *m
	}
	return extras
}

// WasAside reports whether the key has been set aside. Its duration then says nothing about the
// load.
func (o *Object) WasAside() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.wasAside
}

// stepAside releases the key's permits and slots until it makes progress.
func (o *Object) stepAside() {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.setAside()
}

func (o *Object) setAside() {
	t := o.task
	if !o.running || o.aside.Load() || t.flow.aside.value() >= max(2*t.Slots.Size(), minAside) {
		return
	}
	o.aside.Store(true)
	o.wasAside = true
	t.flow.aside.add(1)
	o.eachHolding(t.Slots.Release, (*concurrency.Admission).Leave)
	if o.claim.Part() == nil { // The parts of a divided claim have their own.
		o.claim.End(false)
		o.claim = nil
	}
}

func (o *Object) takeBack() {
	if o.aside.Load() {
		o.aside.Store(false)
		o.task.flow.aside.add(-1)
		o.eachHolding(o.task.Slots.Overdraw, (*concurrency.Admission).Reenter)
	}
}

func (o *Object) eachHolding(slot func(job string), permit func(*concurrency.Admission)) {
	slot(o.task.job.ID)
	permit(o.permit)
	for range o.lanes {
		slot(o.task.job.ID)
		permit(&o.task.flow.large)
	}
}

// addLane records that the key has taken a slot and a permit for another part. It returns false if
// the key is set aside, and should give them back.
func (o *Object) addLane() bool {
	if o == nil {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.aside.Load() {
		return false
	}
	o.lanes++
	return true
}

// dropLane undoes addLane.
func (o *Object) dropLane() {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.takeBack()
	o.lanes--
}

func (o *Object) isAside() bool { return o != nil && o.aside.Load() }

func (o *Object) waitsForScope() bool { return o != nil && o.scopeWaits.Load() > 0 }

// wait adds n to the calls and reads that are waiting for a store. A kind of 0 keeps the latest
// one.
func (o *Object) wait(n int32, kind blame.Kind) {
	if o == nil {
		return
	}
	o.waits.Add(n)
	o.events.Add(1)
	if kind != 0 {
		o.kind.Store(uint32(kind))
	}
}

// called records the result of a call.
func (o *Object) called(kind blame.Kind, err error) {
	if o == nil {
		return
	}
	switch class := store.ClassOf(err); {
	case err == nil, class == store.NotFound, class == store.Precondition:
		o.served.Or(uint32(kind))
	case class == store.Auth:
		o.denial.Store(&denial{kind, err})
	case IsUnavailable(err):
		o.kind.Store(uint32(kind))
	}
}

// refusal returns the error for a call that should not be made; see blame.Tracker.Refusal.
func (o *Object) refusal(kind blame.Kind, op Op) error {
	if o == nil {
		return nil
	}
	return o.task.job.Blame.Refusal(&o.Key, kind, string(op))
}

// passed reports an operation that began at the given time, and whose calls the stores have served.
func (o *Object) passed(began time.Time) {
	if o == nil {
		return
	}
	if kinds := blame.Kind(o.served.Swap(0)); kinds != 0 {
		o.task.job.Blame.Passed(&o.Key, kinds, began)
	}
	if o.aside.Load() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.takeBack()
	}
}

// failed reports an attempt that began at the given time. The result hung is true if it had been
// hanging.
func (o *Object) failed(began time.Time, err error) (v blame.Verdict, hung bool) {
	if o == nil || !IsUnavailable(err) {
		return blame.Retry, false
	}
	o.served.Store(0)
	kind, tracker := blame.Kind(o.kind.Load()), o.task.job.Blame
	if kind == 0 {
		return blame.Retry, false
	}
	hung = o.state().Hanging != 0
	return tracker.Failed(&o.Key, kind, began, err), hung
}

func (o *Object) gaveUp() {
	if o != nil {
		o.task.job.Blame.GaveUp(&o.Key)
	}
}

// excuse records that an outage explains the key's trouble.
func (o *Object) excuse() {
	if o != nil {
		o.task.job.Blame.Forget(&o.Key)
	}
}

func (o *Object) state() blame.State {
	if o == nil {
		return blame.State{}
	}
	return o.task.job.Blame.StateOf(&o.Key)
}

// backOff sets a key aside before it pauses after err, unless other parts of it are in flight.
// After a sign of overload it keeps its permit, which lowers the load.
func (o *Object) backOff(err error) {
	if o == nil || o.state().Early {
		return
	}
	if suggestsOverload(err) && !o.failedAtHost() {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.lanes == 0 {
		o.setAside()
	}
}

// suggestsOverload reports whether fewer concurrent requests might have avoided err.
func suggestsOverload(err error) bool {
	status := store.StatusOf(err)
	return store.ClassOf(err) == store.Throttled || breaker.IsUnreachable(err) || errors.Is(err, io.ErrUnexpectedEOF) ||
		status == http.StatusBadGateway || status == http.StatusGatewayTimeout
}

// Watch must be called periodically with the keys that a task has in flight. It reports those whose
// requests hang to the job's tracker, and sets them aside. If memory is short, it cancels some.
func (c Client) Watch(objects []*Object) {
	f, now := c.task.flow, time.Now()
	if f == nil {
		return
	}
	c.task.job.Blame.Expire()
	// A request that waits for a rate limit looks like one that hangs.
	limited := f.paced.value()+f.throttled[0].value()+f.throttled[1].value() > 0
	var sending int64
	for _, o := range objects {
		sending += o.sending()
	}
	sendTime := min(time.Duration(sending/slowRate)*time.Second, maxStoreTime)
	for _, o := range objects {
		o.watch(now, limited, sendTime)
	}
	// All evidence is reported first, so that the freed permits go to keys outside its scopes.
	var buffered []*Object
	for _, o := range objects {
		state := o.state()
		if state.Hanging == 0 || state.Early {
			continue
		}
		o.mu.Lock()
		if o.waits.Load() > 0 {
			o.setAside()
		}
		if state.InScope && state.Hanging&blame.Content != 0 && !o.inStore.Load() && now.Sub(o.quietSince) >= cutAfter {
			buffered = append(buffered, o)
		}
		o.mu.Unlock()
	}
	if len(buffered) > 0 && c.task.Memory.Waiting() > 0 && !c.Probing() {
		for _, o := range buffered {
			if c.task.job.Blame.Interrupt(&o.Key) {
				o.flights.CutOwn()
			}
		}
	}
}

// sending returns the key's size if it is waiting for a write, and 0 otherwise.
func (o *Object) sending() int64 {
	if o.waits.Load() <= 0 || blame.Kind(o.kind.Load())&blame.Writes == 0 || o.aside.Load() {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.size
}

func (o *Object) watch(now time.Time, limited bool, sendTime time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.running || o.task == nil {
		return
	}
	tracker, state := o.task.job.Blame, o.state()
	if events := o.events.Load() + o.flights.Pieces(); events != o.seen || o.waits.Load() <= 0 || o.quietSince.IsZero() {
		if state.Hanging != 0 && events != o.seen && o.waits.Load() > 0 {
			tracker.Passed(&o.Key, state.Hanging, now)
		}
		if events != o.seen && o.waits.Load() > 0 && !o.state().Failing {
			o.takeBack()
		}
		o.seen, o.quietSince = events, now
		return
	}
	if limited && state.Hanging == 0 {
		o.quietSince = now
	}
	kind, quiet := blame.Kind(o.kind.Load()), now.Sub(o.quietSince)
	if kind&blame.Writes != 0 && state.Hanging == 0 {
		if isServer(o.task.job.Destination.Endpoint) && !o.inStore.Load() {
			sendTime = min(sendTime, maxUploadTime)
		}
		quiet -= sendTime
	}
	switch {
	case quiet < blame.Silence:
	case quiet >= tracker.Patience(&o.Key, kind):
		tracker.Hangs(&o.Key, kind, o.quietSince)
	case state.Hanging != 0: // The host has turned out to be slow.
		tracker.Forget(&o.Key)
		o.takeBack()
	}
}

// awaitScope pauses an operation whose scope is blamed, until it may try again. It holds no permit
// or slot meanwhile. The result is log.Err if the operation should give up.
func (c Client) awaitScope(ctx context.Context, log *outageLog) error {
	o, pause := c.object, log.scopePause
	log.scopePause = 0
	o.scopeWaits.Add(1)
	defer o.scopeWaits.Add(-1)
	for ; !c.isBlocked(); pause -= scopePoll {
		if state := o.state(); state.InScope && !state.Early {
			o.stepAside()
		}
		if err := c.poll(ctx); err != nil {
			return err
		}
		log.inScope += scopePoll
		if pause > scopePoll {
			continue
		}
		switch c.task.job.Blame.Turn(&o.Key, log.inScope) {
		case blame.Retry:
			return nil
		case blame.GiveUp:
			return log.Err
		}
	}
	return nil
}

// awaitOtherParts waits until no operation for the key is waiting for its scope.
func (c Client) awaitOtherParts(ctx context.Context) error {
	for c.object.waitsForScope() {
		if err := c.poll(ctx); err != nil {
			return err
		}
	}
	return nil
}

// poll sleeps for scopePoll. It returns ErrStopped if the task is asked to stop.
func (c Client) poll(ctx context.Context) error {
	select {
	case <-c.task.lease.Stopping():
		return Canceled(limit.ErrStopped)
	default:
	}
	if err := c.task.Sleep(ctx, scopePoll); err != nil {
		return Canceled(err)
	}
	return nil
}
