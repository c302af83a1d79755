//go:build integration && linux

package test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func writeScratch(t *testing.T, path, text string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755)); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBudgetNamesWhatExceedsIt(t *testing.T) {
	for name, c := range map[string]struct {
		seconds, cpuTimes string
		want              []string // the lines after the first
	}{
		"within": {"415", "4.00 1.00 clip\n9.00 1.00 transfer\n", []string{
			"without compiling it took 2 min 45 s, within the budget of 2 min 45 s",
			"no package took more than its share",
		}},
		"over": {"416", "4.00 1.50 clip\n0.10 0.10 tally\n90.00 9.00 transfer\n", []string{
			"without compiling it took 2 min 46 s, OVER the budget of 2 min 45 s",
			"clip took 5.5 s of CPU time, OVER its share of 5 s",
			"transfer took 99.0 s of CPU time, OVER its share of 18 s",
		}},
	} {
		output := writeScratch(t, filepath.Join(t.TempDir(), "output"), "compiling took 250 s\nok  \tclip\t0.1s\n")
		cpuTimes := writeScratch(t, filepath.Join(t.TempDir(), "cpu-times"), c.cpuTimes)
		out, err := exec.Command("./budget.sh", c.seconds, output, cpuTimes).CombinedOutput()
		lines := strings.Split(strings.TrimSpace(string(out)), "\n")
		if err != nil || !strings.HasPrefix(lines[0], "make test took 6 min 5") {
			t.Fatalf("%s: budget.sh printed %q and returned %v, want the total first and no error", name, out, err)
		}
		if diff := cmp.Diff(c.want, lines[1:]); diff != "" {
			t.Errorf("%s: budget.sh printed other lines (-want +got):\n%s", name, diff)
		}
	}
}

func TestBudgetRejectsMissingMeasurements(t *testing.T) {
	dir := t.TempDir()
	output := writeScratch(t, filepath.Join(dir, "output"), "compiling took 1 s\n")
	cpuTimes := writeScratch(t, filepath.Join(dir, "cpu-times"), "0.10 0.10 clip\n")
	empty := writeScratch(t, filepath.Join(dir, "empty"), "")
	for _, args := range [][]string{nil, {"4.5", output, cpuTimes}, {"4", empty, cpuTimes}, {"4", output, empty}} {
		cmd := exec.Command("./budget.sh", args...)
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != 2 || !strings.HasPrefix(string(out), "budget.sh: ") {
			t.Errorf("budget.sh %q printed %q and exited with %d, want its own error and 2", args, out, code)
		}
	}
}

// TestCPUTimeKeepsTheResultOfATest matters because CI runs every package of make test through the script.
func TestCPUTimeKeepsTheResultOfATest(t *testing.T) {
	source, err := os.ReadFile("cputime.sh")
	if err != nil {
		t.Fatal(err)
	}
	root := t.TempDir()
	script := writeScratch(t, filepath.Join(root, "test", "cputime.sh"), string(source))
	for code, line := range []string{"echo out; echo err >&2", "echo out; echo err >&2; exit 1"} {
		cmd := exec.Command("bash", script, "sh", "-c", line)
		cmd.Dir = filepath.Dir(script)
		out, _ := cmd.CombinedOutput()
		if got := cmd.ProcessState.ExitCode(); got != code || string(out) != "out\nerr\n" {
			t.Errorf("cputime.sh sh -c %q printed %q and exited with %d, want both lines and %d", line, out, got, code)
		}
	}
	times, err := os.ReadFile(filepath.Join(root, "bin", "test", "cpu-times"))
	if err != nil || !regexp.MustCompile(`^([0-9.]+ [0-9.]+ test\n){2}$`).Match(times) {
		t.Errorf("cpu-times holds %q, %v; want two lines with the times of package test", times, err)
	}
}
