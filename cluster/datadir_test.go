package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

func TestOpenDir(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state", "job")
	d, err := OpenDir(path)
	if err != nil {
		t.Fatal(err)
	}
	if info, err := os.Stat(path); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o700 {
		t.Errorf("data directory mode = %v, error = %v; want 0700 and nil", info.Mode(), err)
	}
	if len(d.NodeID) != 32 {
		t.Errorf("node ID %q", d.NodeID)
	}
	if _, err := OpenDir(path); !errors.Is(err, ErrLocked) || !strings.Contains(err.Error(), strconv.Itoa(os.Getpid())) {
		t.Errorf("second opening: %v", err)
	}
	if err := d.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := OpenDir(path)
	if err != nil {
		t.Fatal(err)
	}
	if again.NodeID != d.NodeID {
		t.Errorf("node ID changed from %s to %s", d.NodeID, again.NodeID)
	}
	if err := again.Close(); err != nil {
		t.Fatal(err)
	}
	other, err := OpenDir(filepath.Join(t.TempDir(), "other"))
	if err != nil {
		t.Fatal(err)
	}
	if other.NodeID == d.NodeID {
		t.Error("two directories have one node ID")
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestOpenDirRefuses(t *testing.T) {
	tests := map[string]struct {
		file, content string
		want          error
		names         string
	}{
		"newer version":   {"version", "10\n", ErrNewerVersion, "version 10, but this binary supports up to 9"},
		"broken version":  {"version", "two\n", nil, "not a version number"},
		"version zero":    {"version", "0\n", nil, "not a version number"},
		"broken node ID":  {"node.json", "{", nil, "node.json"},
		"foreign node ID": {"node.json", `{"id": "host-7"}`, nil, "host-7"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			path := t.TempDir()
			if err := os.WriteFile(filepath.Join(path, test.file), []byte(test.content), 0o600); err != nil {
				t.Fatal(err)
			}
			for range 2 { // a refusal must give the lock back
				_, err := OpenDir(path)
				if err == nil || test.want != nil && !errors.Is(err, test.want) || !strings.Contains(err.Error(), test.names) || errors.Is(err, ErrLocked) {
					t.Errorf("OpenDir() error = %v, want an error other than ErrLocked that names %q (and wraps %v, if set)", err, test.names, test.want)
				}
			}
		})
	}
}

func TestHolderUnknown(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	if err := os.WriteFile(path, []byte("not a number"), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if got := lockOwner(f); got != "unknown" {
		t.Errorf("lockOwner() = %q, want \"unknown\"", got)
	}
}

func TestOpenDirRemovesWhatACrashLeft(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "data[1]")
	left := []string{filepath.Join(path, ".tmp-123"), filepath.Join(path, "raft", "snapshots", "2-8192-1.tmp", "state.bin")}
	d, err := OpenDir(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range left {
		err = errors.Join(err, fsutil.MakeDir(filepath.Dir(name)), fsutil.WriteFile(name, nil))
	}
	if err := errors.Join(err, fsutil.WriteFile(filepath.Join(d.Raft(), logName), []byte("log")), d.Close()); err != nil {
		t.Fatal(err)
	}
	if d, err = OpenDir(path); err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for _, name := range left {
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s is left: %v", name, err)
		}
	}
}
