//go:build integration

package ctl_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestAddAndEditWarnAboutLikelyTypos(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	for _, name := range []string{"a,b", "key.pem", "Invoice, 1.pdf", "other.pdf"} {
		n.Write(name, "content")
	}
	dst := filepath.Join(n.Dst, "$web", "5* hotels")
	_, errs := n.Run(exitcode.OK, "ctl", "add", n.Src, dst+"/$logs", "--id", "j", "--json", "--set", "verify_until=2030-01-01",
		"--exclude", "# private\r\n*.pem\r\nd\r\n", "--exclude", "Invoice, *.pdf", "--exclude", "*,*")
	output.Contains(t, "ctl add", errs, "is treated as a single pattern", "unexpanded variable", "not as a wildcard", "verify_until: has no effect")
	n.Reaches("j", fsm.Succeeded)
	entries, err := os.ReadDir(dst + "/$logs")
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	if want := []string{"other.pdf"}; err != nil || !slices.Equal(names, want) {
		t.Errorf("ReadDir(destination) = %q, %v, want %q", names, err, want)
	}
	_, errs = n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "verify_until=2030-01-01")
	output.Contains(t, "ctl edit", errs, "warning: verify_until: has no effect")
	_, errs = n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "filter.exclude=- *.pem")
	output.Contains(t, "ctl edit", errs, "filter rule")
}
