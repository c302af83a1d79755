//go:build integration

package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// addText submits a job file.
func addText(t *testing.T, at *node, text string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	at.must(t, "ctl", "add", path)
}

// A node checks for overlap whenever it opens a job, because mounts can change after the job is added.
func TestOverlapAppearsBeforeSecondPass(t *testing.T) {
	parallel(t)
	s, j := newShare(t), newJob(t)
	precious := filepath.Join(s.folder, "backup", "f")
	if err := os.Mkdir(filepath.Dir(precious), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{precious, filepath.Join(s.folder, "f")} {
		if err := os.WriteFile(path, []byte(path), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	c := newCluster(t, 1)
	n := c.nodes[0]
	s.given(n, false)
	n.start(t)
	c.waitWhole(t)
	addText(t, n, fmt.Sprintf("id: %s\nsource: {url: %q}\ndestination: {url: %q}\n", j.id, s.folder, s.point))
	j.waitSucceeded(t, n)

	// The mount is below the destination's root, so the job's recorded place stays the same.
	if err := n.in(t, "mount", "--bind", s.folder, filepath.Join(s.point, "backup")); err != nil {
		t.Fatal(err)
	}
	n.must(t, "ctl", "run", j.id)
	eventually(t, "the status names the overlapping mounts", func() bool {
		status, _ := n.brigade("ctl", "status", j.id)
		return strings.Contains(string(status), "mounts of the same files")
	})
	if got, err := os.ReadFile(filepath.Join(s.folder, "f")); string(got) != filepath.Join(s.folder, "f") {
		t.Errorf("the source's f holds %q (%v), want it unchanged", got, err)
	}
}

func (j *job) waitSucceeded(t *testing.T, at *node) {
	t.Helper()
	eventually(t, "the job has succeeded", func() bool {
		d, ok := j.status(t, at)
		return ok && d.State == "succeeded"
	})
}
