package deploy

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestMain lets this program be a node that somebody started by hand, and what asks it.
func TestMain(m *testing.M) {
	if len(os.Args) > 2 {
		switch strings.Join(os.Args[1:3], " ") {
		case "node start":
			_, _ = io.Copy(io.Discard, os.Stdin)
			os.Exit(0)
		case "ctl status":
			fmt.Println("asked")
			os.Exit(0)
		}
	}
	os.Exit(m.Run())
}

// TestStartMakesTheFolderOfLogs: people empty /var/log, and on some machines it is in memory.
func TestStartMakesTheFolderOfLogs(t *testing.T) {
	t.Parallel()
	logs := filepath.Join(t.TempDir(), "gone", "brigade")
	if out, err := exec.Command("sh", "-c", hostScript, "brigade", "start", "true", logs).CombinedOutput(); err != nil {
		t.Fatalf("host script failed to run start: %v: %s", err, out)
	}
	if _, err := os.Stat(filepath.Join(logs, "node.pid")); err != nil {
		t.Error(err)
	}
	if info, err := os.Stat(logs); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("Stat(logs) = %v, %v; want mode 0700", info, err)
	}
}
