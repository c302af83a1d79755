//go:build integration

package binary

import (
	"os"
	"path/filepath"
	"testing"
)

// TestKeepIsWhole replaces what another test may be running.
func TestKeepIsWhole(t *testing.T) {
	dir := t.TempDir()
	built, path := filepath.Join(dir, "built"), filepath.Join(dir, "program")
	for _, text := range []string{"#!/bin/sh\n", "#!/bin/sh\nexit 3\n"} {
		if err := os.WriteFile(built, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := keep(built, path); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(path)
		info, statErr := os.Stat(path)
		if err != nil || statErr != nil || string(got) != text || info.Mode().Perm() != 0o755 {
			t.Errorf("file content = %q, info = %v, errors = %v, %v; want %q with mode 0755", got, info, err, statErr, text)
		}
	}
}
