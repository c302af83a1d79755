//go:build integration

package nodecmd_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
)

func withKey(file string) []string {
	return []string{"--cluster-key-file", file, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0"}
}

// TestSnapshotNeedsTheKeyOfItsTime saves before, during and after a key rotation. Each restored
// cluster must sign reports with the key that the former one used at that time.
func TestSnapshotNeedsTheKeyOfItsTime(t *testing.T) {
	busy.Parallel(t)
	dir := t.TempDir()
	both := filepath.Join(dir, "both.key")
	_, err := keyring.NewKeyFile(both)
	must(t, err)
	n := treetest.StartNode(t, withKey(both)...)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	n.Run(exitcode.OK, "keygen", "--add", both)
	lines := bytes.Fields(readBytes(t, both))
	old, next := writeFile(t, filepath.Join(dir, "old.key"), lines[0]), writeFile(t, filepath.Join(dir, "next.key"), lines[1])
	reversed := writeFile(t, filepath.Join(dir, "reversed.key"), fmt.Appendf(nil, "%s\n%s\n", lines[1], lines[0]))
	signer := func() string {
		c, err := n.Client()
		must(t, err)
		defer c.Close()
		p, err := c.Proof(t.Context(), "photos", func(int64) {})
		must(t, err)
		return string(p.PublicKey)
	}
	before, during, after := filepath.Join(dir, "before"), filepath.Join(dir, "during"), filepath.Join(dir, "after")
	oldSigner := signer()
	n.Run(exitcode.OK, "ctl", "snapshot", "save", before)
	n.Run(exitcode.OK, "ctl", "key", "rotate", "--switch")
	n.Run(exitcode.OK, "ctl", "snapshot", "save", during)
	n.Run(exitcode.OK, "ctl", "key", "rotate", "--finish")
	n.Run(exitcode.OK, "ctl", "snapshot", "save", after)
	stop(n)

	for _, test := range []struct{ file, wrong, right string }{{before, next, reversed}, {during, old, next}, {after, old, both}} {
		moveTo(n, filepath.Join(t.TempDir(), "data"))
		_, errs := n.Run(exitcode.Fatal, "raft", "restore", test.file, "--cluster-key-file", test.wrong, "--yes")
		wantText(t, "restore with the wrong key", errs, "wrong cluster key", inspect(n.Bench, test.file).Keys[0])
		n.Run(exitcode.OK, "raft", "restore", test.file, "--cluster-key-file", test.right, "--yes")
		n.Start(withKey(test.right)...)
		if got, want := signer() == oldSigner, test.file == before; got != want {
			t.Errorf("restored from %s: signs with the old key = %v, want %v", test.file, got, want)
		}
		stop(n)
	}
}
