package cluster

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// DirVersion is the highest data directory version that this binary supports. A directory starts at
// version 1, and becomes the feature level plus one whenever the level is raised. A binary that
// cannot read the log therefore refuses to start.
const DirVersion = 9

// Errors returned by OpenDir.
var (
	ErrLocked       = errors.New("in use by another process")
	ErrNewerVersion = errors.New("written by a newer version")
)

// Dir is a node's data directory. It contains lock (with the process ID), version, node.json, raft/
// and spool/. Only one process can have it open at a time.
type Dir struct {
	Path   string
	NodeID string // generated randomly on first use, because host names and addresses can change

	version int // the number in the version file

	lock *os.File
}

// OpenDir opens and locks a data directory, creating it with mode 0700 on first use. The error
// wraps ErrLocked if another process holds the lock, or ErrNewerVersion if this binary is too old.
func OpenDir(path string) (*Dir, error) {
	if err := fsutil.MakeDir(path); err != nil {
		return nil, fmt.Errorf("open data directory: %w", err)
	}
	lock, err := takeLock(filepath.Join(path, lockFile))
	if err != nil {
		return nil, fmt.Errorf("open data directory %s: %w", path, err)
	}
	d := &Dir{Path: path, lock: lock}
	err = d.checkVersion()
	if err == nil {
		err = d.checkState()
	}
	if err == nil {
		err = d.loadNodeID()
	}
	if err == nil {
		err = fsutil.RemoveUnfinished(path, fsutil.TempPrefix+"[0-9]*", "raft/"+fsutil.TempPrefix+"*", "raft/snapshots/*.tmp")
	}
	if err != nil {
		return nil, fmt.Errorf("open data directory %s: %w", path, errors.Join(err, lock.Close()))
	}
	return d, nil
}

// Raft returns the directory that holds the Raft log and its snapshots.
func (d *Dir) Raft() string { return filepath.Join(d.Path, "raft") }

// Spool returns the directory that holds the segments.
func (d *Dir) Spool() string { return filepath.Join(d.Path, "spool") }

// Journal returns the directory in which tasks note the writes that they have not committed yet.
func (d *Dir) Journal() string { return filepath.Join(d.Path, "journal") }

// Close releases the lock. It leaves the lock file in place, because removing it would let two
// processes lock different files with the same name.
func (d *Dir) Close() error {
	if err := d.lock.Close(); err != nil {
		return fmt.Errorf("close data directory %s: %w", d.Path, err)
	}
	return nil
}

// lockFile is locked by the process that uses the directory, and contains its ID. The ID stays after
// Close: console.sh reads it to find an import that is waiting for its next pass.
const lockFile = "lock"

// LastOwner returns the ID of the process that last opened a data directory, and the time at which
// it did. The process may have ended since. The ID is 0 if there is none.
// LastOwner does not touch the lock, so it cannot make a starting node fail.
func LastOwner(path string) (pid int, since time.Time) {
	f, err := os.Open(filepath.Join(path, lockFile))
	if err != nil {
		return 0, time.Time{}
	}
	defer f.Close()
	pid, err = strconv.Atoi(lockOwner(f))
	if err != nil {
		return 0, time.Time{}
	}
	info, err := f.Stat()
	if err != nil {
		return 0, time.Time{}
	}
	return pid, info.ModTime()
}

func takeLock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open lock file: %w", err)
	}
	if err := fsutil.LockFile(f); err != nil {
		if errors.Is(err, fsutil.ErrLockHeld) {
			err = fmt.Errorf("%w, process ID %s", ErrLocked, lockOwner(f))
		}
		return nil, errors.Join(err, f.Close())
	}
	err = f.Truncate(0)
	if err == nil {
		_, err = f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("write lock file: %w", err), f.Close())
	}
	return f, nil
}

// lockOwner returns the process ID in the lock file, or "unknown" if the owner has not written it
// yet.
func lockOwner(f *os.File) string {
	text, err := io.ReadAll(io.LimitReader(f, 32))
	pid, bad := strconv.Atoi(string(bytes.TrimSpace(text)))
	if err != nil || bad != nil {
		return "unknown"
	}
	return strconv.Itoa(pid)
}

func (d *Dir) checkVersion() error {
	path := filepath.Join(d.Path, "version")
	text, err := fsutil.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		return d.writeVersion(1)
	}
	if err != nil {
		return fmt.Errorf("read version: %w", err)
	}
	if string(bytes.TrimSpace(text)) == restoringVersion {
		return ErrRestoreInterrupted
	}
	version, err := strconv.Atoi(string(bytes.TrimSpace(text)))
	if err != nil || version < 1 {
		return fmt.Errorf("read version: %s contains %q, which is not a version number", path, text)
	}
	if version > DirVersion {
		return fmt.Errorf("%w: the directory has version %d, but this binary supports up to %d", ErrNewerVersion, version, DirVersion)
	}
	d.version = version
	return nil
}

func (d *Dir) writeVersion(version int) error {
	if err := fsutil.WriteFile(filepath.Join(d.Path, "version"), []byte(strconv.Itoa(version)+"\n")); err != nil {
		return err
	}
	d.version = version
	return nil
}

// Raise durably records that the directory has a state with the given feature level. From then on,
// binaries that do not support that level refuse the directory. Raise is meant to be used as
// Config.Raised, and is not safe for concurrent use.
func (d *Dir) Raise(level int) error {
	if err := d.writeStateMarker(); err != nil {
		return err
	}
	if 1+level <= d.version {
		return nil
	}
	return d.writeVersion(1 + level)
}

// StateFile is the name of the file that holds the node ID. Every release writes it to a data
// directory before any sensitive data.
const StateFile = "node.json"

// KeysFile is the name of the file in which a node saves the last known state of the cluster's
// keys. If it is missing, the node has never had a cluster key.
const KeysFile = "keys.json"

// nodeFile is the content of StateFile.
type nodeFile struct {
	ID string `json:"id"`
}

func (d *Dir) loadNodeID() error {
	path := filepath.Join(d.Path, StateFile)
	text, err := fsutil.ReadSmall(path)
	if errors.Is(err, fs.ErrNotExist) {
		d.NodeID = NewID()
		return d.writeNodeID()
	}
	if err != nil {
		return fmt.Errorf("read node ID: %w", err)
	}
	id, err := parseNodeID(text)
	if err != nil {
		return fmt.Errorf("read node ID from %w", damagedError(path, err))
	}
	d.NodeID = id
	return nil
}

func parseNodeID(text []byte) (string, error) {
	var n nodeFile
	if err := json.Unmarshal(text, &n); err != nil {
		return "", err
	}
	if raw, err := hex.DecodeString(n.ID); err != nil || len(raw) != 16 {
		return "", fmt.Errorf("%q is not 32 hex digits", n.ID)
	}
	return n.ID, nil
}

func (d *Dir) writeNodeID() error {
	return writeJSON(filepath.Join(d.Path, StateFile), nodeFile{d.NodeID})
}

// writeJSON durably replaces a file with one line of JSON.
func writeJSON(path string, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return fsutil.WriteFile(path, append(text, '\n'))
}

// WriteFile atomically and durably creates or replaces a file with mode 0600.
func WriteFile(path string, data []byte) error { return fsutil.WriteFile(path, data) }
