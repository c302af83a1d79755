package tree

import (
	"context"
	"encoding/json"
	"math"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/node/records"
)

// This file looks up the records of a local job with the same code that a node uses, so
// that ctl report, why and errors need no node.

// openLocalRecords opens the records of a job, which may be running. If stateDir is "", it uses the user's state
// directory. If there is no such job, the error wraps job.ErrNoState.
func openLocalRecords(env *job.Env, stateDir, id string) (*job.LocalQueries, error) {
	s, err := localrun.Peek(env, stateDir, id)
	if err != nil {
		return nil, err
	}
	q := &localQueries{reader: &records.Reader{Machine: s.Machine, Spool: s.Spool, Local: true}}
	s.Machine.Read(func(state *fsm.State) { q.job = state.Job(id) })
	return &job.LocalQueries{Queries: q, Unfinished: q.job.State == fsm.Running || q.job.State == fsm.Pending, Changed: s.Changed}, nil
}

// localQueries implements job.Queries for one job, so its methods ignore their job ID.
type localQueries struct {
	reader *records.Reader
	job    *fsm.Job
}

// Buckets implements job.Queries. It returns all buckets in one page.
func (q *localQueries) Buckets(_ context.Context, _, after string, _ int) (list *client.BucketList, err error) {
	q.reader.Machine.Read(func(s *fsm.State) { list = jobstatus.ListBuckets(s, q.job, after, math.MaxInt) })
	return list, nil
}

// Errors implements job.Queries.
func (q *localQueries) Errors(ctx context.Context, _, from string, limit int) (*client.ErrorList, error) {
	return q.reader.Errors(ctx, q.job, from, limit)
}

// FailedURLs implements job.Queries.
func (q *localQueries) FailedURLs(ctx context.Context, _, from string, limit int) (*client.URLList, error) {
	return q.reader.FailedURLs(ctx, q.job, from, limit)
}

// Records implements job.Queries.
func (q *localQueries) Records(ctx context.Context, _, from string, limit int) (*client.RecordList, error) {
	return q.reader.Records(ctx, q.job, from, limit)
}

// HistoryRecords implements job.Queries.
func (q *localQueries) HistoryRecords(ctx context.Context, _, from string, limit int) (*client.RecordList, error) {
	return q.reader.HistoryRecords(ctx, q.job, from, limit)
}

// Totals implements job.Queries.
func (q *localQueries) Totals(ctx context.Context, _, from string) (*client.Totals, error) {
	t, err := q.reader.Totals(ctx, q.job, from)
	if err == nil {
		t.Job.WorkedBy = nil // a local job's node ID means nothing to the user
		t.Job.Watch = nil    // the state may say "in sync" although the process has exited
	}
	return t, err
}

// Trace implements job.Queries.
func (q *localQueries) Trace(ctx context.Context, _, key string) (*client.Trace, error) {
	found := []json.RawMessage{}
	for from := ""; ; {
		page, err := q.reader.Trace(ctx, q.job, key, from)
		if err != nil {
			return nil, err
		}
		found, from = append(found, page.Records...), page.Continue
		if from == "" {
			page.Records = found
			return page, nil
		}
	}
}
