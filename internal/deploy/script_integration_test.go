//go:build integration

package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
)

// TestAskedWith: where nothing is installed, a node is asked with the program as which it runs, but only where it runs as root or as who asks.
func TestAskedWith(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("nodes are deployed to Linux")
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Run("own", func(t *testing.T) {
		if text := askBy(t, fmt.Sprint(startByHand(t, self, 0))); text != "asked\n" {
			t.Errorf("it said %q", text)
		}
	})
	t.Run("no process", func(t *testing.T) {
		dir := t.TempDir()
		if err := os.Symlink(self, filepath.Join(dir, "exe")); err != nil {
			t.Fatal(err)
		}
		for name, text := range map[string]string{"cmdline": "brigade\x00node\x00start\x00", "status": "Uid:\t0\t0\t0\t0\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if text := askBy(t, "../"+dir); text != "" {
			t.Errorf("a folder was taken for a process: %q", text)
		}
	})
	t.Run("somebody else's", func(t *testing.T) {
		needs.Root(t, "only root can run what is somebody else's")
		open, err := os.MkdirTemp("", "brigade-others-*") // t.TempDir is closed to others
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.RemoveAll(open) })
		if err := os.Chmod(open, 0o755); err != nil { //nolint:gosec // others are to run it
			t.Fatal(err)
		}
		copied := filepath.Join(open, "brigade")
		// Another process writes it: what this one has open for writing may be inherited by any other that it starts, and cannot be run then.
		if out, err := exec.Command("install", "-m", "755", self, copied).CombinedOutput(); err != nil {
			t.Fatalf("install failed: %v: %s", err, out)
		}
		if text := askBy(t, fmt.Sprint(startByHand(t, copied, 65534))); text != "" {
			t.Errorf("somebody else's program was run: %q", text)
		}
	})
}

// startByHand starts a program as a node that is none, and returns its process's number.
func startByHand(t *testing.T, program string, uid uint32) int {
	t.Helper()
	cmd := exec.Command(program, "node", "start", "--data", "x")
	if uid != 0 {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: uid}}
	}
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close()
		_ = cmd.Wait()
	})
	return cmd.Process.Pid
}

// askBy asks for the machines of a node whose data names a process, and returns what the program said that was run for it.
func askBy(t *testing.T, lock string) string {
	t.Helper()
	data := t.TempDir()
	for name, text := range map[string]string{"lock": lock + "\n", "api.addr": "127.0.0.1:0\n"} {
		if err := os.WriteFile(filepath.Join(data, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("sh", "-c", hostScript, "brigade", "status", filepath.Join(data, "nothing"), data).Output()
	if err != nil && len(out) > 0 {
		t.Error(err)
	}
	return string(out)
}
