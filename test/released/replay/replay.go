// Package replay rebuilds the replicated state from a data directory. It is compiled against each
// version of the code, so that the results can be compared.
package replay

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/bucketbrigade/brigade/fsm"
)

// Hash is the hash of a replicated state after the entry at an index.
type Hash struct {
	Index  uint64 `json:"index"`
	SHA256 string `json:"sha256"`
}

// State replays the latest snapshot and the log of a stopped node up to index upTo, and returns the
// hash of the state. If upTo is 0, it replays the whole log.
func State(data string, upTo uint64) (Hash, error) {
	log, err := openLog(data)
	if err != nil {
		return Hash{}, err
	}
	defer log.Close()
	machine := fsm.NewMachine()
	at, err := restore(machine, data)
	if err != nil {
		return Hash{}, err
	}
	last, err := log.LastIndex()
	if err != nil {
		return Hash{}, fmt.Errorf("read log: %w", err)
	}
	upTo = cmp.Or(upTo, last)
	if err := apply(machine, log, at+1, upTo, func(uint64) {}); err != nil {
		return Hash{}, err
	}
	_, hash := machine.HashAt()
	return Hash{upTo, hex.EncodeToString(hash[:])}, nil
}

// Trace replays the log of a stopped node up to index upTo. It returns a line for each command, with
// its index and the start of the state's hash after it. It begins with an empty state if the log is
// complete, and with the latest snapshot otherwise.
func Trace(data string, upTo uint64) (string, error) {
	log, err := openLog(data)
	if err != nil {
		return "", err
	}
	defer log.Close()
	first, err := log.FirstIndex()
	if err != nil {
		return "", fmt.Errorf("read log: %w", err)
	}
	machine := fsm.NewMachine()
	var at uint64
	if first != 1 {
		if at, err = restore(machine, data); err != nil {
			return "", err
		}
	}
	var lines strings.Builder
	err = apply(machine, log, at+1, upTo, func(index uint64) {
		_, hash := machine.HashAt()
		fmt.Fprintf(&lines, "%d %x\n", index, hash[:4])
	})
	return lines.String(), err
}

func openLog(data string) (*raftboltdb.BoltStore, error) {
	log, err := raftboltdb.New(raftboltdb.Options{Path: filepath.Join(data, "raft", "raft.db"), MsgpackUseNewTimeFormat: true})
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	return log, nil
}

// restore loads the latest snapshot and returns its index, or 0 if there is no snapshot.
func restore(machine *fsm.Machine, data string) (uint64, error) {
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(filepath.Join(data, "raft"), 1, hclog.NewNullLogger())
	if err != nil {
		return 0, fmt.Errorf("open snapshots: %w", err)
	}
	kept, err := snapshots.List()
	if err != nil || len(kept) == 0 {
		return 0, err
	}
	_, content, err := snapshots.Open(kept[0].ID)
	if err != nil {
		return 0, fmt.Errorf("open snapshot: %w", err)
	}
	return kept[0].Index, errors.Join(machine.Restore(content), content.Close())
}

// apply applies the commands from index first to index last, and calls applied after each.
func apply(machine *fsm.Machine, log raft.LogStore, first, last uint64, applied func(index uint64)) error {
	for index := first; index <= last; index++ {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil {
			return fmt.Errorf("read entry %d: %w", index, err)
		}
		if entry.Type == raft.LogCommand {
			machine.Apply(index, entry.Data)
			applied(index)
		}
	}
	return nil
}
