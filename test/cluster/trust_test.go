//go:build integration

package cluster_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/doubt"
)

// TestRetryOfAnAlteredObject: a node finds that an object was altered, and its retry writes it again.
func TestRetryOfAnAlteredObject(t *testing.T) {
	parallel(t)
	at := startCluster(t, 1).nodes[0]
	for id, p := range map[string]*doubt.Pair{"common": doubt.Common(t), "none": doubt.None(t)} {
		j := &job{id: id}
		p.AtCheck(func(*http.Request) { p.Alter(t) })
		at.must(t, "ctl", "add", "--yes", p.JobFile(t, id))
		if d := j.ends(t, at); d.State != "failed" || d.Objects["failed"] != 1 {
			t.Fatalf("%s: nothing wrong was found: %+v", id, d)
		}
		at.must(t, "ctl", "retry", id)
		eventually(t, "the retry ends", func() bool {
			d, ok := j.status(t, at)
			return ok && d.State == "succeeded"
		})
		p.Equal(t)
	}
}

// TestAlteredBeforeAnotherNodeChecks: a node dies between its writes and their check, and another one goes on.
func TestAlteredBeforeAnotherNodeChecks(t *testing.T) {
	parallel(t)
	c := startCluster(t, 3)
	p := doubt.None(t)
	checking := make(chan struct{})
	p.AtCheck(func(r *http.Request) {
		close(checking)
		<-r.Context().Done()
	})
	c.nodes[0].must(t, "ctl", "add", "--yes", p.JobFile(t, "move"))
	select {
	case <-checking:
	case <-time.After(timeout):
		t.Fatal("nothing is checked")
	}
	leader, others := c.leader(t)
	var holder, left *node
	eventually(t, "somebody holds the task", func() bool {
		m, ok := leader.machines(t)
		for _, n := range append(others, leader) {
			if ok && m.Node(n.id(t)).Busy > 0 {
				holder = n
			} else {
				left = n
			}
		}
		return holder != nil
	})
	holder.proc.Kill()
	p.Alter(t)
	j := &job{id: "move"}
	eventually(t, "the job ends at another node", func() bool {
		d, ok := j.status(t, left)
		return ok && !d.Stale && d.State == "succeeded"
	})
	p.Equal(t)
}
