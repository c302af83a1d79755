//go:build integration

package nodecmd_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

var wrapped = regexp.MustCompile(`\n {20,}`)

// TestKeyRotateCommand shows what the command says at each step, on three nodes that share a key file.
func TestKeyRotateCommand(t *testing.T) {
	busy.Parallel(t)
	c := newTeam(t, 3)
	n := c.nodes[0]
	alive(n, 3)
	said := func(args ...string) string {
		out := n.RotateKey(args...)
		for line := range strings.Lines(out) {
			if table := !strings.Contains(line, "next: ") && !strings.Contains(line, "to do: "); table && len(line) > 81 {
				t.Errorf("wider than 80 columns: %s", line)
			}
		}
		// On a busy machine a node may be "suspect", which widens its column and wraps the last one.
		return wrapped.ReplaceAllString(out, " ")
	}
	output.Contains(t, "before", said(), "current key:", "  current key\n", "next: nothing", "brigade keygen --add FILE")
	out, _ := n.Run(exitcode.OK, "keygen", "--add", c.key)
	output.Contains(t, "keygen --add", out, c.key, "copy it to every node", "brigade ctl key rotate")
	ids := strings.Fields(keygen(n, "--show", c.key))
	_, errs := n.Run(exitcode.Fatal, "keygen", "--add", c.key)
	output.Contains(t, "a third key", errs, ids[0], ids[1])
	output.Contains(t, "offered", said(), ids[0], "new key:     "+ids[1], "has the new key", "next: brigade ctl key rotate --switch")
	_, errs = n.Run(exitcode.Usage, "ctl", "key", "rotate", "--without", self(n))
	output.Contains(t, "without alone", errs, "--switch or --finish")
	_, errs = n.Run(exitcode.Fatal, "ctl", "key", "rotate", "--switch", "--without", "zz")
	output.Contains(t, "without a node", errs, `no node is named "zz", and it is not a unique node ID prefix (matches: 0)`)
	_, errs = n.Run(exitcode.Usage, "ctl", "key", "rotate", "--switch", "--finish")
	output.Contains(t, "two steps", errs, "cannot be combined")
	_, errs = n.Run(exitcode.Usage, "keygen", "--add", "--show", c.key)
	output.Contains(t, "keygen", errs, "cannot be combined")
	output.Contains(t, "switched", said("--switch"), "old key:     "+ids[0], "has the old key", "next: brigade ctl key rotate --finish")
	output.Contains(t, "back", said("--back"), "current key: "+ids[0], "old key:     "+ids[1])
	output.Contains(t, "on again", said("--switch"), "current key: "+ids[1])
	output.Contains(t, "over", said("--finish"), "current key: "+ids[1], "retired key still in key file", "next: remove the old key", "--remove "+ids[0])
	n.Run(exitcode.OK, "keygen", "--remove", ids[0], c.key)
	output.Contains(t, "after", said(), "next: nothing")
	var d client.KeyStatus
	out, _ = c.nodes[2].Run(exitcode.OK, "ctl", "key", "rotate", "--json")
	if err := json.Unmarshal([]byte(out), &d); err != nil || d.Phase != client.KeySettled || len(d.Nodes) != 3 {
		t.Errorf("key status = %+v, %v; want phase %v on 3 nodes", d, err, client.KeySettled)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "history")
	output.Contains(t, "history", out, "key-use", "key-back", "key-end", ids[0])

	alone := treetest.StartNode(t)
	_, errs = alone.Run(exitcode.Fatal, "ctl", "key", "rotate")
	output.Contains(t, "without a key", errs, "no cluster key")
}

func keygen(n *treetest.Node, args ...string) string {
	n.T.Helper()
	out, _ := n.Run(exitcode.OK, append([]string{"keygen"}, args...)...)
	return out
}

// TestTokenFilesFollowTheKey has token files of a visitor and of the node itself take up a new authority.
func TestTokenFilesFollowTheKey(t *testing.T) {
	busy.Parallel(t)
	n := startSecured(t, "127.0.0.1:0", "--http-tls", "always")
	token, locked := filepath.Join(n.Dir, "ann.token"), filepath.Join(n.Dir, "locked.token")
	n.Run(exitcode.OK, "ctl", "token", "add", "ann", "--role", "viewer", "--out", token)
	n.Run(exitcode.OK, "ctl", "token", "add", "bob", "--role", "viewer", "--out", locked)
	key := keyFile(n)
	keygen(n, "--add", key)
	n.Run(exitcode.OK, "ctl", "key", "rotate", "--switch")
	was, local := readFile(t, token), readFile(t, client.LocalTokenFile(n.Data))
	v := visitor(t, n, token)
	_, errs := v.Run(exitcode.OK, "ctl", "status")
	is := readFile(t, token)
	if is == was || len(is) != len(was) || errs != "" {
		t.Errorf("the token file was not renewed: %q", errs)
	}
	authority := func(line string) string { return line[strings.LastIndexByte(line, '.'):] }
	if authority(is) != authority(local) || authority(was) == authority(local) {
		t.Error("visitor and node name different authorities")
	}
	if os.Geteuid() != 0 { // whom no mode keeps from writing
		if err := os.Chmod(locked, 0o400); err != nil {
			t.Fatal(err)
		}
		_, errs = visitor(t, n, locked).Run(exitcode.OK, "ctl", "status")
		output.Contains(t, "a file that cannot be changed", errs, locked, "get a new token")
	}
	n.Run(exitcode.OK, "ctl", "key", "rotate", "--finish")
	v.Run(exitcode.OK, "ctl", "status")
	if err := os.WriteFile(token, []byte(was), 0o600); err != nil {
		t.Fatal(err)
	}
	_, errs = visitor(t, n, token).Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "the old authority", errs, "get a new token file")
}

// keyFile finds the key file in what the node was started with.
func keyFile(n *treetest.Node) string {
	n.T.Helper()
	at := slices.Index(n.Args, "--cluster-key-file")
	if at < 0 {
		n.T.Fatal("the node has no key file")
	}
	return n.Args[at+1]
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
