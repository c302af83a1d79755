package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// copyRange lists the task's key range at the source and the destination, and processes each key.
func (t *taskRun) copyRange(ctx context.Context) error {
	j := t.newJoiner(store.ListOptions{
		From: t.task.From, To: t.task.To, First: listing.ShortPage, Whole: true, Since: t.job.sourceSince(),
	})
	defer j.Close()
	cleaned, keys := t.newCleaner(), &rangeKeys{t: t, j: j}
	return t.newPipeline(false, keys.newCopySplitter()).run(ctx, func(ctx context.Context) (item, bool, error) {
		for {
			keys.previous = j.Passed
			p, ok, err := j.Next(ctx)
			if err != nil || !ok {
				return item{}, false, err
			}
			if p.Src == nil && !t.job.isExtra(p) {
				continue
			}
			if err := cleaned.before(ctx, p.Key()); err != nil {
				return item{}, false, err
			}
			if p.Src == nil {
				return item{dst: p.Dst}, true, nil
			}
			l := t.classifyNext(j, p)
			return item{src: l.src, dst: l.dst, verdict: l.verdict, reason: l.reason, listed: true}, true, nil
		}
	})
}
