//go:build integration

package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/sink"
)

const (
	kib = 1 << 10
	mib = 1 << 20
)

// checkRate fails if a run was faster than its limit allows, which no load can make it. How much of
// the limit it used is a figure.
func checkRate(t *testing.T, to *servers.Counted, r result, bytes int64, limit float64) {
	t.Helper()
	if rate := float64(bytes) / r.Elapsed.Seconds(); rate > 1.1*limit {
		t.Errorf("the run copied %.0f bytes per second, want at most %.0f", rate, limit)
	}
	used := float64(bytes) / to.Span().Seconds() / limit
	figure.Check(t, used >= 0.9 && used <= 1.1, "%.3f of the limit was used, want 0.9 to 1.1", used)
	// TCP's buffers make the flow uneven, and the limit does not count the headers of small objects.
	peak := to.Busiest(3*time.Second) / limit
	figure.Check(t, peak <= 1.25, "the busiest 3 s had %.3f of the limit, want at most 1.25", peak)
}

// TestJobFileWithLimit: a job file's timetable holds, and the progress tells of it.
func TestJobFileWithLimit(t *testing.T) {
	parallelInCI(t)
	source, to := servers.Count(t, sink.New(sink.Options{})), servers.Count(t, sink.New(sink.Options{}))
	text, err := os.ReadFile(filepath.Join("..", "..", "docs", "examples", "limits.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	at := "?region=us-east-1&path_style=true&endpoint="
	lines := strings.NewReplacer(
		"s3://photos/2019/", "s3://syn30-2000000/"+at+source.URL, "s3://archive/photos/", "s3://to/"+at+to.URL,
	).Replace(string(text))
	file := filepath.Join(t.TempDir(), "limits.yaml")
	if err := os.WriteFile(file, []byte(lines), 0o600); err != nil {
		t.Fatal(err)
	}
	c := command{env: []string{"SRC_AK=a", "SRC_SK=b", "DST_AK=a", "DST_SK=b"}}
	c.run(t, "import", file, "--dry-run").want(t, 0)
	r := c.run(t, "import", file, "--set", "limits.bandwidth=4M").want(t, 0)
	if want := "bottleneck: the bandwidth limit of the job"; !strings.Contains(r.Stdout, want) {
		t.Errorf("the report does not say %q: %s", want, r.Stdout)
	}
	if want := "limit 4 MiB/s"; !strings.Contains(r.Stderr, want) {
		t.Errorf("the progress does not tell of the %s: %s", want, tail(r.Stderr))
	}
	checkRate(t, to, r, 30*2000000, 4*mib)
}

// TestLimitOfAnInterruptedRun: the same import may go on with another limit.
func TestLimitOfAnInterruptedRun(t *testing.T) {
	parallelInCI(t)
	source, to := servers.Count(t, sink.New(sink.Options{})), servers.Count(t, sink.New(sink.Options{}))
	c := command{env: []string{
		"BRIGADE_SRC_ACCESS_KEY=a", "BRIGADE_SRC_SECRET_KEY=b", "BRIGADE_DST_ACCESS_KEY=a", "BRIGADE_DST_SECRET_KEY=b",
	}}
	at := "?region=us-east-1&path_style=true&endpoint="
	line := []string{"import", "s3://syn200-262144/" + at + source.URL, "s3://to/" + at + to.URL, "--json"}
	p := c.start(t, append(line, "--set", "limits.bandwidth=256K")...)
	for deadline := time.After(time.Minute); to.Total() < mib; {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-deadline:
			t.Fatal("nothing is copied")
		}
	}
	p.signal(t, os.Interrupt)
	p.wait().want(t, 130)
	d := c.run(t, line...).want(t, 0).document(t)
	if d.Pass != 1 || d.Bytes["copied"] != 200*262144 {
		t.Errorf("pass %d, %d bytes copied", d.Pass, d.Bytes["copied"])
	}
	if d.Limits.Bandwidth != 0 {
		t.Errorf("the resumed run has a limit of %d bytes per second, want none", d.Limits.Bandwidth)
	}
	most := to.Busiest(time.Second)
	figure.Check(t, most >= 4*mib, "without a limit, the busiest second had %.0f bytes, want at least 4 MiB", most)
}
