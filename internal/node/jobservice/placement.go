package jobservice

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/place"
)

// abortPath is the peer call with which a leader that is not eligible for a job asks another node
// to abort the job's uploads.
const abortPath = "/uploads/abort"

// eligible reports whether placement p allows this node to send requests to a job's stores.
func (svc *Service) eligible(p fsm.Placement) bool { return placement.Rule(p).Allows(svc.Self) }

// AbortUploads aborts the multipart uploads that are recorded in the state for a job and its
// children.
func (svc *Service) AbortUploads(ctx context.Context, j *fsm.Job) error {
	abort := svc.abortHere
	if !svc.eligible(j.Limits.Placement) {
		abort = svc.abortElsewhere
	}
	var errs []error
	for _, owner := range job.JobsWithUploads(svc.Machine, j) {
		errs = append(errs, abort(ctx, owner, job.UploadsOf(svc.Machine, owner.ID)))
	}
	return errors.Join(errs...)
}

// abortHere aborts a job's uploads by sending the requests from this node.
func (svc *Service) abortHere(ctx context.Context, j *fsm.Job, uploads []*fsm.Upload) error {
	sides, _, err := svc.Unseal(j)
	if err != nil {
		return err
	}
	if sides.Destination == nil {
		return nil
	}
	dst, err := svc.Env.ForJob(j.ID).OpenSide(ctx, sides.Destination.ForCleanup(), hex.EncodeToString(j.Nonce), svc.Concurrency)
	if err != nil {
		return err
	}
	return job.AbortUploads(ctx, dst.Store, uploads)
}

// abortRequest is the request body for abortPath.
type abortRequest struct {
	Job     fsm.Job       `json:"job"` // only the fields needed to open the destination
	Uploads []*fsm.Upload `json:"uploads"`
}

// abortElsewhere asks an eligible node to abort a job's uploads.
func (svc *Service) abortElsewhere(ctx context.Context, j *fsm.Job, uploads []*fsm.Upload) error {
	rule := placement.Rule(j.Limits.Placement)
	req := abortRequest{Job: fsm.Job{ID: j.ID, Nonce: j.Nonce, Spec: j.Spec, Limits: j.Limits, Parent: j.Parent, Child: j.Child}, Uploads: uploads}
	err := fmt.Errorf("no live node matches %.200s", rule)
	for _, m := range svc.Members.Machines(ctx) {
		if svc.cluster == nil || m.State != client.Alive || !rule.Allows(m.Member()) {
			continue
		}
		err = svc.cluster.Call(ctx, m.ID, abortPath, req, &struct{}{})
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	return err
}

func (svc *Service) abortForPeer(ctx context.Context, req abortRequest) (struct{}, error) {
	if !svc.eligible(req.Job.Limits.Placement) {
		return struct{}{}, errors.New("the job's placement excludes this node")
	}
	return struct{}{}, svc.abortHere(ctx, &req.Job, req.Uploads)
}

const (
	// identifyPath is the peer call that asks a node which directories a job's paths resolve to.
	identifyPath = "/paths/identify"
	// identifyTimeout leaves time to commit the job before the client's request times out.
	identifyTimeout = 2 * time.Second
)

// identifyRequest is the request body for identifyPath.
type identifyRequest struct {
	Paths     job.LocalPaths `json:"paths"`
	Placement fsm.Placement  `json:"placement"`
}

// identifyResponse is the response body for identifyPath.
type identifyResponse struct {
	job.Directories
	Excluded bool `json:"excluded,omitempty"` // the placement excludes the node
}

// identifyHere returns the directories of a job's paths on this node, and none if the node is not
// eligible. It returns when ctx ends, even if a mount hangs.
func (svc *Service) identifyHere(ctx context.Context, req identifyRequest) (identifyResponse, error) {
	if !svc.eligible(req.Placement) {
		return identifyResponse{Excluded: true}, nil
	}
	result := make(chan job.Directories, 1)
	go func() { result <- svc.Env.Identify(context.WithoutCancel(ctx), req.Paths) }()
	select {
	case dirs := <-result:
		return identifyResponse{Directories: dirs}, nil
	case <-ctx.Done():
		return identifyResponse{}, context.Cause(ctx)
	}
}

// identifyAt calls identifyHere on a node.
func (svc *Service) identifyAt(ctx context.Context, node string, req identifyRequest) (dirs identifyResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	switch {
	case node == svc.Self.ID:
		dirs, err = svc.identifyHere(ctx, req)
	case svc.cluster != nil:
		err = svc.cluster.Call(ctx, node, identifyPath, req, &dirs)
	default:
		err = errors.New("this node has no peers")
	}
	return dirs, err
}

// originAt asks a node for the directories of a job's paths. If the node does not respond, the
// origin is marked as unknown.
func (svc *Service) originAt(ctx context.Context, node string, spec *fsm.Spec) (*fsm.Origin, error) {
	dirs, err := svc.identifyAt(ctx, node, identifyRequest{job.LocalPathsOf(spec), spec.Placement})
	if err != nil {
		return &fsm.Origin{Node: node, Unknown: true}, nil
	}
	return place.NewOrigin(node, dirs.Source, dirs.Destination, dirs.List)
}

// setOrigin binds the paths of a new job to the node that received the request.
func (svc *Service) setOrigin(ctx context.Context, cmd *fsm.SubmitJob, spec *fsm.Spec) error {
	node := api.ReceivedBy(ctx)
	if node == "" || job.LocalPathsOf(spec) == (job.LocalPaths{}) {
		return nil
	}
	origin, err := svc.originAt(ctx, node, spec)
	if err != nil {
		return err
	}
	cmd.Origin = origin
	return nil
}

// inheritOrigin binds the paths of a derived job to the directories of base, whichever node received
// the request.
func (svc *Service) inheritOrigin(ctx context.Context, cmd *fsm.SubmitJob, base *fsm.Job, spec *fsm.Spec) error {
	node := api.ReceivedBy(ctx)
	if node == "" || job.LocalPathsOf(spec) == (job.LocalPaths{}) {
		return nil
	}
	origin, err := svc.originOf(ctx, node, base, spec)
	if origin != nil {
		cmd.Origin = origin
	}
	return err
}

// originOf returns the directories of base for a job with the given spec, or nil if base has never
// used any. If several nodes see them, it prefers the given node.
func (svc *Service) originOf(ctx context.Context, node string, base *fsm.Job, spec *fsm.Spec) (*fsm.Origin, error) {
	if base.Origin != nil || base.Places == nil {
		return cmp.Or(place.ChosenOrigin(base), base.Origin), nil
	}
	// The job was created before origins were stored, and may not have recorded its node.
	recorded, err := place.RecordedOrigin(base)
	if err != nil {
		return nil, err
	}
	if job.LocalPathsOf(spec).List == "" {
		recorded.List = nil
	}
	origin := svc.findOrigin(ctx, node, recorded, spec)
	if origin == nil {
		return nil, api.InvalidJob(fmt.Errorf("no live node sees the directories that job %s used; "+
			"start the node that has them, or restore their mounts", base.ID))
	}
	return origin, nil
}

// findOrigin returns the origin on a node that sees the wanted directories, or nil if there is none.
// It asks the others only if the node named first does not.
func (svc *Service) findOrigin(ctx context.Context, first string, want *fsm.Origin, spec *fsm.Spec) *fsm.Origin {
	ask := func(node string) *fsm.Origin {
		origin, err := svc.originAt(ctx, node, spec)
		if err != nil || !place.Sees(origin, want) {
			return nil
		}
		return origin
	}
	if origin := ask(first); origin != nil {
		return origin
	}
	members := svc.Members.Machines(ctx)
	origins := make([]*fsm.Origin, len(members))
	var calls sync.WaitGroup
	for i := range members {
		if members[i].State == client.Alive {
			calls.Go(func() { origins[i] = ask(members[i].ID) })
		}
	}
	calls.Wait()
	return cmp.Or(origins...)
}

// editOrigin updates a job's origin if an edit changes its paths or its placement. Paths are still
// resolved on the node where the job was submitted, whichever node receives the edit. A directory
// that has already been chosen is kept, unless its path changes or the placement excludes its node.
func (svc *Service) editOrigin(ctx context.Context, cmd *fsm.EditJob, j *fsm.Job, before, now *fsm.Spec) (err error) {
	was, is := job.LocalPathsOf(before), job.LocalPathsOf(now)
	placed := !before.Placement.Equal(now.Placement)
	editor := api.ReceivedBy(ctx)
	if editor == "" || is == (job.LocalPaths{}) || was == is && !placed {
		return nil
	}
	cmd.NewList = was.List != is.List
	keepsPath := sharesPath(was, is)
	chosen := place.ChosenOrigin(j)
	if chosen != nil && keepsPath && !svc.excludes(ctx, now.Placement, chosen.Chosen) {
		cmd.Origin, err = svc.keepChosen(ctx, chosen, was, now)
		return err
	}
	if j.Origin != nil && was != (job.LocalPaths{}) {
		cmd.Origin, err = svc.originAt(ctx, j.Origin.Node, now)
		if err != nil || !cmd.Origin.Unknown {
			return err
		}
		if keepsPath {
			cmd.Origin = withoutChangedPaths(j.Origin, was, is)
			if chosen != nil || placed && svc.excludes(ctx, now.Placement, j.Origin.Node) {
				// The operator is moving the job to other nodes.
				cmd.Origin = &fsm.Origin{Node: j.Origin.Node}
			}
			return nil
		}
	}
	if keepsPath {
		// The job was created before origins were stored. The node that receives the edit must not
		// redefine its paths.
		return nil
	}
	cmd.Origin, err = svc.originAt(ctx, editor, now)
	return err
}

// sharesPath reports whether an edit leaves at least one local path unchanged.
func sharesPath(was, is job.LocalPaths) bool {
	return is.Source != "" && is.Source == was.Source ||
		is.Destination != "" && is.Destination == was.Destination || is.List != "" && is.List == was.List
}

// excludes reports whether a placement is known to exclude a node. The labels of a member that does
// not respond are unknown, so only placement.nodes can exclude it.
func (svc *Service) excludes(ctx context.Context, p fsm.Placement, node string) bool {
	if placement.Rule(p).IsZero() {
		return false
	}
	if len(p.Labels) > 0 && svc.Names.Departed(node) {
		return true
	}
	resp, err := svc.identifyAt(ctx, node, identifyRequest{Placement: p})
	if err == nil {
		return resp.Excluded
	}
	return !placement.Rule{Nodes: p.Nodes}.Allows(placement.Node{ID: node, Name: svc.Names.Lookup(node)})
}

// keepChosen returns the origin of an edited job, keeping the chosen directories for its unchanged
// paths. A changed path is resolved on the submitting node if that node sees the kept directories,
// and otherwise on the node where they were chosen.
func (svc *Service) keepChosen(ctx context.Context, chosen *fsm.Origin, was job.LocalPaths, now *fsm.Spec) (*fsm.Origin, error) {
	is := job.LocalPathsOf(now)
	if was == is {
		return chosen, nil
	}
	kept := withoutChangedPaths(chosen, was, is)
	submitter, err := svc.originAt(ctx, chosen.Node, now)
	if err != nil || !place.Sees(submitter, kept) {
		return kept, err
	}
	return submitter, nil
}

// withoutChangedPaths returns a copy of an origin without the directories of the paths that an edit
// changes.
func withoutChangedPaths(old *fsm.Origin, was, is job.LocalPaths) *fsm.Origin {
	origin := *old
	if was.Source != is.Source {
		origin.Source = nil
	}
	if was.Destination != is.Destination {
		origin.Destination = nil
	}
	if was.List != is.List {
		origin.List = nil
	}
	return &origin
}
