package released

import (
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// checkNodeLinks checks the scenario links; see make/links.go. A retry must request only the dead link,
// with the secret header, and store it under the table's key.
func (o *opened) checkNodeLinks() {
	from, to := o.store.Buckets.Ends("links")
	o.must("", from.Put(longAgo, Originals("dead")))
	o.withNodes(func(nodes []*Node) {
		n := nodes[0]
		o.shows(n)
		var requested sync.Map
		o.store.Meet(func(q s3op.Request) Trouble {
			if q.Bucket == from.Name {
				requested.Store(q.Key, true)
			}
			return Trouble{}
		})
		o.must(n.Ctl(0, "retry", "links"))
		o.must("", n.Reaches("links", "succeeded"))
		o.wantObjects(to, Objects{"first": "original a", "second": "original dead", "third": "original c"})
		if _, ok := requested.Load("c"); ok {
			o.t.Error("the retry requested the URL of c, want only the dead link")
		}
	})
}

// checkLocalLinks checks the scenario imports-links. The dead link was accepted by one command, and not
// for good, as it is by the jobs of earlier releases.
func (o *opened) checkLocalLinks() {
	o.useCredentials()
	o.program.Env = append(o.program.Env, "WEB_TOKEN="+WebToken)
	line := slices.Concat([]string{"copy", "--state-dir", "state"}, o.store.Buckets.LinksArgs())
	o.wantCode("a copy that does not accept dead links", o.exitCode(line...), 3)
}
