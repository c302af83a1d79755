package worker

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
)

// finishing returns the inputs of a FinishTask. The task can do without those that cannot be read.
func (t *leasedTask) finishing(ctx context.Context) transfer.Finishing {
	var in transfer.Finishing
	in.Records, _ = t.leaves(ctx, t.job.Audit)
	if notes := t.job.FinishNotes; notes != nil && len(t.task.From) > 0 {
		var err error
		in.Notes, err = t.leaves(ctx, []fsm.Segment{*notes})
		in.NotesLost = err != nil
	}
	return in
}

// leaves returns the segments in a list, and in its manifests, in the engine's form.
func (t *leasedTask) leaves(ctx context.Context, list []fsm.Segment) (all []transfer.Segment, err error) {
	stored, err := manifest.Leaves(ctx, t.w.cfg.Spool, list)
	if err != nil {
		return nil, err
	}
	for _, s := range stored {
		segment, err := protocol.EngineSegment(s)
		if err != nil {
			return nil, err
		}
		all = append(all, segment)
	}
	return all, nil
}

// joinNotes returns a manifest of the notes in an advance, or nil if there are none.
func (t *leasedTask) joinNotes(ctx context.Context, notes []transfer.Segment) (*fsm.Segment, error) {
	if len(notes) == 0 {
		return nil, nil
	}
	segments := make([]fsm.Segment, len(notes))
	for i := range notes {
		segments[i] = *protocol.StateSegment(&notes[i])
	}
	joined, err := manifest.Append(ctx, t.w.cfg.Spool, segments)
	return &joined, err
}
