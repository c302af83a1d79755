//go:build integration

package ctl_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/keylist"
)

// TestTokenFilesOfAll: a token that others can read is used, and said so.
func TestTokenFilesOfAll(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	token := n.Data + "/token"
	_, errs := n.Run(exitcode.OK, "ctl", "status")
	if strings.Contains(errs, "warning") {
		t.Errorf("a closed file: %s", errs)
	}
	if err := os.Chmod(token, 0o644); err != nil {
		t.Fatal(err)
	}
	_, errs = n.Run(exitcode.OK, "ctl", "status")
	output.Contains(t, "stderr", errs, "other users can read the token file "+token, "0644", "chmod 600")
}

// TestNamesOnATerminal: no command prints a name as it is that a terminal would obey. Files get it as lists have it.
func TestNamesOnATerminal(t *testing.T) {
	t.Parallel()
	const name = "clear\x1b[2J"
	for _, terminal := range []bool{true, false} {
		b := treetest.NewBench(t)
		b.App.Terminals.Out = terminal
		if err := os.WriteFile(filepath.Join(b.Src, name), []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
		listed, _ := b.Run(exitcode.OK, "import", "--type", "list", b.Src)
		_, message := b.Run(exitcode.Fatal, "import", filepath.Join(b.Src, name, "none"), b.Dst)
		if strings.Contains(message, "\x1b") {
			t.Errorf("an error is told as %q", message)
		}
		if strings.Contains(listed, "\x1b") == terminal || terminal && !strings.Contains(listed, keylist.EncodeRawKey(name)) {
			t.Errorf("a list on a terminal (%v): %q", terminal, listed)
		}
	}
}
