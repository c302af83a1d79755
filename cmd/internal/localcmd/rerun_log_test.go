//go:build integration

package localcmd_test

import (
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestShortRerunsTakeASnapshot(t *testing.T) {
	t.Parallel()
	const maxRuns = 150
	b, state := moveBench(t), t.TempDir()
	for range maxRuns {
		b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--state-dir", state)
		if found, _ := filepath.Glob(filepath.Join(state, "*", "*", "raft", "snapshots", "*")); len(found) > 0 {
			b.Write("new", "new")
			if job := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "--state-dir", state); job.Objects.Copied != 1 {
				t.Errorf("the run after the snapshot copied %d files, want 1", job.Objects.Copied)
			}
			return
		}
	}
	t.Errorf("the state has no snapshot after %d runs, so each run replays all earlier ones", maxRuns)
}
