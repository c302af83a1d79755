package nodekeys

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
)

// ManagedFile returns the path of the key file that a node creates, or receives by invitation.
// Unlike a file that the operator supplies, it is rewritten by key rotations.
func ManagedFile(data string) string { return filepath.Join(data, "managed.key") }

// HasManagedFile reports whether the node in a data directory has a ManagedFile.
func HasManagedFile(data string) bool {
	_, err := os.Lstat(ManagedFile(data))
	return err == nil
}

// WriteManaged atomically creates or replaces the ManagedFile.
func WriteManaged(data string, keys ...keyring.Key) error {
	if err := cluster.WriteFile(ManagedFile(data), keyring.FormatKeys(keys...)); err != nil {
		return fmt.Errorf("save the cluster key: %w", err)
	}
	return nil
}

// HasUsedKey reports whether the node in a data directory has ever run with a cluster key.
func HasUsedKey(data string) bool {
	_, err := os.Lstat(filepath.Join(data, stateFile))
	return !errors.Is(err, fs.ErrNotExist)
}

// HasRetired reports whether a rotation has replaced key in the ManagedFile of a data directory.
func HasRetired(data string, key keyring.Key) bool {
	_, err := os.Lstat(retiredFile(data, key))
	return err == nil
}

func retiredFile(data string, key keyring.Key) string {
	return filepath.Join(data, "retired-"+key.ID()+".key")
}

func (m *Manager) isManaged() bool { return m.file == ManagedFile(m.dataDir()) }

func (m *Manager) dataDir() string { return filepath.Dir(m.statePath) }

// checkKeepsManagedKey rejects a key file that lacks the managed key which the node has been using,
// because the node could no longer decrypt its secrets.
func (m *Manager) checkKeepsManagedKey() error {
	current, file := m.known.Keys.Current, ManagedFile(m.dataDir())
	managed, _ := keyring.ReadKeys(file) // Most nodes with a key file have no managed one.
	if slices.Contains(IDs(managed), current) && !slices.Contains(m.inFile, current) {
		return fmt.Errorf("the node uses cluster key %s, which %s does not contain; omit --cluster-key-file, or use a copy of %s",
			current, m.file, file)
	}
	return nil
}

// offeredKey returns the valid key that is neither in use nor being retired. The caller must hold
// mu.
func (m *Manager) offeredKey() (key keyring.Key, ok bool) {
	if len(m.valid) < 2 || m.known.Keys.Old != "" {
		return key, false
	}
	return m.valid[1], true
}

// nextKey returns the key that the next rotation switches to. A managed node generates one if it
// has none.
func (m *Manager) nextKey() (keyring.Key, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if key, ok := m.offeredKey(); ok {
		return key, nil
	}
	if !m.isManaged() {
		return keyring.Key{}, errors.New("the key file has no new key")
	}
	key := keyring.NewKey()
	return key, m.offer(key)
}

// acceptKey adds another node's nextKey to a managed key file. Other key files are not changed.
func (m *Manager) acceptKey(key keyring.Key) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.isManaged() || slices.Contains(m.valid, key) {
		return nil
	}
	return m.offer(key)
}

// offer stores key next to the one in use, in place of the key of an abandoned attempt. The caller
// must hold mu.
func (m *Manager) offer(key keyring.Key) error {
	if m.known.Keys.Old != "" {
		return errors.New("the previous rotation has not finished")
	}
	return m.replaceManaged([]keyring.Key{m.valid[0], key})
}

// replaceManaged makes keys the content of the managed file, and activates them. The caller must
// hold mu.
func (m *Manager) replaceManaged(keys []keyring.Key) error {
	for _, key := range m.held {
		if !m.known.Keys.IsRetired(key.ID()) {
			continue
		}
		// Snapshots from before the rotation cannot be restored without this key.
		file := retiredFile(m.dataDir(), key)
		if err := cluster.WriteFile(file, keyring.FormatKeys(key)); err != nil {
			return fmt.Errorf("keep the retired cluster key: %w", err)
		}
	}
	if err := WriteManaged(m.dataDir(), keys...); err != nil {
		return err
	}
	m.held, m.inFile = keys, IDs(keys)
	return m.activate()
}

// dropRetired moves retired keys out of a managed key file. After a failure, the next refresh tries
// again. The caller must hold mu.
func (m *Manager) dropRetired() {
	if !m.isManaged() || len(m.valid) == len(m.held) {
		return
	}
	if err := m.replaceManaged(slices.Clone(m.valid)); err != nil {
		m.log.Warn("cannot remove the retired key from the key file, will retry", "error", err)
	}
}
