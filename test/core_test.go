//go:build integration && linux

package test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const sampleCore = `# a comment
whole
some TestA TestB/c # TestCommented

most -Test*Slow* -TestD
some TestE
`

// runCore runs core.sh with a list, in the directory of a package that has the test TestMine.
func runCore(t *testing.T, list, dir string, args ...string) (string, error) {
	t.Helper()
	root := t.TempDir()
	writeScratch(t, filepath.Join(root, "test", "core.txt"), list)
	writeScratch(t, filepath.Join(root, "test", "cputime.sh"), readText(t, "cputime.sh"))
	writeScratch(t, filepath.Join(root, dir, "mine_test.go"), "func TestMine(t *testing.T) {}\n")
	script := writeScratch(t, filepath.Join(root, "test", "core.sh"), readText(t, "core.sh"))
	cmd := exec.Command("bash", append([]string{script}, args...)...)
	cmd.Dir = filepath.Join(root, dir)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func TestCoreSelectsTheListedTests(t *testing.T) {
	if got, err := runCore(t, sampleCore, ".", "packages"); err != nil || got != "./whole\n./some\n./most" {
		t.Errorf("core.sh packages = %q, %v; want each package once, in order", got, err)
	}
	for dir, want := range map[string]string{
		"whole": "-test.v",
		"some":  "-test.v -test.run=^TestA$|^TestB$/^c$|^TestE$",
		"most":  "-test.v -test.skip=^Test.*Slow.*$|^TestD$",
	} {
		if got, err := runCore(t, sampleCore, dir, "run", "echo", "-test.v"); err != nil || got != want {
			t.Errorf("core.sh run in %s passes %q, %v; want %q", dir, got, err, want)
		}
	}
	if _, err := runCore(t, sampleCore, "whole", "run", "false"); err == nil {
		t.Error("core.sh run succeeds for a test that fails")
	}
}

func TestCoreNoticesATestThatDidNotRun(t *testing.T) {
	passed := func(dir, name string) string {
		return `{"Action":"output","Package":"example.test/` + dir + `","Output":"--- PASS: ` + name + ` (0.00s)\n"}` + "\n"
	}
	others := passed("some", "TestA") + passed("some", "TestB/c")
	for name, c := range map[string]struct {
		last     string
		complete bool
	}{
		"all have passed":    {passed("some", "TestE"), true},
		"a longer name":      {passed("some", "TestEither"), false},
		"in another package": {passed("whole", "TestE"), false},
	} {
		results := writeScratch(t, filepath.Join(t.TempDir(), "results.json"), others+c.last)
		out, err := runCore(t, sampleCore, ".", "check", results)
		if (err == nil) != c.complete || strings.Contains(out, "TestE") == c.complete {
			t.Errorf("%s: core.sh check = %q, %v; want success: %v", name, out, err, c.complete)
		}
	}
}

func TestCoreRejectsMisleadingLines(t *testing.T) {
	for list, valid := range map[string]bool{
		"pkg":                   true,
		"pkg TestMine/sub":      true,
		"pkg\npkg -TestM*":      true,
		"pkg\npkg TestMine":     false,
		"pkg TestMien":          false,
		"pkg -TestMien":         false,
		"pkg testMine":          false,
		"pkg TestMi*":           false,
		"./pkg TestMine":        false,
		"pkg TestMine\nmissing": false,
	} {
		if out, err := runCore(t, list, "pkg", "validate"); (err == nil) != valid {
			t.Errorf("core.sh validate of %q = %q, %v; want success: %v", list, out, err, valid)
		}
	}
}
