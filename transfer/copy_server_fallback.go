package transfer

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/access"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxCopyDenials is the number of consecutive denied server-side copies after which a job stops
// trying them. A single denial proves little, because S3 denies only the objects that have tags.
const maxCopyDenials = 20

// copyDenials tracks the objects that were streamed because their server-side copy was denied.
type copyDenials struct {
	consecutive atomic.Int32
	logged      atomic.Bool
}

// copiesServerSide reports whether the job should try a server-side copy for the next object.
func (job *Job) copiesServerSide() bool {
	by, ok := job.Destination.(store.Copier)
	return ok && !job.NoServerSideCopy && job.learned.copyDenials.consecutive.Load() < maxCopyDenials && by.CanCopyFrom(job.Source)
}

// streamsAfter reports whether an object should be streamed after its server-side copy returned
// err. A server-side copy can need permissions that streaming does not, such as those for tags.
func (c *copier) streamsAfter(err error) bool {
	e, ok := errors.AsType[*store.Error](err)
	switch {
	case !ok:
		return false
	case e.Class != store.Auth:
		return e.Class == store.Permanent && !c.meta.dropRejectedClass(err)
	case e.Op == string(request.OpStat) && !isSourceErr(err):
		return false // the copy was made, and only its verification was denied
	}
	c.copyDenial = err
	return true
}

// noteCopyMethod updates the job's copyDenials after a successful copy. Failed objects do not count,
// so that expired credentials cannot turn server-side copies off.
func (c *copier) noteCopyMethod() {
	denials := &c.job.learned.copyDenials
	switch {
	case c.serverSide:
		denials.consecutive.Store(0)
	case c.copyDenial != nil:
		denials.consecutive.Add(1)
		if !denials.logged.Swap(true) {
			c.engine.Log.Warn("a server-side copy was denied, so such objects are streamed, and keep their tags only with preserve.tags; "+
				"grant the permission, or set server_side_copy: false", "job", c.job.ID, "error", c.copyDenial)
		}
	}
}

// tagsLostByStreaming returns a loss if a denied server-side copy would have kept the object's tags.
func (c *copier) tagsLostByStreaming(ctx context.Context) []store.Loss {
	denied := c.copyDenial != nil || !c.serverSide && c.job.learned.copyDenials.consecutive.Load() >= maxCopyDenials
	if !denied || c.job.Keep.Tags || !c.job.Destination.Abilities().Tags || len(c.meta.details.Tags)+len(c.meta.lost) > 0 ||
		!access.MayHaveTags(ctx, c.requests.Source(), c.src.Name()) {
		return nil
	}
	return []store.Loss{{What: "tag", Reason: "the source's tags, if any, were not copied, because the server-side copy was denied"}}
}
