//go:build integration

package cluster_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/faults"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// TestStatusShowsDeniedWrites denies every write of a job whose low limit keeps it from reaching the
// number of failures that would pause it.
func TestStatusShowsDeniedWrites(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 500)
	c := startNamedCluster(t, 3)
	at := c.nodes[0]
	at.must(t, "ctl", "set", "limit.bandwidth=20K")
	j.add(t, at, 20)
	var d client.Job
	wait := func(what string, holds func() bool) {
		t.Helper()
		eventually(t, what, func() bool {
			d = client.Job{}
			return json.Unmarshal(at.must(t, "ctl", "status", j.id, "--json"), &d) == nil && holds()
		})
	}
	wait("the job has an ETA", func() bool { return d.ETASeconds != nil && d.Objects.Copied > 20 })

	j.proxy.Add(faults.Rule{
		Ops: []s3op.Operation{s3op.PutObject}, Fault: faults.Fault{Status: http.StatusForbidden, Code: "AccessDenied"},
	})
	wait("the job fails on all nodes", func() bool { return len(d.Failing) == 1 && len(d.Failing[0].Nodes) == 3 })
	if f := d.Failing[0]; f.Side != "destination" || f.Class != "auth" || !strings.Contains(f.Reason, "AccessDenied") {
		t.Errorf("failing = %+v, want AccessDenied at the destination", f)
	}
	if d.Rate != (client.Rate{}) || d.ETASeconds != nil || d.Bottleneck != nil {
		t.Errorf("rate %+v, ETA %v, bottleneck %+v, want none of them", d.Rate, d.ETASeconds, d.Bottleneck)
	}
	for _, args := range [][]string{{"ctl", "status"}, {"ctl", "status", j.id}} {
		out := string(at.must(t, args...))
		if !holdsAll(out, []string{"failed at the destination on", "n2", "AccessDenied"}) || strings.Contains(out, "bottleneck") {
			t.Errorf("%v prints:\n%s\nwant the error and the nodes, and no bottleneck", args, out)
		}
	}

	j.proxy.Clear()
	wait("the job makes progress again", func() bool { return len(d.Failing) == 0 && d.Rate.BytesPerSecond > 0 })
}
