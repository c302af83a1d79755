//go:build integration

package localcmd_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestPlan: a plan foretells what the import then does, and writes nothing.
func TestPlan(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	prices := filepath.Join(t.TempDir(), "prices.yaml")
	if err := os.WriteFile(prices, []byte("currency: CNY\nwrite: 100\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ask := func() (f plantext.Forecast) {
		t.Helper()
		out, _ := b.Run(exitcode.OK, "plan", b.Src, b.Dst, "--prices", prices, "--rate", "1M", "--json")
		if err := json.Unmarshal([]byte(out), &f); err != nil {
			t.Fatal(err)
		}
		return f
	}
	before := ask()
	if before.Copy.Objects != 10 || before.Skip.Objects != 0 || before.Requests != (plan.Requests{}) || before.Cost == nil || before.Cost.Once != 0 || before.Seconds == 0 {
		t.Errorf("plan = %+v, cost = %+v; want 10 to copy, none to skip, no requests, zero cost and a time estimate", before, before.Cost)
	}
	if left, err := os.ReadDir(b.Dst); err == nil && len(left) > 0 {
		t.Errorf("a plan wrote %v", left)
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	if after := ask(); after.Copy.Objects != 0 || after.Skip.Objects != 10 {
		t.Errorf("plan after the copy = %+v, want none to copy and 10 to skip", after)
	}
	out, _ := b.Run(exitcode.OK, "plan", b.Src, b.Dst)
	output.Contains(t, "text", out, "plan only, nothing was written", "already there", "duration: about", "assumed concurrency: up to ")
	if err := os.WriteFile(prices, []byte("write: 0,1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := b.Run(exitcode.Usage, "plan", b.Src, b.Dst, "--prices", prices)
	output.Contains(t, "a comma", errs, "prices.yaml:1:1: write", "0.1")
}
