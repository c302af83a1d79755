//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

func onLoopback(args ...string) []string {
	return append([]string{"--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0"}, args...)
}

// newMachine returns a node that has not been started, with a token in its environment.
func newMachine(t *testing.T, token string) *treetest.Node {
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"], n.Env["BRIGADE_INVITATION"] = n.Data, token
	return n
}

// startManaged starts the first node of a cluster. On loopback, it would not create its own key.
func startManaged(t *testing.T, args ...string) *treetest.Node {
	n := newMachine(t, "")
	must(t, os.Mkdir(n.Data, 0o700))
	must(t, nodekeys.WriteManaged(n.Data, keyring.NewKey()))
	n.Start(onLoopback(args...)...)
	return n
}

func invite(n *treetest.Node, args ...string) string {
	n.T.Helper()
	out, _ := n.Run(exitcode.OK, append([]string{"node", "invite"}, args...)...)
	return strings.TrimSpace(out)
}

func failToJoin(n *treetest.Node, address string) string {
	n.T.Helper()
	_, errs := n.Run(exitcode.Fatal, append([]string{"node", "start", "--http", "127.0.0.1:0"}, onLoopback("--join", address)...)...)
	return errs
}

func TestJoinAcceptsEveryAddressOfANode(t *testing.T) {
	busy.Parallel(t)
	first := startManaged(t, "--http-tls", "always")
	shown, token := first.Machines().Nodes[0], invite(first, "--uses", "4")
	var last *treetest.Node
	for _, address := range []string{shown.Address, first.Gossip(), "https://" + shown.API + "/"} {
		last = newMachine(t, token)
		last.Start(onLoopback("--join", address)...)
		output.Contains(t, "output", last.Log.String(), "Not joined yet", "Back up:     "+nodekeys.ManagedFile(last.Data))
		if secret := strings.Split(token, ".")[2]; strings.Contains(last.Log.String()+first.Log.String(), secret) {
			t.Error("a log contains the token")
		}
	}
	alive(first, 4)
	out, _ := first.Run(exitcode.OK, "node", "invite", "list")
	output.Contains(t, "list", out, "open", "3 of 4")
}

func TestRejectedInvitationsAreExplained(t *testing.T) {
	busy.Parallel(t)
	first, other := startManaged(t), startManaged(t)
	address, token := first.Gossip(), invite(first)

	output.Contains(t, "another cluster", failToJoin(newMachine(t, invite(other)), address), "the token was not sent")
	first.Run(exitcode.OK, "node", "invite", "revoke", strings.Split(token, ".")[1])
	output.Contains(t, "revoked", failToJoin(newMachine(t, token), address), "has been revoked", "brigade node invite")

	alone := treetest.StartNode(t)
	_, errs := alone.Run(exitcode.Fatal, "node", "invite")
	output.Contains(t, "invite at a standalone node", errs, "--bind")
	stop(alone)
	output.Contains(t, "join with a standalone node's data", failToJoin(alone, address), "mv "+alone.Data)
}

func TestInterruptedJoinCanBeRepeated(t *testing.T) {
	busy.Parallel(t)
	first := startManaged(t)
	token := invite(first)
	n := newMachine(t, "")
	file, obstacle := filepath.Join(n.Dir, "invitation"), filepath.Join(n.Data, "options.json")
	must(t, os.WriteFile(file, []byte(token+"\n"), 0o600))
	n.Env["BRIGADE_INVITATION_FILE"] = file
	must(t, os.MkdirAll(filepath.Join(obstacle, "x"), 0o700)) // The node fails after it has received the key.
	output.Contains(t, "first attempt", failToJoin(n, first.Gossip()), "options.json")
	output.Contains(t, "another machine", failToJoin(newMachine(t, token), first.Gossip()), "already been used")
	must(t, os.RemoveAll(obstacle))
	n.Start(onLoopback("--join", first.Gossip())...)
	alive(first, 2)
	out, _ := first.Run(exitcode.OK, "ctl", "history")
	output.Contains(t, "history", out, "invite", "invitation", "join")
}

func TestInvitationOutlivesKeysAndLeaders(t *testing.T) {
	busy.Parallel(t)
	first := startManaged(t, "--http-tls", "always")
	token, original := invite(first, "--uses", "3"), keygen(first, "--show", nodekeys.ManagedFile(first.Data))
	second := newMachine(t, token)
	second.Start(onLoopback("--join", first.Gossip())...)
	alive(first, 2)
	for range 2 {
		first.RotateKey("--new", "--finish")
	}
	retired := filepath.Join(second.Data, "retired-"+strings.TrimSpace(original)+".key")
	if got := keygen(second, "--show", retired); got != original {
		t.Errorf("%s contains key %q, want %q", retired, got, original)
	}
	third := newMachine(t, token)
	third.Start(onLoopback("--join", second.Gossip())...)
	alive(first, 3)

	leader := self(first)
	first.Eventually("all nodes vote", func() bool {
		return !slices.ContainsFunc(first.Machines().Nodes, func(m client.Machine) bool { return m.Role == "nonvoter" })
	})
	stop(first)
	second.Eventually("another node leads", func() bool { return !slices.Contains([]string{"", leader}, second.Machines().Leader) })
	fourth := newMachine(t, token)
	fourth.Start(onLoopback("--join", third.Gossip())...)
	if got, want := keygen(fourth, "--show", nodekeys.ManagedFile(fourth.Data)), keygen(first, "--show", nodekeys.ManagedFile(first.Data)); got != want {
		t.Errorf("the last node has the keys %q, want %q", got, want)
	}
}

func TestInvitedNodesFollowAKeyFile(t *testing.T) {
	busy.Parallel(t)
	c := newTeam(t, 1)
	first := c.nodes[0]
	invited := newMachine(t, invite(first))
	invited.Start(onLoopback("--join", first.Gossip())...)
	alive(first, 2)
	_, errs := first.Run(exitcode.Fatal, "ctl", "key", "rotate", "--new")
	output.Contains(t, "--new without a new key", errs, "brigade keygen --add")
	keygen(first, "--add", c.key)
	first.RotateKey("--new", "--finish")
	want := strings.Fields(keygen(first, "--show", c.key))[1] + "\n"
	invited.Eventually("the invited node has only the new key", func() bool {
		return keygen(invited, "--show", nodekeys.ManagedFile(invited.Data)) == want
	})

	stop(invited)
	stranger := filepath.Join(invited.Dir, "other.key")
	keygen(invited, stranger)
	_, errs = invited.Run(exitcode.Fatal, "node", "start", "--check", "--cluster-key-file", stranger)
	output.Contains(t, "another key file", errs, "omit --cluster-key-file")
}
