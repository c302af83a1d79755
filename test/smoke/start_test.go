package smoke_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
)

// Every command pays for the initialization of all packages. One regular expression takes about a hundred
// allocations, so package variables use lazyre, and sync.OnceValue for templates and large tables.
func TestInitializationIsCheap(t *testing.T) {
	const maxOwn, maxAll = 1500, 16000 // allocations in this module, and together with its dependencies
	cmd := exec.CommandContext(t.Context(), programPath, "version")
	cmd.Env = []string{"GODEBUG=inittrace=1"}
	trace, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("brigade version = %v, want nil: %s", err, trace)
	}
	own, all := 0, 0
	for line := range strings.Lines(string(trace)) {
		var (
			name          string
			at, took      float64
			bytes, allocs int
		)
		_, err := fmt.Sscanf(line, "init %s @%f ms, %f ms clock, %d bytes, %d allocs", &name, &at, &took, &bytes, &allocs)
		if err != nil {
			continue // the command's own output
		}
		all += allocs
		if strings.HasPrefix(name, "github.com/bucketbrigade/") {
			own += allocs
		}
	}
	withinBudget := own <= maxOwn && all <= maxAll
	if own == 0 || !withinBudget {
		t.Errorf("initialization made %d allocations in this module and %d in all, want at most %d and %d:\n%s",
			own, all, maxOwn, maxAll, trace)
	}
}
