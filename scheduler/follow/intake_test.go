package follow

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestChangesNameTheirLastKeyOnlyInACutover(t *testing.T) {
	nonce := make([]byte, 16)
	for _, c := range []struct {
		stopped bool
		want    string
	}{{true, "b/last"}, {false, ""}} {
		cmds := []fsm.Command{
			fsm.RaiseLevel{Level: fsm.MinLevel},
			fsm.SubmitJob{ID: "j", Nonce: nonce, Kind: fsm.TypeCopy, Spec: []byte(`{}`), Limits: drainingJob().Limits},
		}
		if c.stopped {
			cmds = append(cmds, fsm.StepCutover{Job: "j", Nonce: nonce, Step: fsm.StepStopped, At: 1})
		}
		machine, b := fsm.NewMachine(), newDrainBench(t)
		for i, cmd := range cmds {
			entry, err := fsm.EncodeAt(machine.Level(), cmd)
			if err != nil {
				t.Fatal(err)
			}
			machine.Apply(uint64(i)+1, entry)
		}
		in := &intake{jobEnv: b.sv.jobEnv}
		in.Machine = machine
		if err := in.commit(t.Context(), &group{lines: []batchLine{{Key: []byte("first")}, {Bucket: "b", Key: []byte("last")}}}); err != nil {
			t.Fatal(err)
		}
		if got := string(b.proposed[0].(fsm.QueueChanges).LastKey); got != c.want {
			t.Errorf("commit() with %+v proposed the last key %q", c, got)
		}
	}
}
