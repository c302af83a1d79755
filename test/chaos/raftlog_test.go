//go:build linux

package chaos_test

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/bucketbrigade/brigade/fsm"
)

// judgeLog ends a node and replays its log: a result may count only under the epoch that its task has. That cannot be seen from outside as
// long as former holders report what is true.
func (w *world) judgeLog(t *testing.T) {
	t.Helper()
	n := w.nodes[0]
	n.kill(t)
	log, err := raftboltdb.NewBoltStore(filepath.Join(n.data, "raft", "raft.db"))
	must(t, err)
	defer log.Close()
	machine, stale := fsm.NewMachine(), 0
	for index := uint64(1); ; index++ {
		var entry raft.Log
		err := log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) { // at once, if a snapshot has replaced the beginning
			t.Logf("%d entries replayed, with %d results of former holders", index-1, stale)
			return
		}
		must(t, err)
		if entry.Type == raft.LogCommand {
			stale += replay(t, machine, &entry)
		}
	}
}

// replay applies an entry, and returns how many of its commands were results of former holders.
func replay(t *testing.T, machine *fsm.Machine, entry *raft.Log) int {
	t.Helper()
	command, err := fsm.Decode(entry.Data)
	must(t, err)
	batch, ok := command.(fsm.Batch)
	if !ok {
		batch.Commands = []fsm.Command{command}
	}
	stale := map[int]fsm.AdvanceTask{}
	machine.Read(func(state *fsm.State) {
		for i, c := range batch.Commands {
			if a, ok := c.(fsm.AdvanceTask); ok && state.Task(a.Task) != nil && state.Task(a.Task).Epoch != a.Epoch {
				stale[i] = a
			}
		}
	})
	answer := machine.Apply(entry.Index, entry.Data)
	results, ok := answer.([]fsm.Result)
	if !ok {
		results = []fsm.Result{answer.(fsm.Result)}
	}
	for i, a := range stale {
		if results[i].Err == nil {
			t.Errorf(finding+" entry %d advances task %d under epoch %d, which is over", entry.Index, a.Task, a.Epoch)
		}
	}
	return len(stale)
}
