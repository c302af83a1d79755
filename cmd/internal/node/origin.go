package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cmd/internal/job"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

const (
	// identifyPath is the peer call that asks a node which directories a job's paths lead to.
	identifyPath = "/paths/identify"
	// identifyTimeout leaves time to commit the job before the client's request times out.
	identifyTimeout = 2 * time.Second
	// originLevel is the level of the state that can store a job's origin.
	originLevel = 2
)

// identifyRequest is the request of identifyPath.
type identifyRequest struct {
	Paths     job.LocalPaths `json:"paths"`
	Placement fsm.Placement  `json:"placement"`
}

// identifyHere returns the directories of a job's paths on this node, and none if the node is not
// eligible. It returns when ctx ends, even if a mount hangs.
func (d *jobSpecs) identifyHere(ctx context.Context, req identifyRequest) (job.Directories, error) {
	if !d.eligible(req.Placement) {
		return job.Directories{}, nil
	}
	result := make(chan job.Directories, 1)
	go func() { result <- d.app.Identify(context.WithoutCancel(ctx), req.Paths) }()
	select {
	case dirs := <-result:
		return dirs, nil
	case <-ctx.Done():
		return job.Directories{}, context.Cause(ctx)
	}
}

// originAt asks a node for the directories of a job's paths. If the node does not respond, the
// origin is marked as unknown.
func (d *jobSpecs) originAt(ctx context.Context, node string, spec *fsm.Spec) (*fsm.Origin, error) {
	ctx, cancel := context.WithTimeout(ctx, identifyTimeout)
	defer cancel()
	req := identifyRequest{job.LocalPathsOf(spec), spec.Placement}
	var dirs job.Directories
	var err error
	switch {
	case node == d.self.ID:
		dirs, err = d.identifyHere(ctx, req)
	case d.call != nil:
		err = d.call(ctx, node, identifyPath, req, &dirs)
	default:
		err = errors.New("this node has no peers")
	}
	if err != nil {
		// An earlier release lacks the call. Its pre-flight will show the directories.
		refusal, refused := errors.AsType[*cluster.PeerError](err)
		older := refused && refusal.Status == http.StatusNotFound && d.machine.Level() < originLevel
		return &fsm.Origin{Node: node, Unknown: !older}, nil
	}
	return scheduler.NewOrigin(node, dirs.Source, dirs.Destination, dirs.List)
}

// setOrigin binds the paths of a new job to the node that received the request.
func (d *jobSpecs) setOrigin(ctx context.Context, cmd *fsm.SubmitJob, spec *fsm.Spec) error {
	node := api.ReceivedBy(ctx)
	if node == "" || job.LocalPathsOf(spec) == (job.LocalPaths{}) {
		return nil
	}
	origin, err := d.originAt(ctx, node, spec)
	if err != nil {
		return err
	}
	if d.machine.Level() < originLevel {
		d.leader.RememberOrigin(cmd.ID, cmd.Nonce, origin)
		return nil
	}
	cmd.Origin = origin
	return nil
}

// editOrigin updates a job's origin if an edit changes its paths or its placement. Paths keep their
// meaning on the node where the job was submitted, whichever node receives the edit.
func (d *jobSpecs) editOrigin(ctx context.Context, cmd *fsm.EditJob, j *fsm.Job, before, now *fsm.Spec) (err error) {
	was, is := job.LocalPathsOf(before), job.LocalPathsOf(now)
	placed := !before.Placement.Equal(now.Placement)
	editor := api.ReceivedBy(ctx)
	if editor == "" || is == (job.LocalPaths{}) || was == is && !placed || d.machine.Level() < originLevel {
		return nil
	}
	cmd.NewList = was.List != is.List
	keepsPath := is.Source != "" && is.Source == was.Source ||
		is.Destination != "" && is.Destination == was.Destination || is.List != "" && is.List == was.List
	if j.Origin != nil && was != (job.LocalPaths{}) {
		cmd.Origin, err = d.originAt(ctx, j.Origin.Node, now)
		if err != nil || !cmd.Origin.Unknown {
			return err
		}
		if keepsPath {
			cmd.Origin = withoutSubmitter(j.Origin, was, is, placed && !now.Placement.Equal(fsm.Placement{}))
			return nil
		}
	}
	if keepsPath {
		return nil // The job predates origins, and the editor's view must not redefine its paths.
	}
	cmd.Origin, err = d.originAt(ctx, editor, now)
	return err
}

// withoutSubmitter returns the origin of an edited job whose submitting node does not respond. It
// forgets the directories of changed paths. A new placement forgets all of them: it is the operator's
// way to give the job to other nodes.
func withoutSubmitter(old *fsm.Origin, was, is job.LocalPaths, newPlacement bool) *fsm.Origin {
	if newPlacement {
		return &fsm.Origin{Node: old.Node}
	}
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
