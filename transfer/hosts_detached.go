package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/internal/hosts"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// detachedHosts applies the limits on a job's hosts to work outside a task. Such work gets no share from
// the leader, so it has a gate of its own.
type detachedHosts struct {
	*hosts.Queue
	urls bool // the job has a URL list
}

// newDetachedHosts returns limits that the caller must close. The job must have a list. Keys that have
// begun may still use them afterward.
func (e *taskEnv) newDetachedHosts() detachedHosts {
	queue := new(hosts.Registry).Open(hosts.Task{Memory: new(hosts.Memory), Settings: e.job.HostLimits})
	return detachedHosts{queue, e.job.List.URLs}
}

// forKey returns the context for the requests of one key. The caller must call leave when they have ended.
func (d detachedHosts) forKey(ctx context.Context) (_ context.Context, leave func()) {
	if !d.urls {
		return ctx, func() {}
	}
	seat := d.NewSeat()
	return request.WithSeat(ctx, seat), seat.Leave
}
