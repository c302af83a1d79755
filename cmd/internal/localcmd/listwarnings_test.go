//go:build integration

package localcmd_test

import (
	"bytes"
	"compress/gzip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// TestListsAreNeverMisreadSilently runs with --quiet, and expects each message exactly once.
func TestListsAreNeverMisreadSilently(t *testing.T) {
	t.Parallel()
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	_, _ = z.Write([]byte("d/1\n"))
	_ = z.Close()
	for name, c := range map[string]struct {
		scheme, list string
		code         int
		want         string
	}{
		"doubtful cell":    {"", "key,date,note\nd/1,,\"x\n1,2,3\n4,5,6\"\n", exitcode.OK, "lines 3-4: read as part of a quoted cell"},
		"comment at a URL": {"file://", "d/1\n#1 hits.mp3\n", exitcode.Fatal, "line 2: the line is a comment"},
		"padding at a URL": {"file://", "\ufeffd/1\nd/2 \n", exitcode.Fatal, `line 2: "d/2 " does not exist at the source`},
		"CSV at a URL":     {"file://", "key,size\nd/1\nd/2,1\n", exitcode.Fatal, "line 1: the list is a table"},
		"TSV at a URL":     {"file://", "key\tsize\nd/1\t1\n", exitcode.Fatal, "only local files are converted"},
		"gzip at a URL":    {"file://", packed.String(), exitcode.Fatal, "only local files are converted"},
		"UTF-16 at a URL":  {"file://", "d\x00/\x001\x00\n\x00", exitcode.Fatal, "not plain UTF-8"},
		"literal at a URL": {"file://", "a,1\n", exitcode.OK, "every line is read as a key"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			b.Write("#1 hits.mp3", "x")
			b.Write("a,1", "x")
			list := filepath.Join(b.Dir, "keys")
			if err := os.WriteFile(list, []byte(c.list), 0o600); err != nil {
				t.Fatal(err)
			}
			out, errs := b.Run(c.code, "import", b.Src, b.Dst, "--quiet", "--set", "filter.keys_from="+c.scheme+list)
			if n := strings.Count(errs, c.want); n != 1 {
				t.Errorf("import of %q printed %q and on stderr %q, want %q there once", c.list, out, errs, c.want)
			}
		})
	}
}
