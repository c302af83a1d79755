//go:build integration

package e2e_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestRestoreBringsLinksBack: a file replaces a link at the destination, and copying the backup folder back undoes that.
func TestRestoreBringsLinksBack(t *testing.T) {
	busy.Parallel(t)
	src, dst := t.TempDir(), t.TempDir()
	link := filepath.Join(dst, "current")
	if err := errors.Join(os.WriteFile(filepath.Join(src, "current"), []byte("a file"), 0o600), os.Symlink("v1", link)); err != nil {
		t.Fatal(err)
	}
	var run command
	run.run(t, "import", src, dst, "--yes", "--backup-dir", ".old").want(t, 0)
	saved, err := filepath.Glob(filepath.Join(dst, ".old", "*"))
	if err != nil || len(saved) != 1 {
		t.Fatalf("backup folders: %q, %v", saved, err)
	}
	run.run(t, "import", saved[0], dst, "--yes", "--compare", "always").want(t, 0)
	if target, err := os.Readlink(link); target != "v1" {
		t.Errorf("the link points to %q: %v", target, err)
	}
}
