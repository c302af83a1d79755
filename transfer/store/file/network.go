package file

import (
	"context"
	"crypto/rand"
	"runtime"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

var (
	_ store.DirectoryLocker = (*disk)(nil)
	_ store.CallTimer       = (*disk)(nil)
)

// nearestDir returns the open root. If a destination's root is missing, it returns the ancestor below
// which the root will be created.
func (d *disk) nearestDir() (*heldDir, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, err := d.openRoot()
	if isMissing(err) && d.above != nil {
		return d.above, nil
	}
	return d.root, err
}

// LocksDirectories implements store.DirectoryLocker. Linux locks a directory while a file is created or
// renamed in it, which on a local file system is too brief to matter.
func (d *disk) LocksDirectories() bool {
	dir, err := d.nearestDir()
	return runtime.GOOS == "linux" && err == nil && !mount.IsLocal(dir.identity.Type)
}

// TimeCall implements store.CallTimer. It looks up a random name, which no cache can know.
func (d *disk) TimeCall(ctx context.Context) (time.Duration, error) {
	if err := contextError(ctx, "stat", ""); err != nil {
		return 0, err
	}
	dir, err := d.nearestDir()
	if err != nil {
		return 0, d.rootError("stat", err)
	}
	name, began := tempPrefix+rand.Text(), time.Now()
	if _, err := dir.root.Lstat(name); err != nil && !isMissing(err) {
		return 0, classify("stat", name, err)
	}
	return time.Since(began), nil
}
