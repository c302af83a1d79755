package fsm

import (
	"cmp"
	"slices"
	"time"
)

// The values of WatchSpec.Source.
const (
	WatchAuto    = "auto"
	WatchMinIO   = "minio"
	WatchSQS     = "sqs"
	WatchWebhook = "webhook" // events or keys are sent to the API
	WatchFiles   = "files"
	WatchPoll    = "poll" // repeated passes
)

// The defaults of WatchSpec.
const (
	DefaultWatchInterval = time.Minute
	DefaultMaxLag        = 5 * time.Minute
)

// WatchSpec configures how a job follows the changes at its source. See docs/dev/watch.md.
type WatchSpec struct {
	Source string `json:"source,omitempty" level:"2"` // "" if the job does not watch
	Queue  string `json:"queue,omitempty" level:"2"`  // URL of the SQS queue
	// Interval is the time in nanoseconds between passes while there are no events. 0 means
	// DefaultWatchInterval.
	Interval int64 `json:"interval,omitempty" level:"2"`
	// MaxLag is the lag in nanoseconds above which an alert is sent. 0 means DefaultMaxLag.
	MaxLag int64 `json:"max_lag,omitempty" level:"2"`
}

// Enabled reports whether the job watches its source.
func (w WatchSpec) Enabled() bool { return w.Source != "" }

// Watch is the state of a job that follows changes. It outlives passes, and is immutable. All times
// are Unix nanoseconds by the leader's clock.
type Watch struct {
	Feed Feed `json:"feed,omitzero" level:"2"`
	// Gap is set while changes may have been missed.
	Gap     *Gap    `json:"gap,omitempty" level:"2"`
	Cutover Cutover `json:"cutover,omitzero" level:"2"`
	// Outdated is set if another job has changed objects, or found differences. It becomes a gap only in a
	// cutover, because two jobs with a key in common would otherwise overwrite each other forever.
	Outdated *Gap `json:"outdated,omitempty" level:"3"`
	// Disputed is set if a verify job has found differences since Outdated was last nil.
	Disputed bool `json:"disputed,omitempty" level:"3"`

	// Batches holds the batches that have an unsettled key, in ascending order of ID.
	Batches   []ChangeBatch `json:"batches,omitempty" level:"2"`
	LastBatch uint64        `json:"last_batch,omitempty" level:"2"` // highest batch ID so far
	Queue     QueueSummary  `json:"queue,omitzero" level:"2"`
	Followers []string      `json:"followers,omitempty" level:"2"` // sorted job IDs

	Received   int64 `json:"received,omitempty" level:"2"`    // number of changes that were queued
	Dropped    int64 `json:"dropped,omitempty" level:"2"`     // number of unusable events
	LastChange int64 `json:"last_change,omitempty" level:"2"` // when the latest change was queued
	// LateKey is the key of that change if it arrived during a cutover, and otherwise nil.
	LateKey []byte `json:"late_key,omitempty" level:"7"`
	// Counts holds the outcomes of all attempts to apply a change. Passes are not included.
	Counts Counts `json:"counts,omitzero" level:"2"`
	// LastPass is the most recent successful pass.
	LastPass  PastPass  `json:"last_pass,omitzero" level:"2"`
	Differing Differing `json:"differing,omitzero" level:"3"`
	// Contested is like Differing, for Counts.Contested.
	Contested int64 `json:"contested,omitempty" level:"6"`
}

// Differing counts the objects that a watching job has left different from their source, in its last
// successful pass or since. Only another pass can show whether they still differ.
type Differing struct {
	Conflicts int64 `json:"conflicts,omitempty" level:"3"` // see Counts
	Kept      int64 `json:"kept,omitempty" level:"3"`      // see Counts
	Latest    int64 `json:"latest,omitempty" level:"3"`    // when the follower last added to the counts
}

// FeedState is the state of a job's subscription.
type FeedState string

// The feed states.
const (
	FeedConnecting FeedState = ""
	FeedLive       FeedState = "live"
	FeedDown       FeedState = "down"    // the subscription failed and is being retried
	FeedPolling    FeedState = "polling" // the source has no events, or incomplete ones
)

// Feed is a job's subscription to the events of its source.
type Feed struct {
	Node string `json:"node,omitempty" level:"2"` // the node that subscribes; "" if there is none
	// Epoch is the Raft index of the assignment to Node. It fences the reports of earlier nodes.
	Epoch  uint64    `json:"epoch,omitempty" level:"2"`
	State  FeedState `json:"state,omitempty" level:"2"`
	Since  int64     `json:"since,omitempty" level:"2"`  // when State or Node last changed
	Kind   string    `json:"kind,omitempty" level:"2"`   // the WatchSpec.Source in use while live or incomplete
	Detail string    `json:"detail,omitempty" level:"2"` // an error, or advice on what to configure
	// Config is a digest of the keys of the spec that the subscription depends on.
	Config string `json:"config,omitempty" level:"2"`
}

// Incomplete reports whether the source is known to send no events for some changes. Such a feed still
// delivers the others, but is never FeedLive, so only passes prove anything.
func (f Feed) Incomplete() bool { return f.State != FeedLive && f.Kind != "" }

// MaxFeedDetail is the maximum length in bytes of Feed.Detail.
const MaxFeedDetail = 4096

// Gap is a period in which changes may have been missed. Only a full pass closes it.
type Gap struct {
	// Since is the time of the oldest change that may have been missed.
	Since  int64  `json:"since,omitempty" level:"2"`
	Reason string `json:"reason,omitempty" level:"2"`
	Pass   uint64 `json:"pass,omitempty" level:"2"` // the first pass that can close the gap
	// Failures is the number of consecutive passes and retries that failed.
	Failures int `json:"failures,omitempty" level:"2"`
}

// Watching reports whether the job watches its source, and has been neither canceled nor cut over.
func (j *Job) Watching() bool {
	if j.Watch == nil || !j.Limits.Watch.Enabled() {
		return false
	}
	hasEnded := j.State == Canceled || j.Watch.Cutover.Stage == CutoverDone
	return !hasEnded
}

// Following reports whether the job accepts changes. It stops when it is safe to switch.
func (j *Job) Following() bool { return j.Watching() && j.Watch.Cutover.Ready == 0 }

// Listening reports whether the job has a subscription. It outlasts Following until the switch is
// confirmed, because a late change means that it is no longer safe to switch.
func (j *Job) Listening() bool {
	return j.Following() || j.listensForSwitch() || j.AwaitsLastEvents()
}

// listensForSwitch reports whether it is safe to switch, and the job keeps its subscription until
// the operator confirms the switch.
func (j *Job) listensForSwitch() bool {
	c := j.Cutover()
	return j.Watching() && c.Stage == CutoverReady && c.Listens
}

// mayMissChanges reports whether the source can change without the job's knowledge.
func (w *Watch) mayMissChanges() bool {
	hasEvents := w.Feed.State == FeedLive
	writesStopped := w.Cutover.Stage != ""
	return !hasEvents && !writesStopped
}

// isCoveredBy reports whether the given pass began after the gap was opened. g may be nil.
func (g *Gap) isCoveredBy(pass uint64) bool { return g != nil && pass >= g.Pass }

// gapIsClosedBy reports whether the success of the given pass shows that the job has missed no
// change.
func (w *Watch) gapIsClosedBy(pass uint64) bool {
	return w.Gap.isCoveredBy(pass) && !w.mayMissChanges()
}

// OldestChange returns the arrival time of the oldest pending change, or 0 if there is none.
func (w *Watch) OldestChange() int64 {
	if len(w.Batches) == 0 {
		return 0
	}
	return slices.MinFunc(w.Batches, func(a, b ChangeBatch) int { return cmp.Compare(a.Since, b.Since) }).Since
}

// recurs reports whether passes run unattended.
func (l *JobLimits) recurs() bool { return l.Schedule.Repeats() || l.Watch.Enabled() }

// withOwnWatch returns a copy of a job whose Watch may be modified.
func (j *Job) withOwnWatch() *Job {
	job := clone(j)
	job.Watch = clone(j.Watch)
	return job
}

// openGap requires a pass that starts after now. The caller must own j and j.Watch.
func (j *Job) openGap(reason string, since int64) {
	gap := Gap{Since: since, Reason: truncate(reason), Pass: j.Pass + 1}
	if old := j.Watch.Gap; old != nil {
		gap.Since, gap.Failures = min(old.Since, since), old.Failures
		if old.Pass == gap.Pass {
			gap.Reason = old.Reason // the first cause explains the most
		}
	}
	j.Watch.Gap = &gap
}

// endWatchedPass updates the gap and the cutover of a job whose pass has just ended. The caller must
// own j.
func (j *Job) endWatchedPass() {
	if !j.Watching() {
		return
	}
	j.Watch = clone(j.Watch)
	w := j.Watch
	gap := clone(cmp.Or(w.Gap, &Gap{Since: j.Started, Reason: "the last pass failed", Pass: j.Pass}))
	w.Gap = gap
	if j.State == Failed {
		gap.Failures++
		return
	}
	w.LastPass, _ = j.LastPass()
	if w.Outdated.isCoveredBy(j.Pass) {
		w.Outdated, w.Disputed = nil, false
	}
	gap.Since, gap.Failures = max(gap.Since, j.Started), 0
	if !w.gapIsClosedBy(j.Pass) {
		return
	}
	w.Gap = nil
	if w.Cutover.Switched != 0 {
		w.Cutover.Stage, w.Cutover.Done = CutoverDone, j.Finished
	}
}

// sourceIsLive reports whether the source of a job's pass is known to be changing, and those changes
// will be applied later. Objects that changed under the pass do not fail it then.
func (s *State) sourceIsLive(job *Job) bool {
	root := s.jobs[job.Root()]
	if !root.Following() {
		return false
	}
	changedDuringPass := root.Watch.LastChange >= job.Started
	return changedDuringPass || root.Watch.mayMissChanges()
}

// SetFeed assigns a job's subscription to a node, or records its state.
type SetFeed struct {
	Job   string `json:"job,omitempty" level:"2"`
	Nonce []byte `json:"nonce,omitempty" level:"2"`
	Feed  uint64 `json:"feed,omitempty" level:"2"` // must equal Feed.Epoch
	// Assign starts a new epoch on Node, which is "" if no node can subscribe.
	Assign bool      `json:"assign,omitempty" level:"2"`
	Node   string    `json:"node,omitempty" level:"2"`
	State  FeedState `json:"state,omitempty" level:"2"`
	Kind   string    `json:"kind,omitempty" level:"2"`
	Detail string    `json:"detail,omitempty" level:"2"`
	At     int64     `json:"at,omitempty" level:"2"`
}

// isValid reports whether the command has a known state, and text that is short enough to store.
func (c SetFeed) isValid() bool {
	known := slices.Contains([]FeedState{FeedConnecting, FeedLive, FeedDown, FeedPolling}, c.State)
	fits := max(len(c.Node), len(c.Kind)) <= maxName && len(c.Detail) <= MaxFeedDetail
	return known && fits
}

// feedGapReason returns the reason for the gap that a report about a subscription opens, or "" if
// it opens none. Any report about a live subscription means that it was interrupted, even if it is
// live again.
func feedGapReason(was, now FeedState) string {
	switch {
	case was == FeedLive:
		return "the subscription was interrupted"
	case now == FeedLive:
		return "changes before the subscription are unknown"
	}
	return ""
}

func (s *State) setFeed(old *Job, c SetFeed) error {
	switch {
	case !c.isValid():
		return invalid("invalid state, node or detail of a subscription")
	case !old.Listening():
		return ErrJobState
	case old.Watch.Feed.Epoch != c.Feed:
		return ErrStaleEpoch
	}
	job := old.withOwnWatch()
	feed := &job.Watch.Feed
	if reason := feedGapReason(feed.State, c.State); reason != "" {
		job.openGap(reason, c.At)
	}
	if c.Assign {
		feed.Node, feed.Epoch = c.Node, s.index
	}
	if c.Assign || feed.State != c.State {
		feed.Since = c.At
	}
	feed.State, feed.Kind, feed.Detail = c.State, c.Kind, c.Detail
	s.recordFeed(job, old)
	s.putJob(job)
	return nil
}

// feedEpoch returns the epoch of the subscription that a node should hold, or 0 if there is none.
func (j *Job) feedEpoch() uint64 {
	if !j.Listening() {
		return 0
	}
	return j.Watch.Feed.Epoch
}

// reconcileWatch makes a job's Watch and its followers match the job, after a command has changed
// its spec or its state. The argument at is 0 if that command has no time.
func (s *State) reconcileWatch(old *Job, at int64) {
	if old.Watch == nil && !old.Limits.Watch.Enabled() {
		return
	}
	job := clone(old)
	job.Watch = clone(cmp.Or(old.Watch, &Watch{}))
	w := job.Watch
	at = max(at, job.Submitted, job.Started, job.Finished, w.LastChange)
	if job.Listening() {
		s.reconcileFeed(job, at)
	} else {
		s.endFeed(job)
	}
	if !job.Limits.Watch.Enabled() {
		w.Cutover = w.Cutover.ifProtecting()
	}
	job.updateRestState()
	s.storeJob(job)
	s.reconcileFollowers(job, at)
}

// reconcileFeed replaces a subscription that does not match the job's spec, and opens a gap if the
// job needs another pass. The caller must own job and job.Watch.
func (s *State) reconcileFeed(job *Job, at int64) {
	config := job.feedConfig()
	if reason := job.pendingGapReason(config); reason != "" {
		job.openGap(reason, at)
	}
	if job.Watch.Feed.Config != config {
		job.Watch.Feed = Feed{Epoch: s.index, Since: at, Config: config}
	}
}

// pendingGapReason returns why a job that listens is not in sync after a change to its spec or its
// state, or "" if that change opens no gap. config is the result of feedConfig.
func (j *Job) pendingGapReason(config string) string {
	switch w := j.Watch; {
	case w.Feed.Config == "":
		return "changes before the subscription are unknown"
	case w.Feed.Config != config, j.passOutdated():
		return "the job was edited"
	case j.Unseen:
		return "the last pass did not cover everything that the job now selects"
	case j.State == Failed && w.Gap == nil:
		return "the last pass failed"
	}
	return ""
}

// endFeed drops the subscription and the queue of a job that no longer listens. The caller must own
// job and job.Watch.
func (s *State) endFeed(job *Job) {
	w := job.Watch
	if !job.Limits.Watch.Enabled() && w.knowsDifferences() {
		s.newGeneration(job) // The last pass no longer shows that the job has succeeded.
		w.Differing, w.Contested = Differing{}, 0
	}
	w.Feed, w.Batches, w.Queue = Feed{}, nil, QueueSummary{}
}

// knowsDifferences reports whether the job knows of differences that its last pass does not show.
func (w *Watch) knowsDifferences() bool {
	hasPendingChanges := len(w.Batches) > 0
	followerLeftDifferences := w.Differing.Latest != 0
	return hasPendingChanges || followerLeftDifferences
}

// ifProtecting returns the cutover if it protects the destination, and otherwise a zero one.
func (c Cutover) ifProtecting() Cutover {
	if c.Ready == 0 {
		return Cutover{}
	}
	return c
}

// restartedWatch returns the Watch of a job that is restarted from scratch or restored. It keeps a
// cutover that protects the destination.
func (j *Job) restartedWatch(pass uint64, at int64) *Watch {
	if j.Watch == nil {
		return nil
	}
	w := clone(j.Watch)
	w.Feed, w.Gap, w.Outdated, w.Disputed = Feed{}, nil, nil, false
	w.Cutover = w.Cutover.ifProtecting()
	followsChanges, owesComparison := w.Cutover.Stage == "", w.Cutover.Stage == CutoverComparing
	if followsChanges || owesComparison {
		w.Gap = &Gap{Since: at, Reason: "the job was restarted", Pass: pass + 1}
	}
	return w
}
