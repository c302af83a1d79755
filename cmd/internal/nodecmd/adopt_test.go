//go:build integration

package nodecmd_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestNodeGetsAClusterKey starts a node that had none with a cluster key: what its jobs' credentials were sealed with is replaced, and they stay of
// use.
func TestNodeGetsAClusterKey(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	name, at := filepath.Join(n.Dir, "s3.yaml"), treetest.ClosedPort(t)
	text := fmt.Sprintf("id: photos\nsource: {url: \"s3://bucket/?endpoint=http://%s&region=r\", access_key: AK, secret_key: hush}\ndestination: {url: %q}\n", at, n.Dst)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", name)
	n.Reaches("photos", fsm.Paused) // nothing listens there
	restart := func(args ...string) {
		t.Helper()
		n.Kill <- os.Interrupt
		if code := <-n.End; code != exitcode.OK {
			t.Fatalf("node exit code = %d, want 0; log:\n%s", code, n.Log.String())
		}
		n.End <- exitcode.OK
		n.Start(args...)
	}
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, err := keyring.NewKeyFile(key); err != nil {
		t.Fatal(err)
	}
	several := []string{"--cluster-key-file", key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0"}
	restart(several...)
	beside, _ := nodekeys.OwnKeyFiles(n.Data)
	n.Eventually("nothing is sealed with the key from before", func() bool {
		_, err := os.Stat(beside)
		return errors.Is(err, fs.ErrNotExist)
	})
	var d client.KeyStatus
	out, _ := n.Run(exitcode.OK, "ctl", "key", "rotate", "--json")
	if err := json.Unmarshal([]byte(out), &d); err != nil || d.Phase != client.KeySettled {
		t.Errorf("the change of keys is not over: %+v, %v", d, err)
	}
	restart(several...)
	n.Run(exitcode.OK, "ctl", "continue", "photos")
	n.Reaches("photos", fsm.Paused)
	out, _ = n.Run(exitcode.OK, "ctl", "status", "--jobID", "photos", "--json")
	output.Contains(t, "why it is paused", out, at)
	if log := n.Log.String(); strings.Contains(log, keyring.ErrOtherKey.Error()) {
		t.Errorf("the credentials are locked:\n%s", log)
	}

	// Without the key it would be alone, with the state of a cluster.
	n.Kill <- os.Interrupt
	if code := <-n.End; code != exitcode.OK {
		t.Fatalf("node exit code = %d, want 0; log:\n%s", code, n.Log.String())
	}
	n.End <- exitcode.OK
	_, errs := n.Run(exitcode.Fatal, "node", "start", "--data", n.Data, "--http", "127.0.0.1:0", "--cluster-key-file", "")
	output.Contains(t, "without the key", errs, n.Data+" uses cluster key", "pass --config")
}

// TestOwnKeyFileAsClusterKey: a node of its own that goes on with its own key file as the cluster key has that changed as any other.
func TestOwnKeyFileAsClusterKey(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	beside, _ := nodekeys.OwnKeyFiles(n.Data)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	n.Kill <- os.Interrupt
	if code := <-n.End; code != exitcode.OK {
		t.Fatalf("node exit code = %d, want 0; log:\n%s", code, n.Log.String())
	}
	n.End <- exitcode.OK
	n.Start("--cluster-key-file", beside, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0")
	keygen(n, "--add", beside)
	n.Run(exitcode.OK, "ctl", "key", "rotate", "--switch")
	n.Eventually("all is sealed with the new key", func() bool {
		out, _ := n.Run(exitcode.OK, "ctl", "key", "rotate", "--json")
		var d client.KeyStatus
		return json.Unmarshal([]byte(out), &d) == nil && d.Phase != client.KeySettled
	})
	if keys, err := keyring.ReadKeys(beside); err != nil || len(keys) != 2 {
		t.Errorf("the key file has %d keys, %v", len(keys), err)
	}
}
