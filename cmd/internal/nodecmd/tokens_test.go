//go:build integration

package nodecmd_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/ports"
)

// startSecured starts a node with a cluster key, whose API is at an address.
func startSecured(t *testing.T, http string, args ...string) *treetest.Node {
	t.Helper()
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	return treetest.StartNode(t, append([]string{
		"--http", http, "--cluster-key-file", key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0",
		"--log-level", "debug",
	}, args...)...)
}

// visitor is somebody else, who has a token file and an address.
func visitor(t *testing.T, n *treetest.Node, tokenFile string) *treetest.Bench {
	t.Helper()
	addr, err := client.ReadAddr(n.Data)
	if err != nil {
		t.Fatal(err)
	}
	v := n.As(t)
	v.Env = map[string]string{"XDG_STATE_HOME": t.TempDir(), "BRIGADE_ADDR": addr, "BRIGADE_TOKEN_FILE": tokenFile}
	v.App.Getenv = func(name string) string { return v.Env[name] }
	return v
}

// TestAccess drives a node with TLS by token files of every role.
func TestAccess(t *testing.T) {
	busy.Parallel(t)
	n := startSecured(t, "127.0.0.1:0", "--http-tls", "always")
	addr, err := client.ReadAddr(n.Data)
	if err != nil || !strings.HasPrefix(addr, "https://127.0.0.1:") {
		t.Fatalf("the API is at %s: %v", addr, err)
	}
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name+".token") }
	validUntil := func() string { return "valid until " + time.Now().Add(30*24*time.Hour).UTC().Format("2006-01-02T") }
	for _, role := range []string{"viewer", "operator", "admin"} {
		earliest := validUntil()
		out, _ := n.Run(exitcode.OK, "ctl", "token", "add", "the-"+role, "--role", role, "--expires", "30d", "--out", file(role))
		output.Contains(t, "token add", out, "the-"+role, role)
		if !strings.Contains(out, earliest) { // midnight may have passed
			output.Contains(t, "token add", out, validUntil())
		}
		info, err := os.Stat(file(role))
		if err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("token file mode = %v, %v; want 0600", info.Mode(), err)
		}
	}
	viewer, operator, admin := visitor(t, n, file("viewer")), visitor(t, n, file("operator")), visitor(t, n, file("admin"))
	job := n.JobFile("photos")
	viewer.Run(exitcode.OK, "ctl", "status")
	_, errs := viewer.Run(exitcode.Fatal, "ctl", "add", job)
	output.Contains(t, "viewer adds a job", errs, "requires the operator role", "token the-viewer has the viewer role")
	_, errs = viewer.Run(exitcode.Fatal, "ctl", "history")
	output.Contains(t, "viewer reads the history", errs, "requires the operator role")
	operator.Run(exitcode.OK, "ctl", "add", job)
	n.Reaches("photos", fsm.Succeeded)
	_, errs = operator.Run(exitcode.Fatal, "ctl", "set", "max-worker-num=2")
	output.Contains(t, "operator changes settings", errs, "requires the admin role")
	_, errs = operator.Run(exitcode.Fatal, "node", "stop")
	output.Contains(t, "operator stops the node", errs, "requires the admin role")
	_, errs = operator.Run(exitcode.Fatal, "ctl", "token", "list")
	output.Contains(t, "operator lists tokens", errs, "requires the admin role")
	admin.Run(exitcode.OK, "ctl", "set", "max-worker-num=2")
	out, _ := admin.Run(exitcode.OK, "ctl", "token", "list")
	output.Contains(t, "token list", out, "NAME", "the-admin", "the-operator", "the-viewer", "operator")
	out, _ = admin.Run(exitcode.OK, "ctl", "token", "rm", "the-viewer")
	output.Contains(t, "token rm", out, "the-viewer removed")
	_, errs = viewer.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "removed token", errs, "has been revoked")

	n.Run(exitcode.Fatal, "node", "leave") // the only node: not a thing that was done
	out, _ = operator.Run(exitcode.OK, "ctl", "history")
	output.Contains(t, "history", out, "TIME", "TOKEN", "the-operator", "add", "photos", "the-admin", "max-worker-num", "127.0.0.1", "token-rm")
	if strings.Contains(out, "leave") {
		t.Errorf("the history tells of what was refused:\n%s", out)
	}
	for line := range strings.Lines(out) {
		if len(strings.TrimRight(line, "\n")) > 80 {
			t.Errorf("wider than 80 columns: %s", line)
		}
	}
	out, _ = operator.Run(exitcode.OK, "ctl", "history", "--json")
	last := strings.Split(strings.TrimSpace(out), "\n")
	var e client.Event
	if err := json.Unmarshal([]byte(last[len(last)-1]), &e); err != nil || e.Verb != "token-rm" || e.Actor != "the-admin" || e.Target != "the-viewer" ||
		e.Node != self(n) || time.Since(e.At).Abs() > treetest.Patience {
		t.Errorf("last event = %+v, %v; want a recent token-rm of the-viewer by the-admin on this node", e, err)
	}
	checkNoSecrets(n, dir, out)
}

// checkNoSecrets looks for the tokens in a folder wherever a node says or keeps something.
func checkNoSecrets(n *treetest.Node, dir string, said ...string) {
	n.T.Helper()
	tokens, err := filepath.Glob(filepath.Join(dir, "*.token"))
	if err != nil || len(tokens) == 0 {
		n.T.Fatalf("Glob(*.token) = %d files, %v; want at least one", len(tokens), err)
	}
	local := client.LocalTokenFile(n.Data)
	for _, file := range append(tokens, local) {
		line, err := os.ReadFile(file)
		if err != nil {
			n.T.Fatal(err)
		}
		secret := bytes.Split(line, []byte("."))[2]
		for _, text := range append(said, n.Log.String()) {
			if strings.Contains(text, string(secret)) {
				n.T.Errorf("the secret of %s is told", filepath.Base(file))
			}
		}
		looked := 0
		err = filepath.WalkDir(n.Data, func(path string, d fs.DirEntry, err error) error {
			if errors.Is(err, fs.ErrNotExist) { // the node runs
				return nil
			}
			if err != nil || d.IsDir() || path == local {
				return err
			}
			content, err := os.ReadFile(path)
			if errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			looked++
			if bytes.Contains(content, secret) {
				n.T.Errorf("%s holds the secret of %s", path, filepath.Base(file))
			}
			return err
		})
		if err != nil || looked < 4 {
			n.T.Errorf("%d files looked at: %v", looked, err)
		}
	}
}

// TestAccessOffLoopback has the API listen on all addresses. Without more being asked for, it speaks TLS.
func TestAccessOffLoopback(t *testing.T) {
	busy.Parallel(t)
	n := startSecured(t, "0.0.0.0:0")
	addr, err := client.ReadAddr(n.Data)
	if err != nil || !strings.HasPrefix(addr, "https://127.0.0.1:") {
		t.Fatalf("the API is at %s: %v", addr, err)
	}
	token := filepath.Join(t.TempDir(), "ann.token")
	n.Run(exitcode.OK, "ctl", "token", "add", "ann", "--role", "viewer", "--out", token)
	v := visitor(t, n, token)
	v.Run(exitcode.OK, "ctl", "status")

	host := strings.TrimPrefix(addr, "https://")
	v.Env["BRIGADE_ADDR"] = "http://" + host
	_, errs := v.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "HTTP on the TLS port", errs, "the port requires TLS; use https://"+host)

	plain := treetest.StartNode(t)
	plainAddr, err := client.ReadAddr(plain.Data)
	if err != nil {
		t.Fatal(err)
	}
	v.Env["BRIGADE_ADDR"] = "https://" + plainAddr
	_, errs = v.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "TLS on the HTTP port", errs, "does not use TLS; use http://"+plainAddr)

	other := startSecured(t, "127.0.0.1:0", "--http-tls", "always")
	if v.Env["BRIGADE_ADDR"], err = client.ReadAddr(other.Data); err != nil {
		t.Fatal(err)
	}
	_, errs = v.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "another cluster", errs, "not issued by the CA of the token's cluster")
	if strings.Contains(other.Log.String(), "without a valid token") {
		t.Error("the token was shown to another cluster")
	}
}

// TestTokenAdd makes tokens with and without a file.
func TestTokenAdd(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	out, errs := n.Run(exitcode.OK, "ctl", "token", "add", "ann", "--role", "operator")
	if !strings.HasPrefix(out, "brigade1.") || strings.Count(out, "\n") != 1 || errs != "" {
		t.Errorf("stdout %d bytes, stderr %q", len(out), errs)
	}
	file := filepath.Join(n.Dir, "ann.token")
	if err := os.WriteFile(file, []byte(out), 0o600); err != nil {
		t.Fatal(err)
	}
	visitor(t, n, file).Run(exitcode.OK, "ctl", "status")
	_, errs = n.Run(exitcode.Fatal, "ctl", "token", "add", "bob", "--role", "viewer", "--out", file)
	output.Contains(t, "a file that is there", errs, file+" already exists")
	again := filepath.Join(n.Dir, "again.token")
	_, errs = n.Run(exitcode.Fatal, "ctl", "token", "add", "ann", "--role", "viewer", "--out", again)
	output.Contains(t, "a name that is taken", errs, `a token named "ann"`)
	if _, err := os.Stat(again); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a file without a token is left: %v", err)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "token", "add", "short", "--role", "viewer", "--expires", "1s", "--json")
	var made client.MadeToken
	if err := json.Unmarshal([]byte(out), &made); err != nil || made.ExpiresAt == nil {
		t.Fatalf("decoding the new token: error = %v, want nil and an expiration time", err)
	}
	if err := os.WriteFile(again, []byte(made.Token+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	v := visitor(t, n, again)
	n.Eventually("the token expires", func() bool {
		v.Stdout.Reset()
		return tree.Run(t.Context(), v.App, []string{"ctl", "status"}) == exitcode.Fatal
	})
	output.Contains(t, "expired token", v.Stderr.String(), "token short expired at")
	out, _ = n.Run(exitcode.OK, "ctl", "token", "list")
	output.Contains(t, "token list", out, "ann", "until revoked", "short", "expired")
	out, _ = n.Run(exitcode.OK, "ctl", "token", "list", "--json")
	if strings.Contains(out, "hash") || strings.Contains(out, `"token"`) {
		t.Errorf("the list tells more than it should: %s", out)
	}
}

func TestTokenBadInput(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	other := filepath.Join(n.Dir, "newer.token")
	if err := os.WriteFile(other, []byte("brigade9.a.bcdefghijklmnopqrstuvwxyz\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		code  int
		args  []string
		wants []string
	}{
		"no role":          {2, []string{"ctl", "token", "add", "x"}, []string{"--role", "viewer, operator, admin"}},
		"unknown role":     {2, []string{"ctl", "token", "add", "x", "--role", "root"}, []string{`"root"`, "viewer, operator, admin"}},
		"bad expiry":       {2, []string{"ctl", "token", "add", "x", "--role", "viewer", "--expires", "soon"}, []string{"--expires", "30d"}},
		"past expiry":      {2, []string{"ctl", "token", "add", "x", "--role", "viewer", "--expires", "-1d"}, []string{"--expires", "30d"}},
		"bad name":         {1, []string{"ctl", "token", "add", "a/b", "--role", "viewer"}, []string{`"a/b"`, "letters, digits"}},
		"local":            {1, []string{"ctl", "token", "add", "local", "--role", "viewer"}, []string{`"local"`}},
		"no name":          {2, []string{"ctl", "token", "add", "--role", "viewer"}, []string{"see brigade ctl token add --help"}},
		"rm of unknown":    {1, []string{"ctl", "token", "rm", "nope"}, []string{`"nope"`}},
		"rm of local":      {1, []string{"ctl", "token", "rm", "local"}, []string{`"local"`}},
		"no folder":        {1, []string{"ctl", "token", "add", "x", "--role", "viewer", "--out", filepath.Join(n.Dir, "none", "f")}, []string{"none"}},
		"unknown verb":     {2, []string{"ctl", "token", "ad"}, []string{"did you mean add"}},
		"newer token":      {1, []string{"ctl", "status", "--token-file", other}, []string{"does not contain a token that this version supports"}},
		"clear off a node": {2, []string{"ctl", "status", "--addr", "http://" + ports.NoHost + ":7460"}, []string{"unencrypted"}},
		"no authority":     {2, []string{"ctl", "status", "--addr", ports.NoHost + ":7460"}, []string{"brigade ctl token add"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, errs := n.As(t).Run(test.code, test.args...)
			output.Contains(t, "stderr", errs, test.wants...)
		})
	}
	out, _ := n.Run(exitcode.OK, "ctl", "token", "list")
	output.Contains(t, "token list", out, "no tokens have been created")
}

func TestTLSNeedsAKey(t *testing.T) {
	b := treetest.NewBench(t)
	for _, args := range [][]string{{"--http", "0.0.0.0:0"}, {"--http-tls", "always"}, {"--http", "node.example.com"}} {
		_, errs := b.Run(exitcode.Usage, append([]string{"node", "start", "--data", filepath.Join(b.Dir, "data")}, args...)...)
		output.Contains(t, "stderr", errs, args[0], "--cluster-key-file")
	}
	_, errs := b.Run(exitcode.Usage, "node", "start", "--http-tls", "never")
	output.Contains(t, "stderr", errs, `"never"`, "auto, always")
}
