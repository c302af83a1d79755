//go:build integration

package nodecmd_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// damages are what disks and people do to a state, each with the file that a message has to name.
func damages() map[string]struct {
	do    func(dir string) error
	names string
} {
	overwrite := func(name string, text func(old []byte) []byte) func(string) error {
		return func(dir string) error {
			path := filepath.Join(dir, name)
			old, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			return os.WriteFile(path, text(old), 0o600)
		}
	}
	eachSegment := func(do func(path string) error) func(string) error {
		return func(dir string) error {
			return filepath.WalkDir(filepath.Join(dir, "spool"), func(path string, e fs.DirEntry, err error) error {
				if err != nil || e.IsDir() {
					return err
				}
				return do(path)
			})
		}
	}
	remove := func(name string) func(string) error {
		return func(dir string) error { return os.RemoveAll(filepath.Join(dir, name)) }
	}
	return map[string]struct {
		do    func(dir string) error
		names string
	}{
		"log gone":      {remove("raft/raft.db"), "raft.db"},
		"all logs gone": {remove("raft"), "raft.db"},
		"node ID gone":  {remove("node.json"), "node.json"},
		"log cut":       {overwrite("raft/raft.db", func(old []byte) []byte { return old[:3*os.Getpagesize()] }), "raft.db"},
		"log of zeros":  {overwrite("raft/raft.db", func(old []byte) []byte { return make([]byte, len(old)) }), "raft.db"},
		"log garbage":   {overwrite("raft/raft.db", func([]byte) []byte { return []byte("garbage") }), "raft.db"},
		"no node ID":    {overwrite("node.json", func([]byte) []byte { return nil }), "node.json"},
		"no version":    {overwrite("version", func([]byte) []byte { return nil }), "version"},
		"no segments":   {eachSegment(os.Remove), "spool"},
		"segments lost": {eachSegment(func(path string) error { return os.Truncate(path, 0) }), "spool"},
	}
}

// TestDamagedState damages the state of an import: the next run says in one line which file it is and what helps, and that does.
func TestDamagedState(t *testing.T) {
	busy.Parallel(t)
	b := treetest.NewBench(t)
	dir := filepath.Join(b.Env["XDG_STATE_HOME"], "brigade", "jobs", "x")
	for name, damage := range damages() {
		if damage.names == "spool" {
			continue // such an import goes on: see TestImportWithoutItsSpool
		}
		t.Run(name, func(t *testing.T) {
			outer, b := b, b.As(t)
			defer func() { outer.Put = nil }()
			outer.Put = func(_ context.Context, key string) error {
				return &store.Error{Op: "put", Key: key, Class: store.Permanent}
			}
			b.Run(exitcode.Failed, "import", b.Src, b.Dst, "--id", "x")
			if err := damage.do(dir); err != nil {
				t.Fatal(err)
			}
			_, errs := b.Run(exitcode.Fatal, "import", b.Src, b.Dst, "--id", "x")
			output.Contains(t, "stderr", errs, dir, damage.names, "--restart")
			if strings.Count(errs, "\n") != 1 {
				t.Errorf("more than one line: %s", errs)
			}
			outer.Put = nil
			out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "x", "--restart", "--json")
			b.CheckProven(b.Decode(out), 1)
			if err := os.RemoveAll(b.Dst); err != nil {
				t.Fatal(err)
			}
		})
	}
	t.Run("log missing", func(t *testing.T) {
		b := b.As(t)
		if err := os.Remove(filepath.Join(dir, "raft", "raft.db")); err != nil {
			t.Fatal(err)
		}
		b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "x", "--restart")
	})
}

// TestDamagedNode damages the data folder of a node in the same ways: it refuses to start, in one line.
func TestDamagedNode(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Run(exitcode.OK, "node", "stop")
	n.End <- <-n.End
	for name, damage := range damages() {
		if damage.names == "spool" {
			continue // such a node starts: see TestUnreadableManifest
		}
		t.Run(name, func(t *testing.T) {
			b, data := n.As(t), filepath.Join(t.TempDir(), "data")
			if err := errors.Join(os.CopyFS(data, os.DirFS(n.Data)), damage.do(data)); err != nil {
				t.Fatal(err)
			}
			_, errs := b.Run(exitcode.Fatal, "node", "start", "--data", data, "--http", "127.0.0.1:0")
			output.Contains(t, "stderr", errs, filepath.Join(data, filepath.Base(filepath.Dir(damage.names))), damage.names)
			if damage.names != "version" {
				output.Contains(t, "the ways out", errs, "restore the file from a backup, or start with an empty directory")
			}
			if lines := strings.Split(errs, "brigade: "); len(lines) != 2 || strings.Count(lines[1], "\n") != 1 || strings.Contains(errs, "goroutine") {
				t.Errorf("more than one line: %s", errs)
			}
		})
	}
}

// TestLostSegmentsKeepNoNodeFromStarting has a job whose list of segments is gone: the node says so and keeps all that may be the job's.
func TestLostSegmentsKeepNoNodeFromStarting(t *testing.T) {
	machine := fsm.NewMachine()
	spool, err := spool.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	unsure, err := spool.Put(t.Context(), []byte("perhaps in that manifest"))
	if err != nil {
		t.Fatal(err)
	}
	spec := fmt.Sprintf(`{"version":1,"id":"j","list":%q}`, base64.StdEncoding.EncodeToString(make([]byte, sha256.Size)))
	entry, err := fsm.Encode(fsm.SubmitJob{ID: "j", Nonce: make([]byte, 16), Kind: "copy", Spec: []byte(spec)})
	if err != nil {
		t.Fatal(err)
	}
	if r := machine.Apply(1, entry).(fsm.Result); r.Err != nil {
		t.Fatal(r.Err)
	}
	var log bytes.Buffer
	if err := job.SweepSpool(t.Context(), machine, spool, slog.New(slog.NewTextHandler(&log, nil))); err != nil {
		t.Fatal(err)
	}
	output.Contains(t, "log", log.String(), "level=WARN", "no such segment", "spool cleanup is skipped")
	if _, err := spool.Get(t.Context(), unsure); err != nil {
		t.Errorf("a segment was removed though it may be in use: %v", err)
	}
}
