package job

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
)

// CheckSpool proves that every segment that the state refers to is there. A run that goes on could not end without one: its report is made
// of them. After a pass that succeeded nothing is needed any more. Checkpoints may be missing: that only costs a comparison.
func CheckSpool(ctx context.Context, machine *fsm.Machine, spool *cluster.Spool) error {
	var done bool
	machine.Read(func(s *fsm.State) {
		done = !slices.ContainsFunc(s.Jobs(), func(job *fsm.Job) bool { return job.State != fsm.Succeeded })
	})
	if done {
		return nil
	}
	missing, err := UsedSegments(ctx, machine, spool)
	if err != nil {
		return err
	}
	machine.Read(func(s *fsm.State) { dropCheckpoints(s, missing) })
	for entry, err := range spool.List(ctx) {
		if err != nil {
			return err
		}
		if entry.Size > 0 {
			delete(missing, entry.Name)
		}
	}
	for name := range missing {
		_, err := spool.Get(ctx, name)
		return err
	}
	return nil
}

func dropCheckpoints(s *fsm.State, names map[[32]byte]bool) {
	drop := func(t *fsm.Task) {
		for _, c := range t.Checkpoints() {
			delete(names, [32]byte(c.Segment.Name))
		}
	}
	for _, job := range s.Jobs() {
		for _, lost := range job.LostRanges {
			drop(&lost.Task)
		}
		for t := range s.TasksOf(job.ID) {
			drop(t)
		}
	}
}

// SweepSpool removes the segments that nothing refers to any more: those of earlier passes, and those whose command never
// came. No task runs yet, so that no segment is on its way into the state. Where a manifest cannot be read, nobody knows which segments it
// names, and all are kept.
func SweepSpool(ctx context.Context, machine *fsm.Machine, spool *cluster.Spool, log *slog.Logger) error {
	used, err := UsedSegments(ctx, machine, spool)
	if err != nil && ctx.Err() == nil {
		log.Warn("what a job keeps cannot all be found: its files stay, and so does everything beside them, until the job is removed", "error", err)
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

// UsedSegments are the names of all segments that the state refers to, those that manifests name included.
func UsedSegments(ctx context.Context, machine *fsm.Machine, spool transfer.Spool) (map[[32]byte]bool, error) {
	var list []fsm.Segment
	owners := map[string]string{}
	machine.Read(func(s *fsm.State) {
		list = slices.Collect(s.Segments())
		for _, job := range s.Jobs() {
			for _, segment := range slices.Concat(job.Failed, job.Audit, job.ToDelete) {
				owners[string(segment.Name)] = job.ID
			}
		}
	})
	used := map[[32]byte]bool{}
	for _, s := range list {
		used[[32]byte(s.Name)] = true
		if !s.Manifest {
			continue
		}
		use := func(name [32]byte) { used[name] = true }
		r := RecordReader{Get: spool.Get, Manifest: use}
		err := r.segments(ctx, LinesFrom([]fsm.Segment{s}, 0), func(s fsm.Segment, _ int64) error { use([32]byte(s.Name)); return nil })
		if err != nil {
			return nil, fmt.Errorf("find what job %s keeps: %w", owners[string(s.Name)], err)
		}
	}
	if err := listSegments(ctx, machine, spool, used); err != nil {
		return nil, err
	}
	return used, nil
}
