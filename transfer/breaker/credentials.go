package breaker

import (
	"log/slog"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// JoinCredentials is like Join, but returns the breaker for the credentials of one side of a job.
// That breaker is open while the credentials cannot be renewed. It is separate from the bucket's
// breaker, because other jobs reach the same endpoint with other credentials.
func (r *Registry) JoinCredentials(endpoint string, u User, slots Suspender, log *slog.Logger) *Breaker {
	return r.join(breakerName{endpoint: endpoint, job: u.Job, side: u.Sides[0]}, u, slots, log)
}

// AwaitRenewal opens a breaker from JoinCredentials after an error for which
// store.IsRenewalPending is true. Probes close it once the store can sign requests again.
func (b *Breaker) AwaitRenewal(err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastErr = err
	if b.isOpen() {
		return
	}
	// The outage is not added to b.outages, because no operation can have caused it.
	b.openSince = time.Now()
	b.prober.last, b.prober.interval = b.openSince, MinProbeInterval
	for _, u := range b.users {
		b.log.Warn("credentials cannot be renewed; the job will wait", "job", u.Job, "side", u.Sides[0], "error", Reason(err))
		b.slots.Suspend(u.Job)
	}
	b.startProber()
	b.broadcast()
}

// recordRenewalProbe records the probe of a breaker from JoinCredentials, and reports whether the
// breaker is closed. The caller must hold b.mu.
func (b *Breaker) recordRenewalProbe(err error) (closed bool) {
	if store.IsRenewalPending(err) {
		b.lastErr = err
		return false
	}
	// Any other error either concerns the endpoint, or is a refusal that the requests must report.
	for _, log := range b.jobLogs() {
		log.Info("no longer waiting for credentials", "endpoint", b.Endpoint, "after", time.Since(b.openSince).Round(time.Millisecond))
	}
	b.close(time.Now())
	return true
}
