package job

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// Queries looks up a job's records. *client.Client implements it for the jobs of a cluster, and
// documents the methods.
type Queries interface {
	Buckets(ctx context.Context, id, after string, limit int) (*client.BucketList, error)
	Errors(ctx context.Context, id, from string, limit int) (*client.ErrorList, error)
	FailedURLs(ctx context.Context, id, from string, limit int) (*client.URLList, error)
	Records(ctx context.Context, id, from string, limit int) (*client.RecordList, error)
	HistoryRecords(ctx context.Context, id, from string, limit int) (*client.RecordList, error)
	Totals(ctx context.Context, id, from string) (*client.Totals, error)
	Trace(ctx context.Context, id, key string) (*client.Trace, error)
}

// LocalQueries looks up the records of a job on this machine, as they were when it was opened.
type LocalQueries struct {
	Queries
	Unfinished bool      // the pass is still running, or was interrupted
	Changed    time.Time // the time of the latest change to the job's state
}
