package fsm

import (
	"crypto/sha256"
	"fmt"
	"io"
	"sync"
)

// Machine makes a State safe for concurrent use by one writer, Raft, and any number of readers.
type Machine struct {
	mu      sync.RWMutex
	state   *State
	view    *State        // installed by Adopt; nil on nodes that replicate the log
	changed chan struct{} // closed and replaced on each change
	halted  *Halted       // set once an entry could not be decoded
}

// NewMachine returns a machine with an empty state.
func NewMachine() *Machine {
	return &Machine{state: newState(), changed: make(chan struct{})}
}

// Halted is the result of Apply for the first entry that this version cannot decode, and for all
// later entries. The state stays as it was before that entry, because applying further entries
// would make it diverge from the other nodes. The process must exit.
type Halted struct {
	Index uint64
	Err   error
}

// Error implements error.
func (h *Halted) Error() string {
	return fmt.Sprintf("this version of Brigade cannot read Raft log entry %d: %v", h.Index, h.Err)
}

// Unwrap returns the decoding error.
func (h *Halted) Unwrap() error { return h.Err }

// Halt is a marker method by which package cluster recognizes that no further entries will be
// applied.
func (h *Halted) Halt() {}

// Apply applies the log entry at index. It returns a Result, a []Result for a Batch, or a *Halted.
// It panics if index is not greater than that of the previous entry.
func (m *Machine) Apply(index uint64, entry []byte) any {
	c, err := Decode(entry)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil && m.halted == nil {
		m.halted = &Halted{index, err}
	}
	if m.halted != nil {
		return m.halted
	}
	if index <= m.state.index {
		panic(fmt.Sprintf("log entry %d applied out of order, after entry %d", index, m.state.index))
	}
	m.state.index = index
	defer m.signal()
	if b, ok := c.(Batch); ok {
		results := make([]Result, len(b.Commands))
		for i, c := range b.Commands {
			results[i] = Result{Err: m.state.apply(c), Index: index}
		}
		return results
	}
	return Result{Err: m.state.apply(c), Index: index}
}

// Read calls f with the state under a read lock. The *State must not be used after f returns.
func (m *Machine) Read(f func(*State)) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f(m.visibleState())
}

// Changed returns a channel that is closed at the next change. To avoid missing a change, call it
// before reading the state.
func (m *Machine) Changed() <-chan struct{} {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.changed
}

// signal wakes the goroutines that are waiting on Changed. The caller must hold mu.
func (m *Machine) signal() {
	close(m.changed)
	m.changed = make(chan struct{})
}

// Snapshot captures the current state, which takes only milliseconds. The returned function writes
// the snapshot, and may run concurrently with Apply. It returns an error if the machine has halted,
// because the log then has entries that the state does not reflect.
func (m *Machine) Snapshot() func(io.Writer) error {
	n, halted := m.capture()
	return func(w io.Writer) error {
		if halted != nil {
			return halted
		}
		if err := n.check(); err != nil {
			return err
		}
		return n.write(w)
	}
}

func (m *Machine) capture() (*snapshot, *Halted) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.state.snapshot(), m.halted
}

// Restore replaces the state with a snapshot. If it returns an error, the state is unchanged.
func (m *Machine) Restore(r io.Reader) error {
	s, err := readSnapshot(r)
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state, m.halted = s, nil
	m.signal()
	return nil
}

// Hash returns the SHA-256 of the encoded state. It is the same on all nodes that have applied the
// same entries.
func (m *Machine) Hash() [32]byte {
	_, hash := m.HashAt()
	return hash
}

// HashAt is like Hash, but also returns the index of the last entry that the hash covers. It may
// run concurrently with Apply.
func (m *Machine) HashAt() (index uint64, hash [32]byte) {
	s, _ := m.capture()
	h := sha256.New()
	if err := s.write(h); err != nil {
		// This cannot happen: writes to a hash never fail, and everything in the state was decoded
		// from JSON.
		panic(fmt.Sprintf("encode state: %v", err))
	}
	return s.header.Index, [32]byte(h.Sum(nil))
}

// apply applies one command, or rejects it with a sentinel error and leaves the state unchanged.
// Any rule that differs from a released version must be conditional on Level, so that old entries
// keep their meaning.
func (s *State) apply(c Command) error {
	if err := checkCommandLevel(s.level, c); err != nil {
		return err
	}
	switch c := c.(type) {
	case Recorded:
		return s.applyRecorded(c)
	case Once:
		return s.applyOnce(c)
	}
	s.changedMovers = nil // Restoring a snapshot stores jobs too.
	records := s.destinations
	err := commands[c.Type()].apply(s, c)
	s.reconcileFamilies(c)
	s.updateMovers()
	s.mirrorChanges(records)
	return err
}
