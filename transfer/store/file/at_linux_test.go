package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLinkIsFoundAtAnyDepth(t *testing.T) {
	const depth = 2*straightLevels + 2
	root := t.TempDir()
	prefix := strings.Repeat("d/", depth)
	must(t, os.MkdirAll(filepath.Join(root, prefix), 0o755))
	info, err := os.Stat(filepath.Join(root, prefix))
	must(t, err)
	top, err := takeDir(os.OpenRoot(root))
	must(t, err)
	defer top.Close()
	if !(folder{Dir: top}).leadsStraightTo(prefix, info) {
		t.Error("leadsStraightTo() = false without a link, want true")
	}
	for level := 1; level <= depth; level++ {
		path := filepath.Join(root, strings.Repeat("d/", level))
		must(t, os.Rename(path, path+"2"))
		must(t, os.Symlink("d2", path))
		if (folder{Dir: top}).leadsStraightTo(prefix, info) {
			t.Errorf("leadsStraightTo() = true with a link at level %d, want false", level)
		}
		must(t, os.Remove(path))
		must(t, os.Rename(path+"2", path))
	}
}
