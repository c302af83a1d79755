package protocol

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// BucketTimeout limits one attempt to set up a bucket. The leader waits somewhat longer before it
// asks again.
const BucketTimeout = 55 * time.Second

// CommitBucket replaces the state of a job's bucket with an fsm.SetBucket, and returns the new
// fsm.Bucket.Index. After an error, the caller must write nothing more to the bucket.
type CommitBucket func(context.Context, fsm.Bucket) (index uint64, err error)
