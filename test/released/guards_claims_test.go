//go:build integration

package released

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestReleasedClaimIsRemoved resumes a move that was killed during a deletion. The move must
// finish, and remove the claim that the kill has left.
func TestReleasedClaimIsRemoved(t *testing.T) {
	busy.Parallel(t)
	forEachArchive(t, "*guards", func(o *opened) {
		o.prepareKilledMoves()
		if scenarioOf(o.archive) == "imports-guards" {
			o.useCredentials()
			o.checkClaimIsRemoved(localHost{o})
			return
		}
		o.withNodes(func(nodes []*Node) {
			o.store.Meet(nil)
			o.checkClaimIsRemoved(nodeHost{o, nodes[0]})
		})
	})
}

func (o *opened) checkClaimIsRemoved(h host) {
	from, to := o.store.Buckets.Ends(ExpiringMove)
	o.wantCode("the resumed move", h.move(ExpiringMove), 0)
	o.wantObjects(from, Objects{})
	h.awaitCleanup(to)
	o.wantMoved(to, Originals("deleting"))
}
