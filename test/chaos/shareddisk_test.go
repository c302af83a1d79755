//go:build integration && linux

package chaos_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/loopdisk"
	"github.com/bucketbrigade/brigade/test/oracle"
)

// sharedDisk is a destination that all nodes write to. It loses power in an outage.
type sharedDisk struct {
	folder string // the destination's root

	mu   sync.Mutex // keeps readers away while the disk is remounted
	disk *loopdisk.Disk
	// survivors are the temporary files that were found after a power loss. The removal of a
	// temporary file is not flushed, so one may reappear after its task has ended.
	survivors []string
}

func newSharedDisk(t *testing.T) *sharedDisk {
	t.Helper()
	d := loopdisk.New(t, loopdisk.Ext4, filepath.Join(loopdisk.MemoryDir(t), "shared"))
	s := &sharedDisk{folder: filepath.Join(d.Dir, "to"), disk: d}
	must(t, os.Mkdir(s.folder, 0o755))
	must(t, d.Sync())
	return s
}

// read returns the destination's files. It then syncs them, because the oracle relies on the result
// as the state before the next pass, even for files that no pass has counted.
func (s *sharedDisk) read() (oracle.Shelf, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	shelf, err := readFolder(s.folder)
	shelf.Uploads = slices.DeleteFunc(shelf.Uploads, func(key string) bool { return slices.Contains(s.survivors, key) })
	return shelf, errors.Join(err, s.disk.Sync())
}

// losePower drops the unsynced writes, except for the names if keepNames is set. No node may be
// running.
func (s *sharedDisk) losePower(t *testing.T, keepNames bool) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if keepNames {
		s.disk.CommitJournal(t)
	}
	s.disk.LosePower(t)
	shelf, err := readFolder(s.folder)
	must(t, err)
	s.survivors = shelf.Uploads
}
