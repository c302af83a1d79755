//go:build integration

package remotecmd_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestSyncSaysWhyItKeptRecentObjects(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.add("nas")
	// The server lists the file's time, so the object counts as recent however slowly the test runs.
	later := time.Now().Add(time.Hour)
	if err := os.Chtimes(writeFile(t, filepath.Join(m.server.Dir, m.bucket, "recent"), "text"), later, later); err != nil {
		t.Fatal(err)
	}
	synced, _ := m.Run(exitcode.OK, "sync", m.Src, "nas:"+m.bucket, "--id", "up", "--yes", "--set", "delete.max_share=100%")
	reported, _ := m.Run(exitcode.OK, "ctl", "report", "up")
	for name, out := range map[string]string{"sync": synced, "ctl report": reported} {
		output.Contains(t, name, out, "1 only at the destination, and not deleted:\n  recent\n",
			"  1  it was written during this pass or just before it began\nrun the job again")
	}
	m.wantObject("recent")
}
