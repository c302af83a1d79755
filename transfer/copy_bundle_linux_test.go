//go:build integration

package transfer

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// realDisk holds the interfaces of package file's store that affect a copy.
type realDisk interface {
	store.Destination
	store.BundleWriter
	store.FileSystem
	store.Flusher
	store.OwnerKeeper
	store.PermissionKeeper
	store.XattrStore
}

// switchedDisk turns bundles on or off, whatever the file system is.
type switchedDisk struct {
	realDisk
	bundles bool
	files   atomic.Int64 // the number of files in all bundles
}

func (d *switchedDisk) WantsBundles() bool { return d.bundles }

func (d *switchedDisk) PutBundle(ctx context.Context, files []store.BundledFile) {
	d.files.Add(int64(len(files)))
	d.realDisk.PutBundle(ctx, files)
}

func openRealDisk(t *testing.T, dir string, role store.Role) store.Source {
	t.Helper()
	s, err := file.Open(t.Context(), store.Config{Location: store.Location{Scheme: "file", Path: dir}, Role: role, Nonce: "00"})
	if err != nil {
		t.Fatalf("file.Open(%q) = %v, want nil", dir, err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// writeRandomFile creates a file with a random size and random attributes.
func writeRandomFile(t *testing.T, random *rand.Rand, path string) {
	t.Helper()
	sizes := []int{0, 1, 100, 4096, 5000, maxEarlyRelease, maxEarlyRelease + 1}
	data, mtime := make([]byte, sizes[random.IntN(len(sizes))]), time.Unix(1e9+random.Int64N(1e6), 0)
	_, _ = rand.NewChaCha8([32]byte{byte(random.Uint32())}).Read(data)
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, data, 0o600),
		os.Chmod(path, os.FileMode(0o600|random.IntN(0o200))), os.Chtimes(path, mtime, mtime))
	if err != nil {
		t.Fatal(err)
	}
	// Not every user and file system can set these.
	_ = os.Chown(path, random.IntN(3), random.IntN(3))
	if random.IntN(3) == 0 {
		_ = syscall.Setxattr(path, "user.note", []byte(mtime.String()), 0)
	}
}

// describeCopy returns the properties of a file that a copy sets.
func describeCopy(path string) string {
	var s syscall.Stat_t
	data, err := os.ReadFile(path)
	if err != nil || syscall.Lstat(path, &s) != nil {
		return "no file"
	}
	note := make([]byte, 100)
	n, _ := syscall.Getxattr(path, "user.note", note)
	return fmt.Sprintf("%x %o %d:%d %v %q", sha256.Sum256(data), s.Mode, s.Uid, s.Gid, s.Mtim, note[:max(n, 0)])
}

// copyRandomTree runs a pass with random options over a tree that changes after the scan. It returns
// a description of each key's record and copy, and the number of files that were bundled.
func copyRandomTree(t *testing.T, seed uint64, bundles bool) (map[string]string, int64) {
	t.Helper()
	random, from, to := rand.New(rand.NewPCG(seed, 0)), t.TempDir(), t.TempDir()
	keys := make([]string, 50)
	for i := range keys {
		keys[i] = fmt.Sprintf("%sf%d", []string{"", "a/", "a/b/"}[random.IntN(3)], i)
		writeRandomFile(t, random, filepath.Join(from, keys[i]))
	}
	writeRandomFile(t, random, filepath.Join(to, keys[0]))
	dst := &switchedDisk{realDisk: openRealDisk(t, to, store.RoleDestination).(realDisk), bundles: bundles}
	b := newBench(t, openRealDisk(t, from, store.RoleSource), dst)
	oneIn := func(n int) bool { return random.IntN(n) == 0 }
	b.job.Verify = []string{"none", "size", "checksum"}[random.IntN(3)]
	b.job.Keep = Preserve{Owner: oneIn(2), MD5: oneIn(2), Xattrs: oneIn(2), HardLinks: oneIn(6)}
	b.job.Metadata, b.job.Update = oneIn(2), oneIn(4)
	if _, err := b.one(&Task{Kind: Scan}); err != nil {
		t.Fatalf("seed %d: the scan returned %v, want nil", seed, err)
	}

	writeRandomFile(t, random, filepath.Join(from, keys[1]))
	for _, appeared := range []string{keys[2], keys[3], keys[4] + "/below"} {
		writeRandomFile(t, random, filepath.Join(to, appeared))
	}
	if err := os.Remove(filepath.Join(from, keys[5])); err != nil {
		t.Fatal(err)
	}
	b.drain()

	results := map[string]string{}
	for _, key := range keys {
		r := b.record(key)
		results[key] = fmt.Sprintln(r.Outcome, r.Class, r.How, r.Size, r.ModTime, r.Sums, r.Source, r.Sent, r.Lost, describeCopy(filepath.Join(to, key)))
	}
	return results, dst.files.Load()
}

func TestBundlesDoNotChangeTheResultOfAPass(t *testing.T) {
	var bundled int64
	for seed := range uint64(16) {
		want, _ := copyRandomTree(t, seed, false)
		got, files := copyRandomTree(t, seed, true)
		bundled += files
		for key := range want {
			if got[key] != want[key] {
				t.Errorf("seed %d: with bundles, the result for %q is\n%swant\n%s", seed, key, got[key], want[key])
			}
		}
	}
	if bundled == 0 {
		t.Error("no file was bundled, want most of them to be")
	}
}

// The other names of a file are linked to its copy, which a bundle would not have written yet.
func TestFileWithHardLinksIsNotBundled(t *testing.T) {
	from, to := t.TempDir(), t.TempDir()
	first := filepath.Join(from, "a")
	err := errors.Join(os.WriteFile(first, []byte("data"), 0o600), os.Link(first, filepath.Join(from, "b")),
		os.WriteFile(filepath.Join(from, "single"), []byte("data"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	dst := &switchedDisk{realDisk: openRealDisk(t, to, store.RoleDestination).(realDisk), bundles: true}
	b := newBench(t, openRealDisk(t, from, store.RoleSource), dst)
	b.job.Keep.HardLinks = true
	if _, err := b.one(&Task{Kind: Scan}); err != nil {
		t.Fatal(err)
	}
	b.drain()
	if got := dst.files.Load(); got != 1 {
		t.Errorf("%d files were bundled, want only the one without links", got)
	}
}
