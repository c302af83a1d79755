package records

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/api"
	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// A parent job has no records of its own. Its listings concatenate those of its children, in the
// order of their buckets, with "BUCKET/" before each key.

// buckets returns the current version of a job and, if it is a parent, its buckets.
func (rd *Reader) buckets(j *fsm.Job) (now *fsm.Job, buckets []jobstatus.BucketJob, err error) {
	rd.Machine.Read(func(s *fsm.State) {
		now = s.Job(j.ID)
		if now != nil {
			buckets = jobstatus.BucketsOf(s, now)
		}
	})
	if now == nil {
		return nil, nil, fsm.ErrNoJob
	}
	return now, buckets, nil
}

// bucketReader adds a bucket's entries to a page, starting at the child's continuation token. It
// returns the token at which the page ended, or "" if the bucket is complete. It returns
// audit.ErrStopReading if the page ended before the bucket's first entry.
type bucketReader func(b *jobstatus.BucketJob, from string) (rest string, err error)

// readBuckets fills a page from the buckets of a parent. A continuation token consists of the
// parent's listing ID, the index of a bucket, and the token of that bucket's job.
func (rd *Reader) readBuckets(p *page, parent *fsm.Job, from string, read bucketReader) (rest string, err error) {
	parent, buckets, err := rd.buckets(parent)
	if err != nil {
		return "", err
	}
	listing := listingID(parent, true)
	next, inner := int64(0), ""
	if from != "" {
		var outer string
		outer, inner, _ = strings.Cut(from, "_")
		fields, err := tokenFields(outer, listing, 2)
		if err != nil {
			return "", err
		}
		if fields[1] != int64(len(buckets)) {
			return "", api.StaleToken()
		}
		next = fields[0]
	}
	for ; next < int64(len(buckets)); next++ {
		b := &buckets[next]
		p.Lost = audit.LostInBucket(b.Bucket.Name, p.missing.Add)
		inner, err = read(b, inner)
		if err != nil && !errors.Is(err, audit.ErrStopReading) {
			return "", err
		}
		if err != nil || inner != "" {
			return listing + "." + strconv.FormatInt(next, 10) + "." + strconv.Itoa(len(buckets)) + "_" + inner, nil
		}
	}
	return "", nil
}

// parentErrors implements Errors for a parent. It also lists the buckets that failed as a whole.
func (rd *Reader) parentErrors(ctx context.Context, parent *fsm.Job, from string, limit int) (*client.ErrorList, error) {
	list := &client.ErrorList{Errors: []client.KeyError{}}
	p := rd.newErrorPage(limit)
	var err error
	list.Continue, err = rd.readBuckets(p, parent, from, func(b *jobstatus.BucketJob, from string) (string, error) {
		if e, ok := audit.BucketError(&b.Bucket); ok && from == "" {
			if err := p.reserve(len(e.Reason)); err != nil {
				return "", err
			}
			list.Errors = append(list.Errors, e)
		}
		if c := b.Child; c == nil || c.Unfinished == 0 && len(c.Failed)+len(c.LostRanges) == 0 {
			return "", nil
		}
		return rd.readErrors(ctx, p, b.Child, b.Bucket.Name, from, list)
	})
	list.Missing = rd.describeMissing(ctx, p.missing)
	return list, err
}

// parentRecords implements Records for a parent.
func (rd *Reader) parentRecords(ctx context.Context, parent *fsm.Job, from string, limit int) (*client.RecordList, error) {
	list := &client.RecordList{Records: []json.RawMessage{}}
	p := rd.newPage(limit)
	var err error
	list.Continue, err = rd.readBuckets(p, parent, from, func(b *jobstatus.BucketJob, from string) (string, error) {
		if from == "" {
			line, err := audit.EncodeBucket(&b.Bucket)
			if err == nil {
				err = p.reserve(len(line))
			}
			if err != nil {
				return "", err
			}
			list.Records = append(list.Records, line)
		}
		if b.Child == nil {
			return "", nil
		}
		return rd.readRecords(ctx, p, b.Child, b.Bucket.Name, from, list)
	})
	list.Missing = rd.describeMissing(ctx, p.missing)
	return list, err
}

// summarizeParent adds one page of a parent's records to e.
func (rd *Reader) summarizeParent(ctx context.Context, p *page, parent *fsm.Job, from string, e *audit.Summary) (string, error) {
	return rd.readBuckets(p, parent, from, func(b *jobstatus.BucketJob, from string) (string, error) {
		if b.Child == nil {
			return "", nil
		}
		e.Bucket = b.Bucket.Name
		return summarize(ctx, p, b.Child, from, e)
	})
}

// parentTrace implements Trace for a parent, whose keys have the form BUCKET/KEY.
func (rd *Reader) parentTrace(ctx context.Context, parent *fsm.Job, key, from string) (*client.Trace, error) {
	parent, buckets, err := rd.buckets(parent)
	if err != nil {
		return nil, err
	}
	name, inner, _ := strings.Cut(key, "/")
	i := slices.IndexFunc(buckets, func(b jobstatus.BucketJob) bool { return b.Bucket.Name == name })
	t := newTrace(parent, key)
	switch {
	case i < 0:
		t.Standing = client.NotFound
		if len(buckets) == 0 {
			t.Standing = client.NotBegun
		}
		t.Message = message.New("key.no_bucket", "this pass has no bucket %q; the keys of this job have the form BUCKET/KEY", name)
		t.Explanation = t.Message.Text
		return t, nil
	case buckets[i].Child == nil || inner == "":
		b := &buckets[i].Bucket
		t.Standing, t.Explanation = client.NotBegun, strings.TrimSuffix(fmt.Sprintf("the state of bucket %s is %s: %s", name, b.State, b.Reason), ": ")
		switch b.State {
		case fsm.BucketFailed:
			t.Standing = client.GivenUp
		case fsm.BucketSucceeded:
			t.Standing = client.Settled
		case fsm.BucketRunning:
			t.Standing = client.InTask
		case fsm.BucketVanished:
			t.Standing = client.NotFound
		}
		return t, nil
	}
	if t, err = rd.Trace(ctx, buckets[i].Child, inner, from); err != nil {
		return nil, err
	}
	t.ObjectKey = client.NewKey(key)
	for i := range t.Records {
		if t.Records[i], err = audit.InBucket(name, t.Records[i]); err != nil {
			return nil, err
		}
	}
	return t, nil
}
