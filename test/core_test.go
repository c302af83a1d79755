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

// runCore runs core.sh with sampleCore, in the directory of a package.
func runCore(t *testing.T, dir string, args ...string) (string, error) {
	t.Helper()
	root := t.TempDir()
	writeScratch(t, filepath.Join(root, "test", "core.txt"), sampleCore)
	writeScratch(t, filepath.Join(root, "test", "cputime.sh"), readText(t, "cputime.sh"))
	writeScratch(t, filepath.Join(root, dir, "doc.go"), "")
	script := writeScratch(t, filepath.Join(root, "test", "core.sh"), readText(t, "core.sh"))
	cmd := exec.Command("bash", append([]string{script}, args...)...)
	cmd.Dir = filepath.Join(root, dir)
	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func TestCoreSelectsTheListedTests(t *testing.T) {
	if got, err := runCore(t, ".", "packages"); err != nil || got != "./whole\n./some\n./most" {
		t.Errorf("core.sh packages = %q, %v; want each package once, in order", got, err)
	}
	for dir, want := range map[string]string{
		"whole": "-test.v",
		"some":  "-test.v -test.run=^TestA$|^TestB$/^c$|^TestE$",
		"most":  "-test.v -test.skip=^Test.*Slow.*$|^TestD$",
	} {
		if got, err := runCore(t, dir, "run", "echo", "-test.v"); err != nil || got != want {
			t.Errorf("core.sh run in %s passes %q, %v; want %q", dir, got, err, want)
		}
	}
	if _, err := runCore(t, "whole", "run", "false"); err == nil {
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
		out, err := runCore(t, ".", "check", results)
		if (err == nil) != c.complete || strings.Contains(out, "TestE") == c.complete {
			t.Errorf("%s: core.sh check = %q, %v; want success: %v", name, out, err, c.complete)
		}
	}
}
