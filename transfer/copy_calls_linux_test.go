//go:build integration

package transfer

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/slowfs"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestCallsOfAFirstCopyWithinANAS has a cache that never expires, so that the machine's speed has little
// effect. Otherwise a file may need two more lookups: to open it, and to confirm its copy.
func TestCallsOfAFirstCopyWithinANAS(t *testing.T) {
	const dirs, files = 2, 200
	defer syscall.Umask(syscall.Umask(0o022))
	server := t.TempDir()
	for i := range dirs * files {
		path := filepath.Join(server, fmt.Sprintf("from/a/b/c%d/f%d", i%dirs, i))
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(path), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	nas := slowfs.New(t, server, slowfs.Options{Delay: time.Millisecond, Cache: time.Hour})
	dst := openRealDisk(t, filepath.Join(nas.Dir, "to"), store.RoleDestination)
	if !dst.(store.DirectoryLocker).LocksDirectories() {
		t.Error("LocksDirectories() = false for a FUSE mount, want true")
	}
	b := newBench(t, openRealDisk(t, filepath.Join(nas.Dir, "from"), store.RoleSource), dst.(store.Destination))
	b.n = NewEngine("n1", b.n.Spool, slog.New(slog.DiscardHandler), concurrency.Initial, 32<<20)
	b.n.Now = func() time.Time { return time.Now().Add(time.Minute) } // New files would be read twice.
	began := time.Now()
	b.pass()
	if b.totals.Copied != dirs*files {
		t.Fatalf("the pass copied %d files, want %d", b.totals.Copied, dirs*files)
	}

	stats := nas.TakeStats()
	perFile := map[string]int{
		"lookup":  3, // the source, the temporary name and the final name
		"getattr": 2, // after the read and after the rename
		"setattr": 1, // the time
		"open":    1, "listxattr": 1, "read": 1, "create": 1, "write": 1, "fsync": 1, "rename": 1,
	}
	ofFiles := 0
	for operation, n := range perFile {
		ofFiles += n * dirs * files
		if got := stats.Calls[operation]; got < n*dirs*files {
			t.Errorf("the pass made %d calls of %s, want %d for each file; was a check or a flush dropped?", got, operation, n)
		}
	}
	// Open directories are reopened every second.
	const once, perSecond = 200, 20
	if got, want := stats.Total()-ofFiles, once+int(perSecond*time.Since(began).Seconds()); got > want {
		t.Errorf("the pass made %d further calls, want at most %d for its directories: %v", got, want, stats.Calls)
	}
}
