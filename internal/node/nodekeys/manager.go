// Package nodekeys manages the keys of a running node. It follows key rotations in the replicated
// state, re-encrypts stored secrets with the new key, and manages a standalone node's key until a
// cluster key replaces it.
package nodekeys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
)

const (
	stateFile     = cluster.KeysFile
	refreshEvery  = 30 * time.Second // interval at which the keys are reapplied
	maxStateFile  = 64 << 10
	keyLostFormat = "key %s, which the cluster uses, is missing from its key file; restore it before the node restarts"
)

// Manager manages a node's cluster keys. The key file supplies the keys, in any order. The
// replicated state determines which key is current, which is still accepted and which are retired.
// Until the node has loaded the state, the Manager uses the information saved during the previous
// run.
type Manager struct {
	file, statePath string
	log             *slog.Logger

	mu      sync.Mutex
	apply   func([]keyring.Key) error // activates a set of keys; nil until the node is running
	known   savedState
	held    []keyring.Key // the keys in the file, plus valid keys that were removed from it
	valid   []keyring.Key // the accepted keys, with the key in use first
	inFile  []string
	problem string // describes a problem with the key file; "" if there is none
}

// savedState is the content of stateFile.
type savedState struct {
	Index uint64   `json:"index"` // Raft index of the state that Keys was taken from
	Keys  fsm.Keys `json:"keys"`
}

// Open reads the key file and the saved key state, and returns a Manager.
func Open(file, data string, log *slog.Logger) (*Manager, error) {
	m, err := read(file, data, log)
	if err != nil {
		return nil, err
	}
	if uses := m.valid[0].ID(); m.known.Keys.Current == "" || m.known.Keys.Current != uses && m.known.Keys.Since == 0 {
		m.known.Keys.Current = uses // The key has never been rotated.
		return m, m.save()
	}
	return m, nil
}

// Read returns the valid keys in a key file, or the error that Open would return. It writes nothing.
func Read(file, data string) ([]keyring.Key, error) {
	m, err := read(file, data, nil)
	if err != nil {
		return nil, err
	}
	return m.valid, nil
}

// read returns a Manager that has at least one valid key.
func read(file, data string, log *slog.Logger) (*Manager, error) {
	m := &Manager{file: file, statePath: filepath.Join(data, stateFile), log: log}
	var err error
	if m.held, err = keyring.ReadKeys(file); errors.Is(err, fs.ErrNotExist) {
		if HasUsedKey(data) { // A new key would not open the node's secrets.
			return nil, fmt.Errorf("%w; restore the file from your backup or from another node", err)
		}
		return nil, fmt.Errorf("%w; create one with brigade keygen", err)
	} else if err != nil {
		return nil, err
	}
	m.inFile = IDs(m.held)
	if err := m.load(); err != nil {
		return nil, err
	}
	if m.valid = validKeys(m.held, m.known.Keys); len(m.valid) == 0 {
		return nil, m.retiredError(m.known.Keys)
	}
	return m, m.checkKeepsManagedKey()
}

// load reads the saved key state. A missing file is not an error.
func (m *Manager) load() error {
	info, err := os.Stat(m.statePath)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && info.Size() > maxStateFile {
		err = errors.New("file too large")
	}
	var text []byte
	if err == nil {
		text, err = os.ReadFile(m.statePath)
	}
	if err == nil {
		err = json.Unmarshal(text, &m.known)
	}
	if err != nil {
		return fmt.Errorf("read the saved cluster key state: %s: %w; delete the file and the node will get this "+
			"information from the other nodes", m.statePath, err)
	}
	return nil
}

// save writes the key state to disk. The caller must hold mu or have exclusive access.
func (m *Manager) save() error {
	text, err := json.Marshal(m.known)
	if err != nil {
		return fmt.Errorf("encode the cluster key state: %w", err)
	}
	if err := cluster.WriteFile(m.statePath, append(text, '\n')); err != nil {
		return fmt.Errorf("save the cluster key state: %w", err)
	}
	return nil
}

// retiredError returns the error for a node whose keys have all been retired.
func (m *Manager) retiredError(known fsm.Keys) error {
	last := known.Retired[len(known.Retired)-1]
	return fmt.Errorf("key %s in %s was retired on %s and the cluster no longer accepts it; put the current key, %s, "+
		"in the file and restart the node",
		strings.Join(IDs(m.held), " "), m.file, time.Unix(0, last.At).UTC().Format(time.RFC3339), known.Current)
}

// validKeys returns the keys that are not retired, with the current key first and the previous key
// next.
func validKeys(held []keyring.Key, known fsm.Keys) []keyring.Key {
	valid := slices.DeleteFunc(slices.Clone(held), func(key keyring.Key) bool { return known.IsRetired(key.ID()) })
	rank := func(key keyring.Key) int {
		switch key.ID() {
		case known.Current:
			return 0
		case known.Old:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(valid, func(a, b keyring.Key) int { return rank(a) - rank(b) })
	return valid
}

// IDs returns the IDs of keys, in their order.
func IDs(keys []keyring.Key) []string {
	ids := make([]string, len(keys))
	for i, key := range keys {
		ids[i] = key.ID()
	}
	return ids
}

// OnChange registers the function that activates the valid keys after each change.
func (m *Manager) OnChange(apply func([]keyring.Key) error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.apply = apply
}

// Valid returns the valid keys, the current one first.
func (m *Manager) Valid() []keyring.Key {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.valid)
}

// reload rereads the key file. A key that the cluster still needs remains available until the node
// stops, even if it was removed from the file.
func (m *Manager) reload() error {
	m.mu.Lock() // A managed file is written with the lock held.
	defer m.mu.Unlock()
	keys, err := keyring.ReadKeys(m.file)
	if err != nil {
		m.problem = "its key file cannot be read: " + err.Error()
		return nil
	}
	m.problem, m.inFile = "", IDs(keys)
	for _, key := range m.valid {
		id := key.ID()
		if needed := id == m.known.Keys.Current || id == m.known.Keys.Old; needed && !slices.Contains(keys, key) {
			keys = append(keys, key)
			if id == m.known.Keys.Current {
				m.problem = fmt.Sprintf(keyLostFormat, id)
			}
		}
	}
	m.held = keys
	return m.activate()
}

// follow applies the key state at the given index. It ignores a state older than the saved one,
// because a starting node replays its log from the beginning.
func (m *Manager) follow(index uint64, now fsm.Keys) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if now.Current == "" || index < m.known.Index {
		return m.activate()
	}
	if before := m.known.Keys; !sameKeys(before, now) {
		m.known = savedState{index, now}
		if err := m.save(); err != nil {
			return err
		}
		m.logChange(before, now)
	}
	if err := m.activate(); err != nil {
		return err
	}
	m.dropRetired()
	return nil
}

func sameKeys(a, b fsm.Keys) bool {
	return a.Current == b.Current && a.Old == b.Old && a.Began == b.Began && a.Since == b.Since && slices.Equal(a.Retired, b.Retired)
}

// logChange logs the differences between two key states.
func (m *Manager) logChange(before, now fsm.Keys) {
	if before.Current != now.Current {
		m.log.Info("the cluster switched to a new key", "key", now.Current, "accepted", now.Old)
	}
	if before.Old != "" && now.Old == "" {
		m.log.Info("a cluster key is no longer accepted", "key", before.Old)
	}
	if !slices.ContainsFunc(m.held, func(key keyring.Key) bool { return key.ID() == now.Current }) {
		m.log.Warn("this node does not have the cluster's current key; add it to the key file", "key", now.Current, "file", m.file)
	}
}

// activate puts the valid keys into use. The caller must hold mu.
func (m *Manager) activate() error {
	valid := validKeys(m.held, m.known.Keys)
	if len(valid) == 0 {
		return m.retiredError(m.known.Keys)
	}
	if m.apply != nil {
		if err := m.apply(valid); err != nil {
			return fmt.Errorf("change the cluster key: %w", err)
		}
	}
	m.valid = valid
	return nil
}

// Run keeps the keys in sync with the replicated state until ctx ends or no key is valid. It also
// reapplies them periodically, because gossip switches to other keys while the node has no peer.
func (m *Manager) Run(ctx context.Context, machine *fsm.Machine) error {
	refresh := time.NewTicker(refreshEvery)
	defer refresh.Stop()
	due := true
	for last := (fsm.Keys{}); ; {
		changed := machine.Changed()
		var now fsm.Keys
		var index uint64
		machine.Read(func(s *fsm.State) { now, index = s.Keys(), s.Index() })
		if due || !sameKeys(last, now) {
			due, last = false, now
			if err := m.follow(index, now); err != nil {
				return err
			}
		}
		select {
		case <-changed:
		case <-refresh.C:
			due = true
		case <-ctx.Done():
			return nil
		}
	}
}

// Pin writes the file from which a node learns its current key before it has loaded the replicated
// state.
func Pin(dir string, keys fsm.Keys) error {
	return (&Manager{statePath: filepath.Join(dir, stateFile), known: savedState{Keys: keys}}).save()
}

// CheckNotRequired returns an error if the node in the data directory has used a cluster key.
// Started without it, the node would run alone with the cluster's state, and the other nodes would
// consider it dead.
func CheckNotRequired(data string) error {
	known := Manager{statePath: filepath.Join(data, stateFile)}
	if err := known.load(); err != nil || known.known.Keys.Current == "" {
		return err
	}
	there := ""
	if file := installedConfig(); file != "" {
		there = " (found " + file + ")"
	}
	return fmt.Errorf("the node in %s uses cluster key %s but was started without it; if it had %s, restore that file "+
		"from your backup; otherwise pass --config%s or --cluster-key-file as before, "+
		"use brigade ctl start if the node was installed by brigade deploy, or use --join with a new invitation",
		data, known.known.Keys.Current, ManagedFile(data), there)
}

// installedConfig returns the path of the configuration file installed by a package or by brigade
// deploy, or "" if there is none.
func installedConfig() string {
	files := []string{"/etc/brigade/node.yaml"}
	if home, err := os.UserHomeDir(); err == nil {
		files = append(files, filepath.Join(home, "brigade", "node.yaml"))
	}
	for _, file := range files {
		if _, err := os.Stat(file); err == nil {
			return file
		}
	}
	return ""
}
