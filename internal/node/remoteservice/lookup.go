package remoteservice

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// lookupPath is the call with which a node asks the leader for a remote that it does not have,
// because it holds no copy of the state or lags behind.
const lookupPath = "/remote"

// lookupResponse is the response to lookupPath. The request is the remote's name.
type lookupResponse struct {
	Remote *fsm.Remote `json:"remote"` // nil if there is no such remote
	Names  []string    `json:"names"`  // the names of all remotes, sorted
}

// Connect lets the service call the leader, and serves the calls of other nodes.
func (svc *Service) Connect(c *peers.Cluster) {
	svc.cluster = c
	peers.Serve(c, lookupPath, func(_ context.Context, name string) (lookupResponse, error) { return svc.lookupHere(name), nil })
}

func (svc *Service) lookupHere(name string) (found lookupResponse) {
	svc.Machine.Read(func(s *fsm.State) {
		found.Remote = s.Remote(name)
		for _, r := range s.Remotes() {
			found.Names = append(found.Names, r.Name)
		}
	})
	return found
}

func (svc *Service) lookup(ctx context.Context, name string) (lookupResponse, error) {
	found := svc.lookupHere(name)
	if found.Remote != nil || svc.cluster == nil {
		return found, nil
	}
	leader := svc.cluster.Leader()
	if leader == svc.Node {
		return found, nil
	}
	if err := svc.cluster.Call(ctx, leader, lookupPath, name, &found); err != nil {
		return lookupResponse{}, fmt.Errorf("ask the leader for the cluster's remotes: %w", err)
	}
	return found, nil
}

// Remotes returns the cluster's remotes, for use during the request whose context is ctx.
func (svc *Service) Remotes(ctx context.Context) job.Remotes { return requestRemotes{ctx, svc} }

// requestRemotes implements job.Remotes.
type requestRemotes struct {
	ctx context.Context
	svc *Service
}

// OfCluster implements job.ClusterRemotes.
func (requestRemotes) OfCluster() {}

func (r requestRemotes) Lookup(name string) (*remote.Definition, error) {
	found, err := r.svc.lookup(r.ctx, name)
	if err != nil || found.Remote == nil {
		return nil, err
	}
	return Open(r.svc.Sealer, found.Remote)
}

func (r requestRemotes) Names() ([]string, error) {
	found, err := r.svc.lookup(r.ctx, "")
	return found.Names, err
}
