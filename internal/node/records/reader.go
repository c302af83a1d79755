// Package records reads a job's per-object records from the spool, for the API. It returns them in
// pages, summarizes them, traces a single key, and signs the proof of a pass.
package records

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Reader implements the API's queries about a job's records.
type Reader struct {
	Machine *fsm.Machine
	Spool   transfer.Spool
	Sealer  *keyring.Sealer // signs proofs
	Names   *peers.Names    // may be nil
	// Unreachable returns the IDs of the members that do not respond. It may be nil.
	Unreachable func(ctx context.Context) []string
	// Local is set if the job belongs to a local command, so that explanations must not refer to
	// nodes or to the commands for a cluster.
	Local bool

	proofs proofCache
}

// jobView is a consistent view of a job and its outstanding tasks, sorted by ID.
type jobView struct {
	job   *fsm.Job
	tasks []*fsm.Task
}

func (rd *Reader) jobView(job *fsm.Job) (w jobView, err error) {
	rd.Machine.Read(func(s *fsm.State) {
		if w.job = s.Job(job.ID); w.job != nil {
			w.tasks = slices.Collect(s.TasksOf(job.ID))
		}
	})
	if w.job == nil {
		return w, fsm.ErrNoJob
	}
	slices.SortFunc(w.tasks, func(a, b *fsm.Task) int { return cmp.Compare(a.ID, b.ID) })
	return w, nil
}

// peeker is a spool that reads the segments of other nodes without keeping them.
type peeker interface {
	Peek(ctx context.Context, name [32]byte) ([]byte, error)
}

// Peek reads a segment from any node without storing it locally, so that reading a job's records
// does not fill the disk.
func (rd *Reader) Peek(ctx context.Context, name [32]byte) ([]byte, error) {
	if s, ok := rd.Spool.(peeker); ok {
		return s.Peek(ctx, name)
	}
	return rd.Spool.Get(ctx, name)
}

// describeMissing adds the unreachable nodes, which may hold the records, to the count of records
// that a page could not read. It returns nil if none are missing.
func (rd *Reader) describeMissing(ctx context.Context, unread client.Missing) *client.Missing {
	if unread.Records == 0 {
		return nil
	}
	m := &unread
	if rd.Unreachable != nil {
		m.Nodes = rd.Unreachable(ctx)
	}
	for _, id := range m.Nodes {
		if name := rd.Names.Lookup(id); name != "" {
			if m.Names == nil {
				m.Names = map[string]string{}
			}
			m.Names[id] = name
		}
	}
	return m
}

// Errors implements api.Inquiries. It lists the failed keys, the abandoned key ranges and the dead links.
func (rd *Reader) Errors(ctx context.Context, j *fsm.Job, from string, limit int) (*client.ErrorList, error) {
	if j.IsParent() {
		return rd.parentErrors(ctx, j, from, limit)
	}
	list := &client.ErrorList{Errors: []client.KeyError{}}
	p := rd.newErrorPage(limit)
	var err error
	list.Continue, err = rd.readErrors(ctx, p, j, "", from, list)
	list.Missing = rd.describeMissing(ctx, p.missing)
	return list, err
}

// newErrorPage returns a page that keeps local copies of the segments that it reads, because there
// are few and every status request reads them.
func (rd *Reader) newErrorPage(limit int) *page {
	p := rd.newPage(limit)
	p.Get = rd.Spool.Get
	return p
}

// readErrors appends a job's errors to list until p is full. bucket is "" unless the list is that
// of the job's parent.
func (rd *Reader) readErrors(ctx context.Context, p *page, j *fsm.Job, bucket, from string, list *client.ErrorList) (string, error) {
	shown := func(key string) string { return audit.KeyInBucket(bucket, store.RedactKey(key)) }
	return rd.readPage(ctx, p, j, from, stageRetry, func(line []byte) error {
		r, err := record.Decode(line)
		if err == nil {
			e := client.NewKeyError(shown(r.RawKey()), r.Class, r.Reason)
			e.URL = store.RedactURLs(r.Origin)
			list.Errors = append(list.Errors, e)
		}
		return err
	}, func(l fsm.LostRange) error {
		e := client.NewKeyError(shown(string(l.Task.From)), l.Class, audit.RangeReason(l))
		e.GivenUp = true
		list.Errors = append(list.Errors, e)
		return nil
	})
}

// Records implements api.Inquiries.
func (rd *Reader) Records(ctx context.Context, j *fsm.Job, from string, limit int) (*client.RecordList, error) {
	if j.IsParent() {
		return rd.parentRecords(ctx, j, from, limit)
	}
	list := &client.RecordList{Records: []json.RawMessage{}}
	p := rd.newPage(limit)
	var err error
	list.Continue, err = rd.readRecords(ctx, p, j, "", from, list)
	list.Missing = rd.describeMissing(ctx, p.missing)
	return list, err
}

// readRecords is like readErrors, but for all records.
func (rd *Reader) readRecords(ctx context.Context, p *page, j *fsm.Job, bucket, from string, list *client.RecordList) (string, error) {
	return rd.readPage(ctx, p, j, from, stageAudit, func(line []byte) error {
		line, err := audit.InBucket(bucket, audit.RedactRecord(line))
		if err == nil {
			list.Records = append(list.Records, line)
		}
		return err
	}, nil)
}

// Totals implements api.Inquiries.
func (rd *Reader) Totals(ctx context.Context, j *fsm.Job, from string) (*client.Totals, error) {
	j, buckets, err := rd.buckets(j)
	if err != nil {
		return nil, err
	}
	spec, err := job.DecodeSpec(j)
	if err != nil {
		return nil, err
	}
	if j.Finished == 0 || j.Unseen {
		// Do not report unused patterns if the pass is unfinished or may have used other patterns.
		spec.Filter = fsm.FilterSpec{}
	}
	e, p := audit.NewSummary(spec.Filter), rd.newPage(0)
	if audit.IsLarge(j) {
		p.Skip, p.ChecksSkipped = e.AddTotals, audit.ChecksSegments(j)
	}
	var rest string
	if j.IsParent() {
		rest, err = rd.summarizeParent(ctx, p, j, from, e)
	} else {
		rest, err = summarize(ctx, p, j, from, e)
	}
	if err != nil {
		return nil, err
	}
	t := &client.Totals{
		Job: jobstatus.NewJob(j), Type: j.Type, Classes: j.Classes, Evidence: e.Sum(), Continue: rest,
		Verify: spec.Verify, HashedBefore: spec.Destination != nil && strings.HasPrefix(spec.Destination.URL, "file:"), Missing: rd.describeMissing(ctx, p.missing),
	}
	t.Evidence.Compared = audit.ComparedIn(spec.Verify, e.Compared)
	t.Job.WorkedBy = rd.workersOf(j)
	jobstatus.AddBuckets(&t.Job, j, buckets)
	return t, nil
}

// summarize adds a job's records to e until p ends, and returns the token for the next page.
func summarize(ctx context.Context, p *page, j *fsm.Job, from string, e *audit.Summary) (rest string, err error) {
	listing := listingID(j, false)
	c, err := parseCursor(from, listing, stageAudit)
	if err != nil {
		return "", err
	}
	err = p.Lines(ctx, audit.LinesFrom(j.Audit, c.at), e.AddLine)
	if errors.Is(err, audit.ErrStopReading) {
		return cursor{at: p.Next}.token(listing), nil
	}
	if err != nil {
		return "", fmt.Errorf("summarize records of job %s: %w", j.ID, err)
	}
	return "", nil
}

// workersOf returns the nodes that worked on a job's current pass.
func (rd *Reader) workersOf(j *fsm.Job) (workers []client.Worker) {
	for _, w := range scheduler.WorkersOf(j, rd.Names.WorkerName) {
		workers = append(workers, client.Worker(w))
	}
	return workers
}
