//go:build integration

package nodecmd_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/nodecmd"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// sampleValue is two values of a flag that differ from each other and from its default, and what both are shown as.
type sampleValue struct{ a, shownA, b, shownB string }

// sampleValues has a pair for every flag of node start. A flag that is new needs one.
func sampleValues() map[string]sampleValue {
	same := func(a, b string) sampleValue { return sampleValue{a, a, b, b} }
	return map[string]sampleValue{
		"data": same("/srv/a", "/srv/b"), "join": {"10.0.0.1", "10.0.0.1:7462", "10.0.0.2:9,10.0.0.3", "10.0.0.2:9,10.0.0.3:7462"},
		"name": same("a", "b"), "bind": same("10.0.0.8", "10.0.0.9"), "advertise": same("a.example", "b.example"),
		"http": {"127.0.0.1:1", "127.0.0.1:1", "127.0.0.2", "127.0.0.2:7460"}, "http-tls": {"always", "always", "auto", "auto"},
		"peer-port": same("1", "2"), "gossip-port": same("7", "8"), "cluster-key-file": same("/k/a", "/k/b"),
		"bootstrap-expect": same("3", "5"), "concurrency": same("3", "4"), "memory": same("10MiB", "20MiB"),
		"log-level": same("debug", "warn"), "log-format": same("json", "text"), "log-file": same("/l/a", "/l/b"),
		"log-max-size": same("1MiB", "2MiB"), "log-max-files": same("2", "3"), "stop-timeout": same("5s", "1m"), "core-dumps": same("true", "false"),
		"metrics-open": same("true", "false"), "paths": same("/srv/a", "/srv/a,/srv/b"), "token-hosts": same("a.example", ".b.example"),
		"invitation-file": same("/i/a", "/i/b"), "dump": same("headers", "none"), "label": same("site=a", "disk=ssd,site=b"),
		"worker": same("true", "false"),
	}
}

// nodeFlagNames are all flags of node start that are configuration, as the command has them.
func nodeFlagNames(t *testing.T, b *treetest.Bench) (names []string) {
	t.Helper()
	start, _, err := tree.New(b.App).Find([]string{"node", "start"})
	if err != nil {
		t.Fatal(err)
	}
	start.LocalNonPersistentFlags().VisitAll(func(flag *pflag.Flag) {
		switch flag.Name {
		case "config", "print-config", "check", "help":
		default:
			names = append(names, flag.Name)
		}
	})
	return names
}

// TestEveryFlagThreeWays gives every flag of a node by file, by variable over the file, and by command line over both.
func TestEveryFlagThreeWays(t *testing.T) {
	samples := sampleValues()
	for _, name := range nodeFlagNames(t, treetest.NewBench(t)) {
		t.Run(name, func(t *testing.T) {
			sample, ok := samples[name]
			if !ok {
				t.Fatal("the flag has no sample values here")
			}
			b := treetest.NewBench(t)
			file := filepath.Join(b.Dir, "node.yaml")
			write := func(value string) {
				text := fmt.Sprintf("%s: %q\n", strings.ReplaceAll(name, "-", "_"), value)
				if name != "cluster-key-file" {
					text += "cluster-key-file: /k\n"
				}
				if name == "worker" {
					text += "join: 127.0.0.1\n"
				}
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			expect := func(value, origin string, args ...string) {
				t.Helper()
				got := b.ShownConfig(append(args, "--config", file)...)[name]
				if got.Value != value || got.Origin != origin || got.Variable != nodecmd.VariableOf(name) {
					t.Errorf("%+v, want %q from %q", got, value, origin)
				}
			}
			if got := b.ShownConfig()[name]; got.Origin != "default" {
				t.Errorf("without any: %+v", got)
			}
			write(sample.a)
			expect(sample.shownA, file)
			b.Env[nodecmd.VariableOf(name)] = sample.b
			expect(sample.shownB, "environment: "+nodecmd.VariableOf(name))
			expect(sample.shownA, "command line", "--"+name+"="+sample.a)
			delete(b.Env, nodecmd.VariableOf(name))
			b.Env["BRIGADE_CONFIG"] = file
			if got := b.ShownConfig()[name]; got.Value != sample.shownA || got.Origin != file {
				t.Errorf("by BRIGADE_CONFIG: %+v", got)
			}
		})
	}
}

// TestPrintedConfigIsAConfig reads what --print-config printed as the file that --config names.
func TestPrintedConfigIsAConfig(t *testing.T) {
	b := treetest.NewBench(t)
	args := []string{"--memory", "10MiB", "--cluster-key-file", "/k/a key", "--join", "a,[::1]:9", "--core-dumps", "--data", "/srv/d \"q\""}
	printed, _ := b.Run(exitcode.OK, append([]string{"node", "start", "--print-config"}, args...)...)
	output.Contains(t, "printed", printed, `join: "a:7462,[::1]:9"`, "# command line", "# default", "live")
	for line := range strings.Lines(printed) {
		if !strings.HasPrefix(line, "#") && !strings.Contains(line, " # ") {
			t.Errorf("no origin in %q", line)
		}
	}
	file := filepath.Join(b.Dir, "printed.yaml")
	if err := os.WriteFile(file, []byte(printed), 0o600); err != nil {
		t.Fatal(err)
	}
	direct, again := b.ShownConfig(args...), b.ShownConfig("--config", file)
	for name, v := range direct {
		if got := again[name]; got.Value != v.Value {
			t.Errorf("%s = %q when loaded from the printed configuration, want %q", name, got.Value, v.Value)
		}
	}
}

// TestWrongValuesNameTheirPlace: what is wrong is looked for where it stands.
func TestWrongValuesNameTheirPlace(t *testing.T) {
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "node.yaml")
	if err := os.WriteFile(file, []byte("memory: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs := b.Run(exitcode.Usage, "node", "start", "--config", file)
	output.Contains(t, "file", errs, file+":1:1: memory: ", "8MiB")
	b.Env["BRIGADE_MEMORY"] = "2"
	_, errs = b.Run(exitcode.Usage, "node", "start", "--config", file)
	output.Contains(t, "variable", errs, "environment: BRIGADE_MEMORY: ", `"2"`)
	_, errs = b.Run(exitcode.Usage, "node", "start", "--config", file, "--memory", "3")
	output.Contains(t, "flag", errs, "flag --memory: ", `"3"`)
	if err := os.WriteFile(file, []byte("memry: 1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs = b.Run(exitcode.Usage, "node", "start", "--config", file)
	output.Contains(t, "unknown key", errs, file+":1:1: memry: unknown key", `did you mean "memory"?`)
}

// TestKeyIsNotShown gives a key where the name of its file belongs.
func TestKeyIsNotShown(t *testing.T) {
	b := treetest.NewBench(t)
	file := filepath.Join(b.Dir, "key")
	if _, err := keyring.NewKeyFile(file); err != nil {
		t.Fatal(err)
	}
	key, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.TrimSpace(string(key))
	b.Env["BRIGADE_CLUSTER_KEY_FILE"] = text
	out, errs := b.Run(exitcode.Usage, "node", "start", "--print-config")
	output.Contains(t, "stderr", errs, "BRIGADE_CLUSTER_KEY_FILE: expected the path of a key file, not the key itself")
	if strings.Contains(out+errs, text) {
		t.Error("the key is shown")
	}
	delete(b.Env, "BRIGADE_CLUSTER_KEY_FILE")
	if got := b.ShownConfig("--cluster-key-file", file)["cluster-key-file"].Value; got != file {
		t.Errorf("shown as %q, want %q", got, file)
	}
}
