package file

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestSweepTemp: a job that is forgotten takes its temporary files and probes with it, and nothing of another job or of a user.
func TestSweepTemp(t *testing.T) {
	t.Parallel()
	dir, other := t.TempDir(), strings.Repeat("f", 32)
	stays := map[string]bool{
		store.TempPrefix + testNonce + "-3.17.tmp":                false,
		store.ProbePrefix(testNonce, "") + "5.0.tmp":              false,
		"sub/" + store.ProbePrefix(testNonce, "sub/") + "5.0.tmp": false,
		store.TempPrefix + other + "-3.17.tmp":                    true,
		store.ProbePrefix(other, "") + "5.0.tmp":                  true,
		"sub/a.tmp":                                               true,
	}
	if err := os.Mkdir(filepath.Join(dir, "sub"), 0o700); err != nil {
		t.Fatal(err)
	}
	for name := range stays {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := open(t, dir, store.RoleDestination).SweepTemp(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, want := range stays {
		if _, err := os.Stat(filepath.Join(dir, name)); (err == nil) != want {
			t.Errorf("%s: %v, want it to stay: %v", name, err, want)
		}
	}
}
