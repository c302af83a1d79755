package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestMissingState takes files out of the directories of nodes that ran.
func TestMissingState(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name  string
		files string // that are in the directory, besides version and node ID
		gone  string
		want  string // the file that the refusal names, "" if the directory is opened
	}{
		{"never started", "", "", ""},
		{"its log is not written yet", "raft/raft.db=", "", ""},
		{"all is there", "had-state raft/raft.db raft/snapshots/", "", ""},
		{"no log", "had-state raft/raft.db raft/snapshots/", "raft/raft.db", "raft/raft.db"},
		{"no folder of the log", "had-state raft/raft.db raft/snapshots/", "raft", "raft/raft.db"},
		{"no node ID", "had-state raft/raft.db raft/snapshots/", "node.json", "node.json"},
		{"the log is empty", "had-state raft/raft.db= raft/snapshots/", "", "raft/raft.db"},
		{"no log, of the first release", "raft/raft.db raft/snapshots/", "raft/raft.db", "raft/raft.db"},
		{"no node ID, of the first release", "raft/raft.db raft/snapshots/", "node.json", "node.json"},
		{"no folder of the log, one of several of the first release", "raft/raft.db starts", "raft", "raft/raft.db"},
		{"no folder of the log, a node with records of the first release", "raft/raft.db spool/ab/abcd", "raft", "raft/raft.db"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			path := t.TempDir()
			d, err := OpenDir(path)
			if err == nil {
				err = d.Close()
			}
			for _, f := range strings.Fields(test.files) {
				name, empty := strings.CutSuffix(f, "=")
				text := []byte("content")
				if empty {
					text = nil
				}
				err = errors.Join(err, os.MkdirAll(filepath.Join(path, filepath.Dir(name+"x")), 0o700))
				if !strings.HasSuffix(name, "/") {
					err = errors.Join(err, os.WriteFile(filepath.Join(path, name), text, 0o600))
				}
			}
			if test.gone != "" {
				err = errors.Join(err, os.RemoveAll(filepath.Join(path, test.gone)))
			}
			if err != nil {
				t.Fatal(err)
			}
			for range 2 { // a refusal leaves nothing behind that would have the next start succeed
				d, err := OpenDir(path)
				if err == nil {
					err = d.Close()
				}
				if test.want == "" && err != nil || test.want != "" && (!errors.Is(err, ErrStateMissing) || !strings.Contains(err.Error(), filepath.Join(path, test.want))) {
					t.Errorf("error = %v, want ErrStateMissing naming %q, or nil if that is empty", err, test.want)
				}
			}
		})
	}
}

// TestStateIsMarked runs a node: from then on its state is missed.
func TestStateIsMarked(t *testing.T) {
	t.Parallel()
	path := t.TempDir()
	d, err := OpenDir(path)
	if err != nil {
		t.Fatal(err)
	}
	n := start(t, Config{Dir: d.Raft(), NodeID: d.NodeID, Machine: &recorder{}, Raised: d.Raise})
	lead(t, n)
	apply(t, n, "one")
	stop(t, n)
	if err := errors.Join(d.Close(), os.RemoveAll(d.Raft())); err != nil {
		t.Fatal(err)
	}
	if _, err := OpenDir(path); !errors.Is(err, ErrStateMissing) {
		t.Errorf("OpenDir() error = %v, want ErrStateMissing", err)
	}
}
