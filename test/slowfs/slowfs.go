//go:build linux

// Package slowfs simulates the mount of a NAS. It shows a directory through FUSE, and delays and
// counts every call that an NFS client would send to its server. The file system is served by the
// calling process.
package slowfs

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/bucketbrigade/brigade/test/needs"
)

// Options describes the simulated server and mount.
type Options struct {
	Delay time.Duration // the time that each call takes
	Cache time.Duration // how long the kernel may cache names and attributes; 0 means not at all
	Plus  bool          // a directory is read with the attributes of its entries, as by READDIRPLUS
	Slots int           // the maximum number of calls in flight; 0 means no limit
}

// maxBackground is the number of reads that the kernel may have in flight. Its default of 12 would
// act as a second limit beside Options.Slots.
const maxBackground = 1024

// FS is a mounted file system.
type FS struct {
	Dir string // the mount point

	server *fuse.Server
	meter  *meter
}

// Mount creates the directory at, and mounts a view of dir on it.
func Mount(dir, at string, opts Options) (*FS, error) {
	root, err := fs.NewLoopbackRoot(dir)
	if err != nil {
		return nil, err
	}
	if err := os.Mkdir(at, 0o700); err != nil {
		return nil, err
	}
	f := &FS{Dir: at, meter: newMeter(opts.Delay, opts.Slots)}
	loopback := fs.NewNodeFS(root, &fs.Options{EntryTimeout: &opts.Cache, AttrTimeout: &opts.Cache})
	f.server, err = fuse.NewServer(&delayed{loopback, f.meter, opts.Cache}, at, &fuse.MountOptions{
		Name:               "slowfs",
		DirectMount:        true,
		DisableReadDirPlus: !opts.Plus,
		MaxBackground:      maxBackground,
		// NFS looks up the names of one directory concurrently, and never bypasses the server.
		ExtraCapabilities:    fuse.CAP_PARALLEL_DIROPS,
		DisabledCapabilities: fuse.CAP_PASSTHROUGH,
	})
	if err != nil {
		return nil, fmt.Errorf("mount a FUSE file system: %w", errors.Join(err, os.Remove(at)))
	}
	go f.server.Serve()
	if err := f.server.WaitMount(); err != nil {
		return nil, errors.Join(err, f.Unmount())
	}
	f.TakeStats() // The calls of WaitMount are not the user's.
	return f, nil
}

// Unmount unmounts the file system and removes its mount point. No file in it may be open.
func (f *FS) Unmount() error {
	if err := f.server.Unmount(); err != nil {
		return fmt.Errorf("unmount %s: %w", f.Dir, err)
	}
	return os.Remove(f.Dir)
}

// SetDelay changes the time that each further call takes.
func (f *FS) SetDelay(delay time.Duration) { f.meter.setDelay(delay) }

// TakeStats returns the calls since the mount or the previous TakeStats.
func (f *FS) TakeStats() Stats { return f.meter.take() }

// Available returns an error unless this user can mount a FUSE file system.
func Available() error { return available() }

var available = sync.OnceValue(func() error {
	dir, err := os.MkdirTemp("", "slowfs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	empty := filepath.Join(dir, "empty")
	if err := os.Mkdir(empty, 0o700); err != nil {
		return err
	}
	f, err := Mount(empty, filepath.Join(dir, "mount"), Options{})
	if err != nil {
		return err
	}
	return f.Unmount()
})

// Require skips an integration test unless this user can mount a FUSE file system.
func Require(t testing.TB) {
	t.Helper()
	needs.IntegrationTag(t)
	if err := Available(); err != nil {
		t.Log(err)
		needs.Lacks(t, "FUSE (package fuse3, and access to /dev/fuse)")
	}
}

// New mounts a view of dir until the end of an integration test.
func New(t testing.TB, dir string, opts Options) *FS {
	t.Helper()
	Require(t)
	f, err := Mount(dir, filepath.Join(t.TempDir(), "mount"), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.Unmount(); err != nil {
			t.Error(err)
		}
	})
	return f
}
