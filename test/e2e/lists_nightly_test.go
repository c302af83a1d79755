//go:build integration && nightly

package e2e_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// TestFigureListMemory: memory does not grow with the length of a list.
func TestFigureListMemory(t *testing.T) {
	parallelInCI(t)
	lines := 300_000
	if shared.full {
		lines = 10_000_000
	}
	path := filepath.Join(t.TempDir(), "list.txt")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	for i := range lines {
		fmt.Fprintf(&b, "https://www.example.com/some/folder/of/medium/depth/%09d.jpg\tsome/folder/%09d.jpg\t%d\n", i*7%lines, i, i)
		if b.Len() > 1<<20 || i == lines-1 {
			if _, err := b.WriteTo(f); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	c := command{}
	// The list is checked, packed, scanned and counted, and nothing is asked for.
	r := c.run(t, "import", "urllist:"+path, filepath.Join(t.TempDir(), "to"), "--exclude", "*", "--json", "--yes").want(t, 0)
	if d := r.document(t); d.Objects["listed"] != int64(lines) || d.Objects["filtered"] != int64(lines) {
		t.Errorf("object counts = %v, want %d listed and filtered", d.Objects, lines)
	}
	const limit = 300 << 20
	record(t, r.maxRSS < limit, fmt.Sprintf("a list of %d lines in bounded memory", lines), "300 MiB",
		fmt.Sprintf("%d MiB, %.1f s", r.maxRSS>>20, r.Elapsed.Seconds()))
}
