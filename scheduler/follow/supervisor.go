package follow

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	// silentAfter is how long a node may go without a poll before it loses its subscriptions.
	silentAfter = 4 * protocol.MaxWait
	// subscribeTimeout is how long a node may fail to subscribe before the next one tries.
	subscribeTimeout = 30 * time.Second
	// minPassDelay keeps a stream of gaps from causing back-to-back passes.
	minPassDelay = 2 * time.Second
	// The delay after a failed pass doubles between these values.
	minPassRetry, maxPassRetry = 5 * time.Second, time.Hour
	// reviewPeriod is how long the next pass waits for the approval of deletions that a limit has
	// prevented. It would replace the list that an operator is reading.
	reviewPeriod = 15 * time.Minute
)

// Node is the leader's view of a node.
type Node struct {
	ID       string
	Instance string        // ID of the node's process
	Eligible bool          // whether the node accepts work and matches the job's placement
	Alone    bool          // whether no other node can exist, so that every path is this node's
	PolledAt time.Duration // monotonic arrival time of the latest poll
	Feeds    []protocol.RunningFeed
}

// supervisor assigns a job's subscription, starts its passes after gaps, and ends its draining. All
// of its times are monotonic.
type supervisor struct {
	*jobEnv
	began     time.Duration
	feed      fsm.Feed // as of the last round
	feedSince time.Duration
	instances []string // the processes that could receive webhooks in the last round

	restingSince time.Duration    // when the last pass ended or could not start
	revision     uint64           // the job's revision when the last pass was planned
	stage        fsm.CutoverStage // its stage when the last pass was planned
	forgiven     int              // failures from before the last edit or step, which add no backoff

	quietSince time.Duration // since when the job has been drained
	activity   activity      // as of the last round
	sampled    sampleBasis   // of the latest sample
	hold       hold
	audit      audit
}

func newSupervisor(env *jobEnv) *supervisor {
	now := env.Clock.Monotonic()
	return &supervisor{jobEnv: env, began: now, feedSince: now, restingSince: now, quietSince: now}
}

func (sv *supervisor) round(ctx context.Context) error {
	var job *fsm.Job
	var drained bool
	losses := sv.reported.losses.Load()
	sv.read(func(s *fsm.State, root *fsm.Job) { job, drained = root, s.Drained(root) })
	if job == nil {
		return nil
	}
	if !job.Listening() {
		return sv.planPass(ctx, job)
	}
	drained = isDrained(job, drained, func() bool { return job.Verdict().Proven() })
	now := sv.Clock.Monotonic()
	nodes := slices.DeleteFunc(sv.Nodes(job), func(n Node) bool { return now-n.PolledAt >= silentAfter })
	inDoubt, err := sv.auditPasses(ctx, job, nodes, losses)
	return errors.Join(
		err, sv.checkWebhook(ctx, job, nodes), sv.assignFeed(ctx, job, nodes), sv.planPass(ctx, job), sv.queueChanged(ctx, job),
		sv.endDraining(ctx, job, nodes, drained && !inDoubt),
	)
}

// checkWebhook opens a gap when a node or the leader has changed, because a sender may have failed
// to reach it, and some senders do not retry.
func (sv *supervisor) checkWebhook(ctx context.Context, job *fsm.Job, nodes []Node) error {
	instances := make([]string, len(nodes))
	for i := range nodes {
		instances[i] = nodes[i].Instance
	}
	if job.Watch.Feed.Kind == fsm.WatchWebhook && !slices.Equal(instances, sv.instances) {
		if err := sv.openGap(ctx, "events may have been sent to a node that was unavailable"); err != nil {
			return err
		}
	}
	sv.instances = instances
	return nil
}

// assignFeed moves the subscription if its node is gone or cannot subscribe.
func (sv *supervisor) assignFeed(ctx context.Context, job *fsm.Job, nodes []Node) error {
	feed, now := job.Watch.Feed, sv.Clock.Monotonic()
	if feed.Epoch != sv.feed.Epoch || feed.State != sv.feed.State {
		sv.feed, sv.feedSince = feed, now
	}
	candidates, owner := feedCandidates(job, nodes), ownerOf(job)
	current := slices.Index(candidates, feed.Node)
	failing := (feed.State == fsm.FeedConnecting || feed.State == fsm.FeedDown) && now-sv.feedSince >= subscribeTimeout
	cmd := fsm.SetFeed{Job: sv.id, Nonce: sv.nonce, Feed: feed.Epoch, Assign: true}
	if feed.Incomplete() {
		cmd.Kind = feed.Kind
	}
	switch {
	case current >= 0 && !failing:
		return nil
	case current >= 0:
		cmd.Assign, cmd.Node = len(candidates) > 1, candidates[(current+1)%len(candidates)]
		cmd.State, cmd.Detail = fsm.FeedDown, cmp.Or(feed.Detail, "the source has not accepted the subscription yet")
		sv.feedSince = now
	case feed.Node != "" && now-sv.began < silentAfter && !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == feed.Node }):
		return nil // the node may not have found this leader yet
	case slices.Contains(candidates, owner):
		cmd.Node = owner // it can also monitor a destination directory
	case len(candidates) > 0:
		cmd.Node = candidates[int(sv.nonce[0])%len(candidates)]
	case feed.Node == "" && (!failing || feed.State == fsm.FeedDown):
		return nil
	default:
		cmd.State, cmd.Detail = fsm.FeedDown, "no node that can watch the source is available"
	}
	return sv.Propose(ctx, cmd)
}

// feedCandidates returns the nodes that may subscribe. Events for a directory arrive only on the
// machine that has it. A parent's directory is on its origin, unless the job may not run there.
func feedCandidates(job *fsm.Job, nodes []Node) (ids []string) {
	local, owner := false, ownerOf(job)
	switch o := job.Origin; {
	case job.IsParent() && o != nil:
		local, owner = !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == o.Node && !n.Eligible }), o.Node
	case job.IsParent():
	case job.Places != nil:
		local = len(job.Places.Source) > 0 || o == nil && owner == ""
	default:
		local = o != nil || hasDirectory(job)
	}
	for i := range nodes {
		if n := &nodes[i]; n.Eligible && (!local || n.ID == owner || n.Alone && job.Origin == nil) {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// ownerOf returns the node whose directories a job uses, or "" if its next pass has yet to choose one.
// A job from before level 2 has no origin, but its places name the node once it has run again.
func ownerOf(job *fsm.Job) string {
	if job.Origin != nil {
		return job.Origin.Chosen
	}
	recorded, _ := place.Read(job.Places) // The scheduler logs the error.
	return recorded.Node
}

// hasDirectory reports whether a job's source or destination is a directory.
func hasDirectory(job *fsm.Job) bool {
	var spec fsm.Spec
	_ = json.Unmarshal(job.Spec, &spec) // The state holds only valid specs.
	isFile := func(side *fsm.Side) bool { return side != nil && strings.HasPrefix(side.URL, "file:") }
	return isFile(&spec.Source) || isFile(spec.Destination)
}

// planPass starts a pass if a gap is open and the previous pass ended long enough ago.
func (sv *supervisor) planPass(ctx context.Context, job *fsm.Job) error {
	now, gap := sv.Clock.Monotonic(), job.Watch.Gap
	if !job.Rests() || job.NextAt != 0 && job.NextAt <= sv.now() {
		if job.State != fsm.Running || job.Retries == 0 { // An automatic retry finds no changes.
			sv.restingSince = now
		}
		return nil
	}
	// An edit may have fixed the cause of a failure, and a cutover should not wait out a long backoff.
	urgent := job.Revision != sv.revision || job.Cutover().Stage != sv.stage
	switch {
	case gap == nil:
		sv.forgiven = 0
		return nil
	case job.Cutover().Holding() && time.Duration(sv.now()-gap.Since) < minPassDelay:
		return nil // The command is about to abort, and a pass that starts without a feed would be repeated.
	case job.RetryAt != 0 && gap.Pass <= job.Pass && job.Cutover().Stage == "" && job.Watch.Feed.State == fsm.FeedLive:
		return nil // the retry can close the gap without listing
	case !urgent && now-sv.restingSince < passDelay(job, gap.Failures-sv.forgiven):
		return nil
	case !urgent && now-sv.restingSince < reviewPeriod && sv.awaitsApproval(job):
		return nil
	}
	if urgent || gap.Failures < sv.forgiven {
		sv.forgiven = gap.Failures
	}
	sv.restingSince, sv.revision, sv.stage = now, job.Revision, job.Cutover().Stage
	sv.Logger.Info("starting a full pass", "job", sv.id, "reason", gap.Reason)
	return sv.Propose(ctx, fsm.PlanPass{Job: sv.id, Nonce: sv.nonce, Pass: job.Pass, Now: true})
}

// awaitsApproval reports whether the job's failed pass has deletions that can be approved, and no
// change depends on another pass.
func (sv *supervisor) awaitsApproval(job *fsm.Job) (approvable bool) {
	w := job.Watch
	needsPass := w.Gap.Pass > job.Pass || w.Feed.State != fsm.FeedLive && w.Cutover.Stage == ""
	if needsPass || job.State != fsm.Failed || !job.Limits.Delete.Apply || job.PendingDeletions() == 0 {
		return false
	}
	sv.read(func(s *fsm.State, root *fsm.Job) {
		canApprove := func(j *fsm.Job) bool { return s.WhyNotApprovable(j) == "" }
		approvable = canApprove(root) || slices.ContainsFunc(s.Children(root.ID), canApprove)
	})
	return approvable
}

// passDelay returns the time between the passes of a job with a gap.
func passDelay(job *fsm.Job, failures int) time.Duration {
	w, delay := job.Watch, minPassDelay
	// Only a pass can choose another node for the directories, and thereby for their subscription.
	orphaned := w.Feed.Node == "" && w.Feed.State == fsm.FeedDown && job.Started < w.Feed.Since
	polls := w.Feed.State != fsm.FeedLive && w.Cutover.Stage == "" && !orphaned
	if polls {
		delay = cmp.Or(time.Duration(job.Limits.Watch.Interval), fsm.DefaultWatchInterval)
	}
	switch {
	case job.State != fsm.Failed:
		return delay
	case job.Class != "": // the pass could not start
		return max(delay, fsm.MinEvery)
	case polls: // Only a pass finds changes, and they must not wait for the objects that fail.
		return delay
	}
	return max(delay, backoff(minPassRetry, maxPassRetry, failures))
}

// AwaitsFeed reports whether a job's next pass must wait, because changes during its listing could
// not be noticed yet.
func AwaitsFeed(job *fsm.Job) bool {
	return job.Following() && job.Watch.Feed.State == fsm.FeedConnecting
}
