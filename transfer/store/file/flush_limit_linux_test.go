package file

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestFlushWorksWithFewDescriptors(t *testing.T) {
	const inChild = "BRIGADE_TEST_FEW_DESCRIPTORS"
	if os.Getenv(inChild) == "" {
		const limited = `ulimit -n 24 && exec "$0" "$@"`
		cmd := exec.CommandContext(t.Context(), "sh", "-c", limited, os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), inChild+"=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("with at most 24 open files: %v\n%s", err, out)
		}
		return
	}
	dir := t.TempDir()
	var keys []string
	for i := range 128 {
		name := fmt.Sprint("d", i)
		must(t, os.Mkdir(filepath.Join(dir, name), 0o755))
		keys = append(keys, name+"/file")
	}
	if err := open(t, dir, store.RoleDestination).Flush(t.Context(), keys); err != nil {
		t.Errorf("Flush of %d directories = %v, want nil", len(keys), err)
	}
}
