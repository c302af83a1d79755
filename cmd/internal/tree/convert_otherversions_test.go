package tree_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestOtherVersionsAreRefused: a file of osstransfer that is not read is told to be one, by a key of it, and is not taken for one of ossimport.
func TestOtherVersionsAreRefused(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for name, c := range map[string]struct{ text, want string }{
		"config-worker": {"port=6262\nis-continue=True\n", "config-worker:2:1: is-continue: "},
	} {
		file := filepath.Join(b.Dir, name)
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, verb := range []string{"convert", "import"} {
			_, said := b.Run(exitcode.Usage, verb, file)
			output.Contains(t, verb+" "+name, said, c.want, "osstransfer")
		}
	}
}
