//go:build integration

package localcmd_test

import (
	"io"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
)

// readerFunc is standard input whose reads run a function.
type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// onTerminal makes the bench interactive, with in as the user's input.
func onTerminal(b *treetest.Bench, in io.Reader) {
	b.App.In, b.App.Terminals = in, term.Terminals{In: true, Err: true}
}

// stale returns a bench whose destination has two deletable objects, and a sync command line that
// may delete them.
func stale(t *testing.T) (b *treetest.Bench, line []string) {
	t.Helper()
	b = mirrored(t, "a", "b", "old/\x1b[2J", "old/x")
	removeFromSource(b, "old")
	awaitSelected(b, 2, deleteAll...)
	return b, []string{"sync", b.Src, b.Dst, "--set", "delete.max_share=100%"}
}

// printedCommand returns the arguments of the command on the last line of a report.
func printedCommand(t *testing.T, report string) []string {
	t.Helper()
	_, line, ok := strings.Cut(report, "this command:\n  brigade ")
	if !ok {
		t.Fatalf("the report has no command:\n%s", report)
	}
	return strings.Fields(strings.ReplaceAll(line, "'", ""))
}
