package jobservice

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

// TestNeighborsThatComeLater: a job that is added while another one is open counts. What it finds at its destination, and leaves as it is, is not newer
// than the other one's pass.
func TestNeighborsThatComeLater(t *testing.T) {
	t.Parallel()
	dir := filepath.ToSlash(t.TempDir())
	spec := func(id, from, to string) fsm.Spec {
		return fsm.Spec{Version: fsm.SpecVersion, ID: id, Type: "copy", Source: fsm.Side{URL: dir + from}, Destination: &fsm.Side{URL: dir + to}}
	}
	text, err := json.Marshal(spec("team", "/b", "/to/team"))
	if err != nil {
		t.Fatal(err)
	}
	own, err := json.Marshal(spec("all", "/a", "/to"))
	if err != nil {
		t.Fatal(err)
	}
	entry, err := fsm.Encode(fsm.SubmitJob{ID: "team", Nonce: make([]byte, 16), Kind: "copy", Spec: text})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		d := &Service{Env: &job.Env{Stores: job.Providers()}, Machine: fsm.NewMachine()}
		keepReason := d.guardWithoutRecords(&fsm.Job{ID: "all", Spec: own})
		if why := keepReason("team/1"); why != "" {
			t.Errorf("nobody copies there yet: %s", why)
		}
		if r, ok := d.Machine.Apply(1, entry).(fsm.Result); !ok || r.Err != nil {
			t.Fatalf("Apply() = %+v, want a result with no error", r)
		}
		time.Sleep(time.Minute)
		if keepReason("team/1") == "" || keepReason("1") != "" {
			t.Error("a job that came later does not count, or for all keys")
		}
	})
}
