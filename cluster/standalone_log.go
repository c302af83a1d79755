package cluster

import (
	"slices"
	"sync"

	"github.com/hashicorp/raft"
)

// logStore holds the Raft log, the current term and the last vote.
type logStore interface {
	raft.LogStore
	raft.StableStore
}

// startupLog is the logStore of a standalone node. Raft makes up to eight commits to start one, each
// with two flushes. startupLog keeps them in memory until the first command, and stores them with it.
//
// Nothing depends on them before that: the state machine has seen none of them, and neither has any
// other node. After a crash the node is as it was before it started. Its vote for itself is never
// stored, because no other candidate can exist in a term that only this process knows.
type startupLog struct {
	logStore

	mu      sync.Mutex
	stored  bool        // the start is on disk, and all further entries are written at once
	term    uint64      // the term to store; 0 if Raft has set none
	entries []*raft.Log // the entries to store, in order
}

// maxStartupEntries limits the entries that a startupLog keeps in memory.
const maxStartupEntries = 8

// StoreLog implements raft.LogStore.
func (l *startupLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs implements raft.LogStore.
func (l *startupLog) StoreLogs(entries []*raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := slices.Concat(l.entries, entries)
	hasCommand := slices.ContainsFunc(entries, func(e *raft.Log) bool { return e.Type == raft.LogCommand })
	if l.stored || hasCommand || len(all) > maxStartupEntries {
		return l.store(all)
	}
	l.entries = all
	return nil
}

// store writes the term and then the entries, so that no stored entry is of a later term than the
// stored one. The caller must hold mu.
func (l *startupLog) store(entries []*raft.Log) error {
	if l.term != 0 {
		if err := l.logStore.SetUint64([]byte(termName), l.term); err != nil {
			return err
		}
		l.term = 0
	}
	if len(entries) > 0 {
		if err := l.logStore.StoreLogs(entries); err != nil {
			return err
		}
	}
	l.stored, l.entries = true, nil
	return nil
}

// flush stores the start without waiting for a command.
func (l *startupLog) flush() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.store(l.entries)
}

// GetLog implements raft.LogStore.
func (l *startupLog) GetLog(index uint64, entry *raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.IndexFunc(l.entries, func(e *raft.Log) bool { return e.Index == index }); i >= 0 {
		*entry = *l.entries[i]
		return nil
	}
	return l.logStore.GetLog(index, entry)
}

// FirstIndex implements raft.LogStore.
func (l *startupLog) FirstIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	first, err := l.logStore.FirstIndex()
	if first == 0 && len(l.entries) > 0 {
		first = l.entries[0].Index
	}
	return first, err
}

// LastIndex implements raft.LogStore.
func (l *startupLog) LastIndex() (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.entries); n > 0 {
		return l.entries[n-1].Index, nil
	}
	return l.logStore.LastIndex()
}

// DeleteRange implements raft.LogStore.
func (l *startupLog) DeleteRange(first, last uint64) error {
	if err := l.flush(); err != nil {
		return err
	}
	return l.logStore.DeleteRange(first, last)
}

// Set implements raft.StableStore.
func (l *startupLog) Set(key, value []byte) error {
	if string(key) == candidateName {
		return nil
	}
	return l.logStore.Set(key, value)
}

// SetUint64 implements raft.StableStore.
func (l *startupLog) SetUint64(key []byte, value uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case string(key) == votedName:
		return nil
	case string(key) == termName && !l.stored:
		l.term = value
		return nil
	}
	return l.logStore.SetUint64(key, value)
}

// GetUint64 implements raft.StableStore.
func (l *startupLog) GetUint64(key []byte) (uint64, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if string(key) == termName && l.term != 0 {
		return l.term, nil
	}
	return l.logStore.GetUint64(key)
}

// flushingSnapshots flushes a startupLog before each snapshot, which may cover its entries.
type flushingSnapshots struct {
	raft.SnapshotStore
	log *startupLog
}

// Create implements raft.SnapshotStore.
func (s flushingSnapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration,
	membersIndex uint64, transport raft.Transport,
) (raft.SnapshotSink, error) {
	if err := s.log.flush(); err != nil {
		return nil, err
	}
	return s.SnapshotStore.Create(version, index, term, members, membersIndex, transport)
}
