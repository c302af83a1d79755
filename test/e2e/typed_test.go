//go:build integration

package e2e_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestTypedPlaces refuses what is no path and no URL, and makes no folder of that name.
func TestTypedPlaces(t *testing.T) {
	busy.Parallel(t)
	src := t.TempDir()
	writeFile(t, filepath.Join(src, "a"), 1, 1)
	c := command{}
	for _, dst := range []string{"s3:/b/x", "s3：//b/x", "~/backup", "nas:/volume1", "“/data”", "$HOME/x", "-", "none/*"} {
		r := c.run(t, "import", src, dst).want(t, 2)
		if !strings.Contains(r.Stderr, "destination.url") || strings.Count(strings.TrimSpace(r.Stderr), "\n") > 0 {
			t.Errorf("import to %s: stderr = %s, want one line naming destination.url", dst, r.Stderr)
		}
		if _, err := os.Lstat(dst); err == nil {
			t.Errorf("%s was made a folder", dst)
		}
	}
	if r := c.run(t, "import", src).want(t, 2); !strings.Contains(r.Stderr, "to copy it, give both SRC and DST") {
		t.Errorf("a source alone: %s", r.Stderr)
	}
	c.run(t, "import", src, t.TempDir(), "--since", "").want(t, 2)
	c.run(t, "import", src, t.TempDir(), "--min-size", "").want(t, 2)
}

// TestListOfSomethingElse: no key of the list is there, so nothing is said to be done, whatever the job is.
func TestListOfSomethingElse(t *testing.T) {
	busy.Parallel(t)
	src, list := t.TempDir(), filepath.Join(t.TempDir(), "list.txt")
	writeFile(t, filepath.Join(src, "2019/a.jpg"), 3, 1)
	if err := os.WriteFile(list, []byte("archive/2019/a.jpg\nphotos/b.jpg\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, kind := range []string{"copy", "verify"} {
		c := command{}
		r := c.run(t, "import", "--type", kind, src, t.TempDir(), "--set", "filter.keys_from="+list).want(t, 3)
		if !strings.Contains(r.Stdout, "none of the 2 objects in the list") {
			t.Errorf(`--type %s: stdout = %s, want "none of the 2 objects in the list"`, kind, r.Stdout)
		}
	}
}

// TestIdlePatternsAreNamed names patterns that matched nothing, for they may be typed wrongly.
func TestIdlePatternsAreNamed(t *testing.T) {
	busy.Parallel(t)
	src, dst := t.TempDir(), t.TempDir()
	writeFile(t, filepath.Join(src, "node_modules/a"), 1, 1)
	writeFile(t, filepath.Join(src, "b"), 1, 2)
	c := command{}
	r := c.run(t, "import", src, dst, "--exclude", "node_modules/", "--exclude", ".shh").want(t, 0)
	if !strings.Contains(r.Stdout, "pattern matched no keys: exclude .shh") || strings.Contains(r.Stdout, "no keys: exclude node") {
		t.Errorf(`stdout = %s, want a "pattern matched no keys" warning for .shh but not for node_modules/`, r.Stdout)
	}
	if _, err := os.Stat(filepath.Join(dst, "node_modules")); err == nil {
		t.Error("an excluded folder was copied")
	}
}
