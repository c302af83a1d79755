package api

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/change"
)

// Limits on the submissions in flight on one node. They replace the per-token rate limit, which
// would turn a short burst into lost events.
const (
	maxIntakeBytes = 16 << 20
	minIntakeCost  = 16 << 10 // in bytes; the least that a request counts against maxIntakeBytes
	intakeWait     = 2 * time.Second
	// submitTimeout leaves time for an election, or for the backpressure of a full queue.
	submitTimeout = 15 * time.Second
)

const eventsPattern = "POST /v1/jobs/{id}/events"

// The reasons for the gaps that the API opens.
const (
	gapOversized   = "an event message was too large"
	gapIncomplete  = "an event message was incomplete"
	gapFlood       = "events arrived faster than a node could accept them"
	gapUndelivered = "a node could not pass an event to the leader"
	gapToken       = "an event was rejected because of its token; give the sender a valid one"
)

// intake serves the routes that submit events and changes. Unlike other writes, they are frequent,
// and one that fails opens a gap, because its sender may never repeat it.
type intake struct {
	state   *localState
	peers   *peerClient
	losses  *lossReporter
	out     *responder
	budget  *semaphore.Weighted // bytes of the requests in flight
	timeout time.Duration       // submitTimeout, except in tests
}

// serve handles a request to a route with the role fsm.EventSender.
func (it *intake) serve(w http.ResponseWriter, r *http.Request, rt route) {
	in := &request{Request: r, caller: callerOf(r.Context())}
	if err := in.caller.authorizeSubmission(r.PathValue("id")); err != nil {
		it.losses.tokenRejected(r, in.caller)
		it.out.fail(w, r, err)
		return
	}
	if rt.servedBy == atNode {
		out, err := rt.handler(r.Context(), in)
		it.out.respond(w, in, out, err)
		return
	}
	// The node that received a submission is responsible for it, even if the leader fails.
	responsible := !fromPeer(r.Context())
	if responsible {
		it.losses.rememberSender(in.caller.From, senderOf(r))
	}
	lost := it.accept(w, in, rt)
	if responsible && lost != (loss{}) {
		it.losses.add(senderOf(r), lost)
	}
}

// accept reads a submission, passes it to the leader and responds. It returns the zero loss unless
// a change may have been missed.
func (it *intake) accept(w http.ResponseWriter, in *request, rt route) loss {
	// An event is still wanted after its sender has stopped waiting for the response.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(in.Context()), it.timeout)
	defer cancel()
	release, err := it.reserve(ctx, in.ContentLength)
	if err != nil {
		it.out.fail(w, in.Request, tooManyRequests(w, "1", "too many changes are in flight on this node; try again"))
		return loss{Gap: gapFlood}
	}
	defer release()
	in.body, err = io.ReadAll(io.LimitReader(in.Body, change.MaxMessage+1))
	switch {
	case err != nil:
		it.out.fail(w, in.Request, bodyProblem(err))
		return loss{Dropped: 1, Gap: gapIncomplete}
	case len(in.body) > change.MaxMessage:
		it.dropOversized(w, in, rt)
		return loss{Dropped: 1, Gap: gapOversized}
	}
	switch status := it.deliver(ctx, w, in, rt); {
	case status == http.StatusOK || status == missing || status == conflict:
		return loss{} // The submission was stored, or no job wants it.
	case status == http.StatusForbidden && len(in.body) == 0:
		return loss{} // a probe
	case status == http.StatusForbidden:
		return loss{Dropped: 1, Gap: gapToken}
	case status == http.StatusBadRequest && rt.pattern != eventsPattern:
		return loss{Gap: change.GapUnusable}
	}
	return loss{Gap: gapUndelivered}
}

// reserve waits up to intakeWait until there is room for a body. Its length is -1 if it is unknown.
func (it *intake) reserve(ctx context.Context, length int64) (release func(), err error) {
	if length < 0 || length > change.MaxMessage {
		length = change.MaxMessage
	}
	cost := max(length, minIntakeCost)
	ctx, cancel := context.WithTimeout(ctx, intakeWait)
	defer cancel()
	if err := it.budget.Acquire(ctx, cost); err != nil {
		return nil, err
	}
	return func() { it.budget.Release(cost) }, nil
}

// dropOversized responds to a body that exceeds the limit. An event is acknowledged.
func (it *intake) dropOversized(w http.ResponseWriter, in *request, rt route) {
	if rt.pattern != eventsPattern {
		it.out.fail(w, in.Request, bodyProblem(&http.MaxBytesError{Limit: change.MaxMessage}))
		return
	}
	// A sender that cannot finish its request would retry. The server's read timeout ends the copy.
	_, _ = io.Copy(io.Discard, in.Body)
	detail := fmt.Sprintf("the message is larger than %d bytes; a full pass will find its changes", change.MaxMessage)
	it.out.respond(w, in, &response{document: &client.Receipt{Dropped: 1, Detail: detail}}, nil)
}

// deliver runs the route's handler on the leader, waiting for one if necessary. It writes the
// response and returns its status.
func (it *intake) deliver(ctx context.Context, w http.ResponseWriter, in *request, rt route) int {
	for {
		status, err := it.tryDeliver(ctx, w, in, rt)
		if err == nil {
			return status
		}
		// A forwarded request fails at once, so that its node can try the new leader.
		if isNoLeader(err) && !fromPeer(ctx) && ctx.Err() == nil {
			time.Sleep(leaderPoll)
			continue
		}
		it.out.fail(w, in.Request, err)
		return problemOf(err).Status
	}
}

// tryDeliver makes one attempt. It has written the response unless it returns an error.
func (it *intake) tryDeliver(ctx context.Context, w http.ResponseWriter, in *request, rt route) (status int, err error) {
	if it.state.leads() {
		out, err := rt.handler(ctx, in)
		if err != nil {
			return 0, err
		}
		it.out.respond(w, in, out, nil)
		return http.StatusOK, nil
	}
	if !it.peers.canForward(in.Request) {
		return 0, ErrNoLeader
	}
	resp, err := it.peers.forward(ctx, in)
	if err != nil {
		return 0, err
	}
	if resp.StatusCode == http.StatusServiceUnavailable || resp.StatusCode == http.StatusTooManyRequests {
		return 0, errors.Join(ErrNoLeader, resp.Body.Close())
	}
	it.peers.relay(w, in.Request, resp)
	return resp.StatusCode, nil
}
