//go:build integration

package ctl_test

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// nodeWithDisks starts a node whose destinations have all that a disk can do.
func nodeWithDisks(t *testing.T) *treetest.Node {
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	disks := n.App.Stores["file"]
	disks.Open = file.Open
	n.App.Stores["file"] = disks
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	return n
}

// TestKeep follows an older, a newer and an extra file from the dry run to the report.
func TestKeep(t *testing.T) {
	t.Parallel() // it mostly waits
	if runtime.GOOS == "windows" {
		t.Skip("nothing is deleted from its disks")
	}
	n := nodeWithDisks(t)
	n.Write("d/older", "the source's")
	n.Write("d/newer", "the source's")
	n.Run(exitcode.OK, "import", n.Src, n.Dst)
	for name, age := range map[string]time.Duration{"older": time.Hour, "newer": -time.Hour, "extra": time.Hour} {
		path := filepath.Join(n.Dst, "d", name)
		for _, err := range []error{os.WriteFile(path, []byte(name), 0o600), os.Chmod(path, 0o640), os.Chtimes(path, time.Time{}, time.Now().Add(-age))} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	run := func(args ...string) string {
		t.Helper()
		out, _ := n.Run(exitcode.OK, args...)
		return out
	}
	flags := []string{n.Src, n.Dst, "--yes", "--update", "--backup-dir", ".old", "--delete", "--trash", ".trash/", "--set", "delete.max_share=100%", "--set", "id=j"}
	n.Eventually("the extra file is old enough", func() bool {
		out := run(append([]string{"import", "--dry-run"}, flags...)...)
		return strings.Contains(out, "2 objects would be backed up") && strings.Contains(out, "1 of the filtered objects would be left unchanged")
	})
	output.Contains(t, "plan", run("plan", n.Src, n.Dst, "--set", "update=true", "--set", "backup_dir=.old"), "filtered: newer at the destination", "backed up first to .old/")
	run(append([]string{"ctl", "add"}, flags...)...)
	n.Reaches("j", fsm.Succeeded)
	output.Contains(t, "report", run("ctl", "report", "j"), "1 object was not overwritten", "d/newer", "1  in .old/brigade-", "1  in .trash/brigade-")
	output.Contains(t, "status", run("ctl", "status", "--jobID", "j"), "not proven 1 object differs")
	for key, want := range map[string]string{"older": "saved in .old/brigade-", "extra": "saved in .trash/brigade-", "newer": "and different: kept"} {
		output.Contains(t, "why", run("ctl", "why", "j", "d/"+key), want)
	}
	run("ctl", "edit", "j", "--set", "delete.mode=off")
	run("ctl", "edit", "j", "--set", "delete.mode=apply", "--set", "backup_dir=kept")
	output.Contains(t, "look", run("ctl", "look", "j"), "trash: .trash/", "backup_dir: kept/", "update: true")

	// A run that names neither folder finds nothing to delete in them.
	if d := n.Document(exitcode.OK, "import", n.Src, n.Dst, "--update", "--delete"); d.Objects.Extra != 0 {
		t.Errorf("object counts = %+v, want no extra objects", d.Objects)
	}
	for _, pattern := range []string{".old/*/d/older", ".trash/*/d/extra", "d/newer"} {
		found, _ := filepath.Glob(filepath.Join(n.Dst, pattern))
		if len(found) != 1 {
			t.Fatalf("Glob(%s) = %q, want one match", pattern, found)
		}
		text, _ := os.ReadFile(found[0])
		if info, _ := os.Stat(found[0]); string(text) != filepath.Base(pattern) || info.Mode().Perm() != 0o640 {
			t.Errorf("%s holds %q with mode %v", pattern, text, info.Mode())
		}
	}
	n.Run(exitcode.Usage, "import", n.Src, n.Dst, "--delete", "--trash", "")
}

// TestKeepCopiesNoSecret: a cluster's key is not overwritten, and no backup spreads it either.
func TestKeepCopiesNoSecret(t *testing.T) {
	t.Parallel() // it mostly waits
	b := nodeWithDisks(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	b.Run(exitcode.OK, "keygen", filepath.Join(b.Dst, "secret"))
	b.Write("secret", "the source's")
	b.Run(exitcode.OK, "ctl", "add", "--yes", b.JobFile("j", "backup_dir: .old"))
	b.Reaches("j", fsm.Failed)
	if found, _ := filepath.Glob(filepath.Join(b.Dst, ".old/*/secret")); len(found) > 0 {
		t.Errorf("saved as %q", found)
	}
}
