package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
)

// This file has the steps that only the copies of a move take.

// checkMoveReplaces returns an error if a move must not overwrite an object.
func (t *taskRun) checkMoveReplaces(ctx context.Context, o objectcopy.Overwrite) error {
	if t.job.Move == nil {
		return nil
	}
	// Another run of the move may have brought a later version here, and deleted that at the source.
	src, err := t.statCopySource(ctx, o.Source)
	if err != nil {
		return err
	}
	if err := o.CheckSource(&src); err != nil {
		return err
	}
	return move.CheckReplace(ctx, moveEnv{t}, &src, o.Existing)
}

// mayLeaveToRename reports whether the copy to key may write nothing, because a move task can rename
// the file later.
func (e *taskEnv) mayLeaveToRename(key string) bool {
	switch {
	case e.job.Move == nil, e.job.Move.Handoff:
		return false
	case e.task.Move: // The task copies the file because the rename was not possible.
		return false
	}
	return e.job.Filter.KeepReason(key) == ""
}
