package nodekeys

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ownKeyName is the name of a standalone node's key file inside the data directory. It is used if
// the key cannot be stored next to the directory.
const ownKeyName = "own" + job.KeySuffix

// OwnKeyFiles returns the two possible paths of the key with which a standalone node seals
// credentials. The path next to the data directory is preferred, so that a copy of the directory
// reveals no secrets. The path inside it is the fallback, because a service may not be allowed to
// write outside, and a container persists only its volume.
func OwnKeyFiles(data string) (beside, inside string) {
	return filepath.Clean(data) + job.KeySuffix, filepath.Join(data, ownKeyName)
}

// OwnKeyFile returns the one of OwnKeyFiles that a standalone node uses.
func OwnKeyFile(data string) string {
	beside, inside := OwnKeyFiles(data)
	if _, err := os.Lstat(beside); err == nil {
		return beside
	}
	return inside
}

// ownSealer returns a sealer for the standalone node's key, and generates the key if it does not
// exist.
func ownSealer(data string) (*keyring.Sealer, error) {
	beside, inside := OwnKeyFiles(data)
	if _, err := os.Lstat(beside); err == nil {
		return job.LoadSealer(beside)
	}
	if _, err := os.Lstat(inside); err == nil {
		return job.LoadSealer(inside)
	}
	sealer, err := job.LoadSealer(inside)
	if err == nil {
		// This fails if the parent directory is not writable or is on another volume. The key then
		// stays inside.
		_ = os.Rename(inside, beside)
	}
	return sealer, err
}

// readOwnKey reads the key that the node used while it was standalone. ok is false if there is
// none.
func readOwnKey(data string) (key keyring.Key, ok bool, err error) {
	beside, inside := OwnKeyFiles(data)
	for _, file := range []string{beside, inside} {
		keys, err := keyring.ReadKeys(file)
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, keyring.ErrKeyFormat), errors.Is(err, keyring.ErrKeyExposed), len(keys) > 1:
			// The file is not this node's standalone key.
		case err != nil:
			return key, false, err
		default:
			return keys[0], true, nil
		}
	}
	return key, false, nil
}

// WithOwnKey appends the node's standalone key, if any, to keys, so that values sealed while the
// node was standalone can be opened.
func WithOwnKey(keys []keyring.Key, data string) ([]keyring.Key, error) {
	own, ok, err := readOwnKey(data)
	if !ok || err != nil {
		return keys, err
	}
	return append(keys, own), nil
}

// NewSealer returns the sealer for credentials. It uses the cluster keys, or the standalone key if
// keys is nil. A sealer with cluster keys can also open values sealed with the standalone key.
func NewSealer(keys *Manager, data string) (*keyring.Sealer, error) {
	if keys == nil {
		return ownSealer(data)
	}
	all, err := WithOwnKey(keys.Valid(), data)
	if err != nil {
		return nil, err
	}
	return keyring.NewSealer(all...)
}

// removeOwnKey deletes the standalone key, which must no longer be in use. A node that runs
// standalone again generates a new one.
func removeOwnKey(data string) error {
	beside, inside := OwnKeyFiles(data)
	for _, file := range []string{beside, inside} {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove the node's standalone key: %w", err)
		}
	}
	return nil
}

// DefaultFile is the default output file of brigade keygen.
const DefaultFile = "cluster.key"

// stateFilePrefix matches the beginning of stateFile.
var stateFilePrefix = lazyre.New(`^{"index":[0-9]+,"keys":{"current":"[0-9a-f]{16}"`)

// Marks returns the patterns by which data directories, tokens and key files are recognized,
// including those of other nodes on this machine.
func Marks(data, keyFile string) store.Marks {
	beside, inside := OwnKeyFiles(data)
	own := []string{keyFile, beside, inside}
	files := cluster.FileMarks()
	files[stateFile] = stateFilePrefix.Match
	return store.Marks{
		StateFiles: cluster.StateFiles(), IsState: cluster.IsState, Files: files,
		SecretSizes: append(keyring.KeyFileSizes(), client.TokenFileSizes()...),
		IsSecret:    func(path string, text []byte) bool { return client.IsToken(text) || isKeyFile(path, text, own) },
	}
}

// isKeyFile reports whether a file contains a cluster key. Key files from released versions have no
// identifying marker. Such a file is recognized if it holds one of this node's keys, has keygen's
// default file name, or is next to a data directory.
func isKeyFile(path string, text []byte, own []string) bool {
	keys := keyring.ParseKeys(text)
	if len(keys) == 0 {
		return false
	}
	data, beside := strings.CutSuffix(path, job.KeySuffix)
	return slices.ContainsFunc(keys, keyring.Key.IsMarked) || strings.Contains(filepath.Base(path), DefaultFile) || beside && cluster.IsState(data) ||
		slices.ContainsFunc(own, func(file string) bool {
			known, err := keyring.ReadKeys(file)
			return err == nil && slices.ContainsFunc(known, func(m keyring.Key) bool { return slices.Contains(keys, m) })
		})
}
