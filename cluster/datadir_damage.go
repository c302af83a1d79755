package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"

	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// ErrDamaged means that the state cannot be read, because a disk fault or another program has
// changed its files.
var ErrDamaged = errors.New("the file is damaged")

// damagedError returns an ErrDamaged that names the file and the problem.
func damagedError(path string, what any) error {
	return fmt.Errorf("%s: %w: %v", path, ErrDamaged, what)
}

// catchDamage calls the function do, and converts a panic into an ErrDamaged. The libraries that
// read the files panic on corruption, and reading past the end of a mapped file causes a fault.
// This protects only the calling goroutine, so checkLog separately detects damage that would crash
// others.
func catchDamage(path string, do func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if value := recover(); value != nil {
			err = damagedError(path, value)
		}
	}()
	return do()
}

// checkSnapshots rejects an incomplete state: a log whose preceding snapshot is missing or
// unreadable, or snapshots without a log. Raft would otherwise start from the middle of the log, or
// from an empty state.
func checkSnapshots(dir string, logs raft.LogStore, store raft.StableStore, snapshots raft.SnapshotStore) error {
	first, err := logs.FirstIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	kept, err := snapshots.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	newest, unread := uint64(0), errors.New("no snapshot found")
	for _, s := range kept {
		_, content, err := snapshots.Open(s.ID) // Open verifies the checksum.
		if err != nil {
			unread = err
			continue
		}
		newest = max(newest, s.Index)
		if err := content.Close(); err != nil {
			return fmt.Errorf("close snapshot: %w", err)
		}
	}
	switch term, err := store.GetUint64([]byte(termName)); {
	case newest+1 < first || newest == 0 && len(kept) > 0:
		return damagedError(filepath.Join(dir, "snapshots"), fmt.Sprintf("no snapshot covers the log entries before index %d: %v", first, unread))
	case newest > 0 && (err != nil || term == 0):
		return damagedError(filepath.Join(dir, logName), "the log is empty although snapshots exist")
	}
	return nil
}

// logName is the file name of the Raft log.
const logName = "raft.db"

// Discard deletes everything in a data directory except the lock file, holding the lock while it
// does so. It returns ErrLocked if another process has the directory open.
func Discard(path string) error {
	lock, err := takeLock(filepath.Join(path, "lock"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("clear data directory %s: %w", path, err)
	}
	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if e.Name() != "lock" {
			err = errors.Join(err, os.RemoveAll(filepath.Join(path, e.Name())))
		}
	}
	if err = errors.Join(err, lock.Close()); err != nil {
		return fmt.Errorf("clear data directory %s: %w", path, err)
	}
	return nil
}

// WithRecoveryHint adds advice for a node's operator to an error about a damaged file. It is a
// separate step because imports use the same files but need different advice.
func WithRecoveryHint(err error) error {
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("%w; %s", err, recoveryHint)
	}
	return err
}

// stateMarkerName is the name of a file that exists in a data directory once its node has had a
// state.
const stateMarkerName = "had-state"

// ErrStateMissing means that a data directory has lost its state. If the node started, it would
// look healthy but have no jobs, and in a multi-node cluster it could contradict its earlier votes.
var ErrStateMissing = errors.New("this directory belonged to a cluster, but its state is missing; " + recoveryHint)

// recoveryHint advises the operator what to do about a missing or damaged state file.
const recoveryHint = "restore the file from a backup, or start with an empty directory: in a multi-node cluster the node " +
	"gets the state from the other nodes; on a standalone node, submit the jobs again and they will skip the objects already copied"

func stateMissingError(path string) error {
	return fmt.Errorf("%s is missing: %w", path, ErrStateMissing)
}

// pathExists reports whether path exists. A path that cannot be checked is assumed to exist.
func pathExists(path string) bool {
	_, err := os.Stat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// hasContent reports whether path is a non-empty file. A path that cannot be checked is assumed to
// be one.
func hasContent(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() > 0 || err != nil && !errors.Is(err, fs.ErrNotExist)
}

// used reports whether a node has run in this directory. The first release wrote no marker, so
// files that it created after the log also count.
func (d *Dir) used() bool {
	for _, name := range []string{stateMarkerName, "starts", "raft/snapshots"} {
		if pathExists(filepath.Join(d.Path, name)) {
			return true
		}
	}
	found, err := filepath.Glob(filepath.Join(d.Spool(), "??", "*")) // fails only on a bad pattern
	return err == nil && len(found) > 0
}

// checkState rejects a previously used directory whose log or node ID is missing, because either
// would be silently recreated.
func (d *Dir) checkState() error {
	log, id := filepath.Join(d.Raft(), logName), filepath.Join(d.Path, StateFile)
	switch {
	case !hasContent(log) && d.used():
		return stateMissingError(log)
	case hasContent(log) && !pathExists(id):
		return stateMissingError(id)
	}
	return nil
}

// HasState reports whether a node has held a cluster's state in this directory.
func (d *Dir) HasState() bool { return hasContent(filepath.Join(d.Path, stateMarkerName)) }

// writeStateMarker records that the directory has a state, so that losing it can be detected.
func (d *Dir) writeStateMarker() error {
	path := filepath.Join(d.Path, stateMarkerName)
	if hasContent(path) {
		return nil
	}
	return fsutil.WriteFile(path, []byte("The state of node "+d.NodeID+" is in the raft subdirectory. This data directory is unusable without it.\n"))
}
