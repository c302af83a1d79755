package tree_test

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestVersionAndHelp(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	out, _ := b.Run(exitcode.OK, "version")
	output.Contains(t, "stdout", out, "brigade "+buildinfo.Release)
	out, _ = b.Run(exitcode.OK, "version", "--json")
	output.Contains(t, "stdout", out, `"version":"`+buildinfo.Release)
	out, _ = b.Run(exitcode.OK, "-v")
	output.Contains(t, "stdout", out, "brigade "+buildinfo.Release)
	if out, _ = b.Run(exitcode.OK, "--help"); !strings.Contains(out, "Copy, compare and list:") || strings.Contains(out, "Additional Commands") {
		t.Errorf("the help does not put every command into a group:\n%s", out)
	}
	for _, args := range [][]string{{}, {"--help"}, {"import", "--help"}, {"version", "-h"}, {"completion", "bash", "-h"}} {
		out, _ := b.Run(exitcode.OK, args...)
		if !strings.Contains(out, "Usage:") {
			t.Errorf("%v: no help: %s", args, out)
		}
	}
}
