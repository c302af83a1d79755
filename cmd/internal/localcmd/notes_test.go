//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestImportSaysWhatHasNoEffect: a flag that takes the place of the job file's patterns says so, and so does what an import cannot do.
func TestImportSaysWhatHasNoEffect(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "job.yaml")
	text := "id: j\nsource: {url: " + b.Src + "}\ndestination: {url: 'file://" + b.Dst + "?links=follow'}\n" +
		"filter: {exclude: ['1', '2']}\nnotify: {mail: [ops@example.com]}\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := b.Run(exitcode.OK, "import", file, "--dry-run")
	output.Contains(t, "what has no effect", errs, "notify.mail: ignored by import", "destination.url: links=follow has no effect")
	if strings.Contains(errs, " replaces ") {
		t.Errorf("without a flag: %s", errs)
	}
	_, errs = b.Run(exitcode.OK, "import", file, "--exclude", "2", "--exclude", "3", "--dry-run")
	output.Contains(t, "with a flag", errs, "filter.exclude: --exclude replaces 1;")
	b.Write("keys", "d/none\n")
	_, errs = b.Run(exitcode.OK, "import", b.Src, "--type", "list", "--set", "filter.keys_from="+filepath.Join(b.Src, "keys"))
	output.Contains(t, "a list of a list", errs, "without checking that they exist at the source")
	if _, errs = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--exclude", "3", "--quiet"); errs != "" {
		t.Errorf("stderr with --quiet = %q, want it empty", errs)
	}
}
