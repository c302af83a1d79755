package finish

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// Keys collects the directories and the possible hard links that a task visits instead of listing
// the stores. It takes them in any order, and needs little memory for any number.
type Keys struct {
	sorter *sorting.Sorter
	dir    string // the directory that was added last, along with its ancestors
}

// NewKeys returns an empty set, which must be closed.
func NewKeys() *Keys { return &Keys{sorter: sorting.New(sorting.DefaultLimit)} }

// AddDirs adds the directories above key, and key itself if it is one.
func (k *Keys) AddDirs(key string) error {
	for dir := dirOf(key); !strings.HasPrefix(k.dir, dir); dir = dirOf(dir[:len(dir)-1]) {
		if err := k.sorter.Add(dir, nil); err != nil {
			return err
		}
	}
	k.dir = dirOf(key)
	return nil
}

// AddName adds a key that may be a hard link.
func (k *Keys) AddName(key string) error {
	if isDir(key) {
		return nil
	}
	return k.sorter.Add(key, nil)
}

// Close releases the set's temporary file.
func (k *Keys) Close() { k.sorter.Discard() }

// each calls visit once for each key that is not below from, in order. It empties the set.
func (k *Keys) each(ctx context.Context, from string, visit func(key string) error) error {
	sorted, err := k.sorter.Sorted(ctx)
	if err != nil {
		return err
	}
	defer sorted.Close()
	for previous := ""; ; sorted.Take() {
		key, _, ok, err := sorted.Peek()
		if err != nil || !ok {
			return err
		}
		if key < from || key == previous {
			continue
		}
		if err := visit(key); err != nil {
			return err
		}
		previous = key
	}
}

func isDir(key string) bool { return key == "" || strings.HasSuffix(key, "/") }

// dirOf returns key up to and including its last slash.
func dirOf(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }
