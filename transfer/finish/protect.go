package finish

import (
	"os"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	protectedReason = "it has changed at the destination since the cutover"
	switchedReason  = "it may have been changed at the destination since the cutover"
	writtenReason   = "Brigade or an application has written to it since the cutover, so its attributes are left as they are"
)

// protectsFile reports whether a name must not be relinked. The pass's own copies are recent too, but
// they have the attributes of their source, and are linked only if their content is equal.
func (t *Task) protectsFile(key string, src, dst store.FileStatus) bool {
	isCopy := src.Size == dst.Size && src.ModTime.Equal(dst.ModTime)
	if t.Protects == nil || isCopy || !t.Protects(dst.Changed) {
		return false
	}
	if src.Links > 1 {
		t.lose(key, store.Loss{What: hardLinkLoss, Reason: protectedReason})
	}
	return true
}

// protectsDir reports whether the directory to must keep its attributes. Its ctime does not show who
// changed it, so that includes the directories that the pass has written to. A switched directory also
// keeps its rights, because an operator who locks the old server does not mean to lock the new one.
func (t *Task) protectsDir(key string, from, to *os.File) (bool, error) {
	if t.Protects == nil {
		return false, nil
	}
	have, err := to.Stat()
	if err != nil {
		return false, err
	}
	want, err := from.Stat()
	if err != nil {
		return true, err
	}
	reason := writtenReason
	switch {
	case t.Protects(t.to.DirChanged(have)):
	case t.Switched(key) && t.rightsDiffer(t.to, from, to, want, have):
		reason = switchedReason
	default:
		return false, nil
	}
	losesMode := want.Mode() != have.Mode()
	losesTime := t.DirTimes && !want.ModTime().Equal(have.ModTime())
	if losesMode || losesTime {
		t.lose(key, store.Loss{What: "directory attributes", Reason: reason})
	}
	return true, nil
}
