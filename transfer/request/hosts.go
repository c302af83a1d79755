package request

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/internal/hosts"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// hostPatience is how long a request waits for its host before its key is set aside, and is given up if
// the task stops.
const hostPatience = 500 * time.Millisecond

// hostWaitTTL is how long a call of WaitsForHosts counts.
const hostWaitTTL = time.Second

// hostWait records why and when all queued keys of a job were waiting for their hosts.
type hostWait struct {
	cause Bottleneck
	seen  time.Time
}

// WaitsForHosts records that none of the job's queued keys can start, so that the job does not count as
// stalled. limited is true if the cause is a limit of the job, and false if the hosts are throttling.
func (c Client) WaitsForHosts(limited bool) {
	cause := Bottleneck{Cause: BySource, Throttled: true}
	if limited {
		cause = Bottleneck{Cause: ByLimit, Limit: "host", LimitOf: "job"}
	}
	c.task.flow.hostWait.Store(&hostWait{cause, time.Now()})
}

// hostPacer applies the limits of hosts to the requests of one key. It implements store.HostPacer.
type hostPacer struct {
	seat   *hosts.Seat
	lease  limit.Lease
	object *Object // nil outside a task
}

// SetSeat makes the key's requests wait for their hosts. It must be called after Client.WithObject, and
// before the first request.
func (o *Object) SetSeat(seat *hosts.Seat) {
	o.hosts = hostPacer{seat, o.task.lease, o}
	o.hooks.Hosts = &o.hosts
}

// WithSeat is like Object.SetSeat, for a key that is examined outside a task.
func WithSeat(ctx context.Context, seat *hosts.Seat) context.Context {
	return store.WithHooks(ctx, &store.Hooks{Hosts: &hostPacer{seat: seat, lease: NoLease{}}})
}

// AwaitHost implements store.HostPacer.
func (p *hostPacer) AwaitHost(ctx context.Context, host string) error {
	allowed, cancel := p.seat.Request(hostlimit.Name(host))
	if allowed == nil {
		return nil
	}
	defer cancel()
	p.object.wait(-1, 0) // The request must not count as hanging.
	defer p.object.wait(1, 0)
	patience := time.NewTicker(hostPatience)
	defer patience.Stop()
	for {
		select {
		case <-allowed:
			return nil
		case <-ctx.Done():
			return Canceled(context.Cause(ctx))
		case <-patience.C:
		}
		if limit.IsStopping(p.lease) {
			return Canceled(limit.ErrStopped)
		}
		p.object.stepAside()
		limit.ReportProgress(p.lease, 1)
	}
}

// HostAnswered implements store.HostPacer.
func (p *hostPacer) HostAnswered(host string, sent time.Time, status int, retryAfter time.Duration) {
	p.seat.Answered(hostlimit.Name(host), sent, status, retryAfter)
}

// hasOneConnection reports whether the key's parts must take turns, because its host has a limit.
func (o *Object) hasOneConnection() bool { return o != nil && o.hosts.seat.HasOneConnection() }

// failedAtHost reports whether the key's latest request went to a host of a URL list. Its failure then
// says nothing about the load that the job's other hosts can take.
func (o *Object) failedAtHost() bool {
	return o != nil && o.Key.Origin != "" && blame.Kind(o.kind.Load())&blame.AtSource != 0
}
