//go:build integration

package webform

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
)

// A verify job can be outdated, weaker than an earlier one, or removed, so none counts as proof.
func TestMigrationReportIncludesNoVerifyJob(t *testing.T) {
	n := treetest.StartNode(t)
	write(t, n.Src+"/found", "same")
	write(t, n.Dst+"/found", "same")
	n.Run(0, "ctl", "add", n.Src, n.Dst, "--id", "j", "--set", "compare=size", "--yes")
	n.Reaches("j", fsm.Succeeded)
	b := openTab(t, n)
	b.get("/jobs/j/verify").shows("Names and sizes").post("job", "j-check-1", "verify", "checksum").shows("j-check-1")
	n.Reaches("j-check-1", fsm.Succeeded)
	b.get("/jobs/j/report.html").shows("is not proven", "<small>d/0, d/1", "does not include later checks")
}

func TestFailedCheckLeadsToARemedy(t *testing.T) {
	n := treetest.StartNode(t)
	n.Run(0, "ctl", "add", n.Src, n.Dst, "--id", "j", "--yes")
	n.Reaches("j", fsm.Succeeded)
	write(t, n.Dst+"/d/0", "damaged")
	b := openTab(t, n)
	b.get("/jobs/j/verify").post("job", "j-check-1", "verify", "checksum").shows("j-check-1")
	n.Reaches("j-check-1", fsm.Failed)
	b.get("/jobs/j-check-1").shows("Resolve the differences", `href="/jobs/j/verify"`, "Verify tab shows how")
}
