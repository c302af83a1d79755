//go:build integration

package nodecmd_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestLostKeyIsTold moves a data directory without the key beside it.
func TestLostKeyIsTold(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	name := filepath.Join(n.Dir, "s3.yaml")
	text := fmt.Sprintf("id: photos\nsource: {url: \"s3://bucket/?endpoint=http://%s&region=r\", access_key: AK, secret_key: hush}\ndestination: {url: %q}\n",
		treetest.ClosedPort(t), n.Dst)
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", name)
	n.Reaches("photos", fsm.Paused) // nothing listens there
	n.Kill <- os.Interrupt
	if code := <-n.End; code != exitcode.OK {
		t.Fatalf("node exit code = %d, want 0; log:\n%s", code, n.Log.String())
	}
	n.End <- exitcode.OK
	beside, inside := nodekeys.OwnKeyFiles(n.Data)
	_, inData := os.Stat(inside)
	if err := os.Rename(beside, beside+".lost"); err != nil || !errors.Is(inData, os.ErrNotExist) {
		t.Fatalf("the key is not beside the data: %v, %v", err, inData)
	}
	n.Start()
	n.Eventually("the lost key is told", func() bool { return strings.Contains(n.Log.String(), "moved without it") })
	output.Contains(t, "log", n.Log.String(), "job=photos", beside, "brigade ctl edit photos")
	_, errs := n.Run(exitcode.Fatal, "ctl", "continue", "photos")
	output.Contains(t, "continue", errs, "the key that encrypted the credentials of job photos is missing", "brigade ctl edit photos")
	if d := n.Status("photos"); d.State != fsm.Paused {
		t.Errorf("the job is %s", d.State)
	}
}
