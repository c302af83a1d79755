//go:build integration

package permissions_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

func TestRemoveNeedsNoPermissionToRead(t *testing.T) {
	t.Parallel()
	b := newBench(t, section{"stores/s3.md", "Policy for rm"})
	for _, name := range []string{"single", "listed", "dir/a", "dir/b", "kept"} {
		b.Write(name, name)
	}
	b.upload()
	b.Run(exitcode.OK, "rm", b.url("p/single"), "--yes")
	b.Run(exitcode.OK, "rm", b.url("p/"), "--files-from", b.keyList("listed"), "--yes")
	b.Run(exitcode.OK, "rm", "-r", b.url("p/dir"), "--yes", "--max-delete", "unlimited")
	for name, want := range map[string]bool{"single": false, "listed": false, "dir/a": false, "dir/b": false, "kept": true} {
		if _, err := os.Stat(filepath.Join(b.stored(), name)); (err == nil) != want {
			t.Errorf("%s exists: %t, want %t", name, err == nil, want)
		}
	}
}
