//go:build integration && linux

package chaos_test

import (
	"errors"
	"io"
	"math"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/bucketbrigade/brigade/fsm"
)

// judgeLog ends a node and replays its log: a result may count only under the epoch that its task has. That cannot be seen from outside as
// long as former holders report what is true.
func judgeLog(t *testing.T, n *node) {
	t.Helper()
	n.kill(t)
	log, err := raftboltdb.NewBoltStore(filepath.Join(n.data, "raft", "raft.db"))
	must(t, err)
	defer log.Close()
	machine, first := oldestState(t, n, log)
	stale := 0
	for index := first; ; index++ {
		var entry raft.Log
		err := log.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			t.Logf("%d entries replayed from entry %d, with %d results of former holders", index-first, first, stale)
			return
		}
		must(t, err)
		if entry.Type == raft.LogCommand {
			stale += replay(t, machine, &entry)
		}
	}
}

// oldestState returns the oldest state from which the log can be replayed, and the index of the
// next entry. After a restore or a recovery, that state is a snapshot.
func oldestState(t *testing.T, n *node, log raft.LogStore) (*fsm.Machine, uint64) {
	t.Helper()
	machine := fsm.NewMachine()
	first, err := log.FirstIndex()
	must(t, err)
	if first == 1 {
		return machine, 1
	}
	snapshots, err := raft.NewFileSnapshotStore(filepath.Join(n.data, "raft"), math.MaxInt, io.Discard)
	must(t, err)
	newestFirst, err := snapshots.List()
	must(t, err)
	for _, s := range slices.Backward(newestFirst) {
		if s.Index+1 < first {
			continue
		}
		_, content, err := snapshots.Open(s.ID)
		must(t, err)
		must(t, errors.Join(machine.Restore(content), content.Close()))
		return machine, s.Index + 1
	}
	t.Fatalf(finding+" the log of %s begins at entry %d, but no snapshot covers the entries before it", n.name, first)
	return nil, 0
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
			t.Errorf(finding+" entry %d advanced task %d under stale epoch %d, want it rejected", entry.Index, a.Task, a.Epoch)
		}
	}
	return len(stale)
}
