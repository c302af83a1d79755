//go:build integration

package nodecmd_test

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/internal/node/metrics"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestMetrics reads the metrics of a node that has moved something.
func TestMetrics(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	text := metricsOf(t, n)
	cmd := exec.Command(needs.Tool(t, "promtool", "prometheus"), "check", "metrics")
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != "" {
		t.Errorf("metrics check = %v: %s; want success and no output", err, out)
	}
	output.Contains(t, "metrics", text,
		`brigade_jobs{state="succeeded"} 1`, `brigade_other_jobs_objects{outcome="copied"} 10`, `brigade_raft_is_leader 1`, `brigade_members{state="alive"} 1`,
		`brigade_store_requests_total{endpoint="file",operation="put",outcome="ok"} 10`, `brigade_store_request_duration_seconds_count{endpoint="file",operation="list"}`,
		`brigade_store_read_bytes_total{endpoint="file"}`, `brigade_store_written_bytes_total{endpoint="file"}`, `brigade_raft_commit_duration_seconds_count`,
		fmt.Sprint("brigade_slots ", machine.Concurrency(machine.DefaultConcurrency)), `brigade_memory_budget_bytes`, `process_resident_memory_bytes`, `go_goroutines`,
		fmt.Sprintf("brigade_build_info{goversion=%q,version=%q} 1", runtime.Version(), buildinfo.Version()),
	)
	if strings.Contains(text, `endpoint="unknown"`) {
		t.Error("requests went to a store without a name")
	}
	for _, f := range metrics.Families() {
		switch f.Name {
		case "brigade_notice_deliveries_total", "brigade_store_retries_total", "brigade_notices_waiting", "brigade_notices_oldest_timestamp_seconds",
			"brigade_peer_requests_total", "brigade_peer_request_duration_seconds", "brigade_leases", "brigade_endpoint_outage_seconds":
			continue // of what did not happen
		}
		ofActiveJobs := strings.HasPrefix(f.Name, "brigade_job_") || strings.HasPrefix(f.Name, "brigade_watch_")
		if !ofActiveJobs && !strings.Contains(text, "\n# TYPE "+f.Name+" "+string(f.Type)+"\n") {
			t.Errorf("there is no %s", f.Name)
		}
	}
}

// metrics reads them with the token in the data directory.
func metricsOf(t *testing.T, n *treetest.Node) string {
	t.Helper()
	resp := get(n, "/metrics")
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("metrics response = %s, %v: %s; want 200", resp.Status, err, text)
	}
	return string(text)
}

// TestMetricsOpen: without a token nobody reads metrics, unless the node is told so.
func TestMetricsOpen(t *testing.T) {
	busy.Parallel(t)
	for _, test := range []struct {
		args   []string
		status int
	}{{nil, http.StatusUnauthorized}, {[]string{"--metrics-open"}, http.StatusOK}} {
		n := treetest.StartNode(t, test.args...)
		addr, err := client.ReadAddr(n.Data)
		if err != nil {
			t.Fatal(err)
		}
		for path, want := range map[string]int{"/metrics": test.status, "/v1/jobs": http.StatusUnauthorized} {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := http.DefaultClient.Do(r)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			if resp.StatusCode != want {
				t.Errorf("with flags %v: GET %s = %s, want %d", test.args, path, resp.Status, want)
			}
		}
		n.Run(exitcode.OK, "node", "stop")
	}
}
