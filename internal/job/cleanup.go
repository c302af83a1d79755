package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

var _ scheduler.SharedSpool = (*spool.Shared)(nil)

// ErrSegmentsUnknown means that a manifest or a list's index cannot be read, so the segments that
// it refers to are unknown.
var ErrSegmentsUnknown = errors.New("cannot determine all segments that are in use")

// SweepSpool removes unreferenced segments, such as those of earlier passes and those whose command
// was never committed. It must be called before any task runs, because a running task may have
// written a segment that the state does not refer to yet. If a manifest cannot be read, SweepSpool
// removes nothing.
func SweepSpool(ctx context.Context, machine *fsm.Machine, spool *spool.Local, log *slog.Logger) error {
	used, err := UsedSegments(ctx, machine, spool)
	if err != nil && ctx.Err() == nil {
		log.Warn("cannot determine all segments that a job uses; spool cleanup is skipped until the job is removed", "error", err)
		return nil
	}
	if err != nil {
		return err
	}
	for entry, err := range spool.List(ctx) {
		if err != nil {
			return fmt.Errorf("sweep spool: %w", err)
		}
		if used[entry.Name] {
			continue
		}
		if err := spool.Remove(entry.Name); err != nil {
			return fmt.Errorf("sweep spool: %w", err)
		}
	}
	return nil
}

// UsedSegments returns the names of all segments that the state refers to, directly or through
// manifests. If the error wraps ErrSegmentsUnknown, it also returns the names that it could find.
// This partial result is safe for deciding what to copy, but not what to remove.
func UsedSegments(ctx context.Context, machine *fsm.Machine, from transfer.Spool) (map[[32]byte]bool, error) {
	var list []fsm.Segment
	owners := map[string]string{}
	machine.Read(func(s *fsm.State) {
		list = slices.Collect(s.Segments())
		for _, job := range s.AllJobs("") {
			for _, segment := range slices.Concat(job.Failed, job.DeadLinks, job.Audit, job.ToDelete, job.Moved, job.Sightings, job.Ledger.Segments()) {
				owners[string(segment.Name)] = job.ID
			}
		}
	})
	used := map[[32]byte]bool{}
	use := func(name [32]byte) { used[name] = true }
	var unknown error
	for _, s := range list {
		use([32]byte(s.Name))
		if !s.Manifest {
			continue
		}
		get := func(ctx context.Context, name [32]byte) ([]byte, error) {
			use(name)
			data, err := from.Get(ctx, name)
			if err != nil {
				unknown = cmp.Or(unknown, fmt.Errorf("list the segments of job %s: %w", owners[string(s.Name)], err))
			}
			return data, err
		}
		r := manifest.Reader{Get: get, IsLost: spool.IsLost}
		err := r.Walk(ctx, manifest.All(s), func(s fsm.Segment, _ int64) error { use([32]byte(s.Name)); return nil })
		unknown = cmp.Or(unknown, err)
	}
	unknown = cmp.Or(unknown, listSegments(ctx, machine, from, used))
	switch {
	case unknown == nil:
		return used, nil
	case ctx.Err() != nil:
		return nil, unknown
	}
	return used, fmt.Errorf("%w: %w", ErrSegmentsUnknown, unknown)
}

// maxConcurrentAborts is the maximum number of uploads that are aborted concurrently.
const maxConcurrentAborts = 16

// AbortUploads aborts the given multipart uploads and then closes dst.
func AbortUploads(ctx context.Context, dst store.Destination, uploads []*fsm.Upload) error {
	m, ok := dst.(store.MultipartUploader)
	if !ok {
		return dst.Close()
	}
	errs := make([]error, len(uploads), len(uploads)+1)
	room := make(chan struct{}, maxConcurrentAborts)
	var aborting sync.WaitGroup
	for i, u := range uploads {
		room <- struct{}{}
		aborting.Go(func() {
			defer func() { <-room }()
			planned := transfer.Upload{Key: string(u.Key), ID: u.ID, Known: u.Known, Planned: time.Unix(0, u.Planned)}
			if err := transfer.AbortUpload(ctx, m, planned); err != nil {
				errs[i] = fmt.Errorf("abort upload of %q: %w", u.Key, err)
			}
		})
	}
	aborting.Wait()
	return errors.Join(append(errs, dst.Close())...)
}

// UploadsOf returns the multipart uploads that the state records for a job, including those of
// its follower and of abandoned key ranges.
func UploadsOf(machine *fsm.Machine, id string) (uploads []*fsm.Upload) {
	machine.Read(func(s *fsm.State) {
		for t := range s.TasksOf(id) {
			uploads = append(uploads, t.Uploads...)
		}
		for t := range s.TasksOf(fsm.FollowerID(id)) {
			uploads = append(uploads, t.Uploads...)
		}
		if job := s.Job(id); job != nil {
			for i := range job.LostRanges {
				uploads = append(uploads, job.LostRanges[i].Task.Uploads...)
			}
		}
	})
	return uploads
}
