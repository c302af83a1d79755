//go:build integration

package servers

import (
	"strings"
	"testing"
)

func TestMissingToolNamesTheMakeTarget(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if _, err := findTool("no-such-server", "BRIGADE_NO_SUCH_SERVER"); err == nil || !strings.Contains(err.Error(), "make tools") {
		t.Errorf("error = %v, want the make target", err)
	}
	t.Setenv("BRIGADE_NO_SUCH_SERVER", "/nonexistent/server")
	if _, err := findTool("no-such-server", "BRIGADE_NO_SUCH_SERVER"); err == nil || !strings.Contains(err.Error(), "BRIGADE_NO_SUCH_SERVER") {
		t.Errorf("error = %v, want the variable", err)
	}
}
