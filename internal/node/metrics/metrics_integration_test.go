//go:build integration

package metrics

import (
	"bytes"
	"os/exec"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
)

// TestPromtool has Prometheus' own tool look at a scrape.
func TestPromtool(t *testing.T) {
	b := newBench(t)
	b.exercise()
	cmd := exec.Command(needs.Tool(t, "promtool", "prometheus"), "check", "metrics")
	cmd.Stdin = strings.NewReader(b.scrape())
	if out, err := cmd.CombinedOutput(); err != nil || len(bytes.TrimSpace(out)) > 0 {
		t.Errorf("promtool check metrics returned %v with output %q, want success and no output", err, out)
	}
}
