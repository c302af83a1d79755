//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/released"
)

// TestFirstFormatStillRestores reads a file that must never be regenerated. Its state has level 1:
// the job "done" copied three files, and "held" is paused before its first pass. The key is all zeros.
func TestFirstFormatStillRestores(t *testing.T) {
	busy.Parallel(t)
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	moveTo(n, filepath.Join(n.Dir, "data"))
	key := writeFile(t, n.Data+".key", []byte(strings.Repeat("A", 43)+"=\n"))
	n.Run(exitcode.OK, "raft", "restore", "testdata/format1.snap", "--cluster-key-file", key, "--yes")
	n.Start()
	n.Reaches("done", fsm.Succeeded)
	n.Reaches("held", fsm.Paused)
	out, _ := n.Run(exitcode.OK, "ctl", "report", "done", "--json")
	wantText(t, "report", out, `"key":"a"`, `"key":"b"`, `"key":"c"`)
}

func TestInspectReadsDirectoriesOfReleases(t *testing.T) {
	busy.Parallel(t)
	archives, err := filepath.Glob("../../../test/testdata/released/*/*.tar.zst")
	must(t, err)
	b, inspected := treetest.NewBench(t), 0
	for _, archive := range archives {
		if strings.HasPrefix(filepath.Base(archive), "imports") {
			continue
		}
		dir := t.TempDir()
		must(t, released.Unpack(archive, dir))
		for path := range dirTree(t, dir) {
			if filepath.Base(path) != "raft.db" {
				continue
			}
			data := filepath.Dir(filepath.Dir(path))
			if _, err := os.Stat(filepath.Join(data, "temporary")); err == nil {
				continue // A temporary worker has no copy of the state.
			}
			if strings.HasSuffix(archive, "a7d9f83/invited.tar.zst") && filepath.Base(data) == "n2" {
				b.Run(exitcode.Fatal, "raft", "inspect", data) // It was killed before it had received the state.
				continue
			}
			inspected++
			if d := inspect(b, data); d.Index == 0 || d.Term == 0 || d.Time.IsZero() || len(d.Jobs) == 0 {
				t.Errorf("inspect of %s in %s = %+v, want a position, a time and jobs", path, archive, d)
			}
		}
	}
	if inspected < 6 {
		t.Errorf("inspected %d directories, want at least 6", inspected)
	}
}
