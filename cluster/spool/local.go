// Package spool stores segments: immutable blobs, named by their SHA-256, that are too large for
// the Raft log. Local keeps them on one disk. Shared keeps each on two nodes, replaces lost copies,
// and hands a node's segments over when it stops or leaves.
//
// This package is not a supported API; only api/client is.
package spool

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/shortlived"
)

// MaxSegment is the maximum size of a segment in bytes.
const MaxSegment = 4 << 20

// The values of Local.Reserve, in bytes. The reserve is for the Raft log and its snapshots, whose size does
// not depend on that of the disk.
const (
	NodeReserve    = 256 << 20 // for the state of all jobs of a cluster
	CommandReserve = 64 << 20  // for the state of one local job
)

// Errors returned by a spool.
var (
	ErrFull      = errors.New("not enough free disk space")
	ErrNoSegment = errors.New("no such segment")
	ErrCorrupt   = errors.New("content does not match its checksum")
)

// FullError is the ErrFull of a spool on this machine.
type FullError struct {
	Dir           string
	Free, Reserve uint64 // in bytes
}

func (e *FullError) Error() string {
	return fmt.Sprintf("%v: the disk that holds %s has %d MiB free, and Brigade's state needs %d MiB; free some space there",
		ErrFull, e.Dir, e.Free>>20, e.Reserve>>20)
}

func (e *FullError) Unwrap() error { return ErrFull }

// IsLost reports whether err means that a segment is missing or corrupt.
func IsLost(err error) bool { return errors.Is(err, ErrNoSegment) || errors.Is(err, ErrCorrupt) }

// Local stores immutable segments on disk. Each is a file named after the SHA-256 of its content,
// in one of 256 subdirectories selected by the first byte.
type Local struct {
	// DiskSpace returns the free and total bytes of the disk at path. Tests may replace it.
	DiskSpace func(path string) (free, total uint64, err error)
	// Reserve is the free space in bytes below which new segments are rejected. Open sets it to
	// NodeReserve. It must not change once the spool is in use.
	Reserve uint64

	dir string
	low atomic.Bool // the last result of Low

	sweeping sync.RWMutex // read-locked by touch and write-locked by removeOlder
}

// Entry describes a segment returned by List.
type Entry struct {
	Name    [32]byte
	Size    int64
	ModTime time.Time
}

// Open opens the spool in dir, creating it on first use, and removes partial files left by a crash.
// The caller must hold the data directory's lock.
func Open(dir string) (*Local, error) {
	if err := fsutil.MakeDir(dir); err != nil {
		return nil, fmt.Errorf("open spool: %w", err)
	}
	s := &Local{dir: dir, DiskSpace: fsutil.DiskSpace, Reserve: NodeReserve}
	if err := fsutil.RemoveUnfinished(dir, "[0-9a-f][0-9a-f]/"+fsutil.TempPrefix+"*"); err != nil {
		return nil, fmt.Errorf("open spool: %w", err)
	}
	return s, nil
}

// View returns the spool in dir without changing it or needing its lock. It cannot store segments.
func View(dir string) *Local { return &Local{dir: dir} }

// Put durably stores a segment of at most MaxSegment bytes and returns its name. Storing the same
// data again is not an error. The error wraps rpc.ErrTooLarge if the data is too large, or ErrFull
// if the disk is nearly full.
func (s *Local) Put(ctx context.Context, data []byte) ([32]byte, error) {
	name := sha256.Sum256(data)
	if len(data) > MaxSegment {
		return name, fmt.Errorf("put segment: %w: %d bytes, the limit is %d", rpc.ErrTooLarge, len(data), MaxSegment)
	}
	if err := ctx.Err(); err != nil {
		return name, fmt.Errorf("put segment: %w", err)
	}
	// An existing file is verified first, because a crash may have truncated it.
	if known, err := s.touch(ctx, name); known {
		return name, err
	}
	if err := s.checkSpace(); err != nil {
		return name, fmt.Errorf("put segment: %w", err)
	}
	path := s.path(name)
	if err := fsutil.MakeDir(filepath.Dir(path)); err != nil {
		return name, fmt.Errorf("put segment: %w", err)
	}
	if err := fsutil.WriteFile(path, data); err != nil {
		return name, fmt.Errorf("put segment: %w", err)
	}
	return name, nil
}

// Link durably stores a segment of another spool, as a hard link if that is possible.
func (s *Local) Link(ctx context.Context, from *Local, name [32]byte) error {
	path, now := s.path(name), time.Now()
	if os.Chtimes(path, now, now) == nil {
		return nil // It exists, and Sweep treats it as recent.
	}
	if fsutil.MakeDir(filepath.Dir(path)) == nil && os.Link(from.path(name), path) == nil {
		return errors.Join(os.Chtimes(path, now, now), fsutil.SyncDir(filepath.Dir(path)))
	}
	data, err := from.Get(ctx, name)
	if err == nil {
		_, err = s.Put(ctx, data)
	}
	return err
}

// touch reports whether an intact copy of the segment exists. If so, it updates the modification
// time, so that Sweep treats the segment as recent.
func (s *Local) touch(ctx context.Context, name [32]byte) (bool, error) {
	s.sweeping.RLock()
	defer s.sweeping.RUnlock()
	if _, err := s.Get(ctx, name); err != nil {
		return false, nil
	}
	now := time.Now()
	if err := os.Chtimes(s.path(name), now, now); err != nil {
		return true, fmt.Errorf("put segment: %w", err)
	}
	// The original writer may have been killed before it synced the directory.
	if err := errors.Join(fsutil.SyncDir(filepath.Dir(s.path(name))), fsutil.SyncDir(s.dir)); err != nil {
		return true, fmt.Errorf("put segment: %w", err)
	}
	return true, nil
}

// Sweep deletes the segments that were last stored before the given time and for which keep returns
// false. It is for a standalone node; see Shared.Sweep.
func (s *Local) Sweep(ctx context.Context, before time.Time, keep func(name [32]byte) bool) error {
	for e, err := range s.List(ctx) {
		if err == nil && !keep(e.Name) {
			_, err = s.removeOlder(e.Name, before)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// removeOlder deletes a segment if it was last stored before the given time, and reports whether it
// did. A short-lived segment may be newer.
func (s *Local) removeOlder(name [32]byte, before time.Time) (bool, error) {
	s.sweeping.Lock()
	defer s.sweeping.Unlock()
	info, err := os.Stat(s.path(name))
	if err == nil && shortlived.IsMarked(s.path(name), info.Size()) {
		before = before.Add(shortlived.HeadStart)
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil && !info.ModTime().Before(before) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("remove segment: %w", err)
	}
	return true, s.Remove(name)
}

// has reports whether a segment's file exists. It does not verify the content.
func (s *Local) has(name [32]byte) bool {
	_, err := os.Stat(s.path(name))
	return err == nil
}

func (s *Local) checkSpace() error {
	free, _, err := s.DiskSpace(s.dir)
	if err != nil {
		return err
	}
	if free < s.Reserve {
		return &FullError{Dir: s.dir, Free: free, Reserve: s.Reserve}
	}
	return nil
}

// Get returns a segment after verifying its checksum. The error wraps ErrNoSegment if it is
// missing, or ErrCorrupt if it does not match.
func (s *Local) Get(ctx context.Context, name [32]byte) ([]byte, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("get segment: %w", err)
	}
	f, err := os.Open(s.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("get segment: %w: %s", ErrNoSegment, s.path(name))
	}
	if err != nil {
		return nil, fmt.Errorf("get segment: %w", err)
	}
	data, err := io.ReadAll(io.LimitReader(f, MaxSegment+1))
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("get segment: %w", err)
	}
	if sha256.Sum256(data) != name {
		return nil, fmt.Errorf("get segment: %w: %s", ErrCorrupt, s.path(name))
	}
	return data, nil
}

// Remove deletes a segment. A missing segment is not an error.
func (s *Local) Remove(name [32]byte) error {
	if err := os.Remove(s.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove segment: %w", err)
	}
	return nil
}

// List yields all segments, sorted by name. A caller that removes unreferenced segments must keep
// recent ones, because a segment is stored before the command that references it is committed.
func (s *Local) List(ctx context.Context) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		folders, err := os.ReadDir(s.dir)
		if err != nil {
			yield(Entry{}, fmt.Errorf("list spool: %w", err))
			return
		}
		for _, folder := range folders {
			if !s.listFolder(ctx, folder.Name(), yield) {
				return
			}
		}
	}
}

// listFolder yields the segments in one subdirectory, and reports whether the iteration should
// continue.
func (s *Local) listFolder(ctx context.Context, folder string, yield func(Entry, error) bool) bool {
	files, err := os.ReadDir(filepath.Join(s.dir, folder))
	if err = errors.Join(ctx.Err(), err); err != nil {
		yield(Entry{}, fmt.Errorf("list spool: %w", err))
		return false
	}
	for _, file := range files {
		name, ok := parseName(file.Name())
		if !ok || !strings.HasPrefix(file.Name(), folder) {
			continue
		}
		info, err := file.Info()
		if errors.Is(err, fs.ErrNotExist) {
			continue // The file was removed concurrently.
		}
		if err != nil {
			yield(Entry{}, fmt.Errorf("list spool: %w", err))
			return false
		}
		if !yield(Entry{name, info.Size(), info.ModTime()}, nil) {
			return false
		}
	}
	return true
}

// parseName decodes the hexadecimal name of a segment.
func parseName(text string) (name [32]byte, ok bool) {
	if len(text) != 2*len(name) {
		return name, false
	}
	_, err := hex.Decode(name[:], []byte(text))
	return name, err == nil
}

func (s *Local) path(name [32]byte) string {
	file := hex.EncodeToString(name[:])
	return filepath.Join(s.dir, file[:2], file)
}

// recoveryFactor adds hysteresis to Low. A node whose disk is nearly full gives up its tasks and
// its leadership, and becomes available again only with 25% more free space than the minimum.
// Otherwise every written or removed segment could flip its state.
const recoveryFactor = 1.25

// Low reports whether the disk is nearly full. It becomes true when Put would fail with ErrFull,
// and stays true until the free space has recovered; see recoveryFactor.
func (s *Local) Low() (bool, error) {
	free, _, err := s.DiskSpace(s.dir)
	if err != nil {
		return s.low.Load(), err
	}
	times := 1.0
	if s.low.Load() {
		times = recoveryFactor
	}
	low := float64(free) < times*float64(s.Reserve)
	s.low.Store(low)
	return low, nil
}

// Space returns the free and total bytes of the spool's disk.
func (s *Local) Space() (free, total uint64, err error) { return s.DiskSpace(s.dir) }
