package transfer

import (
	"slices"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// hardLinkLoss is the kind of loss of a file that was copied without its other names.
var hardLinkLoss = store.FeatureHardLink.Names()[0]

// dropMendedLinks removes an earlier pass's loss of hard links from the record of a file that this pass
// skips. The task that finishes the pass links such files, and reports those that it cannot link.
func (t *taskRun) dropMendedLinks(r *record.Record) {
	isLinkLoss := func(line string) bool { return record.LossKind(line) == hardLinkLoss }
	if r.Outcome != record.Skipped || !slices.ContainsFunc(r.Lost, isLinkLoss) || !t.job.KeepsHardLinks() {
		return
	}
	r.Lost = slices.DeleteFunc(slices.Clone(r.Lost), isLinkLoss)
	r.Refreshed = append(slices.Clip(r.Refreshed), hardLinkLoss)
	if r.Evidence != nil {
		r.Evidence.Lost = r.Lost
	}
}
