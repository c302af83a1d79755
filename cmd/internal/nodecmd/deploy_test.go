//go:build integration

package nodecmd_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/nodecmd"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
)

// deployFile reads a file that is shipped for installation.
func deployFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "..", "deploy", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestExampleConfig: the example shows every key with its default, and with all of them in force it is a configuration.
func TestExampleConfig(t *testing.T) {
	b := treetest.NewBench(t)
	example := deployFile(t, "node.yaml")
	file := filepath.Join(b.Dir, "node.yaml")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(example)
	plain := b.ShownConfig("--config", file)
	write(regexp.MustCompile(`(?m)^#([a-z-]+: )`).ReplaceAllString(example, "$1"))
	inForce := b.ShownConfig("--config", file)
	// by machine and key
	differ := map[string]bool{"data": true, "cluster-key-file": true, "join": true, "advertise": true, "bind": true, "log-file": true, "paths": true, "token-hosts": true}
	differ["label"], differ["invitation-file"] = true, true
	for _, name := range nodeFlagNames(t, b) {
		if got := plain[name].Origin; got != "default" {
			t.Errorf("%s is not commented out: %s", name, got)
		}
		if got := inForce[name]; got.Origin != file || got.Value != plain[name].Value && !differ[name] {
			t.Errorf("%s: the example says %q (%s), the default is %q", name, got.Value, got.Origin, plain[name].Value)
		}
		live := regexp.MustCompile(`(?m)^#` + name + `: .*# live`).MatchString(example)
		if live != plain[name].Live {
			t.Errorf("%s: marked live: %v, is: %v", name, live, plain[name].Live)
		}
	}
}

// TestExampleEnvironment: what the example of variables names for the node is known.
func TestExampleEnvironment(t *testing.T) {
	known := map[string]bool{}
	for _, name := range nodeFlagNames(t, treetest.NewBench(t)) {
		known[nodecmd.VariableOf(name)] = true
	}
	found := regexp.MustCompile(`BRIGADE_[A-Z_]+`).FindAllString(deployFile(t, "node.env"), -1)
	for _, name := range found {
		if !known[name] {
			t.Errorf("%s is no variable of a node", name)
		}
	}
	if len(found) == 0 {
		t.Error("the example names none")
	}
}

// mostExposure is what `systemd-analyze security` may rate the unit at, in tenths of 10 points; lower is safer.
const mostExposure = 20

// TestUnit has systemd read the unit, and rate what it leaves open.
func TestUnit(t *testing.T) {
	analyze := needs.Tool(t, "systemd-analyze", "systemd")
	unit := deployFile(t, "brigade.service")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const installed = "/usr/local/bin/brigade"
	if !strings.Contains(unit, "ExecStart="+installed+" node start --config /etc/brigade/node.yaml\n") {
		t.Error("the unit starts something else")
	}
	file := filepath.Join(t.TempDir(), "brigade.service")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(unit, installed, self)), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"verify", "--man=no", file},
		{"security", "--offline=true", "--no-pager", fmt.Sprintf("--threshold=%d", mostExposure), file},
	} {
		out, err := exec.Command(analyze, args...).CombinedOutput()
		if err != nil || args[0] == "verify" && len(bytes.TrimSpace(out)) > 0 { // of unknown keys it only warns
			t.Errorf("systemd-analyze %s: %v\n%s", args[0], err, out)
		}
	}
	for _, must := range []string{
		"Type=notify", "NoNewPrivileges=yes", "ProtectSystem=strict", "StateDirectory=brigade", "LimitNOFILE=", "LimitCORE=0",
		"TimeoutStopSec=", "Restart=on-failure", "WatchdogSec=", "RestartPreventExitStatus=2", "ExecReload=/bin/kill -HUP $MAINPID",
	} {
		if !strings.Contains(unit, "\n"+must) {
			t.Errorf("the unit lacks %s", must)
		}
	}
	if strings.Contains(unit, "ProtectHome=yes") || strings.Contains(unit, "ProtectHome=tmpfs") || strings.Contains(unit, "PrivateTmp=yes") {
		t.Error("the unit hides folders, which would look like empty sources")
	}
}

// TestUnitOnOldSystemd rejects the settings that keep systemd 219 and 237 from starting the node. The
// versions are those of systemd's NEWS file.
func TestUnitOnOldSystemd(t *testing.T) {
	unit := deployFile(t, "brigade.service")
	for pattern, why := range map[string]string{
		`SystemCallFilter=[^~\n]*@.*`: "unknown groups are ignored, so an allow list of groups denies every call",
		`\w+=.*%[SCL].*`:              "these specifiers need version 236",
		`Timeout\w+=infinity`:         "infinity needs version 229",
		`Exec\w+=-?[+!:].*`:           "these prefixes need version 231 or later",
		`Type=(exec|notify-reload)`:   "these types need version 240 or later",
	} {
		if line := regexp.MustCompile(`(?m)^` + pattern).FindString(unit); line != "" {
			t.Errorf("the unit has %q, but %s", line, why)
		}
	}
	for _, dir := range []string{"/var/lib/brigade", "/var/cache/brigade", "/var/log/brigade"} {
		if !regexp.MustCompile(`(?m)^ExecStartPre=.*install -d -o brigade .*` + dir).MatchString(unit) {
			t.Errorf("no ExecStartPre creates %s, and systemd does that only from version 235 on", dir)
		}
	}
}

// TestSysusers has systemd read the user that the unit runs as.
func TestSysusers(t *testing.T) {
	sysusers := needs.Tool(t, "systemd-sysusers", "systemd")
	file := filepath.Join(t.TempDir(), "brigade.conf")
	if err := os.WriteFile(file, []byte(deployFile(t, "brigade.sysusers")), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command(sysusers, "--dry-run", file).CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("user brigade")) && !bytes.Contains(out, []byte("'brigade'")) {
		t.Errorf("sysusers --dry-run = %v, want it to create the user brigade; output:\n%s", err, out)
	}
	output.Contains(t, "unit", deployFile(t, "brigade.service"), "User=brigade\n", "Group=brigade\n")
}

// TestKubernetes has the program read the command line of the example for Kubernetes.
func TestKubernetes(t *testing.T) {
	text := deployFile(t, "kubernetes.yaml")
	for _, kind := range []string{"StatefulSet", "Deployment"} {
		_, object, _ := strings.Cut(text, "kind: "+kind)
		_, list, _ := strings.Cut(object, "args:\n")
		list, _, _ = strings.Cut(list, "ports:")
		var args []string
		for line := range strings.Lines(list) {
			if arg, ok := strings.CutPrefix(strings.TrimSpace(line), "- "); ok {
				args = append(args, arg)
			}
		}
		shown := treetest.NewBench(t).ShownConfig(args[2:]...)
		if got := shown["join"].Value; args[0]+args[1] != "nodestart" || got != "brigade-0.brigade:7462,brigade-1.brigade:7462,brigade-2.brigade:7462" {
			t.Errorf("arguments = %q, join = %q; want node start, joining brigade-0 to brigade-2 on port 7462", args, got)
		}
	}
	output.Contains(t, "manifest", text, "path: /readyz", "path: /healthz", `secretName: "brigade-key"`)
}
