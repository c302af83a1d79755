package oldtools

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/node/nodekeys"
)

// readKeyFile returns the keys in the tool's directory, or none if the file does not exist. Copying a
// directory often widens the modes of its files, so it makes the file private again.
func readKeyFile(name string) ([]keyring.Key, error) {
	keys, err := keyring.ReadKeys(name)
	if errors.Is(err, keyring.ErrKeyExposed) && os.Chmod(name, 0o600) == nil {
		keys, err = keyring.ReadKeys(name)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return keys, err
}

// nodeKeys returns the keys that the node in a data directory manages, or none.
func nodeKeys(data string) []keyring.Key {
	keys, _ := keyring.ReadKeys(nodekeys.ManagedFile(data)) // The node reports a damaged file.
	return keys
}

// isKeyOf reports whether the node in a data directory uses one of the keys, or did before a rotation.
func isKeyOf(data string, keys []keyring.Key) bool {
	own := nodeKeys(data)
	return slices.ContainsFunc(keys, func(k keyring.Key) bool { return slices.Contains(own, k) || nodekeys.HasRetired(data, k) })
}

// publishKey writes the node's key to the tool's directory, so that it travels with copies of that.
// The first machine creates the file. Any member updates it after a rotation.
func publishKey(name, data string, first bool) error {
	own := nodeKeys(data)
	published, err := readKeyFile(name)
	switch {
	case err != nil:
		return err
	case len(own) == 0, slices.Equal(own, published):
		return nil
	case len(published) == 0 && !first:
		return nil
	case len(published) == 0, isKeyOf(data, published):
		return fsutil.WriteFile(name, keyring.FormatKeys(own...))
	}
	return fmt.Errorf("%s is not the key of this machine's cluster, so new machines cannot join with it; move it away, "+
		"and run ts.py start on the first machine", name)
}

// setAside renames files by appending the same timestamp to their common prefix, and returns the new
// prefix. The files need not exist.
func setAside(prefix string, suffixes ...string) (aside string, _ error) {
	aside = prefix + "." + time.Now().Format("20060102150405.000")
	for _, suffix := range suffixes {
		if err := os.Rename(prefix+suffix, aside+suffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", err
		}
	}
	return aside, nil
}
