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

// TestListedPaths: what looks like a path is refused only where it is no key of the source.
func TestListedPaths(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	if err := os.WriteFile(filepath.Join(b.Src, `d\0`), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b.Write("#1 hits.mp3", "x")
	b.Write("caf\u00e9", "x")
	list := filepath.Join(b.Dir, "keys.txt")
	for _, c := range []struct {
		keys, says string
		code       int
	}{
		{"top\nd\\1\n", "line 2: the list looks like Windows paths", exitcode.Usage},
		{"d/2\nd\\1\n", "line 2: the list looks like Windows paths", exitcode.Usage},
		{"d/2\nd/1 \n", `line 2: "d/1 " does not exist at the source, but "d/1" does`, exitcode.Usage},
		{"d/2\n\"d/1\"\n", `line 2: "\"d/1\"" does not exist at the source, but "d/1" does`, exitcode.Usage},
		{"d/2\n\ufeffd/1\n", `, but "d/1"`, exitcode.Usage},
		{"d/2\n./d/1\n", `, but "d/1"`, exitcode.Usage},
		{"d/2\nd%2F1\t9\n", `, but "d/1"`, exitcode.Usage},
		{"# keys\nd/2\nd/1 \n", "1 of the filtered objects is in the list but not at the source", exitcode.OK},
		{"e/1\ne/2\n", "2 of the filtered objects are in the list but not at the source", exitcode.Failed},
		{"d/2\n#1 hits.mp3\n", `line 2: the line is a comment, but the source has a file named "#1 hits.mp3"`, exitcode.Usage},
		{"./d/2\n./#1 hits.mp3\n", "2 objects", exitcode.OK},
		{"d/2\n" + strings.Repeat("\n", 70_000) + " d/1\n", `line 70002: " d/1" does not exist at the source`, exitcode.Usage},
		{"d/2\ncafe\u0301\n", "differ in Unicode normalization", exitcode.Usage},
		{"/d/1\n", "?cut=/", exitcode.Usage},
		{"d\\0\n", "1 object", exitcode.OK},
	} {
		if err := os.WriteFile(list, []byte(c.keys), 0o600); err != nil {
			t.Fatal(err)
		}
		out, errs := b.Run(c.code, "import", b.Src, b.Dst, "--dry-run", "--set", "filter.keys_from="+list)
		output.Contains(t, c.keys, out+errs, c.says)
	}
}
