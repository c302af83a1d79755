//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
)

// documentedCommands returns the command lines in some sections of a page in docs.
func documentedCommands(t *testing.T, page string, headings ...string) (lines []string) {
	t.Helper()
	for _, heading := range headings {
		_, section, found := strings.Cut(string(readBytes(t, "../../../docs/"+page)), "\n## "+heading+"\n")
		if !found {
			t.Fatalf("docs/%s has no section %q", page, heading)
		}
		section, _, _ = strings.Cut(section, "\n## ")
		for line := range strings.Lines(section) {
			if command, ok := strings.CutPrefix(strings.TrimSpace(line), "brigade "); ok {
				lines = append(lines, command)
			}
		}
	}
	return lines
}

// TestDocumentedBackupAndRestore runs the manual's commands as written, except for their paths and
// the node's ports.
func TestDocumentedBackupAndRestore(t *testing.T) {
	busy.Parallel(t)
	lines := documentedCommands(t, "guides/backup-and-restore.md", "Saving a snapshot", "Restoring a cluster")
	zh := documentedCommands(t, "zh/guides/backup-and-restore.md", "保存快照", "恢复集群")
	if len(lines) == 0 || !slices.Equal(zh, lines) {
		t.Fatalf("the Chinese page has the commands %q, want those of the English page: %q", zh, lines)
	}
	dir := t.TempDir()
	key := filepath.Join(dir, "cluster.key")
	paths := map[string]string{"monday.snap": filepath.Join(dir, "monday.snap"), "/srv/brigade": filepath.Join(dir, "brigade"), "cluster.key": key}
	treetest.NewBench(t).Run(exitcode.OK, "keygen", key)
	n := treetest.StartNode(t, withKey(key)...)
	unblock := blockWrites(n, func() { n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos")) })
	for _, line := range lines {
		args := strings.Fields(line)
		for i, arg := range args {
			if path, ok := paths[arg]; ok {
				args[i] = path
			}
		}
		if !strings.HasPrefix(line, "node start") {
			n.Run(exitcode.OK, args...)
			continue
		}
		if join := slices.Index(args, "--join"); join >= 0 {
			// This step runs on another machine, so the node needs a separate data directory.
			args[join+1] = n.Gossip()
			data := slices.Index(args, "--data")
			treetest.StartNode(t, append(slices.Delete(args, data, data+2)[2:], withKey(key)[2:]...)...).Run(exitcode.OK, "ctl", "status", "photos")
			continue
		}
		n.Run(exitcode.OK, "ctl", "pause", "photos") // A stop would wait for the blocked writes.
		stop(n)
		must(t, os.RemoveAll(n.Data))
		unblock()
		moveTo(n, paths["/srv/brigade"])
		n.Start(append(args[2:], withKey(key)[2:]...)...)
	}
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
}
