//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestLogFileOfANode: the log goes to its file, a reload opens that anew, and a restart goes on in it.
func TestLogFileOfANode(t *testing.T) {
	busy.Parallel(t)
	dir := t.TempDir()
	name := filepath.Join(dir, "node.log")
	n := treetest.StartNode(t, "--log-file", name, "--log-format", "json")
	read := func(name string) string {
		text, _ := os.ReadFile(name)
		return string(text)
	}
	const started = `"msg":"node started"` // logged only after the node can be asked
	n.Eventually("the start is logged", func() bool { return strings.Contains(read(name), started) })
	if err := os.Rename(name, name+".1"); err != nil {
		t.Fatal(err)
	}
	n.Kill <- syscall.SIGHUP
	n.Eventually("a new file", func() bool { return strings.Contains(read(name), `"msg":"configuration reloaded"`) })
	n.Run(exitcode.OK, "ctl", "set", "log.level=debug")
	n.Eventually("it is more verbose", func() bool {
		n.Run(exitcode.OK, "ctl", "set", "log.level=debug")
		return strings.Contains(read(name), `"level":"DEBUG"`)
	})
	n.Run(exitcode.OK, "node", "stop")
	if code := <-n.End; code != exitcode.OK {
		t.Errorf("node exit code = %d, want 0", code)
	}
	n.End <- exitcode.OK
	before := read(name)
	n.Start(n.Args...)
	n.Eventually("the restart is logged", func() bool { return strings.Contains(strings.TrimPrefix(read(name), before), started) })
	if !strings.HasPrefix(read(name), before) {
		t.Error("the restart does not go on in the file")
	}
	if n.Log.String() != "" {
		t.Errorf("it says on stderr: %s", n.Log.String())
	}
}

// TestLogFlagsAreChecked: what is wrong with a flag is said before anything starts.
func TestLogFlagsAreChecked(t *testing.T) {
	b := treetest.NewBench(t)
	for _, c := range []struct {
		code int
		args []string
		want string
	}{
		{2, []string{"--log-format", "xml"}, "allowed: text, json"},
		{2, []string{"--log-max-size", "1000000"}, "whole number of MiB from 1MiB to 10GiB"},
		{2, []string{"--log-max-size", "11GiB"}, "whole number of MiB from 1MiB to 10GiB"},
		{2, []string{"--log-max-size", "much"}, "whole number of MiB from 1MiB to 10GiB"},
		{2, []string{"--log-max-files", "1"}, "allowed: 2 to 1000"},
		{1, []string{"--log-file", filepath.Join(b.Dir, "not", "there", "log")}, "open the log"},
		{1, []string{"--log-file", b.Dir}, "open the log"},
	} {
		_, errs := b.Run(c.code, append([]string{"node", "start", "--data", filepath.Join(b.Dir, "data"), "--http", "127.0.0.1:0"}, c.args...)...)
		output.Contains(t, strings.Join(c.args, " "), errs, c.want)
	}
}
