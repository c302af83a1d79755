package released

import (
	"path/filepath"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// checkMovedVotes checks the scenario votes; see make/votes.go. Without the moved votes, one node of
// three could not elect itself.
func (o *opened) checkMovedVotes() {
	o.store.Meet(func(s3op.Request) Trouble { return Trouble{Held: true} })
	last := o.start([]string{filepath.Join(o.dir, "n1", "node.json")})[0]
	if voters := last.Voters(); len(voters) != 1 {
		o.t.Errorf("the voters are %q, want only the node that stopped last", voters)
	}
	o.shows(last)
	o.finish(last)

	key := []string{"--cluster-key-file", filepath.Join(o.dir, "cluster.key")}
	o.must("", Ready(last, o.startPeer(last, "n2", key...), o.startPeer(last, "n3", key...)))
}
