//go:build integration && linux

package stories_test

import (
	"os"
	"path/filepath"
	"syscall"

	"github.com/bucketbrigade/brigade/test/needs"
)

// diskSize is so large that a small share of it is plenty of room. The image is sparse.
const diskSize = 100 << 30

func (s *story) needsRoot([]string) {
	needs.Root(s.t, "the story mounts a disk, or changes the owners of files")
}

func (s *story) mountDisk(args []string) {
	s.needsRoot(nil)
	dir := s.MkAbs(args[0])
	image := dir + ".img"
	s.Check(os.Mkdir(dir, 0o755))
	s.Check(os.WriteFile(image, nil, 0o600))
	s.Check(os.Truncate(image, diskSize))
	mkfs := needs.Tool(s.t, "mkfs.ext4", "e2fsprogs")
	s.Check(s.Exec(mkfs, "-q", "-m", "0", "-N", "20000", "-O", "^has_journal", image))
	s.Check(s.Exec("mount", "-o", "loop,noinit_itable", image, dir))
	s.Defer(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			s.t.Errorf("unmount %s: %v", dir, err)
		}
	})
}

func (s *story) leaveFree(args []string) {
	dir := s.MkAbs(args[0])
	if _, err := os.Stat(dir + ".img"); err != nil {
		s.Fatalf("%s was not mounted by the command disk", args[0])
	}
	filler, err := os.Create(filepath.Join(dir, "filler"))
	s.Check(err)
	defer filler.Close()
	var disk syscall.Statfs_t
	s.Check(syscall.Statfs(dir, &disk))
	size := int64(disk.Bavail)*int64(disk.Bsize) - int64(s.number(args[1]))<<20
	s.Check(syscall.Fallocate(int(filler.Fd()), 0, 0, size))
}
