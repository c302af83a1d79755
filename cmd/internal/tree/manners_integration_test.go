//go:build integration

package tree_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestManPages writes the manual pages and has the system read them.
func TestManPages(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	dir := filepath.Join(b.Dir, "man1")
	out, _ := b.Run(exitcode.OK, "man", dir)
	output.Contains(t, "said", out, "pages written to "+dir)
	var want []string
	for _, c := range append(commands(tree.New(b.App)), tree.New(b.App)) {
		if !c.Hidden {
			want = append(want, strings.ReplaceAll(c.CommandPath(), " ", "-")+".1")
		}
	}
	slices.Sort(want)
	pages, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	for i, p := range pages {
		pages[i] = filepath.Base(p)
	}
	slices.Sort(pages)
	if !slices.Equal(pages, want) {
		t.Errorf("pages %q, want %q", pages, want)
	}
	page, err := os.ReadFile(filepath.Join(dir, "brigade-import.1"))
	if err != nil {
		t.Fatal(err)
	}
	output.Contains(t, "page of import", string(page), `(BRIGADE_DST_\&... for the destination)`)
	reader, args := manReader(t)
	for _, page := range pages {
		out, err := exec.Command(reader, append(args, filepath.Join(dir, page))...).CombinedOutput()
		if err != nil || len(out) > 0 {
			t.Errorf("checking man page %s = %v, want success and no output; got:\n%s", page, err, out)
		}
	}
}

// manReader is what reads manual pages and says what is wrong with them, and nothing else.
func manReader(t *testing.T) (string, []string) {
	t.Helper()
	if path, err := exec.LookPath("groff"); err == nil {
		return path, []string{"-man", "-ww", "-z", "-Tutf8", "-K", "utf8"}
	}
	return needs.Tool(t, "mandoc", "mandoc"), []string{"-T", "lint", "-W", "warning"}
}
