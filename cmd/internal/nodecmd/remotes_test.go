//go:build integration

package nodecmd_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/output"
)

// A remote is used through and by a node without the state. It then outlives a rotation of the
// cluster key, the removal of the old key, and a restore from a snapshot.
func TestRemoteSurvivesKeyRotationAndRestore(t *testing.T) {
	busy.Parallel(t)
	server, endpoint := fakes3.Start(t, fakes3.Habits{})
	server.OnRequest(func(w http.ResponseWriter, r *http.Request) bool {
		signed := strings.Contains(r.Header.Get("Authorization"), "=shared/")
		if !signed {
			w.WriteHeader(http.StatusForbidden)
		}
		return !signed
	})
	c := newTeam(t, 1)
	first, worker := c.nodes[0], &treetest.Node{Bench: treetest.NewBench(t)}
	worker.Data = filepath.Join(worker.Dir, "data")
	worker.Env["BRIGADE_DATA"], worker.App.WorksOnly = worker.Data, true
	c.start(worker)
	alive(first, 2)
	api, err := worker.Client()
	must(t, err)
	defer api.Close()
	worker.Eventually("the remote is added", func() bool {
		_, err := api.AddRemote(t.Context(), client.RemoteDefinition{Name: "nas", Provider: "s3", Endpoint: endpoint, AccessKey: "shared", SecretKey: "x"})
		return err == nil
	})
	self, err := api.Self(t.Context())
	must(t, err)
	worker.Run(exitcode.OK, "ctl", "add", first.Src, "nas:bucket/in/", "--id", "in")
	worker.Reaches("in", fsm.Succeeded)
	worker.Run(exitcode.OK, "ctl", "add", "nas:bucket/in/", "nas:bucket/again/", "--id", "again", "--set", "placement.nodes="+self.ID)
	worker.Reaches("again", fsm.Succeeded)

	first.Run(exitcode.OK, "keygen", "--add", c.key)
	ids := strings.Fields(keygen(first, "--show", c.key))
	first.RotateKey("--switch")
	first.RotateKey("--finish")
	first.Run(exitcode.OK, "keygen", "--remove", ids[0], c.key)
	file := filepath.Join(t.TempDir(), "backup.snap")
	first.Run(exitcode.OK, "ctl", "snapshot", "save", file)
	stop(worker)
	stop(first)

	moveTo(first, filepath.Join(t.TempDir(), "new"))
	first.Run(exitcode.OK, "raft", "restore", file, "--cluster-key-file", c.key, "--yes")
	c.start(first)
	out, _ := first.Run(exitcode.OK, "ctl", "remote", "show", "nas")
	output.Contains(t, "ctl remote show", out, endpoint, "in (succeeded)")
	first.Run(exitcode.OK, "ctl", "run", "in")
	first.Eventually("the second pass succeeds", func() bool { d := first.Status("in"); return d.Pass == 2 && d.State == fsm.Succeeded })
}
