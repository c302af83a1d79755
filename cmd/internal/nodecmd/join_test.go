//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestJoinByFile: the lists of machines of the old tools are taken as they are.
func TestJoinByFile(t *testing.T) {
	b := treetest.NewBench(t)
	list, broken := filepath.Join(b.Dir, "machines_ip.cfg"), filepath.Join(b.Dir, "broken")
	for name, text := range map[string]string{list: "# main\r\n10.0.0.1\r\n\r\n10.0.0.2\r\n", broken: "10.0.0.1\n10.0.0.1 10.0.0.2\n"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	shown := b.ShownConfig("--cluster-key-file", "key", "--join", list+",c:9")
	if got := shown["join"].Value; got != "10.0.0.1:7462,10.0.0.2:7462,c:9" {
		t.Errorf("it joins %q", got)
	}
	for name, says := range map[string]string{b.Dir: "is a directory", broken: broken + ":2:1", filepath.Join(b.Dir, "none"): "no such file"} {
		_, errs := b.Run(exitcode.Usage, "node", "start", "--cluster-key-file", "key", "--join", name)
		output.Contains(t, name, errs, "flag --join", says)
	}
}

// TestJoinByFileWithABlank: a list of machines may lie in a folder whose name separates addresses elsewhere.
func TestJoinByFileWithABlank(t *testing.T) {
	b := treetest.NewBench(t)
	list := filepath.Join(b.Dir, "old tools, 2018", "workers")
	err := os.Mkdir(filepath.Dir(list), 0o700)
	if err == nil {
		err = os.WriteFile(list, []byte("10.0.0.1\n10.0.0.2\n"), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got := b.ShownConfig("--cluster-key-file", "key", "--join", list)["join"].Value; got != "10.0.0.1:7462,10.0.0.2:7462" {
		t.Errorf("it joins %q", got)
	}
}
