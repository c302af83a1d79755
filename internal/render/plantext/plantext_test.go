package plantext

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/internal/job/plan"
)

func TestFormatAdvisesNoFlags(t *testing.T) {
	f := &plan.Forecast{}
	f.Symlinks, f.EmptyDirs = 1, 1
	if text := Format(f); strings.Contains(text, "--") || !strings.Contains(text, "?links=keep") {
		t.Errorf("Format() = %q, want URL options and no flags", text)
	}
}
