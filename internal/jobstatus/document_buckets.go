package jobstatus

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
)

// BucketJob is one bucket in the current pass of a parent job.
type BucketJob struct {
	Bucket client.Bucket
	// Child is the job that holds the bucket's records. It is nil if that job has not started in
	// this pass, because its records would be those of an earlier one.
	Child *fsm.Job

	job *fsm.Job // like Child, but never nil
}

// BucketsOf returns the buckets of a parent, ordered by name. It returns nil for any other job.
func BucketsOf(s *fsm.State, parent *fsm.Job) []BucketJob {
	if !parent.IsParent() {
		return nil
	}
	children := s.Children(parent.ID)
	buckets := make([]BucketJob, len(children))
	for i, child := range children {
		buckets[i].Bucket, buckets[i].job = childBucket(child), child
		if child.Child.Began {
			buckets[i].Child = child
		}
	}
	return buckets
}

func childBucket(job *fsm.Job) client.Bucket {
	c := job.Child
	b := client.Bucket{Name: c.Bucket.Source, Destination: c.Bucket.Destination, Job: job.ID, State: c.State}
	if c.State == fsm.BucketFailed {
		b.Class, b.Reason, b.ReasonCodes = job.Class, fsm.DisplayReason(job.Reason), reasonCodesOf(job)
	}
	if c.Began {
		addBucketCounts(&b, job)
	}
	if c.Began || job.Type == fsm.TypeCopy { // The findings of an earlier check may be out of date.
		addBucketSetup(&b, job.Bucket)
	}
	return b
}

func addBucketCounts(b *client.Bucket, job *fsm.Job) {
	c := job.Counts
	b.Found, b.Copied, b.Failed, b.Bytes = c.Found(), c.Copied, c.Failed, c.BytesFound
}

// NewBucket returns the bucket of a single-bucket job, or nil if the job has neither created its
// bucket nor handled its settings.
func NewBucket(job *fsm.Job) *client.Bucket {
	if job.Bucket == nil || !job.Bucket.Created && job.Bucket.Stage == fsm.StageCreating {
		return nil
	}
	if job.Child != nil {
		return new(childBucket(job))
	}
	b := &client.Bucket{Job: job.ID, State: bucketStateOf(job.ShownState())}
	if b.State == fsm.BucketFailed {
		b.Class, b.Reason, b.ReasonCodes = job.Class, fsm.DisplayReason(job.Reason), reasonCodesOf(job)
	}
	var spec fsm.Spec
	if json.Unmarshal(job.Spec, &spec) == nil && spec.Destination != nil {
		b.Destination = leftbehind.BucketOf(spec.Destination.URL)
		b.Name = cmp.Or(leftbehind.BucketOf(spec.Source.URL), b.Destination)
	}
	addBucketCounts(b, job)
	addBucketSetup(b, job.Bucket)
	return b
}

// bucketStateOf returns the state to show for the bucket of a job without a parent.
func bucketStateOf(state fsm.JobState) fsm.BucketState {
	switch state {
	case fsm.Succeeded, fsm.Waiting:
		return fsm.BucketSucceeded
	case fsm.Failed:
		return fsm.BucketFailed
	case fsm.Canceled:
		return fsm.BucketCanceled
	case fsm.Running:
		return fsm.BucketRunning
	}
	return fsm.BucketQueued
}

// addBucketSetup adds the creation and the settings of a bucket. setup may be nil.
func addBucketSetup(b *client.Bucket, setup *fsm.Bucket) {
	if setup != nil {
		b.Created, b.Settings = setup.Created && setup.Intent != 0, NewBucketSettings(setup.Settings)
	}
}

// NewBucketSettings converts the outcomes of a bucket's settings to their API documents.
func NewBucketSettings(stored []fsm.BucketSetting) (settings []client.BucketSetting) {
	for _, s := range stored {
		settings = append(settings, client.BucketSetting{Name: s.Name, Outcome: s.Outcome, Reason: s.Reason, Codes: s.Codes})
	}
	return settings
}

// SummarizeBuckets summarizes the result of BucketsOf. It returns nil unless job is a parent.
func SummarizeBuckets(job *fsm.Job, buckets []BucketJob) *client.BucketSummary {
	if !job.IsParent() {
		return nil
	}
	s := &client.BucketSummary{States: map[string]int64{}, Warnings: job.Buckets.Warnings}
	for i := range buckets {
		s.Add(&buckets[i].Bucket)
	}
	return s
}

// Leftovers returns the complete list of what a job leaves behind. buckets is the result of BucketsOf.
func Leftovers(job *fsm.Job, buckets []BucketJob) []client.Leftover {
	return leftbehind.Of(job, childrenOf(buckets))
}

// Risks returns the risks among a job's leftovers. buckets is the result of BucketsOf.
func Risks(job *fsm.Job, buckets []BucketJob) []leftbehind.Risk {
	return leftbehind.RisksOf(job, childrenOf(buckets))
}

func childrenOf(buckets []BucketJob) (children []*fsm.Job) {
	for _, b := range buckets {
		if b.job != nil {
			children = append(children, b.job)
		}
	}
	return children
}

// AddBuckets completes the document of a parent with the result of BucketsOf.
func AddBuckets(d *client.Job, job *fsm.Job, buckets []BucketJob) {
	if job.IsParent() {
		d.Buckets, d.Leftovers = SummarizeBuckets(job, buckets), leftbehind.Shorten(Leftovers(job, buckets))
	}
}

// countBuckets is like SummarizeBuckets, but has only the counts that the parent itself stores.
func countBuckets(job *fsm.Job) *client.BucketSummary {
	b := job.Buckets
	if b == nil {
		return nil
	}
	s := &client.BucketSummary{Total: int64(b.Total()), States: map[string]int64{}, Failed: int64(b.Failed), Warnings: b.Warnings}
	for state, n := range map[fsm.BucketState]int{
		fsm.BucketQueued: b.Queued, fsm.BucketRunning: b.Running, fsm.BucketSucceeded: b.Succeeded,
		fsm.BucketFailed: b.Failed, fsm.BucketCanceled: b.Canceled, fsm.BucketVanished: b.Vanished,
	} {
		if n > 0 {
			s.States[string(state)] = int64(n)
		}
	}
	return s
}

// ListBuckets returns up to limit of a job's buckets whose names follow after.
func ListBuckets(s *fsm.State, job *fsm.Job, after string, limit int) *client.BucketList {
	list := &client.BucketList{Buckets: []client.Bucket{}}
	if own := NewBucket(job); own != nil && own.Name > after {
		list.Buckets = append(list.Buckets, *own)
	}
	children := slices.DeleteFunc(s.Children(job.ID), func(c *fsm.Job) bool { return c.Child.Bucket.Source <= after })
	if len(children) > limit {
		children = children[:limit]
		list.Next = children[limit-1].Child.Bucket.Source
	}
	for _, child := range children {
		list.Buckets = append(list.Buckets, childBucket(child))
	}
	return list
}
