package plan

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/history"
)

// parallelSurveys is the maximum number of buckets that are surveyed at a time.
const parallelSurveys = 8

// Bucket describes what a job would do with one bucket.
type Bucket struct {
	Name        string `json:"name"`
	Destination string `json:"destination"`
	Create      bool   `json:"create"` // the job would create the destination bucket
	// Problem is the reason why the bucket would fail. Its objects are then not counted.
	Problem string `json:"problem,omitempty"`
	// Notes describes the settings that would expose or delete the copied objects.
	Notes    []string           `json:"notes,omitempty"`
	Messages []*message.Message `json:"-"` // Notes as codes

	Source Amount `json:"source"` // all objects in the source bucket
	Copy   Amount `json:"copy"`
	// Delete counts the objects that are selected for deletion. DeleteRefused is the reason why none
	// of them would be deleted, or "".
	Delete        Amount `json:"delete,omitzero"`
	DeleteRefused string `json:"delete_refused,omitempty"`
	// DeleteKept is the bucket's Deletions.Kept, which Delete does not include.
	DeleteKept int64 `json:"delete_kept,omitempty"`

	Histories *history.Survey `json:"histories,omitempty"` // nil unless the job handles versions in this bucket
}

// BucketPlan is the part of a dry run or a forecast that concerns whole buckets.
type BucketPlan struct {
	// Buckets lists the selected buckets of a job with buckets.all, ordered by name.
	Buckets []Bucket `json:"buckets,omitempty"`
	// CreateBucket is the destination bucket that the job names and would create, or "".
	CreateBucket string `json:"create_bucket,omitempty"`
	// BucketNotes is Bucket.Notes for a single-bucket job.
	BucketNotes    []string           `json:"bucket_notes,omitempty"`
	BucketMessages []*message.Message `json:"-"` // BucketNotes as codes
	// Histories counts the versions and locks in all buckets. It is nil if the job handles no versions.
	Histories *history.Survey `json:"histories,omitempty"`
	// MarkersToCopy is the number of delete markers that would be copied, in all buckets.
	MarkersToCopy int64 `json:"-"`
}

// FailingBuckets returns the number of buckets that have a problem.
func (p *BucketPlan) FailingBuckets() (n int64) {
	for i := range p.Buckets {
		if p.Buckets[i].Problem != "" {
			n++
		}
	}
	return n
}

// addHistories records the histories of the bucket with the given index. s may be nil.
func (p *BucketPlan) addHistories(bucket int, s *history.Survey) {
	if s == nil {
		return
	}
	if p.Histories == nil {
		p.Histories = &history.Survey{}
	}
	p.Buckets[bucket].Histories = s
	p.Histories.Add(*s)
}

// setDeletions copies the outcome of a bucket's deletions.
func (b *Bucket) setDeletions(d *Deletions) {
	if !d.IsZero() {
		b.Delete, b.DeleteRefused, b.DeleteKept = d.Amount, d.Refused, d.Kept
	}
}

// surveyBuckets calls survey concurrently for each bucket of a job with buckets.all, and returns the
// results in the order of the buckets. A bucket whose survey fails has a Problem and a nil result.
func surveyBuckets[T any](
	ctx context.Context, s *Survey, survey func(context.Context, *Survey) (*T, error),
) ([]Bucket, []*T, error) {
	listing, err := s.Env.ForJob(s.Job.ID).SelectBuckets(ctx, s.Sides, s.spec())
	if err != nil {
		return nil, nil, exitcode.FatalError(err)
	}
	for _, warning := range listing.Warnings {
		s.Env.Warnf("%s", warning)
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	buckets, results := make([]Bucket, len(listing.Buckets)), make([]*T, len(listing.Buckets))
	var output sync.Mutex
	var group errgroup.Group
	group.SetLimit(min(parallelSurveys, s.Concurrency))
	for i, pair := range listing.Buckets {
		child := s.child(pair, &output, cancel)
		group.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			result, err := survey(ctx, child)
			buckets[i] = Bucket{Name: pair.Source, Destination: pair.Destination}
			if err != nil {
				buckets[i].Problem = display.OneLine(err.Error())
			} else {
				buckets[i].Create, buckets[i].Notes, results[i] = child.creates != "", textsOf(child.notes), result
				buckets[i].Messages = child.notes
			}
			return context.Cause(ctx)
		})
	}
	err = group.Wait()
	for i := range buckets {
		if buckets[i].Create && s.Sides.Destination.At.Bucket != "" { // All sources share this bucket.
			buckets[i].Create, s.creates = false, s.Sides.Destination.At.Bucket
		}
	}
	return buckets, results, exitcode.FatalOrNil(err)
}

// child returns the survey of one bucket. It holds output while it prints, and calls fail if
// s.OnKey fails.
func (s *Survey) child(pair fsm.BucketPair, output *sync.Mutex, fail func(error)) *Survey {
	child := &Survey{
		Env: s.Env, Job: s.Job, Sides: s.Sides.Bucket(pair), Concurrency: s.Concurrency, Memory: s.Memory, Restrict: s.Restrict,
		childSpec: new(job.ChildSpec(s.spec(), pair)), bucket: pair.Source, output: output, Deadline: s.Deadline,
		Stored: s.Stored, BucketRecords: s.BucketRecords, Unlisted: s.Unlisted,
	}
	if s.OnKey == nil {
		return child
	}
	child.OnKey = func(k transfer.Preview) error {
		output.Lock()
		defer output.Unlock()
		k.Key = audit.KeyInBucket(pair.Source, k.Key)
		err := s.OnKey(k)
		if err != nil {
			fail(err)
		}
		return err
	}
	return child
}

// appendUpTo appends elements of more until list has limit of them.
func appendUpTo[T any](list, more []T, limit int) []T {
	return append(list, more[:min(len(more), limit-len(list))]...)
}

func textsOf(notes []*message.Message) (texts []string) {
	for _, note := range notes {
		texts = append(texts, note.Text)
	}
	return texts
}
