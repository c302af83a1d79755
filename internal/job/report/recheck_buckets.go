package report

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// recordCursor reads the records of a parent's report one bucket at a time.
type recordCursor struct {
	pull   func() (*record.Record, []byte, bool)
	record *record.Record // the next record; nil at the end
	text   []byte         // the JSON of record
}

func (c *recordCursor) advance() { c.record, c.text, _ = c.pull() }

// eachObject calls visit for the records up to the next bucket's, without the bucket in their keys.
func (c *recordCursor) eachObject(bucket string, visit func(*record.Record) error) error {
	for ; c.record != nil && c.record.Outcome != audit.OutcomeBucket; c.advance() {
		key, ok := strings.CutPrefix(c.record.RawKey(), bucket+"/")
		if !ok {
			return fmt.Errorf("the record of %s does not follow that of its bucket", displayKey(c.record))
		}
		c.record.SetKey(key)
		if err := visit(c.record); err != nil {
			return err
		}
	}
	return nil
}

// recheckBuckets compares each bucket of a server with its records, and adds the findings to r.
func (v *Verdict) recheckBuckets(ctx context.Context, env *job.Env, server *job.Side, r *Rechecked) error {
	regions, err := env.BucketRegions(ctx, server)
	if err != nil {
		return err
	}
	var readErr error
	pull, stop := iter.Pull2(func(yield func(*record.Record, []byte) bool) {
		readErr = v.eachRecord(func(r *record.Record, text []byte) error {
			if !yield(r, text) {
				return audit.ErrStopReading
			}
			return nil
		})
	})
	defer stop()
	c := &recordCursor{pull: pull}
	for c.advance(); c.record != nil; {
		b, err := audit.DecodeBucket(c.text)
		if err != nil {
			return err
		}
		// The name may become part of a host name, so it must not be able to select another server.
		if c.record.Outcome != audit.OutcomeBucket || !fsm.ValidBucketName(b.Destination) {
			return fmt.Errorf("the record of %s does not name a valid destination bucket", displayKey(c.record))
		}
		c.advance()
		if err := r.checkBucket(ctx, env, server.InBucket(b.Destination, regions[b.Destination]), b, c); err != nil {
			return fmt.Errorf("bucket %s: %w", b.Destination, err)
		}
	}
	return readErr
}

// checkBucket compares one bucket with the records at c. A bucket that cannot be checked is a
// finding, so that the other buckets are still checked.
func (r *Rechecked) checkBucket(ctx context.Context, env *job.Env, destination *job.Side, b *client.Bucket, c *recordCursor) error {
	records := func(visit func(*record.Record) error) error { return c.eachObject(b.Name, visit) }
	if b.State != fsm.BucketSucceeded && b.State != fsm.BucketVanished {
		r.add(b.Name+"/", transfer.FoundFailed, "the bucket's state is "+string(b.State))
	}
	if b.State != fsm.BucketSucceeded && (c.record == nil || c.record.Outcome == audit.OutcomeBucket) {
		return nil
	}
	side, err := openDestination(ctx, env, destination)
	finding := transfer.FoundUnreadable
	if err == nil {
		err = r.check(ctx, side, b.Name, records)
	} else if e, ok := errors.AsType[*store.Error](err); ok && e.Status == 404 {
		finding = transfer.FoundMissing
	}
	if err == nil || ctx.Err() != nil || errors.Is(err, store.ErrListOrder) {
		return err
	}
	r.add(b.Name+"/", finding, err.Error())
	for c.record != nil && c.record.Outcome != audit.OutcomeBucket {
		c.advance()
	}
	return nil
}
