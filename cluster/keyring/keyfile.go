package keyring

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// MaxKeys is the maximum number of keys in a key file: the current key and, during a rotation, one
// more.
const MaxKeys = 2

// NewKeyFile generates a key and writes it as one line of base64 to a new file with mode 0600. If
// the file exists, it is not changed and the error wraps fs.ErrExist.
func NewKeyFile(path string) (Key, error) {
	if _, err := os.Lstat(path); err == nil {
		return Key{}, fmt.Errorf("create key file %s: %w", path, fs.ErrExist)
	}
	k := NewKey()
	if err := fsutil.WriteFile(path, k.line()); err != nil {
		return Key{}, fmt.Errorf("create key file: %w", err)
	}
	return k, nil
}

// FormatKeys returns the content of a key file that holds keys. ParseKeys is its inverse.
func FormatKeys(keys ...Key) (text []byte) {
	for _, k := range keys {
		text = append(text, k.line()...)
	}
	return text
}

// markSize is the length of the checksum at the end of a key. This mark distinguishes a key file
// from other programs' files that hold 32 random bytes in the same format. Any 32 bytes are still a
// valid key, because older keys have no mark.
const markSize = 4

// NewKey generates a key.
func NewKey() (k Key) {
	rand.Read(k.secret[:keySize-markSize]) // documented to never fail
	copy(k.secret[keySize-markSize:], k.mark())
	return k
}

// mark returns the checksum that a marked key ends with.
func (k Key) mark() []byte {
	sum := sha256.Sum256(append([]byte("brigade cluster key "), k.secret[:keySize-markSize]...))
	return sum[:markSize]
}

// IsMarked reports whether the key ends with the checksum that identifies it as a cluster key.
func (k Key) IsMarked() bool { return bytes.Equal(k.secret[keySize-markSize:], k.mark()) }

// line returns the key as a line of a key file.
func (k Key) line() []byte {
	return append(base64.StdEncoding.AppendEncode(nil, k.secret[:]), '\n')
}

// ReadKeyFile reads a file that contains exactly one key. On Unix, it returns ErrKeyExposed if the
// file is accessible to its group or to others.
func ReadKeyFile(path string) (Key, error) {
	keys, err := ReadKeys(path)
	if err != nil {
		return Key{}, err
	}
	if len(keys) > 1 {
		return Key{}, fmt.Errorf("read key file %s: %w: it contains %d keys, expected one", path, ErrKeyFormat, len(keys))
	}
	return keys[0], nil
}

// ReadKeys reads a file with one key per line. The file has one key, or two during a rotation. On
// Unix, ReadKeys returns ErrKeyExposed if the file is accessible to its group or to others, except
// for a file of root or another user with mode 0440.
func ReadKeys(path string) ([]Key, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("read key file: %w", err)
	}
	// Kubernetes mounts a secret for a pod with an fsGroup as a file of root that this group may read.
	granted := info.Mode().Perm() == 0o440 && (!fsutil.IsOwn(info) || os.Geteuid() == 0)
	// The mode is meaningless on Windows, where the ACL inherited from the user's directory
	// applies.
	if mode := info.Mode().Perm(); mode&0o077 != 0 && !granted && runtime.GOOS != "windows" {
		return nil, fmt.Errorf("read key file: %w: %s has mode %04o; change it to 0600", ErrKeyExposed, path, mode)
	}
	text, err := fsutil.ReadSmall(path)
	if err != nil {
		return nil, fmt.Errorf("read key file: %w", err)
	}
	keys := ParseKeys(text)
	switch {
	case len(keys) == 0:
		// Never include the content in the error.
		return nil, fmt.Errorf("read key file %s: %w: expected %d bytes in base64", path, ErrKeyFormat, keySize)
	case len(keys) > MaxKeys:
		return nil, fmt.Errorf("read key file %s: %w: it contains %d keys, at most %d are allowed", path, ErrKeyFormat, len(keys), MaxKeys)
	}
	return keys, nil
}

// ParseKeys parses the content of a key file. It returns nil if the text is not a valid key file.
func ParseKeys(text []byte) (keys []Key) {
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); len(line) == 0 {
			continue
		}
		raw, err := base64.StdEncoding.DecodeString(string(line))
		if err != nil || len(raw) != keySize {
			return nil
		}
		if k := (Key{[keySize]byte(raw)}); !slices.Contains(keys, k) {
			keys = append(keys, k)
		}
	}
	return keys
}

// KeyFileSizes returns the possible sizes of a key file in bytes, allowing for any line endings.
func KeyFileSizes() (sizes []int) {
	line := base64.StdEncoding.EncodedLen(keySize)
	for ends := range 3 {
		sizes = append(sizes, line+ends)
	}
	for ends := 1; ends <= 4; ends++ {
		sizes = append(sizes, MaxKeys*line+ends)
	}
	return sizes
}

// AddKey generates a key and appends it to a key file. The file keeps its owner and mode.
func AddKey(path string) (Key, error) {
	keys, err := ReadKeys(path)
	if err != nil {
		return Key{}, err
	}
	if len(keys) >= MaxKeys {
		return Key{}, fmt.Errorf("add to key file %s: it already contains %s and %s; remove the unused key first", path, keys[0].ID(), keys[1].ID())
	}
	k := NewKey()
	return k, rewrite(path, FormatKeys(keys[0], k))
}

// RemoveKey removes the key with the given ID from a key file. It refuses to remove the only key.
func RemoveKey(path, id string) error {
	keys, err := ReadKeys(path)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(keys, func(k Key) bool { return k.ID() == id })
	switch {
	case at < 0:
		return fmt.Errorf("remove from key file %s: it does not contain key %s", path, id)
	case len(keys) == 1:
		return fmt.Errorf("remove from key file %s: %s is its only key", path, id)
	}
	return rewrite(path, keys[1-at].line())
}

// rewrite updates a key file in place, because a new file might be owned by a different user than
// the node's. The file is valid at every moment: lines have equal length, and the first line is
// either kept or replaced by the only remaining key.
func rewrite(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return fmt.Errorf("update key file: %w", err)
	}
	_, err = f.WriteAt(text, 0)
	if err == nil {
		err = f.Truncate(int64(len(text)))
	}
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("update key file: %w", err)
	}
	return nil
}

// LooksLikeKey reports whether text has the format of a key. Such text must never be printed, even
// if it was passed as something else.
func LooksLikeKey(text string) bool {
	raw, err := base64.StdEncoding.DecodeString(strings.TrimSpace(text))
	return err == nil && len(raw) == keySize
}
