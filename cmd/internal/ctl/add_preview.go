package ctl

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
)

// preparedJob is a job that is ready to be sent to a node.
type preparedJob struct {
	job   *conf.Job
	text  []byte
	file  string // the job file; "" if the job was given as SRC and DST
	list  *job.LocalList
	sides job.Sides
	env   *job.Env

	needsNode    bool   // only the cluster has the credentials of one of the job's remotes
	deletes      bool   // delete.mode is apply
	moveQuestion string // asks whether to move; "" if the job does not

	directoryQuestions []string // ask whether a path that resembles a remote is meant as a directory
}

// preview asks a node what would happen if the job were submitted.
func (d *preparedJob) preview(ctx context.Context, c *client.Client) (*client.Preview, error) {
	p, err := c.Preview(ctx, d.text)
	if err != nil {
		return nil, err
	}
	if p.Exists && !p.Same && d.job.Preset != "" {
		// An error leaves the first result valid: the job exists, and cannot be submitted.
		if again, err := d.previewWithStoredPreset(ctx, c, p.ID); err == nil && again.Same {
			return again, nil
		}
	}
	return p, nil
}

// previewWithStoredPreset previews the job without the defaults that its preset has gained since the
// job with this ID was stored. The node cannot leave them out, because it receives only the values.
func (d *preparedJob) previewWithStoredPreset(ctx context.Context, c *client.Client, id string) (*client.Preview, error) {
	stored, err := c.Spec(ctx, id)
	if err != nil {
		return nil, err
	}
	j, sides, err := job.KeepDescribedPreset(d.job, d.sides, stored)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(job.DescribeForNode(d.env.Stores, j, sides))
	if err != nil {
		return nil, fmt.Errorf("encode job: %w", err)
	}
	return c.Preview(ctx, text)
}
