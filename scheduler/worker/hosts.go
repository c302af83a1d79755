package worker

import (
	"context"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// ShareHosts passes a report about the hosts of the task's job to the leader. The engine may still call
// it after the task has ended, on behalf of the job's other tasks.
func (t *leasedTask) ShareHosts(ctx context.Context, report hostlimit.Report) (*hostlimit.Grant, error) {
	resp, err := t.w.sync(ctx, protocol.SyncRequest{Hosts: &protocol.HostReport{Job: t.job.ID, Held: report}})
	return resp.Hosts, err
}

// Defers implements transfer.DeferringCommitter.
func (t *leasedTask) Defers() bool { return t.w.level.Load() >= 7 }
