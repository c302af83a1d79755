package file

import (
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxLinkHops is the number of symbolic links that Linux follows in one path (path_resolution(7)).
const maxLinkHops = 40

// linkHops yields the entries that the symbolic link at path leads to, up to the first that is no link.
func linkHops(path string) iter.Seq2[string, fs.FileInfo] {
	return func(yield func(string, fs.FileInfo) bool) {
		for range maxLinkHops {
			target, err := os.Readlink(path)
			if err != nil {
				return
			}
			if !filepath.IsAbs(target) {
				dir, _ := filepath.Split(path) // Cleaning the path would be wrong after a link to a directory.
				target = dir + target
			}
			info, err := os.Lstat(target)
			if err != nil || !yield(target, info) {
				return
			}
			path = target
		}
	}
}

// LinkTargets implements store.LinkResolver.
func (d *disk) LinkTargets(key string) (ids []store.FileID) {
	for _, info := range linkHops(d.absolute(key)) {
		ids = append(ids, statusOf(info).ID)
	}
	return ids
}

// leadsToReplaced reports whether t, a symbolic link, leads to the regular file that it would replace. The link
// would then point to itself, and the content would be gone. A link to another name of that file is harmless.
func (t *tempFile) leadsToReplaced() bool {
	file, err := t.dir.Lstat(t.base)
	if err != nil || !file.Mode().IsRegular() {
		return false
	}
	prefix, _ := splitKey(t.key)
	for path, info := range linkHops(t.d.absolute(prefix + t.name)) {
		if dir, name := filepath.Split(path); store.SameFile(info, file) && strings.EqualFold(name, t.base) {
			theirs, errTheirs := os.Stat(dir)
			ours, errOurs := t.dir.Lstat(".")
			return errTheirs != nil || errOurs != nil || store.SameFile(theirs, ours)
		}
	}
	return false
}
