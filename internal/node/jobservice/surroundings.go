package jobservice

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/moved"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// surroundingsPath is the call with which a stateless node asks the leader for a job's surroundings.
	surroundingsPath    = "/jobs/surroundings"
	surroundingsTimeout = 30 * time.Second // for all attempts; it outlasts an election
	surroundingsAttempt = 5 * time.Second
	surroundingsRetry   = 250 * time.Millisecond
)

// surroundings holds the facts about other jobs that a job must respect, apart from its fsm.Guard.
// Adopt must not read other jobs from the state, because a stateless node would find none.
type surroundings struct {
	// Retired is the result of fsm.RetiredInodes.
	Retired []string `json:"retired,omitempty"`
	// Sources is the result of fsm.SwitchedSources.
	Sources []fsm.Location `json:"sources,omitempty"`
	// Opposed is the reason why the job must not move objects, or "".
	Opposed string `json:"opposed,omitempty"`
	// Movers holds the jobs that have moved objects to the destination.
	Movers []moved.Mover `json:"movers,omitempty"`
	// Directories holds the protected directories, if the job uses a directory.
	Directories []*fsm.Destination `json:"directories,omitempty"`
}

// surroundingsRequest is the request body for surroundingsPath.
type surroundingsRequest struct {
	Job   string   `json:"job"` // ID of the submitted job
	Ends  fsm.Ends `json:"ends"`
	Moves bool     `json:"moves,omitempty"` // the job deletes its source objects
	// Writer is the ID under which the records have the job: that of a child, or of a follower's owner.
	Writer string `json:"writer,omitempty"`
}

// surroundingsOf returns the surroundings of an open job. A stateless node also updates its settings,
// because the job may depend on one that has just changed.
func (svc *Service) surroundingsOf(ctx context.Context, j *fsm.Job, o *job.Opened) (surroundings, error) {
	req := surroundingsRequest{
		Job: j.Root(), Ends: *o.Preflight.Ends, Moves: o.Work.Move != nil, Writer: cmp.Or(j.Owner, j.ID),
	}
	if svc.cluster == nil || !svc.cluster.Stateless() {
		if err := svc.awaitMoves(ctx, j.Guard); err != nil {
			return surroundings{}, err
		}
		return svc.surroundingsHere(req), nil
	}
	found, err := svc.surroundingsAtLeader(ctx, req)
	if err != nil {
		return found, fmt.Errorf("ask the leader which objects at the destination are protected: %w", err)
	}
	svc.cluster.RefreshView(ctx)
	return found, nil
}

// awaitMoves waits until this node's replica has the moved objects on which a guard, which may be nil, relies.
// An assignment can overtake the log.
func (svc *Service) awaitMoves(ctx context.Context, g *fsm.Guard) error {
	for g != nil {
		changed, index := svc.Machine.Changed(), uint64(0)
		svc.Machine.Read(func(s *fsm.State) { index = s.Index() })
		if index >= g.MovedAsOf && !svc.Machine.ShowsView() {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (svc *Service) surroundingsAtLeader(ctx context.Context, req surroundingsRequest) (found surroundings, err error) {
	ctx, cancel := context.WithTimeout(ctx, surroundingsTimeout)
	defer cancel()
	for range tick.NowAndEvery(ctx, surroundingsRetry) {
		attempt, done := context.WithTimeout(ctx, surroundingsAttempt)
		err = svc.cluster.Call(attempt, svc.cluster.Leader(), surroundingsPath, req, &found)
		done()
		if err == nil {
			return found, nil
		}
	}
	return found, cmp.Or(err, ctx.Err())
}

// surroundingsForPeer serves surroundingsPath. Only the leader's state is certain to be current.
func (svc *Service) surroundingsForPeer(ctx context.Context, req surroundingsRequest) (surroundings, error) {
	if err := svc.Replica.Leader.Verify(ctx); err != nil {
		return surroundings{}, err
	}
	return svc.surroundingsHere(req), nil
}

// surroundingsHere reads a job's surroundings from this node's state. It omits the lists of segments
// that the job does not need, which can be long.
func (svc *Service) surroundingsHere(req surroundingsRequest) (found surroundings) {
	if req.Moves {
		found.Opposed = svc.opposesMove(req.Job, &req.Ends)
	}
	svc.Machine.Read(func(s *fsm.State) {
		found.Movers = moved.Movers(s.DestinationsFor(req.Writer, &req.Ends), &req.Ends.Destination, s.Complete)
		found.Retired = fsm.RetiredInodes(s.Destinations(), &req.Ends.Destination)
		found.Sources = fsm.SwitchedSources(s.Destinations(), &req.Ends.Destination)
		if req.Ends.Destination.Server == "file" || req.Ends.Source.Server == "file" {
			found.Directories = job.ProtectedDirectories(s.Destinations())
		}
	})
	for i := range found.Movers {
		m := &found.Movers[i]
		m.Filled, m.At = nil, &fsm.Destination{At: m.At.At}
	}
	return found
}
