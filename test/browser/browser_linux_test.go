//go:build integration

package browser_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/browser"
	"github.com/bucketbrigade/brigade/test/needs"
)

// A child process that outlived Close could create files in the profile while a test removes it.
func TestCloseWaitsForChildProcesses(t *testing.T) {
	path, ok := browser.Find()
	if !ok {
		needs.Lacks(t, "a browser (package chromium)")
	}
	profile := t.TempDir()
	b, err := browser.Start(path, profile)
	if err != nil {
		t.Fatal(err)
	}
	if running := processesUsing(t, profile); len(running) < 2 {
		t.Errorf("before Close, the processes %v use the profile, want the browser and its children", running)
	}
	if err := b.Close(); err != nil {
		t.Errorf("Close() = %v, want nil", err)
	}
	if running := processesUsing(t, profile); len(running) > 0 {
		t.Errorf("after Close, the processes %v use the profile, want none", running)
	}
}

// processesUsing returns the IDs of the processes whose command line contains dir.
func processesUsing(t *testing.T, dir string) []string {
	t.Helper()
	files, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	var ids []string
	for _, file := range files {
		line, _ := os.ReadFile(file) // The process may just have exited.
		if strings.Contains(string(line), dir) {
			ids = append(ids, filepath.Base(filepath.Dir(file)))
		}
	}
	return ids
}
