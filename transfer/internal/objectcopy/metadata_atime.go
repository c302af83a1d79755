package objectcopy

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// coarsestAccessTime is the precision of access times on FAT, which stores only their date.
const coarsestAccessTime = 24 * time.Hour

// accessTime returns the access time that the copy gets, or the zero time if it gets none.
func (b *metadataBuilder) accessTime() time.Time {
	accessed := b.source.accessed.Load()
	if !b.Options.KeepsAccessTimes() || accessed == 0 {
		return time.Time{}
	}
	return time.Unix(0, accessed)
}

// loadDirAccessTime finds the access time of an empty source directory, which a list cut lacks.
func (b *metadataBuilder) loadDirAccessTime(ctx context.Context) {
	if !b.Options.KeepsAccessTimes() {
		return
	}
	// If the directory has gained entries, the last task of a pass sets its times.
	if now, err := proof.StatSource(ctx, b.Requests, &b.src); err == nil {
		b.source.accessed.Store(now.Accessed)
	}
}

// lostAccessTime returns a loss for the first copy that has not kept its access time. A file system that
// ignores one ignores all, and a loss for each file would hide those that matter more.
func (b *metadataBuilder) lostAccessTime(dst *store.Object) []store.Loss {
	switch {
	case b.sentAtime.IsZero(), dst.Accessed == 0:
		return nil
	case b.res.Found: // The copy has been read since it was written.
		return nil
	case b.sentAtime.Sub(time.Unix(0, dst.Accessed)).Abs() <= coarsestAccessTime:
		return nil
	case b.Learned.lostAccessTime.Swap(true):
		return nil
	}
	const reason = "the file system does not store access times, so other copies lack them too"
	return []store.Loss{{What: properties.AccessTimeLoss, Reason: reason}}
}
