//go:build integration && figures

package e2e_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/tools/bench/results"
)

// The two commands that a newcomer runs, on a fresh clone.
func TestFigureFreshClone(t *testing.T) {
	clone := filepath.Join(t.TempDir(), "clone")
	if out, err := exec.Command("git", "clone", "-q", filepath.Join("..", ".."), clone).CombinedOutput(); err != nil {
		t.Fatalf("git clone: %v\n%s", err, out)
	}
	for _, target := range []string{"demo", "demo", "test"} {
		began := time.Now()
		cmd := exec.Command("make", target)
		cmd.Dir, cmd.Env = clone, newcomer()
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Errorf("make %s failed: %v\n%s", target, err, tail(string(out)))
		}
		record(t, err == nil, "make "+target+" on a fresh clone", "passes", fmt.Sprintf("passes, in %v", time.Since(began).Round(time.Second)))
	}
	if err := os.RemoveAll(filepath.Join(clone, "demo-out")); err != nil {
		t.Errorf("the demo's copy cannot be removed: %v", err)
	}
}

// newcomer is the environment without what the Makefile that runs this test put into it.
func newcomer() (env []string) {
	for _, e := range os.Environ() {
		name, value, _ := strings.Cut(e, "=")
		switch {
		case strings.HasPrefix(name, "MAKE"), name == "MFLAGS", strings.HasPrefix(name, "BRIGADE_"):
		case name == "PATH":
			if _, rest, ok := strings.Cut(value, "/bin/tools:"); ok {
				value = rest
			}
			env = append(env, "PATH="+value)
		default:
			env = append(env, e)
		}
	}
	return env
}

// TestFigureBench records the targets of the latest run of make bench.
func TestFigureBench(t *testing.T) {
	var workloads []*results.Workload
	for _, path := range []string{results.Path, results.EverydayPath} {
		r, err := results.Load(filepath.Join("..", "..", path))
		if err != nil {
			t.Fatal(err)
		}
		workloads = append(workloads, r.Workloads...)
	}
	for _, w := range workloads {
		for _, target := range w.Targets {
			c := w.Compare(target.Program)
			if c.Rounds == 0 {
				t.Logf("%s was not measured with %s", w.ID, target.Program)
				continue
			}
			want := fmt.Sprintf(">= %g x its rate", target.Speed)
			if target.LessCPU {
				want += ", < 1 x its CPU"
			}
			record(t, c.Meets(target), "beside "+target.Program+": "+w.ID, want, fmt.Sprintf("%.2f x its rate, %.2f x its CPU", c.Speed, c.CPU))
		}
	}
}
