package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/hosts"
	"github.com/bucketbrigade/brigade/transfer/internal/journal"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/restrict"
	"github.com/bucketbrigade/brigade/transfer/internal/uploadstate"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Engine holds the resources shared by all tasks on a node.
type Engine struct {
	Name  string
	Spool Spool
	Log   *slog.Logger
	Now   func() time.Time
	// Jitter returns a random number in [0,1) for retry backoff.
	Jitter func() float64
	// Sleep waits between attempts; it returns early with an error when ctx is done.
	Sleep func(ctx context.Context, d time.Duration) error
	// Slots limits the objects and parts in flight, and therefore the concurrent requests to each
	// store.
	Slots *limit.Slots
	// StartAt raises the initial concurrency between a pair of endpoints. Values below
	// concurrency.Initial have no effect.
	StartAt int
	// Memory limits the total size of all buffers.
	Memory *limit.BufferPool
	Meter  request.Meter
	// Watcher is notified of every call to a store. It may be nil.
	Watcher request.Observer
	Tuning  Tuning
	// OnSettled is called concurrently with the outcome of each key, as soon as it is known. A copy
	// that fails the later check against the destination's listing is reported again, as failed.
	// OnSettled may be nil.
	OnSettled func(Settled)
	// Active lists the large objects in flight. It may be nil.
	Active *ActiveObjects
	// Load returns the machine's current load, and must be cheap to call. If it is nil, jobs are
	// not sampled for bottlenecks.
	Load func() limit.Load

	concurrency int64 // the initial size of Slots
	hub         request.Hub
	gates       hosts.Registry
	journal     journal.Journal
	failureLog  failureLog
	parked      cheapListings
}

// NewEngine returns an engine that allows at most concurrency requests in flight and memory bytes
// of buffers.
func NewEngine(name string, spool Spool, log *slog.Logger, concurrency int, memory int64) *Engine {
	return &Engine{
		Name: name, Spool: spool, Log: log, Now: time.Now, Jitter: rand.Float64, Sleep: request.Sleep, Tuning: limit.DefaultTuning(),
		Slots: limit.NewSlots(concurrency), Memory: limit.NewBufferPool(memory),
		concurrency: int64(concurrency),
	}
}

// Kind is the type of a task.
type Kind string

// The kinds of tasks.
const (
	Scan   Kind = "scan"
	Range  Kind = "range"
	List   Kind = "list"
	Relist Kind = "relist"
	Parts  Kind = "parts"
)

// Task is one unit of work assigned to a node. The bounds From and To are either "" or a result of
// store.Next.
type Task struct {
	ID      uint64
	Epoch   uint64
	Kind    Kind
	From    string
	To      string // "" means no upper bound
	Segment Segment
	// Line is the first unsettled line of a List task, or the zero-based index of the first part of
	// a Parts task.
	Line    int64
	EndLine int64
	Retry   bool // the keys have already been counted as failed
	Delete  bool // a List task whose lines are the records of destination-only objects to delete
	// Move is set for a List task whose lines are committed records. It deletes the copied and skipped
	// objects among them from the source.
	Move bool
	// Unanswered lists the writes that could still replace the copies of a Move task.
	Unanswered []Segment
	// SkipsFolders is set for a Move task whose folder markers belong to a later one.
	SkipsFolders bool
	// Approved lets a deletion task delete although its job only plans deletions.
	Approved bool
	// Spares applies to a deletion task. It is the reason to keep all remaining objects, or "" if
	// they may be deleted.
	Spares   string
	Takeover bool // the task had a previous owner, which may have written to the destination
	Uploads  []Upload
	Parts    *PartsOf // set only for a Parts task
	Changes  *Changes // set only for a List task of changed keys

	// PassObjects is the number of objects that the pass has listed so far, or 0 if that is unknown.
	PassObjects int64

	// SourceDirs is the job's record of its source. It is nil while the cluster cannot keep one.
	SourceDirs *store.SourceDirs

	Finishing Finishing // set only for a Finish task
	// ConfirmsDirs is set for a scan whose directories Job.ListingNode must confirm.
	ConfirmsDirs bool
	// Markers is the rule for a delete marker that would hide another client's object.
	Markers MarkerRule

	// Group is the ID of the top-level job, and "" means the job itself. A node shares its slots and
	// buffers among groups, by Priority.
	Group    string
	Priority int
}

// Advance reports the results for the keys in [From, To), or for the lines in [FromLine, ToLine).
type Advance struct {
	From, To         string
	FromLine, ToLine int64
	Done             bool // this is the task's last advance
	Counts           Counts
	Objects, Bytes   int64  // the number and size of the entries in the task's own source listing
	Digest           Digest // the digest of those entries
	Classes          map[string]int64
	Lost             map[string]int64 // the number of objects with each kind of loss
	Replaced         map[string]int64 // like Lost, for the losses that the ledger had for the same objects
	Unread           bool             // some of the ledger could not be read
	Failed, Audit    *Segment
	Overflow         []Segment // further audit records: the entries of a history that did not fit in Audit
	DeadLinks        *Segment  // the records in Audit of dead links
	ToDelete         *Segment  // records of destination-only objects to delete once the whole pass has finished
	Folders          *Segment  // for a move, the records in Audit of a bucket's folder markers
	Unanswered       *Segment  // for a move, the keys whose writes may still take effect
	Notes            []Segment // for a Finish task, the findings below To that its next owner needs
	Deferred         *Segment  // the lines in [FromLine, ToLine) that are left to a new task; may be nil
	Cuts             []Cut
	Newest           time.Time    // the latest listed time of a confirmed write; zero if none
	NewestFound      int64        // see fsm.AdvanceTask
	Parts            *PartsResult // set by a Parts task, whose Counts contain only BytesMoved
	Unordered        bool         // the destination lists out of order, so writes are confirmed with Stat
	Snapshots        string       // the name of a snapshot directory that a first pass copies; "" if none was met
	// ExcludedCopies holds the directories that a scan has found since its previous advance.
	ExcludedCopies []ExcludedCopies
	SourceDirs     *store.SourceDirs // replaces the job's record of its source; may be nil
	GoneDirs       []string          // the directories in that record that have gone
}

// Counts holds changes to the object and byte counts, by outcome.
type Counts = tally.Counts

// Cut is one piece of work found by a scan. It is a list of keys if Segment is set, and a key range
// otherwise.
type Cut struct {
	From, To string
	Segment  *Segment
	Objects  int64
	Bytes    int64
	Digest   Digest
}

// Committer commits a task's progress. An error that wraps ErrFenced means that the task now
// belongs to another owner.
type Committer interface {
	// Advance commits a. If yield is true, the task should end now and release its slot.
	Advance(ctx context.Context, a Advance) (yield bool, err error)
	uploadstate.Recorder
	// Split hands off the end of the task to a new task. For a range or scan, that is the keys in
	// [at, To). For other tasks, it is the lines or parts in [atLine, EndLine). An error that wraps
	// ErrSplitRefused means that nothing changed. After any other error the outcome is unknown.
	Split(ctx context.Context, at string, atLine int64) error
	// Progress reports the work done since the last Advance. Each call replaces the previous
	// totals, and the task subtracts the counts that it advances. Progress is cheap and never
	// blocks, so it can be called on every change.
	Progress(c Counts)
}

// CheckpointCommitter is a Committer that keeps checkpoints of uploads for the task's next owner.
type CheckpointCommitter interface {
	Committer
	uploadstate.Checkpointer
}

// SharingCommitter is a Committer that can hand off parts of an open upload to other nodes.
type SharingCommitter interface {
	Committer
	uploadstate.Sharer
}

// SplitLease is a Lease that can ask its task to hand off work. A task is considered splittable
// only once it has called SplitRequests.
type SplitLease interface {
	Lease
	// SplitRequests returns a channel that delivers one value for each new task requested. The task
	// may hand off fewer.
	SplitRequests() <-chan struct{}
}

// LeftLease is a SplitLease that receives reports on how much work its task could hand off.
type LeftLease interface {
	SplitLease
	// Left reports the approximate number of listing requests that remain. It is cheap, and may be
	// called for each page.
	Left(requests int64)
	// Declined reports that the split requests received so far will produce no more splits.
	Declined()
}

// These errors report a change in a task's assignment rather than a problem with a store.
var (
	ErrFenced  = limit.ErrFenced
	ErrStopped = limit.ErrStopped
	// ErrSplitRefused is returned by a Committer if a split was definitely not committed.
	ErrSplitRefused = uploadstate.ErrSplitRefused
)

// JobError is an error that prevents every task of the job from continuing, such as a destination
// that is full or denies all writes.
type JobError struct {
	Class store.Class
	Err   error
}

// Error returns the text of the cause.
func (e *JobError) Error() string { return e.Err.Error() }

// Unwrap returns the cause.
func (e *JobError) Unwrap() error { return e.Err }

// These types are part of a task's contract, and are defined in the packages that also need them.
type (
	// Lease reports whether a task still belongs to this node.
	Lease = limit.Lease
	// Tuning holds the size thresholds that select a copy method.
	Tuning = limit.Tuning
	// Spool stores immutable segments.
	Spool = record.Spool
	// Segment names a blob in the spool.
	Segment = record.Segment
	// Digest summarizes the entries of a listing.
	Digest = checksum.Digest
	// Upload is a multipart upload as recorded in the replicated state.
	Upload = uploadstate.Upload
	// Checkpoint refers to the segment that lists the verified parts of an upload.
	Checkpoint = uploadstate.Checkpoint
	// PartsOf identifies the upload that a Parts task contributes to.
	PartsOf = uploadstate.PartsOf
	// Share is a range of an upload's parts that was handed off to another task.
	Share = uploadstate.Share
	// PartsResult is the result of sending a range of parts.
	PartsResult = uploadstate.PartsResult
)

// taskEnv holds the dependencies of the work on one task. Work that needs another client, such as
// one part of an object, gets a copy.
type taskEnv struct {
	engine     *Engine
	job        *Job
	policy     policy     // the policy of job
	copying    *copySetup // see copyEnv
	task       *Task
	lease      Lease
	committer  Committer
	requests   request.Client        // all requests to the job's stores go through this client
	ledger     LedgerCursor          // nil if the job has no ledger
	scope      string                // see attributeScope
	predicts   bool                  // set for a preview, which may rely on the cache of a network file system
	restricter *restrict.Restricter  // nil outside a task, and unless the job copies between file systems
	notes      *journal.Writer       // nil outside a task
	earlyRead  *objectcopy.EarlyRead // nil unless the task has opened an object before listing it
}

// newEnv returns the environment of a task. requests must be a client for the job's stores.
func (e *Engine) newEnv(job *Job, task *Task, lease Lease, committer Committer, requests request.Client) *taskEnv {
	env := &taskEnv{
		engine: e, job: job, policy: job.choosePolicy(), task: task, lease: lease, committer: committer,
	}
	env.requests = env.withHistories(requests)
	env.copying = e.newCopySetup(job, &env.policy)
	return env
}

// detachedEnv returns an environment for work outside a task. It shares no breakers or limits with
// the node's tasks.
func (e *Engine) detachedEnv(job *Job, task *Task, lease Lease) *taskEnv {
	return e.newEnv(job, task, lease, nil, request.NewClient(e.requestConfig(), job.requestJob(), lease)).withLedger(context.Background())
}

// with returns a copy of the environment that uses another client.
func (e *taskEnv) with(requests request.Client) *taskEnv {
	env := *e
	env.requests = requests
	return &env
}

// taskRun is the state of one running task.
type taskRun struct {
	*taskEnv
	*taskState
}

// taskState is the state that all views of a taskRun share.
type taskState struct {
	handler handler.Handler // processes the keys; see chooseHandler
	objects objectHandler   // the part of handler that is for the keys that exist at the source
	traits  handler.Traits  // the traits of handler
	live    liveCounts

	deletes *deleteBatcher  // nil unless the task deletes objects in batches
	apart   map[string]bool // see overlap.Prober.PrefixesApart; may be nil

	previewed previewedDirs // used only by a preview
}

func newTaskRun(env *taskEnv) *taskRun {
	t := &taskRun{env, new(taskState)}
	t.chooseHandler()
	return t
}

// with returns a view of the same run that uses another client.
func (t *taskRun) with(requests request.Client) *taskRun {
	return &taskRun{t.taskEnv.with(requests), t.taskState}
}

// Run runs one task, and commits the keys it has settled before returning.
//
// It returns nil if the task finished, in which case the last Advance had Done set, or if the
// committer asked it to yield. The error wraps ErrFenced if the lease was lost, and ErrStopped if
// the task was asked to stop. Any other error means that the task failed.
func (e *Engine) Run(ctx context.Context, job *Job, task Task, lease Lease, committer Committer) error {
	if err := lease.Check(); err != nil {
		return err
	}
	described := job.requestJob()
	described.Group, described.Priority = task.Group, task.Priority
	requests, release := e.hub.Open(e.requestConfig(), described, lease)
	defer release()
	began := time.Now()
	env := e.newEnv(job, &task, lease, committer, requests).withLedger(ctx)
	env.restricter = env.newRestricter()
	env.notes = e.journal.NewWriter()
	defer env.notes.Close()
	err := newTaskRun(env).run(ctx)
	if err != nil {
		env.notes.Keep()
	}
	if request.IsUnavailable(err) && requests.HadOutage(began) {
		// an outage is not the task's fault; it resumes later
		return fmt.Errorf("%w: %w", ErrStopped, err)
	}
	return err
}

func (t *taskRun) run(ctx context.Context) error {
	if t.policy.protected && t.job.WriteOnly {
		return errUnprotectable
	}
	if t.job.Histories != nil {
		if err := t.awaitLateWrites(ctx); err != nil {
			return err
		}
	}
	if t.job.Move != nil {
		t.job.recoverMoves()
	}
	switch t.task.Kind {
	case Scan:
		return t.scan(ctx)
	case Range:
		return t.copyRange(ctx)
	case List:
		if t.task.Changes != nil {
			return t.applyChanges(ctx)
		}
		if t.task.Delete {
			return t.deleteList(ctx)
		}
		if t.task.Move {
			return t.moveList(ctx)
		}
		return t.copyList(ctx)
	case Relist:
		return t.relist(ctx)
	case Parts:
		return t.sendShared(ctx)
	case Finish:
		return t.finishDestination(ctx)
	}
	return fmt.Errorf("unknown task kind %q", t.task.Kind)
}

// stopping reports whether the task was asked to end early.
func (e *taskEnv) stopping() bool { return limit.IsStopping(e.lease) }

// copyRange lists the task's key range at the source and the destination, and processes each key.
func (t *taskRun) copyRange(ctx context.Context) error {
	t.earlyRead = t.startEarlyRead(ctx)
	defer t.earlyRead.Discard()
	j := t.newJoiner(store.ListOptions{
		From: t.task.From, To: t.task.To, First: listing.ShortPage, Whole: true, Since: t.job.sourceSince(),
		MayOmit: t.copyLookup() == listing.ByQuickListing,
	})
	defer j.Close()
	cleaned, keys := t.newCleaner(), &rangeKeys{t: t, j: j}
	return t.newPipeline(false, keys.newCopySplitter()).run(ctx, func(ctx context.Context) (item, bool, error) {
		for {
			keys.previous = j.Passed
			p, ok, err := j.Next(ctx)
			if err != nil || !ok {
				return item{}, false, err
			}
			if p.Src == nil && !t.job.isExtra(p) {
				continue
			}
			if err := cleaned.before(ctx, p.Key()); err != nil {
				return item{}, false, err
			}
			if p.Src == nil {
				return item{dst: p.Dst}, true, nil
			}
			l := t.classifyNext(j, p)
			it := item{src: l.src, dst: l.dst, verdict: l.verdict, reason: l.reason, listed: true}
			it.childless = l.verdict == compare.Absent
			return it, true, nil
		}
	})
}

// newJoiner returns a joiner over the listings of the job's source and destination. opts.MayOmit applies
// only to the destination.
func (e *taskEnv) newJoiner(opts store.ListOptions) *listing.Joiner {
	mayOmitCopies := opts.MayOmit
	opts.MayOmit = false
	opts.Show, opts.Pruner, opts.Fresh = e.listedProperties(), snapshotPruner{Filter: e.job.Filter}, e.listsFresh()
	opts.OnDir = e.observeDirs()
	j := &listing.Joiner{Src: listing.NewPager(e.listed(e.requests.Source()), opts)}
	if e.job.Destination != nil && !e.job.WriteOnly {
		opts.Observer, opts.Pruner, opts.OnDir = nil, nil, nil
		opts.Whole = opts.Whole && e.job.needsAllCopies() && !e.job.hasDirectories()
		opts.MayOmit = mayOmitCopies && !e.job.needsAllCopies()
		opts.Show &^= store.FeatureTags.If(!e.policy.comparesTags)
		opts.Since = e.arrivalsSince()
		j.Dst = listing.NewPager(e.listed(e.requests.Destination()), opts)
	}
	return j
}

// needsAllCopies reports whether the job draws conclusions from the destination's listing that no write confirms.
func (job *Job) needsAllCopies() bool { return job.Type == TypeVerify || job.Deletes != nil }

// listed restricts the listings of s to the job's SingleKey, if it has one.
func (e *taskEnv) listed(s request.Store) request.Store {
	if e.job.SingleKey != nil {
		return listing.SingleKey(s, *e.job.SingleKey)
	}
	return s
}

// sourceSince returns the time from which a change at the source may have been missed by the
// previous pass. It returns the zero time if there was no previous pass or the filter uses change
// times.
func (job *Job) sourceSince() time.Time {
	if job.PrevStart.IsZero() || job.Filter.SelectsArrivals() {
		return time.Time{}
	}
	return job.PrevStart.Add(-sourceWindow)
}

// arrivalsSince returns the time, by the destination's clock, from which new objects are protected
// from deletion. It is zero if the job does not delete.
func (e *taskEnv) arrivalsSince() time.Time {
	if e.job.Deletes != nil && e.policy.protected {
		return e.job.ProtectSince.Add(e.job.Skew - protectSlack)
	}
	return e.passArrivals()
}

// passArrivals is like arrivalsSince, but ignores a cutover.
func (e *taskEnv) passArrivals() time.Time {
	if e.job.Deletes == nil {
		return time.Time{}
	}
	if e.job.Follower {
		return e.job.PassStart.AddDate(100, 0, 0) // never
	}
	return e.job.recentSince().Add(e.job.Skew)
}

// tempCleaner removes the temporary files left by a crashed owner of a range task. It cleans each
// directory as the task reaches it.
type tempCleaner struct {
	t    *taskRun
	s    store.TempCleaner // nil if there is nothing to clean
	seen string            // the directory that was cleaned last
	any  bool
}

func (t *taskRun) newCleaner() *tempCleaner {
	c := &tempCleaner{t: t}
	if s, ok := t.job.Destination.(store.TempCleaner); ok && t.task.Takeover {
		c.s = s
	}
	return c
}

// before must be called with each key before that key is processed.
func (c *tempCleaner) before(ctx context.Context, key string) error {
	if c.s == nil {
		return nil
	}
	dir := parent(key)
	if c.any && dir == c.seen {
		return nil
	}
	c.seen, c.any = dir, true
	return c.t.clean(ctx, c.s, []string{key})
}

// relist lists a range of the source again and commits its object count, size and digest.
func (t *taskRun) relist(ctx context.Context) error {
	p := listing.NewPager(t.listed(t.requests.Source()), store.ListOptions{From: t.task.From, To: t.task.To, Whole: true})
	defer p.Close()
	a := Advance{From: t.task.From, To: t.task.To, Done: true}
	for {
		if t.stopping() {
			return ErrStopped
		}
		err := p.Fill(ctx)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		for i := range p.Page {
			a.Objects++
			a.Bytes += p.Page[i].Size
			a.Digest = a.Digest.Add(checksum.DigestOf(&p.Page[i]))
		}
		p.Page = nil
	}
	if err := t.awaitEvents(ctx); err != nil {
		return err
	}
	_, err := t.committer.Advance(ctx, a)
	return err
}

// eventDelay is how long the event of a change usually takes to reach the state.
const eventDelay = 2 * time.Second

// awaitEvents delays the result of a relisting in a watching job's very short pass. Listings that
// disagree fail the pass, unless an event has shown that the source is changing.
func (t *taskRun) awaitEvents(ctx context.Context) error {
	left := eventDelay - t.engine.Now().Sub(t.job.PassStart)
	if !t.job.Watched || left <= 0 {
		return nil
	}
	return t.engine.Sleep(ctx, min(left, eventDelay)) // The source's clock may be ahead.
}

// isPanic reports whether an error comes from a panic.
func isPanic(err error) bool {
	var p *store.Panic
	return errors.As(err, &p)
}

// logPanic logs the stack of a recovered panic that does not end the task, and so would not be
// reported anywhere else.
func (t *taskRun) logPanic(err *error) {
	var p *store.Panic
	if errors.As(*err, &p) {
		t.engine.Log.Error("panic in a background goroutine; the task continues, but please report this bug", "job", t.job.ID, "task", t.task.ID, "panic", p.Error(),
			"stack", string(p.Stack))
	}
}

func (e *Engine) requestConfig() request.Config {
	return request.Config{
		Now: e.Now, Jitter: e.Jitter, Sleep: e.Sleep, Log: e.Log, Meter: &e.Meter, Observer: e.Watcher,
		Slots: e.Slots, Memory: e.Memory, Load: e.Load, StartAt: e.StartAt,
		// Allow enough bodies that the link stays busy when one ends, but no more than an eighth of
		// the node's slots.
		MinBodies: int(max(1, min(4, e.concurrency/8))),
	}
}

// requestJob returns the description of the job's stores that package request needs.
func (job *Job) requestJob() request.Job {
	streak := &job.copies.streak
	return request.Job{
		ID: job.ID, Key: job, Writes: job.Type == TypeCopy, Traffic: job.Traffic, Blame: &job.blame,
		Source: request.Side{
			Store: job.Source, Endpoint: job.SourceEndpoint, Bucket: job.SourceBucketName, Layer: streakLayer{streak, store.RoleSource},
		},
		Destination: request.Side{
			Store: job.Destination, Endpoint: job.DestinationEndpoint, Bucket: job.DestinationBucketName,
			Layer: streakLayer{streak, store.RoleDestination},
		},
	}
}

// withHistories returns a client whose stores show each history as one object, if the job has
// histories.
func (e *taskEnv) withHistories(requests request.Client) request.Client {
	job := e.job
	if job.Histories == nil {
		return requests
	}
	src, dst := history.NewKeys(job.Histories.Source), history.NewKeys(job.Histories.Destination)
	if e.policy.listsProperties {
		src.Show, dst.Show = e.historyProperties(), e.historyProperties()
	}
	return requests.WithStores(src, dst)
}

// Stalled returns the jobs with tasks on this node that have made no progress for the given time
// and are not waiting for a rate limit.
func (e *Engine) Stalled(atLeast time.Duration) []string {
	jobs := e.Slots.Inactive(atLeast)
	for _, status := range e.hub.Jobs() {
		if status.RateLimited {
			jobs = slices.DeleteFunc(jobs, func(job string) bool { return job == status.ID })
		}
	}
	return jobs
}

// Outages returns the buckets that are down for this node or reject a job's writes, ordered by
// endpoint.
func (e *Engine) Outages() []breaker.Outage {
	all := append(e.hub.Outages(), e.writeOutages()...)
	slices.SortStableFunc(all, func(a, b breaker.Outage) int { return cmp.Compare(a.Endpoint, b.Endpoint) })
	return all
}

// Bottlenecks returns the recent bottleneck of each job with tasks on this node, keyed by job ID.
func (e *Engine) Bottlenecks() map[string]request.Bottleneck { return e.hub.Bottlenecks() }

// Retry runs an operation outside of any task, with the same retry policy that tasks use.
func Retry(ctx context.Context, operation func() error) error {
	return request.Plain(nil).Retry(ctx, operation)
}

// Walk calls visit for each object in s, in key order. It runs outside of any task but uses the
// same retry policy. It stops at the first error from visit and returns that error.
func Walk(ctx context.Context, s store.Source, visit func(*store.Object) error) error {
	p := listing.NewPager(request.Plain(s).Source(), store.ListOptions{})
	defer p.Close()
	for {
		o, err := p.Peek(ctx)
		if err != nil || o == nil {
			return err
		}
		if err := visit(o); err != nil {
			return err
		}
		p.Take()
	}
}
