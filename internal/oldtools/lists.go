package oldtools

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/transfer/record"
)

const (
	// maxQuickObjects is the size of the largest job whose records a script's command waits for.
	maxQuickObjects = 100_000
	recordsPageSize = 5000
)

// currentJobs returns the jobs that can have failure lists. It returns none without a leader, so that
// old results never replace newer ones.
func currentJobs(ctx context.Context, c *client.Client) (jobs []client.Job, nodeResponded bool) {
	list, err := c.Jobs(ctx)
	if err != nil {
		_, isResponse := errors.AsType[*client.Problem](err)
		return nil, isResponse
	}
	if list.Stale {
		return nil, true
	}
	for i := range list.Jobs {
		if list.Jobs[i].Buckets == nil { // The old formats describe a single bucket.
			jobs = append(jobs, list.Jobs[i])
		}
	}
	return jobs, true
}

// UpdateLists writes the failure lists that take little time, and leaves the others to the watcher.
// A script that has seen a job end can then read its lists at once.
func (h Home) UpdateLists(ctx context.Context, c *client.Client) (err error) {
	jobs, _ := currentJobs(ctx, c)
	for i := range jobs {
		j := &jobs[i]
		slow := export.HasFailures(j) && j.Objects.Found > maxQuickObjects
		if !slow && !h.Lists().IsCurrent(j) {
			err = errors.Join(err, h.updateList(ctx, c, j))
		}
	}
	return err
}

func (h Home) updateList(ctx context.Context, c *client.Client, j *client.Job) (err error) {
	e := &export.Job{Job: *j}
	if export.HasFailures(j) {
		e, err = withRecords(ctx, c, j)
	}
	if err == nil {
		err = h.Lists().Update(e)
	}
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Code() == client.CodeNoJob {
		return nil // It has just been removed.
	}
	return err
}

// withRecords returns a job whose records are read from a node.
func withRecords(ctx context.Context, c *client.Client, j *client.Job) (*export.Job, error) {
	text, err := c.Spec(ctx, j.ID)
	if err != nil {
		return nil, err
	}
	var spec struct{ Source struct{ URL string } }
	if err := json.Unmarshal(text, &spec); err != nil {
		return nil, fmt.Errorf("read the configuration of %s: %w", j.ID, err)
	}
	machines, err := c.Machines(ctx)
	if err != nil {
		return nil, err
	}
	e := &export.Job{Job: *j, Type: cmp.Or(j.Type, fsm.TypeCopy), Source: spec.Source.URL, Hosts: map[string]string{}}
	for _, m := range machines.Nodes {
		if host, _, err := net.SplitHostPort(m.Address); err == nil {
			e.Hosts[m.ID] = host
		}
	}
	e.Records = func(visit func(*record.Record) error) (client.Missing, error) {
		return eachRecord(ctx, c, j.ID, audit.Decoding(visit))
	}
	return e, nil
}

func eachRecord(ctx context.Context, c *client.Client, id string, visit func([]byte) error) (missing client.Missing, _ error) {
	for from := ""; ; {
		page, err := c.Records(ctx, id, from, recordsPageSize)
		if err != nil {
			return missing, err
		}
		for _, line := range page.Records {
			if err := visit(line); err != nil {
				return missing, err
			}
		}
		missing.Add(page.Missing)
		from = page.Continue
		if from == "" {
			return missing, nil
		}
	}
}
