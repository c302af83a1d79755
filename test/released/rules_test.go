package released

import (
	"sync/atomic"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// checkLearnedRules checks the scenario rules; see make/rules.go. The node must find the bucket's host
// again. Only the stored part sizes let it complete the open uploads, because the server rejects
// the number of parts that it would choose.
func (o *opened) checkLearnedRules() {
	o.withNodes(func(nodes []*Node) {
		var opened atomic.Int64
		o.store.Meet(func(q s3op.Request) Trouble {
			if q.Op == s3op.CreateMultipartUpload {
				opened.Add(1)
			}
			return Trouble{}
		})
		for _, job := range []string{"learned", "declared"} {
			o.must("", nodes[0].Reaches(job, "succeeded"))
			o.arrived(job, "syn1-73400320", 1, 1)
		}
		if got := opened.Load(); got > 0 {
			o.t.Errorf("the jobs opened %d new uploads, want them to complete the recorded ones", got)
		}
	})
}
