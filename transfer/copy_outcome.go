package transfer

import (
	"errors"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file decides what follows an attempt to copy an object: another write, or an outcome.

// mayCopyNextVersion reports whether a copy starts over with the source's current version after the
// given round, counted from 1, has ended with failure.
func mayCopyNextVersion(failure error, round int, oneVersion bool) bool {
	switch {
	case store.ClassOf(failure) != store.Changed:
		return false
	case oneVersion: // The object to be overwritten has no backup; see replacer.mayReplace.
		return false
	}
	return round < maxRounds
}

// mayWriteAgain reports whether the given try, counted from 1, is repeated because reading the
// object back has shown that it is corrupt.
func mayWriteAgain(failure error, try int) bool {
	return errors.Is(failure, errContentDiffers) && try < maxRounds
}

// mayRenewCondition reports whether the given try, counted from 1, is followed by another Stat of the
// destination, because the condition of its write has failed.
func mayRenewCondition(failure error, try int) bool {
	return store.ClassOf(failure) == store.Precondition && try < maxRounds
}

// mayLeaveToRename reports whether a copy may write nothing, because a move task can rename the
// file later. The argument move is nil unless the job is a move.
func mayLeaveToRename(move *Move, inMoveTask, replaces bool) bool {
	switch {
	case move == nil, move.Handoff:
		return false
	case inMoveTask: // The task copies the file because the rename was not possible.
		return false
	}
	return !replaces
}

// setOutcome sets the outcome of a copy that ended with err.
func (r *Result) setOutcome(err error) {
	switch {
	case err == nil:
		r.Outcome = record.Copied
	case request.IsAborted(err): // takes precedence over all other causes
		r.Outcome, r.Err = record.Failed, request.Canceled(err)
	case keptError(err) != nil:
		r.Outcome, r.Err = record.Filtered, keptError(err)
	case errors.Is(err, errConflict):
		r.Outcome, r.Err = record.Filtered, errConflict
	case errors.Is(err, errNewerEqual):
		r.Outcome, r.SentChecked = record.Skipped, record.CheckContent.Text()
	case errors.Is(err, handler.ErrVanished):
		r.Outcome = record.Vanished
	case store.ClassOf(err) == store.Changed:
		r.Outcome, r.Err = record.Changed, err
	default:
		r.Outcome, r.Err = record.Failed, err
	}
}

// dropLossesOfCopiedHeaders removes the losses of the headers that a server-side copy turns out to
// have. Kodo copies headers that no write can set.
func (r *Result) dropLossesOfCopiedHeaders(serverSide bool, requested *Requested) {
	switch {
	case !serverSide, r.Destination.Meta == nil:
		return
	case requested != nil: // The header may have the requested value instead of the source's.
		return
	}
	properties.Each(r.Destination.Meta, func(what, name, _ string) {
		if what == "header" {
			r.Lost = slices.DeleteFunc(r.Lost, func(l store.Loss) bool { return isUnwritableHeader(l, name) })
		}
	})
}

// isUnwritableHeader reports whether l is the loss of the named header, and was only predicted. A
// header that the destination was seen to drop remains lost.
func isUnwritableHeader(l store.Loss, name string) bool {
	isThatHeader := l.What == "header" && l.Name == name
	return isThatHeader && l.Reason != reasonDropped
}
