//go:build unix

package localrun

import (
	"errors"
	"os"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestAbsStateDirKeepsExistingState(t *testing.T) {
	root := store.ResolvePath(t.TempDir())
	err := errors.Join(
		os.MkdirAll(root+"/releases/v2", 0o755),
		os.MkdirAll(root+"/used/jobs", 0o755),
		os.Symlink("releases/v2", root+"/current"),
	)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(root + "/current")
	for given, want := range map[string]string{"../new": "/releases/new", "../used": "/used"} {
		if got, err := absStateDir(given); err != nil || got != root+want {
			t.Errorf("absStateDir(%q) = %q, %v; want %q", given, got, err, root+want)
		}
	}
}
