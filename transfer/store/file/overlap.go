package file

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// Overlaps returns the places where a write below the path dst would change the source at the path
// src. The destination need not exist, and the source may be a single file. Overlaps writes nothing.
//
// It compares the inodes along both paths and, on Linux, the parts of file systems that are mounted
// at or below them. It does not search the source for symbolic links.
func Overlaps(src, dst string) []mount.Overlap {
	name := filepath.Base(src)
	src, dst = store.ResolvePath(src), store.ResolvePath(dst)
	if info, err := os.Stat(src); err == nil && !info.IsDir() {
		// The job writes a single key, so the rest of the destination does not matter. A mount
		// does not change a file's inode.
		if sameFile(src, filepath.Join(dst, name)) {
			return []mount.Overlap{{}}
		}
		if _, ok := relativeByInode(src, dst); ok {
			return []mount.Overlap{{Source: name}}
		}
		return nil
	}
	if rel, ok := relativeByInode(src, dst); ok {
		return []mount.Overlap{{Source: rel}}
	}
	if rel, ok := relativeByInode(dst, src); ok {
		return []mount.Overlap{{Destination: rel}}
	}
	return mount.Overlaps(src, dst)
}

// relativeByInode returns the path inner relative to the path outer, provided that outer has the
// same inode as inner or one of its parents.
func relativeByInode(outer, inner string) (rel string, ok bool) {
	for dir := inner; ; dir = filepath.Dir(dir) {
		if dir == outer || sameFile(dir, outer) {
			return strings.Trim(filepath.ToSlash(inner[len(dir):]), "/"), true
		}
		if dir == filepath.Dir(dir) {
			return "", false
		}
	}
}

func sameFile(a, b string) bool {
	x, errX := os.Stat(a)
	y, errY := os.Stat(b)
	return errX == nil && errY == nil && store.SameFile(x, y)
}
