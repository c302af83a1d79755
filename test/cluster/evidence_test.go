//go:build integration

package cluster_test

import (
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job/report"
)

func TestEvidenceSurvivesTheLeader(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 40)
	c := startCluster(t, 3)
	j.add(t, c.nodes[0], 5)
	j.succeed(t, c.nodes[0])
	runPass := func(at *node, pass int) {
		eventually(t, "the pass is requested", func() bool {
			if d, ok := j.status(t, at); ok && d.Pass >= pass {
				return true
			}
			_, err := at.brigade("ctl", "run", j.id)
			return err == nil
		})
		eventually(t, "the pass has succeeded", func() bool {
			d, ok := j.status(t, at)
			return ok && d.Pass >= pass && d.State == "succeeded"
		})
	}
	runPass(c.nodes[0], 2)
	leader, others := c.leader(t)
	leader.proc.Kill()
	runPass(others[0], 3)

	file := filepath.Join(t.TempDir(), "report.parquet")
	others[0].must(t, "ctl", "report", j.id, "-o", file)
	v, err := report.Verify(file, "")
	if err != nil || !v.OK {
		t.Fatalf("Verify() = %+v, %v, want an intact report", v, err)
	}
	if got := v.Statement.Unchanged; got.WithEvidence != 40 || got.WithoutEvidence != 0 {
		t.Errorf("unchanged objects = %+v, want 40, all with evidence", got)
	}
}
