package browse

import (
	"context"
	"iter"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/batchdelete"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxBatchGap is the largest distance in the listing between two neighbors in a batch. Listing more
// entries would cost about as much as the requests that it saves. It also keeps a full batch within
// a page of 1,000 keys.
const maxBatchGap = 15

// removeInBatches deletes the objects that are close to each other in the listing. It calls settle
// with the index of each object that needs no individual deletion.
func (l *Location) removeInBatches(ctx context.Context, objects []Selected, settle func(i int, err error)) {
	deleter := batchdelete.New(l.work.Source)
	// The positions in a key list, or in a listing that was out of order, do not show what is close.
	if deleter == nil || l.work.List != nil || l.sorted != nil {
		return
	}
	var workers errgroup.Group
	workers.SetLimit(removeConcurrency)
	for batch := range batchesOf(deleter, objects) {
		if ctx.Err() != nil {
			break
		}
		if len(batch) == 1 { // It would save no request, and a single object may not be listable.
			continue
		}
		workers.Go(func() error {
			l.removeBatch(ctx, deleter, objects, batch, settle)
			return nil
		})
	}
	_ = workers.Wait() // settle has received the errors
}

// batchesOf yields the indexes of the objects that deleter accepts, in groups of neighbors.
func batchesOf(deleter *batchdelete.Deleter, objects []Selected) iter.Seq[[]int] {
	return func(yield func([]int) bool) {
		var batch []int
		for i := range objects {
			if !deleter.Accepts(objects[i].listed()) {
				continue
			}
			isFar := len(batch) > 0 && objects[i].position-objects[batch[len(batch)-1]].position > maxBatchGap
			if isFar || len(batch) == batchdelete.MaxSize {
				if !yield(batch) {
					return
				}
				batch = nil
			}
			batch = append(batch, i)
		}
		if len(batch) > 0 {
			yield(batch)
		}
	}
}

// listed returns the properties that a batch sends to the store.
func (s *Selected) listed() *store.Object { return &store.Object{Key: s.Key, ETag: s.etag} }

// removeBatch sends a batch of the objects with the given indexes, and repeats it for those that the
// server throttles.
func (l *Location) removeBatch(
	ctx context.Context, deleter *batchdelete.Deleter, objects []Selected, batch []int, settle func(i int, err error),
) {
	err := l.requests.Retry(ctx, func() (throttled error) {
		entries, changed := make([]*batchdelete.Entry, len(batch)), make([]bool, len(batch))
		for n, i := range batch {
			entries[n] = &batchdelete.Entry{Listed: objects[i].listed(), MayDelete: func(now *store.Object) bool {
				changed[n] = changedSinceListing(&objects[i], now, true)
				return !changed[n] && now.ETag != ""
			}}
		}
		span := objects[batch[len(batch)-1]].position - objects[batch[0]].position + 1
		deleter.Delete(ctx, l.requests.Source(), entries, int(span))
		var again []int
		for n, i := range batch {
			switch e := entries[n]; {
			case e.Deleted:
				settle(i, nil)
			case changed[n]:
				settle(i, errChangedSinceListing)
			case e.IsThrottled():
				again, throttled = append(again, i), e.Err
			}
		}
		batch = again
		return throttled
	})
	if ctx.Err() != nil {
		return
	}
	for _, i := range batch {
		settle(i, err)
	}
}
