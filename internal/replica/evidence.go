package replica

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/ledger"
	"github.com/bucketbrigade/brigade/internal/logging"
)

// holdAfter is how long carrying evidence may take before it suspends the sweeping of the spool.
// It must be well below the age at which a node removes unreferenced segments.
const holdAfter = 10 * time.Minute

// Swept tells a standalone replica that the sweep of its spool at startup is over. Until then, the
// leader does not carry evidence, because the sweep would remove the segments that it writes.
func (r *Replica) Swept() { r.sweptOnce.Do(func() { close(r.swept) }) }

// carryEvidence implements scheduler.LeaderConfig.CarryEvidence.
func (r *Replica) carryEvidence(ctx context.Context, job *fsm.Job) (fsm.CarryEvidence, error) {
	if r.Standalone() {
		select {
		case <-r.swept:
		case <-ctx.Done():
			return fsm.CarryEvidence{}, context.Cause(ctx)
		}
	}
	defer r.holdIfSlow()()
	began := time.Now()
	result, err := ledger.Carry(ctx, r.Spool, job, !r.Standalone() && r.Shared.HoldersAway())
	if err != nil {
		return fsm.CarryEvidence{}, err
	}
	log := logging.Leader.Logger(r.Logger).With("job", job.ID, "pass", job.Pass)
	if result.Unread > 0 {
		log.Warn("some records could not be read, so their objects have no evidence", "records", result.Unread, "permanent", result.Command.Merge)
	}
	log.Info("added the evidence of earlier passes to the records", "objects", result.Carried, "took", time.Since(began).Round(time.Millisecond))
	return result.Command, nil
}

// holdIfSlow suspends sweeping after holdAfter, unless done has been called by then. The hold
// outlasts done, because the segments are not referenced until their command is committed.
func (r *Replica) holdIfSlow() (done func()) {
	held := make(chan func(), 1)
	timer := time.AfterFunc(holdAfter, func() { held <- r.Hold() })
	return func() {
		if !timer.Stop() {
			time.AfterFunc(holdAfter, <-held)
		}
	}
}
