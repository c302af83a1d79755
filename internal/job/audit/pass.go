package audit

import (
	"context"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// Pass reads the latest record of each object in a job's current pass.
type Pass struct {
	Job     *fsm.Job
	Buckets []jobstatus.BucketJob // the buckets of a parent
	Tasks   []*fsm.Task           // the tasks of the job, or of its children
	Get     func(ctx context.Context, name [32]byte) ([]byte, error)
	Redact  bool // apply RedactRecord
	// Skip is like Reader.Skip. bucket is "" unless the job is a parent.
	Skip func(bucket string, s fsm.Segment) bool
	// ChecksSkipped is like Reader.ChecksSkipped.
	ChecksSkipped bool
}

// Lines calls the function take with each record, which is valid only during the call. A parent's keys
// start with their bucket. Lines returns the records that could not be read.
func (p Pass) Lines(ctx context.Context, take func(line []byte) error) (missing client.Missing, err error) {
	for i := range p.Buckets {
		line, err := EncodeBucket(&p.Buckets[i].Bucket)
		if err == nil {
			err = take(line)
		}
		if err != nil {
			return missing, err
		}
	}
	for _, part := range PartsOf(p.Job, p.Buckets) {
		if err := p.linesOf(ctx, part, missing.Add, take); err != nil {
			return missing, err
		}
	}
	return missing, nil
}

// linesOf implements Lines for one job.
func (p Pass) linesOf(ctx context.Context, part Part, lost func(*client.Missing), take func(line []byte) error) error {
	r := Reader{Get: p.Get, Lost: LostInBucket(part.Bucket, lost), ReuseLines: true, ChecksSkipped: p.ChecksSkipped}
	if p.Skip != nil {
		r.Skip = func(s fsm.Segment) bool { return p.Skip(part.Bucket, s) }
	}
	visit := func(line []byte) error {
		if p.Redact && mayHoldSecret(line) {
			line = RedactRecord(line)
		}
		line, err := InBucket(part.Bucket, line)
		if err != nil {
			return err
		}
		return take(line)
	}
	err := r.Lines(ctx, LinesFrom(part.Job.Audit, 0), func(line []byte) error {
		if IsRetryable(line) {
			return nil // If the failure is the object's latest outcome, a list of failed keys has it.
		}
		return visit(line)
	})
	for _, list := range p.failed(part.Job) {
		if err == nil {
			err = r.Lines(ctx, list, visit)
		}
	}
	return err
}

// failed returns the ranges of records that hold the job's failed keys and dead links, including those
// assigned to running or abandoned retry tasks.
func (p Pass) failed(j *fsm.Job) []LineRange {
	lists := []LineRange{LinesFrom(j.Failed, 0), LinesFrom(j.DeadLinks, 0)}
	of := func(t *fsm.Task) {
		if t.Retry && t.Kind == fsm.ListTask {
			lists = append(lists, LineRange{List: []fsm.Segment{*t.Segment}, From: t.Line, To: t.EndLine})
		}
	}
	for _, t := range p.Tasks {
		if t.Job == j.ID {
			of(t)
		}
	}
	for i := range j.LostRanges {
		of(&j.LostRanges[i].Task)
	}
	return lists
}
