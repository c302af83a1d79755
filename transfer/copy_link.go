package transfer

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// enterLinks waits until no other name of the item's file is being copied on this node. It returns
// nil if the item is not a hard link to preserve.
func (w *keyWorker) enterLinks(ctx context.Context, it *item, links *hardlink.Tracker) (*hardlink.Turn, error) {
	from, ok := w.job.Source.(store.FileSystem)
	if !ok || it.src.Kind != store.KindObject {
		return nil, nil
	}
	return links.Enter(ctx, w.lease, from, w.job.Destination.(store.FileSystem), it.key(), it.reservation.Release)
}

// noteLink offers a finished copy to the other names of its file. Those names are no loss, because
// the Finish task links the ones that turn does not, or reports them.
func noteLink(turn *hardlink.Turn, res *Result) {
	res.Lost = slices.DeleteFunc(res.Lost, func(l store.Loss) bool { return l.What == "hard link" })
	if turn != nil && isExactNewCopy(res) {
		// Every result gets its own loss for the time.
		lost := slices.DeleteFunc(slices.Clone(res.Lost), func(l store.Loss) bool { return l.What == "mtime" })
		turn.Remember(&res.Destination, hardlink.Proof{Sums: res.Sums, SourceChecked: res.SourceChecked, SentChecked: res.SentChecked, Lost: lost})
	}
}

// isExactNewCopy reports whether the task itself has written the whole of the source file.
func isExactNewCopy(res *Result) bool {
	return res.Outcome == record.Copied && !res.Found && !res.Grew
}

// reasonOwnTarget explains why a symbolic link is not copied over the file that it leads to.
const reasonOwnTarget = "not overwritten: the source is a symbolic link to this destination file; remove or exclude the link"

// replacesOwnTarget reports whether src is a symbolic link that leads to the destination's file at its key. Its
// copy would destroy the data of both sides.
func (job *Job) replacesOwnTarget(src *store.Object) bool {
	if src.Kind != store.KindSymlink {
		return false
	}
	from, resolves := job.Source.(store.LinkResolver)
	to, isDisk := job.Destination.(store.FileSystem)
	if !resolves || !isDisk {
		return false
	}
	file, err := to.Status(src.Key)
	return err == nil && file.ID != store.FileID{} && slices.Contains(from.LinkTargets(src.Name()), file.ID)
}
