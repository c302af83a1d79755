//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestTerminalShowsWarningsInsteadOfTheLog(t *testing.T) {
	busy.Parallel(t)
	first := startManaged(t)
	n := newMachine(t, invite(first))
	n.OnTerminal = true
	config := filepath.Join(n.Dir, "node.yaml")
	must(t, os.WriteFile(config, []byte("name: second\n"), 0o600))
	n.Start(onLoopback("--join", first.Gossip(), "--config", config)...)
	n.Eventually("it has joined", func() bool { return strings.Contains(n.Log.String(), "This node has joined") })
	must(t, os.WriteFile(config, []byte("unknown: key\n"), 0o600))
	n.Kill <- syscall.SIGHUP
	n.Eventually("it warns", func() bool { return strings.Contains(n.Log.String(), "warning: configuration not reloaded") })

	file := filepath.Join(n.Data, "node.log")
	if shown := n.Log.String(); strings.Contains(shown, "level=") || !strings.Contains(shown, file) {
		t.Errorf("the terminal shows\n%s\nwant the log's path, and none of its lines", shown)
	}
	log, err := os.ReadFile(file)
	must(t, err)
	output.Contains(t, "log", string(log), "node started")
}

func TestLogLevelKeepsTheLogOnTheTerminal(t *testing.T) {
	busy.Parallel(t)
	n := newMachine(t, "")
	n.OnTerminal = true
	n.Start("--log-level", "info")
	n.Eventually("it logs", func() bool { return strings.Contains(n.Log.String(), `msg="node started"`) })
}
