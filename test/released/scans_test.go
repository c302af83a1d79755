package released

import (
	"maps"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/test/s3op"
	"github.com/bucketbrigade/brigade/test/sink"
)

// checkSplitScans checks the scenario scans; see make/scans.go. Each piece must continue where it was,
// and together they must cover each key once.
func (o *opened) checkSplitScans() {
	o.withNodes(func(nodes []*Node) {
		n := nodes[0]
		var fromStart atomic.Int64
		o.store.Meet(func(q s3op.Request) Trouble {
			if q.Op == s3op.ListObjects && q.Bucket != "copies" && isFirstPage(q) {
				fromStart.Add(1)
			}
			return Trouble{}
		})
		o.must("", n.Reaches("split", "succeeded"))
		if job := n.Job("split"); job.Pass != 1 || job.Objects["listed"] != SplitKeys {
			o.t.Errorf("the job ended as %+v, want %d listed objects in pass 1", job, SplitKeys)
		}
		if got := fromStart.Load(); got > 0 {
			o.t.Errorf("the source was listed from its start %d times, want only the unsettled keys", got)
		}
		want := map[string]int64{}
		for i := int64(0); i < SplitKeys; i += 1000 {
			want["split/"+sink.SyntheticKey(i)] = 10
		}
		if got := o.store.Sizes("copies"); !maps.Equal(got, want) {
			o.t.Errorf("the destination has the objects %v, want %v", got, want)
		}
	})
}

// isFirstPage reports whether a listing asks for the first keys of a bucket. A request for one key only
// checks the access.
func isFirstPage(q s3op.Request) bool {
	return !q.Query.Has("start-after") && !q.Query.Has("continuation-token") && q.Query.Get("max-keys") != "1"
}
