package jobservice

import (
	"context"
	"encoding/hex"
	"errors"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/node/samefiles"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Compare implements scheduler.LeaderConfig.Compare.
func (svc *Service) Compare(ctx context.Context, j *fsm.Job, c place.Comparison) (place.Findings, error) {
	if svc.files == nil {
		return place.Findings{}, errors.New("this node has no peers")
	}
	spec, err := job.DecodeSpec(j)
	if err != nil {
		return place.Findings{}, err
	}
	paths := job.LocalPathsOf(&spec)
	urls := [...]string{place.SourcePath: paths.Source, place.DestinationPath: paths.Destination, place.ListPath: paths.List}
	req := samefiles.Request{Directory: samefiles.Directory{URL: urls[c.Path], Mount: *c.Directory}, Other: c.Other}
	if c.Probe {
		req.ProbeNonce = hex.EncodeToString(j.Nonce)
	}
	return svc.files.Compare(ctx, c.Known, req)
}

// ListingNode implements worker.Config.ListingNode.
func (svc *Service) ListingNode(j *fsm.Job, node string, source *mount.Identity) transfer.ListingNode {
	if svc.files == nil {
		return nil
	}
	spec, _ := job.DecodeSpec(j) // The job has been opened, so its spec is valid.
	return svc.files.ListingNode(node, samefiles.Directory{URL: spec.Source.URL, Mount: *source})
}

// withoutSharedMounts returns this node's directories for an existing job, except those that a comparison
// shows to be the job's.
func (svc *Service) withoutSharedMounts(ctx context.Context, j *fsm.Job, dirs place.Paths) place.Paths {
	ctx, cancel := context.WithTimeout(ctx, previewTimeout)
	defer cancel()
	bound, err := place.Bound(j)
	if err != nil || bound.Node == "" || place.Vouched(j, bound, svc.Self.ID) {
		return dirs
	}
	for i, want := range bound.Paths() {
		if !place.NeedsComparison(want) || dirs[i] == nil || !want.MatchesMount(dirs[i]) {
			continue
		}
		c := place.Comparison{Path: i, Known: bound.Node, Other: svc.Self.ID, Directory: want, Probe: place.IsWritten(j, i)}
		if _, err := svc.Compare(ctx, j, c); err == nil {
			dirs[i] = nil
		}
	}
	return dirs
}
