//go:build integration

package nodecmd_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
)

// TestJobsDoNotReachOtherNodes copies a folder that holds the state, tokens and keys of other nodes, and copies of those of this one.
func TestJobsDoNotReachOtherNodes(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	at := func(name string) string { return filepath.Join(n.Src, filepath.FromSlash(name)) }
	copied := func(from, to string) {
		text, err := os.ReadFile(from)
		if err := errors.Join(err, os.WriteFile(at(to), text, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	n.Write("other/photo", "of another node's owner")
	n.Write("wireguard/private", "yAnz5TF+lXXJte14tji3zlMNq+hd2rYUIgJBgB3fBmk=\n") // of the form of a key, and none of ours
	other, err := cluster.OpenDir(at("other/data"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = client.LocalToken(other.Path)
	if err := errors.Join(err, other.Close()); err != nil {
		t.Fatal(err)
	}
	n.Write("other/data/raft/raft.db", "its log")
	n.Run(exitcode.OK, "keygen", at("other/k"))
	n.Run(exitcode.OK, "keygen", at("two"))
	n.Run(exitcode.OK, "keygen", "--add", at("two"))
	n.Run(exitcode.OK, "ctl", "token", "add", "ann", "--role", "admin", "--out", at("ann"))
	copied(client.LocalTokenFile(n.Data), "saved")
	copied(n.Data+".key", "key of this node")

	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("home"))
	n.Reaches("home", fsm.Succeeded)
	var arrived []string
	if err := filepath.WalkDir(n.Dst, func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			name, _ := filepath.Rel(n.Dst, path)
			arrived = append(arrived, filepath.ToSlash(name))
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	arrived = slices.DeleteFunc(arrived, func(name string) bool { return strings.HasPrefix(name, "d/") })
	if want := []string{"other/photo", "wireguard/private"}; !slices.Equal(arrived, want) {
		t.Errorf("copied were %q, want %q", arrived, want)
	}
	refusedJob(n, "token", at("ann"), n.Dst, "a Brigade token or key")
	refusedJob(n, "raft", at("other/data/raft")+"/", n.Dst, "Brigade's own state")
}
