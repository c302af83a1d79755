package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// awaitsBucket reports whether a job's pass cannot start or finish until a node has set up its
// destination bucket.
func awaitsBucket(job *fsm.Job) bool {
	return job.State == fsm.Running && job.BucketClosing() || job.BucketUnprepared()
}

// bucketClaim records which node is setting up a bucket. It only avoids duplicate work: the index in
// fsm.SetBucket decides whose result counts.
type bucketClaim struct {
	holder *session
	at     time.Duration
}

// isLive reports whether the holder of a claim may still be working. The zero claim is not live.
func (pt *preflightTracker) isLive(c bucketClaim) bool {
	return c.holder != nil && pt.sessions[c.holder.node] == c.holder && pt.cfg.Clock.Monotonic()-c.at < preflightTimeout
}

// claimBucket gives the setup of a bucket to an eligible node, unless a node is working on it or this
// one has just failed. It reports whether it did. The caller must hold mu.
func (pt *preflightTracker) claimBucket(s *session, key protocol.JobKey) bool {
	now := pt.cfg.Clock.Monotonic()
	p, known := s.preflights[key]
	if pt.isLive(pt.claims[key]) || known && !p.OK && now-p.at < p.retryDelay() {
		return false
	}
	pt.claims[key] = bucketClaim{s, now}
	return true
}

// releaseBucket handles the report of a node's attempt to set up a bucket. The caller must hold mu.
func (pt *preflightTracker) releaseBucket(s *session, p *protocol.Preflight) {
	if pt.claims[p.Job].holder == s {
		delete(pt.claims, p.Job)
	}
	if !p.OK {
		pt.sessions.wakeAll() // Another node may succeed.
		return
	}
	if s.preflights[p.Job].Bucket { // an earlier failure
		delete(s.preflights, p.Job)
	}
	s.wake()
}

// bucketFailure returns a combined failure if every live node has failed to set up a job's bucket,
// and otherwise nil. The caller must hold mu.
func (pt *preflightTracker) bucketFailure(job *fsm.Job, key protocol.JobKey) *protocol.Preflight {
	for _, s := range pt.sessions {
		if s.preflights[key].OK && !s.excluded(job) {
			return nil // This node has opened the job, and has yet to try the setup.
		}
	}
	_, failed := pt.outcome(job, key)
	return failed
}
