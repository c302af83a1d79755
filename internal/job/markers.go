package job

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// excludeMarked makes a job's filter exclude the source directories that contain a file with one of
// the given names. As in rclone, such a file at the destination protects its directory from deletion.
//
// A marker may be listed after the keys that it excludes, so this takes a listing of its own.
func (a *Env) excludeMarked(ctx context.Context, job *transfer.Job, names []string) (err error) {
	if len(names) == 0 || job.SingleKey != nil {
		return nil
	}
	if job.Filter.Marked, err = a.findMarked(ctx, job.Source, names); err != nil {
		return fmt.Errorf("filter.exclude_if_present: list the source: %w", err)
	}
	if job.Deletes == nil || job.Destination == nil {
		return nil
	}
	marked, err := a.findMarked(ctx, job.Destination, names)
	if err != nil && store.ClassOf(err) != store.NotFound {
		return fmt.Errorf("filter.exclude_if_present: list the destination: %w", err)
	}
	job.Filter.Vetoes = append(job.Filter.Vetoes, filter.Veto{
		Keeps:  func(key string) bool { return marked.Reason(key) != "" },
		Reason: "its directory at the destination contains a file in filter.exclude_if_present",
	})
	return nil
}

// findMarked returns the directories of a store that contain a file with one of the given names.
func (a *Env) findMarked(ctx context.Context, in store.Source, names []string) (filter.Marked, error) {
	requests := a.Requests(in)
	pager := listing.NewPager(requests.Source(), store.ListOptions{Whole: true})
	defer pager.Close()
	for marked := (filter.Marked{}); ; pager.Take() {
		o, err := pager.Peek(ctx)
		if err != nil || o == nil {
			return marked, err
		}
		dir, name := path.Split(o.Key)
		if i := slices.Index(names, name); i >= 0 && !o.Deleted {
			marked[dir] = names[i]
		}
	}
}
