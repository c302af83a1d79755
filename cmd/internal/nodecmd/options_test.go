//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestNodeRemembersItsOptions(t *testing.T) {
	busy.Parallel(t)
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	config := filepath.Join(n.Dir, "node.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	expect := func(name, value, origin string, args ...string) {
		t.Helper()
		if got := n.ShownConfig(args...)[name]; got.Value != value || got.Origin != origin {
			t.Errorf("with %q, %s = %q from %s, want %q from %s", args, name, got.Value, got.Origin, value, origin)
		}
	}
	write("name: file\nconcurrency: 7\n")
	n.Env["BRIGADE_DATA"], n.Env["BRIGADE_STOP_TIMEOUT"] = n.Data, "40s"
	n.Start("--config", config, "--name", "flag", "--label", "site=a")
	if first, _, _ := strings.Cut(n.Log.String(), "time="); !strings.Contains(first, "Web UI:      http://127.0.0.1:") {
		t.Errorf("the output starts with %q, want the address of the web UI", first)
	}
	output.Contains(t, "output", n.Log.String(), "restart with --bind", "Back up:     "+n.Data+".key")
	delete(n.Env, "BRIGADE_STOP_TIMEOUT")

	expect("name", "flag", "remembered")
	expect("stop-timeout", "40s", "remembered")
	expect("concurrency", "7", config)
	expect("name", "other", "command line", "--name", "other")
	expect("label", "site=a", "remembered", "--name", "other")
	expect("label", "", "default", "--label", "")
	expect("name", "file", config, "--config", config)
	expect("stop-timeout", "25s", "default", "--config", config)
	expect("label", "", "default", "--cluster-key-file", "cluster.key")
	write("name: edited\n")
	expect("name", "edited", config)
	expect("concurrency", "512", "default")

	n.Run(exitcode.OK, "node", "start", "--check")
	_, errs := n.Run(exitcode.Fatal, "node", "start", "--check", "--cluster-key-file", filepath.Join(n.Dir, "none"))
	output.Contains(t, "--check without the key", errs, "no such file")
	write("name: [\n")
	_, errs = n.Run(exitcode.Usage, "node", "start", "--check")
	output.Contains(t, "--check with a broken file", errs, config, "options.json")
}

func TestTokenIsNotAcceptedAsAnArgument(t *testing.T) {
	const token = "brigade1.0123456789abcdef.hush-hush-hush-hush"
	b := treetest.NewBench(t)
	for _, flag := range []string{"--join", "--invitation-file"} {
		if _, errs := b.Run(exitcode.Usage, "node", "start", "--print-config", flag, token); strings.Contains(errs, "hush") {
			t.Errorf("the error for %s = %q, want it without the token", flag, errs)
		}
	}
}

func TestKeygenCreatesItsDirectory(t *testing.T) {
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "etc", "brigade", "cluster.key")
	b.Run(exitcode.OK, "keygen", file)
	b.Run(exitcode.OK, "keygen", "--show", file)
}
