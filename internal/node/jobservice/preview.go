package jobservice

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on listing the destination of a job that has not been submitted yet.
const (
	previewTimeout    = 8 * time.Second
	maxPreviewObjects = 10_000
)

// Preview implements api.Jobs. It reports whether a job with the same ID exists. If none does and
// the job would write to its destination, it also summarizes the objects that are already there.
func (svc *Service) Preview(ctx context.Context, text []byte) (*client.Preview, error) {
	j, sides, err := svc.parse(ctx, text, nil)
	if err != nil {
		return nil, api.InvalidJob(err)
	}
	p := &client.Preview{ID: j.ID, Eligible: placement.Rule(j.Placement).Allows}
	spec := job.SpecOf(svc.Env.Stores, j, sides)
	var known *fsm.Job
	svc.Machine.Read(func(s *fsm.State) { known = s.Job(j.ID) })
	switch {
	case known != nil:
		p.Exists, p.State, p.Same = true, string(known.State), svc.isSameSpec(known, j, sides)
		if p.Same {
			p.Owner = svc.otherOwner(ctx, known, &spec)
		}
		return p, nil
	case j.Type != fsm.TypeCopy:
		return p, nil
	}
	svc.previewDestination(ctx, p, sides, spec)
	return p, nil
}

// PreviewSource reports whether the source bucket of a job is missing. A node that the job's placement
// excludes does not contact the store.
func (svc *Service) PreviewSource(ctx context.Context, text []byte) (*client.Preview, error) {
	j, sides, err := svc.parse(ctx, text, nil)
	if err != nil {
		return nil, api.InvalidJob(err)
	}
	eligible := placement.Rule(j.Placement).Allows(svc.Self)
	return &client.Preview{ID: j.ID, SourceMissing: eligible && svc.Env.LacksBucket(ctx, sides.Source)}, nil
}

// PreviewEdit is like Preview, for the destination that an existing job would have after an edit.
func (svc *Service) PreviewEdit(ctx context.Context, id string, text []byte) (*client.Preview, error) {
	var edited fsm.Job
	var known *fsm.Job
	svc.Machine.Read(func(s *fsm.State) { known = s.Job(id) })
	if known == nil {
		return nil, fsm.ErrNoJob
	}
	change, err := svc.Edit(ctx, known, text)
	if err != nil {
		return nil, err
	}
	svc.Machine.Read(func(s *fsm.State) { edited = s.Edited(known, &change.Command) })
	sides, spec, err := svc.Unseal(&edited)
	p := &client.Preview{ID: id, Eligible: placement.Rule(spec.Placement).Allows}
	if err != nil || spec.Type != fsm.TypeCopy {
		return p, err
	}
	if svc.leavesNode(ctx, known, &spec) {
		svc.previewOtherMachine(ctx, p, known, sides, spec)
		return p, nil
	}
	if known.Type == fsm.TypeCopy && !changesStorage(svc.Env.Stores, known, &edited) {
		return p, nil
	}
	// The job's paths mean the directories of its origin, whichever node has the request.
	if o := edited.Origin; o != nil && sides.Destination.At.Scheme == "file" && len(o.Destination) > 0 {
		owner := cmp.Or(o.Chosen, o.Node)
		p.Eligible = func(n placement.Node) bool { return n.ID == owner }
	}
	svc.previewDestination(ctx, p, sides, spec)
	return p, nil
}

// changesStorage reports whether an edit gives a copy job another source or destination.
func changesStorage(stores store.Registry, known, edited *fsm.Job) bool {
	var ends [2]*fsm.Ends
	for i, j := range []*fsm.Job{known, edited} {
		if spec, err := job.DecodeSpec(j); err == nil && j.IsParent() { // Any bucket shows the servers.
			text, _ := job.EncodeSpec(job.ChildSpec(spec, fsm.BucketPair{Source: "bucket", Destination: "bucket"}))
			j = &fsm.Job{Spec: text}
		}
		if ends[i] = job.LocateStored(stores, j); ends[i] == nil {
			return true
		}
	}
	return !ends[0].Destination.Is(&ends[1].Destination) || !ends[0].Source.Is(&ends[1].Source)
}

// leavesNode reports whether a new placement may give a job's paths to another machine: it or the present
// one excludes the node on which they were resolved.
func (svc *Service) leavesNode(ctx context.Context, known *fsm.Job, spec *fsm.Spec) bool {
	paths, origin := job.LocalPathsOf(spec), cmp.Or(place.ChosenOrigin(known), known.Origin)
	if origin == nil || paths.Source+paths.Destination == "" || known.Limits.Placement.Equal(spec.Placement) {
		return false
	}
	node := cmp.Or(origin.Chosen, origin.Node)
	return svc.excludes(ctx, spec.Placement, node) || svc.excludes(ctx, known.Limits.Placement, node)
}

// previewOtherMachine is previewDestination for a job that any eligible node may take over. A node that sees
// the job's present directories has nothing to report.
func (svc *Service) previewOtherMachine(ctx context.Context, p *client.Preview, known *fsm.Job, sides job.Sides, spec fsm.Spec) {
	before, err := job.DecodeSpec(known)
	samePlaces := err == nil && before.Destination != nil &&
		before.Source.URL == spec.Source.URL && before.Destination.URL == spec.Destination.URL
	resolved := known.Places != nil || len(known.Origin.Source)+len(known.Origin.Destination) > 0
	if !samePlaces || !resolved || !p.Eligible(svc.Self) || svc.otherOwner(ctx, known, &spec) != "" {
		svc.previewDestination(ctx, p, sides, spec)
	}
	p.Local, p.Decisive, p.Candidate = true, false, nil // All other nodes are asked too.
}

// previewDestination adds the objects at a copy job's destination to p, if p.Eligible allows this node.
func (svc *Service) previewDestination(ctx context.Context, p *client.Preview, sides job.Sides, spec fsm.Spec) {
	p.Destination = sides.Destination.At.String()
	if !p.Eligible(svc.Self) {
		p.Ineligible = true
		svc.addCandidates(ctx, p, &spec)
		return
	}
	var err error
	ctx, cancel := context.WithTimeout(ctx, previewTimeout)
	defer cancel()
	if spec.Buckets.All {
		err = svc.listDestinations(ctx, sides, spec, p)
	} else {
		err = svc.previewBucket(ctx, sides, spec, p)
	}
	if err != nil {
		p.Problem = display.OneLine(err.Error())
		if d := protocol.DiagnosisOf(err); d != nil {
			p.ProblemCodes, p.ProblemSide = d.Codes, d.Side
		}
		if cause, ok := errors.AsType[*store.Error](err); ok {
			p.Class = string(cause.Class)
		}
	}
	if p.Local {
		svc.addCandidates(context.WithoutCancel(ctx), p, &spec)
	}
}

// otherOwner returns the name of the node whose directories an existing job uses, if they are not
// this node's. Otherwise it returns "".
func (svc *Service) otherOwner(ctx context.Context, known *fsm.Job, spec *fsm.Spec) string {
	dirs, err := svc.identifyAt(ctx, svc.Self.ID, identifyRequest{job.LocalPathsOf(spec), spec.Placement})
	if err != nil {
		return ""
	}
	own := svc.withoutSharedMounts(ctx, known, place.Paths{dirs.Source, dirs.Destination, dirs.List})
	owner := place.OtherOwner(known, svc.Self.ID, own[place.SourcePath], own[place.DestinationPath], own[place.ListPath])
	if owner == "" {
		return ""
	}
	return svc.Names.Display(owner)
}

// addCandidates records in p which nodes' directories a job with a local destination may write to
// if it is submitted on this node. It mirrors the scheduler's choice, and includes a node when in
// doubt.
func (svc *Service) addCandidates(ctx context.Context, p *client.Preview, spec *fsm.Spec) {
	req := identifyRequest{job.LocalPathsOf(spec), spec.Placement}
	if req.Paths.Destination == "" {
		return
	}
	own, err := svc.identifyAt(ctx, svc.Self.ID, req)
	if err != nil {
		return
	}
	hasInputs := func(dirs identifyResponse) bool {
		return (req.Paths.Source == "" || dirs.Source != nil) && (req.Paths.List == "" || dirs.List != nil)
	}
	p.Decisive = own.Destination != nil && own.Destination.Missing <= 1
	p.Runnable = own.Destination != nil && hasInputs(own)
	if own.Source != nil && own.Source.Empty {
		own.Source = nil // an empty source may be an unused mount point
	}
	if place.NeedsComparison(own.Source) || place.NeedsComparison(own.List) {
		own.Source, own.List = nil, nil // Any node may turn out to see them.
	}
	inputs, err := place.NewOrigin(svc.Self.ID, own.Source, nil, own.List)
	if err != nil {
		return
	}
	runnable := p.Runnable
	p.Candidate = func(ctx context.Context, node string) bool {
		dirs, err := svc.identifyAt(ctx, node, req)
		if err != nil {
			return true
		}
		// If this node can create the destination, another node is preferred only if the directory
		// exists there or is on a deeper mount.
		if !hasInputs(dirs) || dirs.Destination == nil ||
			runnable && dirs.Destination.Missing > 0 && dirs.Destination.Depth() <= own.Destination.Depth() {
			return false
		}
		other, err := place.NewOrigin(node, dirs.Source, nil, dirs.List)
		return err != nil || place.Sees(other, inputs)
	}
}

// isSameSpec reports whether a job file matches the stored job, including its credentials. It
// returns false if the stored job cannot be unsealed.
func (svc *Service) isSameSpec(known *fsm.Job, j *conf.Job, sides job.Sides) bool {
	before, spec, err := svc.Unseal(known)
	if err == nil {
		j, sides, err = job.KeepPreset(j, sides, spec)
	}
	if err != nil {
		return false
	}
	now := job.SpecOf(svc.Env.Stores, j, sides)
	now.Filter.KeysRequired = spec.Filter.KeysRequired // ctl add of release 0.6.0 did not set it
	now.RequireMatch = spec.RequireMatch               // nor did 0.11.0 set this
	if len(job.CompareSpecs(spec, now)) > 0 || spec.Limits != now.Limits || !slices.Equal(spec.Notify.Mail, now.Notify.Mail) {
		return false
	}
	return sameCredentials(before.Source, sides.Source) && sameCredentials(before.Destination, sides.Destination)
}

func sameCredentials(a, b *job.Side) bool {
	return a == nil && b == nil || a != nil && b != nil && a.Credentials == b.Credentials && a.Remote == b.Remote &&
		a.CustomerKey == b.CustomerKey
}

// listDestination counts the objects at a destination into p, until ctx ends or it reaches
// maxPreviewObjects.
func (svc *Service) listDestination(ctx context.Context, side *job.Side, p *client.Preview) (err error) {
	nonce, err := job.NewNonce()
	if err != nil {
		return err
	}
	o, err := svc.Env.OpenSide(ctx, side, hex.EncodeToString(nonce), 1)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, o.Store.Close()) }()
	if o.WriteOnly() {
		return errors.New("it denies listing, so the job would overwrite any existing objects unseen")
	}
	if o.Place != nil {
		p.Local, p.MountDepth = true, o.Place.Depth()
	}
	err = transfer.Walk(ctx, o.Store, func(o *store.Object) error {
		if p.Objects == maxPreviewObjects {
			return audit.ErrStopReading
		}
		countObject(p, o)
		return nil
	})
	switch {
	case err == nil:
		return nil
	case errors.Is(err, store.ErrListOrder) && p.Objects == 0 && svc.Env.MaySort(side):
		return svc.listDestination(ctx, side.Sorted(), p)
	case errors.Is(err, audit.ErrStopReading), p.Objects > 0:
		// A partial count is enough to ask for confirmation.
		p.More = true
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("listing the %s %s took longer than %v", side.Role, side.At.Plain(), previewTimeout)
	}
	return fmt.Errorf("list the %s %s: %w", side.Role, side.At.Plain(), err)
}

// countObject adds an object at the destination to the preview. It ignores directories, which
// cannot be overwritten.
func countObject(p *client.Preview, o *store.Object) {
	if o.Kind == store.KindDir {
		return
	}
	p.Objects++
	p.Bytes += o.Size
	if len(p.First) < audit.MaxExamples {
		p.First = append(p.First, client.NewKey(o.Key))
	}
}
