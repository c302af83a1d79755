//go:build linux

// Package loopdisk provides file systems on loop devices that can lose power. It needs root.
package loopdisk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/bucketbrigade/brigade/test/needs"
)

// diskSize leaves room beside the 256 MiB that a node wants to be free.
const diskSize = 512 << 20

// FileSystem describes how to create and mount one type of file system.
type FileSystem struct {
	name          string
	debianPackage string   // provides the mkfs program
	mkfsFlags     []string // precede the path of the image
	mountOptions  string
}

var (
	// Ext4 has mount options that keep it from syncing on behalf of programs that forget to.
	Ext4 = FileSystem{"ext4", "e2fsprogs", []string{"-q", "-b", "4096", "-m", "0", "-J", "size=4"},
		"loop,noauto_da_alloc,commit=600,noinit_itable"}
	// XFS needs nouuid because an earlier image may still be mounted in another mount namespace.
	XFS = FileSystem{"xfs", "xfsprogs", []string{"-q"}, "loop,nouuid"}
)

// Disk is a file system in an image file. The image holds the writes that have reached the device,
// so a copy of it is what survives a power loss.
type Disk struct {
	Dir    string // the mount point
	kind   FileSystem
	images int // made so far; the last one is mounted
}

// MemoryDir returns a folder in memory: images there make fsync cheap without changing what it means.
func MemoryDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=0700"))
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

// New mounts an empty disk at dir, which must be in a MemoryDir and must not exist.
func New(t *testing.T, kind FileSystem, dir string) *Disk {
	t.Helper()
	d := &Disk{kind: kind, Dir: dir}
	must(t, os.Mkdir(dir, 0o700))
	d.Format(t)
	return d
}

// Format puts an empty disk in place of this one.
func (d *Disk) Format(t *testing.T) {
	t.Helper()
	mkfs, image := needs.Tool(t, "mkfs."+d.kind.name, d.kind.debianPackage), d.image(d.images+1)
	must(t, os.WriteFile(image, nil, 0o600))
	must(t, os.Truncate(image, diskSize))
	execute(t, mkfs, append(slices.Clone(d.kind.mkfsFlags), image)...)
	d.mountNext(t)
}

// LosePower drops all that was written and not synced. Nobody may be writing.
func (d *Disk) LosePower(t *testing.T) {
	t.Helper()
	written := func() time.Time {
		info, err := os.Stat(d.image(d.images))
		must(t, err)
		return info.ModTime()
	}
	for copied := (time.Time{}); !copied.Equal(written()); { // again if the kernel wrote back meanwhile
		copied = written()
		execute(t, "cp", "--sparse=always", d.image(d.images), d.image(d.images+1))
	}
	d.mountNext(t)
}

// CommitJournal makes all creations and renames durable, but not the content of unsynced files. Any
// program's fsync has this effect. A power loss right after it leaves an empty file wherever one
// was renamed before its content was flushed.
func (d *Disk) CommitJournal(t *testing.T) {
	t.Helper()
	f, err := os.CreateTemp(d.Dir, "unrelated")
	must(t, err)
	must(t, errors.Join(f.Sync(), f.Close()))
}

// Sync makes everything on the disk durable.
func (d *Disk) Sync() error {
	f, err := os.Open(d.Dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.Syncfs(int(f.Fd()))
}

func (d *Disk) image(n int) string { return fmt.Sprintf("%s.%d.img", d.Dir, n) }

func (d *Disk) mountNext(t *testing.T) {
	t.Helper()
	if d.images > 0 {
		must(t, syscall.Unmount(d.Dir, syscall.MNT_DETACH))
		must(t, os.Remove(d.image(d.images)))
	}
	d.images++
	execute(t, "mount", "-t", d.kind.name, "-o", d.kind.mountOptions, d.image(d.images), d.Dir)
}

// Fill leaves the node less room than it wants.
func (d *Disk) Fill(t *testing.T) {
	t.Helper()
	execute(t, "fallocate", "-l", "400M", filepath.Join(d.Dir, "filler"))
}

// Free undoes Fill.
func (d *Disk) Free(t *testing.T) {
	t.Helper()
	if err := os.Remove(filepath.Join(d.Dir, "filler")); !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
	execute(t, "sync", d.Dir) // or a loss of power brings the filler back
}

func execute(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.Command(program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q failed: %v: %s", program, args, err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
