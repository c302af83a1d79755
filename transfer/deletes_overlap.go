package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/overlap"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// currentSource returns the source with its current objects, instead of its histories or its past.
func (t *taskRun) currentSource() request.Store {
	s := t.requests.Source()
	if t.job.Histories != nil {
		s.Raw = t.job.Source
	}
	if past, ok := s.Raw.(interface{ Unwrap() store.Source }); ok {
		s.Raw = past.Unwrap()
	}
	return s
}

// currentDestination returns the destination with its current objects, instead of its histories.
func (t *taskRun) currentDestination() request.Store {
	s := t.requests.Destination()
	if t.job.Histories != nil {
		s.Raw = t.job.Destination
	}
	return s
}

// containsSource reports whether the given destination prefix is really the source under another
// name. If that is unknown, it returns an error.
func (t *taskRun) containsSource(ctx context.Context, prefix string) (bool, error) {
	result, err := t.job.Deletes.overlaps.Once(ctx, t.job.Pass, prefix, func() (mount.Result, error) {
		return t.prober().Compare(ctx, prefix, []string{""})
	})
	return result == mount.Same, err
}

// prober returns the task's means of finding an overlap.
func (t *taskRun) prober() *overlap.Prober {
	return &overlap.Prober{
		Requests: t.requests, Source: t.currentSource(), Destination: t.currentDestination(),
		Writer: t.job.Destination, Bucket: t.job.DestinationBucket, Nonce: t.job.Nonce, Task: t.task.ID,
		Now: t.engine.Now, Log: t.engine.Log.With("job", t.job.ID, "task", t.task.ID),
	}
}

// probeName returns the name of the task's probe object for a prefix.
func (t *taskRun) probeName(prefix string) string {
	return overlap.ProbeName(t.job.Nonce, t.task.ID, prefix)
}
