package released

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
)

// TestEveryReleaseIsRecorded checks that each release has a recording, with at least the files of the
// release before it. It also rejects a recording of no release, because no test would open its data.
func TestEveryReleaseIsRecorded(t *testing.T) {
	busy.Parallel(t)
	required := []string{"alone.tar.zst", "alone.hashes", "surface/commands.txt"}
	known := map[string]bool{}
	for _, release := range binary.Releases {
		dir := recordingOf(t, release)
		known[dir] = true
		var missing []string
		for _, name := range required {
			if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
				missing = append(missing, name)
			}
		}
		if missing != nil {
			t.Fatalf("the recording of %s lacks %q; run make released COMMIT=%s",
				release.Version, missing, release.ShortCommit())
		}
		required = nil
		for _, path := range append(glob(t, dir, "*.*"), glob(t, dir, "surface/*")...) {
			required = append(required, strings.TrimPrefix(path, dir))
		}
	}
	for _, surface := range glob(t, filepath.Dir(recordingOf(t, binary.LatestRelease())), "*/surface") {
		if dir := filepath.Dir(surface); !known[dir] {
			t.Errorf("%s belongs to no release; add it to test/binary/releases.go", dir)
		}
	}
}

// glob returns the paths below dir that match a pattern.
func glob(t *testing.T, dir, pattern string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil {
		t.Fatal(err)
	}
	return paths
}
