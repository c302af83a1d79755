package api

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/scheduler/follow"
)

// ChangeQueue stores the changes of watching jobs. *scheduler.Leader implements it.
type ChangeQueue interface {
	// SubmitChanges returns once the submission is durable. It returns fsm.ErrJobState unless the job
	// is following changes.
	SubmitChanges(ctx context.Context, job *fsm.Job, s follow.Submission) error
}

// changeHandlers serves the submission of changed keys and events on the leader. Submissions are
// not recorded in the history, and repeating one is harmless.
type changeHandlers struct {
	state  *localState
	leader Leader
	queue  ChangeQueue // may be nil
	scope  func(*fsm.Job) (change.Scope, error)
	losses *lossReporter
}

// target returns the job that a submission is for. An accepted submission is committed, so the cost
// of verifying the leadership is paid only before a rejection.
func (h *changeHandlers) target(ctx context.Context, id string, c Caller) (*fsm.Job, error) {
	if h.queue == nil {
		return nil, notFound("this node does not accept changes")
	}
	job, err := h.state.job(id)
	if err == nil && job.Listening() && c.checkNonce(job) == nil {
		return job, nil
	}
	if err := h.state.verifyLeadership(ctx); err != nil {
		return nil, err
	}
	job, err = h.state.job(id)
	if err != nil {
		return nil, err
	}
	return job, errors.Join(c.checkNonce(job), rejectChild("submit changes to", job))
}

// submit opens a gap unless its reason is "", and stores changes in batches of at most
// change.MaxBatch.
func (h *changeHandlers) submit(ctx context.Context, job *fsm.Job, changes []change.Change, gap string) error {
	if !job.Listening() {
		return fsm.ErrJobState
	}
	if gap != "" {
		if err := h.queue.SubmitChanges(ctx, job, follow.Submission{Gap: gap}); err != nil {
			return err
		}
	}
	for batch := range slices.Chunk(changes, change.MaxBatch) {
		if err := h.queue.SubmitChanges(ctx, job, follow.Submission{Changes: batch}); err != nil {
			return err
		}
	}
	return nil
}

// acknowledge counts the dropped events of a submission and returns its response.
func (h *changeHandlers) acknowledge(in *request, r client.Receipt) (*response, error) {
	if r.Dropped > 0 {
		h.losses.add(senderOf(in.Request), loss{Dropped: r.Dropped})
	}
	return &response{document: &r}, nil
}

func (h *changeHandlers) addKeys(ctx context.Context, in *request) (*response, error) {
	var body client.Changes
	if err := decode(in.body, &body); err != nil {
		return nil, err
	}
	if len(body.Keys)+len(body.KeysBase64) > change.MaxBatch {
		return nil, badRequest("the request has more than %d keys; split it", change.MaxBatch)
	}
	for _, key := range body.KeysBase64 {
		body.Keys = append(body.Keys, string(key))
	}
	job, err := h.target(ctx, in.PathValue("id"), in.caller)
	if err != nil {
		return nil, err
	}
	scope, err := h.scope(job)
	if err != nil {
		return nil, err
	}
	changes, gap := changesOf(scope, body.Keys)
	err = h.submit(ctx, job, changes, gap)
	if errors.Is(err, fsm.ErrJobState) {
		return nil, jobStateProblem("job %q is not following changes: it lacks the key watch, or has been cut over", job.ID)
	}
	if err != nil {
		return nil, err
	}
	r := client.Receipt{Accepted: int64(len(changes)), Dropped: int64(len(body.Keys) - len(changes))}
	if gap != "" {
		r.Detail = `a key is empty, too long or not relative to the source (such as "./a" or "/a"); a full pass will find its change`
	} else if r.Dropped > 0 {
		r.Detail = "a key is in a bucket that the job does not copy"
	}
	return h.acknowledge(in, r)
}

// changesOf returns the changes for those keys that the job can use. It also returns the reason for a
// gap if one of the others is malformed, and not just in a bucket that the job does not copy.
func changesOf(scope change.Scope, keys []string) (changes []change.Change, gap string) {
	for _, key := range keys {
		c, valid := change.Change{Key: key}, scope.CanHold(key)
		if scope.Selects != nil {
			c.Bucket, c.Key, valid = strings.Cut(key, "/")
			valid = valid && fsm.ValidBucketName(c.Bucket) && (c.Key == "" || scope.CanHold(c.Key))
		}
		switch {
		case !valid:
			gap = change.GapUnusable
		case scope.Selects == nil || scope.HasBucket(c.Bucket):
			changes = append(changes, c)
		}
	}
	return changes, gap
}

// addEvent serves the webhook. It acknowledges a message that can never be used, because some
// senders would retry it forever and delay the messages behind it.
func (h *changeHandlers) addEvent(ctx context.Context, in *request) (*response, error) {
	job, err := h.target(ctx, in.PathValue("id"), in.caller)
	if err != nil {
		return nil, err
	}
	var r client.Receipt
	sender := in.URL.Query().Get("sender")
	if sender != "" && !slices.Contains(change.Senders(), sender) {
		// A typo must not lose events. Without a sender, every reading of a key is looked up.
		sender, r.Detail = "", "the unknown sender was ignored; expected "+joinOr(change.Senders())
	}
	if len(in.body) == 0 { // a probe
		return h.acknowledge(in, r)
	}
	message, err := change.ParseMessage(sender, in.body)
	if err != nil {
		message, r.Detail = change.Message{Malformed: 1}, err.Error()
	}
	scope, err := h.scope(job)
	if err != nil {
		return nil, err
	}
	changes, dropped := scope.Changes(message)
	r.Accepted, r.Dropped = int64(len(changes)), dropped
	err = h.submit(ctx, job, changes, scope.Gap(message))
	if errors.Is(err, fsm.ErrJobState) {
		r = client.Receipt{Dropped: r.Accepted + r.Dropped, Detail: "the job is not following changes"}
	} else if err != nil {
		return nil, err
	}
	return h.acknowledge(in, r)
}

// probe responds to the GET and HEAD requests with which senders check a webhook.
func (h *changeHandlers) probe(context.Context, *request) (*response, error) {
	return &response{document: &client.Receipt{}}, nil
}

// addLoss serves the report of another node's lossReporter.
func (h *changeHandlers) addLoss(ctx context.Context, in *request) (*response, error) {
	var l loss
	if err := decode(in.body, &l); err != nil {
		return nil, err
	}
	return responseWith(&client.Receipt{}, h.recordLoss(ctx, senderOf(in.Request), l))
}

// recordLoss commits a loss. It returns nil if the job has no use for it, so every error is worth a
// retry. The sender's nonce is not checked, because a store that has the token of an earlier job with
// the same ID is sending the changes of this one.
func (h *changeHandlers) recordLoss(ctx context.Context, from eventSender, l loss) error {
	job, err := h.target(ctx, from.job, eventSender{job: from.job}.caller())
	if err != nil && problemOf(err).Status >= http.StatusInternalServerError {
		return err
	}
	if err != nil || job.Watch == nil {
		return nil
	}
	if job.Listening() {
		return h.queue.SubmitChanges(ctx, job, follow.Submission{Dropped: l.Dropped, Gap: l.Gap})
	}
	_, err = h.leader.Propose(ctx, fsm.QueueChanges{Job: job.ID, Nonce: job.Nonce, Dropped: l.Dropped})
	return err
}
