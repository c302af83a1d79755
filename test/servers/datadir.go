package servers

import (
	"os"
	"testing"
)

// dataDir returns a directory for a server's data, which is removed when the test ends. It is in
// BRIGADE_SCRATCH if that is set, because servers create and sync many small files, which is
// cheaper in memory.
func dataDir(t testing.TB) string {
	t.Helper()
	scratch := os.Getenv("BRIGADE_SCRATCH")
	if scratch == "" {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(scratch, "brigade-server-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Errorf("remove the server's data: %v", err)
		}
	})
	return dir
}
