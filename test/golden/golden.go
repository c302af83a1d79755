// Package golden compares text with files in a package's testdata. With the flag -update, which
// make golden passes, it rewrites the files instead.
package golden

import (
	"flag"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the golden files and the generated parts of the manual")

// Updating reports whether the tests run with -update.
func Updating() bool { return *update }

// Check fails the test unless the file at path holds got.
func Check(t *testing.T, path, got string) {
	t.Helper()
	if Updating() {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s differs (-want +got); if the change is intended, run make golden:\n%s", path, diff)
	}
}
