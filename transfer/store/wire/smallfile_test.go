package wire

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCABundleIsLimited(t *testing.T) {
	name := filepath.Join(t.TempDir(), "bundle.pem")
	if err := os.WriteFile(name, make([]byte, maxCABundle+1), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_CA_BUNDLE", name)
	if _, err := NewTransport(1); err == nil || !strings.Contains(err.Error(), "is larger than") {
		t.Errorf("NewTransport = %v, want an error about the bundle's size", err)
	}
}
