package ctl

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// How long and how often an attended ctl add looks whether its job has started.
const (
	startTimeout = 2 * time.Second
	startPoll    = 50 * time.Millisecond
)

// wrongKey returns an error if the command is attended, and a node's message says that a store rejects
// the job's keys.
func (a *app) wrongKey(d *preparedJob, message, codes, side string) error {
	if !a.Attended {
		return nil
	}
	return a.ExplainWrongKey(d.sides.ReportedWrongKey(message, codes, side))
}

// warnOfWrongKey warns if wrong keys pause a new job at once. The preview does not contact the source
// bucket, and --yes skips it.
func (a *app) warnOfWrongKey(ctx context.Context, c *client.Client, d *preparedJob, id string) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	poller := c.PollJob(id)
	for a.Attended {
		j, err := poller.Next(ctx, startPoll)
		if err != nil {
			return // The job has been submitted all the same.
		}
		if j.State != fsm.Pending {
			if err := a.wrongKey(d, j.Reason, j.ReasonCodes, j.ReasonSide); err != nil {
				a.Warnf("%s cannot start: %s", id, a.onNode(err.Error()))
			}
			return
		}
	}
}
