//go:build integration

package nodecmd_test

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/snapshot"
	"github.com/bucketbrigade/brigade/test/busy"
)

// snapshotWith returns a file with the given header and an empty state.
func snapshotWith(t *testing.T, keyFile string, header snapshot.Header) []byte {
	t.Helper()
	key, err := keyring.ReadKeyFile(keyFile)
	must(t, err)
	sealer, err := key.Sealer()
	must(t, err)
	header.Keys = []string{key.ID()}
	var file bytes.Buffer
	w, err := snapshot.NewWriter(&file, header, sealer)
	must(t, err)
	must(t, w.WriteState(fsm.NewMachine().Snapshot()))
	must(t, w.Finish(0))
	return file.Bytes()
}

func TestSaveRefusesOtherFiles(t *testing.T) {
	busy.Parallel(t)
	n, dir := treetest.StartNode(t), t.TempDir()
	key := readBytes(t, n.Data+".key")
	for _, file := range []string{n.Data + ".key", writeFile(t, filepath.Join(dir, "short"), []byte("brigade"))} {
		before := dirTree(t, dir)
		_, errs := n.Run(exitcode.Fatal, "ctl", "snapshot", "save", file)
		wantText(t, "save over "+file, errs, "not saved", "not a snapshot")
		if !maps.Equal(dirTree(t, dir), before) || !bytes.Equal(readBytes(t, n.Data+".key"), key) {
			t.Errorf("save over %s changed files, want none changed", file)
		}
	}
}

func TestSaveKeepsBetterSnapshot(t *testing.T) {
	busy.Parallel(t)
	n, file := savedNode(t)
	startSwept(n)
	n.Reaches("photos", fsm.Succeeded)
	good, key := readBytes(t, file), n.Data+".key"
	later, other := inspect(n.Bench, file).Header, inspect(n.Bench, file).Header
	later.Term += 1000
	other.Node = cluster.NewID()
	for name, test := range map[string]struct {
		old  []byte
		kept string // the reason for which the old file is kept; empty if it is replaced
	}{
		"an empty file":   {nil, ""},
		"an older one":    {good, ""},
		"a truncated one": {good[:len(good)-1], ""},
		"a later one":     {snapshotWith(t, key, later), "newer state"},
		"another node's":  {snapshotWith(t, key, other), "another cluster"},
		"a newer format":  {[]byte("brigade snapshot 99\n"), "newer version"},
	} {
		path := writeFile(t, filepath.Join(t.TempDir(), "a.snap"), test.old)
		if test.kept == "" {
			n.Run(exitcode.OK, "ctl", "snapshot", "save", path)
			inspect(n.Bench, path)
		} else {
			_, errs := n.Run(exitcode.Failed, "ctl", "snapshot", "save", path, "--stale")
			wantText(t, "save over "+name, errs, test.kept, "a.snap.new")
			inspect(n.Bench, path+".new")
		}
		if kept := bytes.Equal(readBytes(t, path), test.old); kept != (test.kept != "") {
			t.Errorf("save over %s kept the file = %v, want %v", name, kept, !kept)
		}
	}

	must(t, os.RemoveAll(filepath.Join(n.Data, "spool")))
	notes := writeFile(t, file+".new", []byte("notes"))
	for range 2 { // The second save replaces the file of the first.
		out, errs := n.Run(exitcode.Failed, "ctl", "snapshot", "save", file, "--json")
		wantText(t, "an incomplete save", errs, "incomplete", "backup.snap.new2")
		var saved struct{ Path string }
		must(t, json.NewDecoder(bytes.NewReader([]byte(out))).Decode(&saved))
		if got := inspect(n.Bench, saved.Path); got.Missing == 0 {
			t.Errorf("inspect of %s = %+v, want missing segments", saved.Path, got.Trailer)
		}
	}
	files := slices.Collect(maps.Keys(dirTree(t, filepath.Dir(file))))
	if len(files) != 4 || !bytes.Equal(readBytes(t, file), good) || string(readBytes(t, notes)) != "notes" {
		t.Errorf("incomplete saves left %v, want the directory, two unchanged files and one new file", files)
	}
}

func TestRestoreNamesJobsThatDelete(t *testing.T) {
	busy.Parallel(t)
	n, file := treetest.StartNode(t), filepath.Join(t.TempDir(), "backup.snap")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("mirror", "delete: {mode: apply}"), "--yes")
	n.Run(exitcode.OK, "ctl", "snapshot", "save", file)
	stop(n)
	out, _ := n.Run(exitcode.OK, "raft", "restore", file, "--data", t.TempDir(), "--cluster-key-file", n.Data+".key", "--yes")
	wantText(t, "restore", out, "delete objects at their destinations", ": mirror\n")
}
