//go:build integration

package localcmd_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestOwnStateIsNoObject copies a home folder that holds the state of the copy itself, of an earlier one and of others.
func TestOwnStateIsNoObject(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"default", "state-dir"} {
		t.Run(place, func(t *testing.T) {
			b := treetest.NewBench(t)
			state := filepath.Join(b.Src, ".state")
			args := []string{"import", b.Src, b.Dst}
			if place == "default" {
				b.Env["XDG_STATE_HOME"] = state
			} else {
				b.Write(".state/jobs/mine.txt", "the user's own")
				args = append(args, "--state-dir", state)
			}
			b.Run(exitcode.OK, append(args, "--id", "first")...)
			out, _ := b.Run(exitcode.OK, append(args, "--id", "second")...)
			output.Contains(t, "stdout", out, "filtered:", "Brigade's own state")
			b.CheckCopied()
			kept := 0
			_ = filepath.WalkDir(b.Dst, func(path string, e fs.DirEntry, err error) error {
				if err == nil && !e.IsDir() && strings.Contains(path, ".state") {
					if kept++; filepath.Base(path) != "mine.txt" {
						t.Errorf("%s was copied", path)
					}
				}
				return err
			})
			if want := map[string]int{"default": 0, "state-dir": 1}[place]; kept != want {
				t.Errorf("%d files beside the state were copied, want %d", kept, want)
			}
		})
	}
}

// TestOwnStateIsNoSide names the state itself as a side, and restores a backup that holds some over the one in use.
func TestOwnStateIsNoSide(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	state := b.Env["XDG_STATE_HOME"]
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "first")
	inside := filepath.Join(state, "brigade", "jobs")
	_, errs := b.Run(exitcode.Fatal, "import", inside, b.Dst)
	output.Contains(t, "stderr", errs, inside, "Brigade's own state")
	_, errs = b.Run(exitcode.Fatal, "import", b.Src, filepath.Join(inside, "new"))
	output.Contains(t, "stderr", errs, "Brigade's own state")

	key := filepath.Join(inside, "first.key")
	before, err := os.ReadFile(key)
	if err != nil {
		t.Fatal(err)
	}
	b.Write("brigade/jobs/first.key", "from the backup")
	out, _ := b.Run(exitcode.Failed, "import", b.Src, state)
	output.Contains(t, "stdout", out, "brigade/jobs/first.key", "Brigade's own state")
	if after, err := os.ReadFile(key); err != nil || string(after) != string(before) {
		t.Errorf("the key was written over: %q, %v", after, err)
	}
}
