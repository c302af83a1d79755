package file

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// skipError means that a listing leaves out a directory on purpose. Its text is the entry's reason.
type skipError string

func (e skipError) Error() string { return string(e) }

// skip returns a skipError if the listing does not enter the directory f, whose name in parent is name. It
// does not open the directory, which would make the system mount a file system on demand.
func (l *lister) skip(parent *dirfd.Dir, f *frame, name string) error {
	if l.pruner != nil {
		if reason := l.pruner.PruneReason(l.keyOf(f.prefix)); reason != "" {
			return skipError(reason)
		}
	}
	if !l.d.options.oneFileSystem {
		return nil
	}
	var info fs.FileInfo
	var err error
	if l.d.options.links == linksFollow {
		info, err = os.Stat(l.d.native(f.prefix))
	} else {
		info, err = parent.Lstat(name)
	}
	if err == nil && l.d.isOtherFileSystem(info) {
		return skipError(store.ReasonOtherFileSystem)
	}
	return err
}

// leavesOut reports whether an entry of f is never copied, so that no copy would create its directory.
func (l *lister) leavesOut(f *frame, e fs.DirEntry) bool {
	switch kind := e.Type(); {
	case l.d.recovers.Load(): // A move would take the directory for an empty one, and fail to remove it.
		return false
	case kind.IsDir():
		_, skipped := errors.AsType[skipError](l.skip(f.dir.Dir, f.child(e.Name()+"/"), e.Name()))
		return skipped
	case kind&fs.ModeSymlink != 0:
		return l.d.options.links == linksSkip
	}
	return e.Type()&(fs.ModeNamedPipe|fs.ModeSocket|fs.ModeDevice) != 0
}

// allSnapshots is a store.Pruner for every snapshot directory.
type allSnapshots struct{}

func (allSnapshots) PruneReason(dir string) string {
	if store.IsSnapshotName(path.Base(dir)) {
		return "snapshots"
	}
	return ""
}

// hasContent reports whether a directory has an entry that every listing would copy or enter. names is the
// same directory, opened for reading.
func (d *disk) hasContent(key string, dir folder, names *os.File) (bool, error) {
	l, f := &lister{d: d, pruner: allSnapshots{}}, &frame{prefix: key, dir: dir}
	for {
		entries, err := names.ReadDir(1)
		switch {
		case errors.Is(err, io.EOF):
			return false, nil
		case err != nil:
			return false, err
		case !d.options.emptyDirs, !l.leavesOut(f, entries[0]):
			return true, nil
		}
	}
}

// isOtherFileSystem reports whether info describes a directory on another device than the root. Files do
// not count, because those of an overlay file system report the devices of its layers.
func (d *disk) isOtherFileSystem(info fs.FileInfo) bool {
	root := d.held()
	return root != nil && info.IsDir() && deviceOf(info) != deviceOf(root.dirID.info)
}

// isSystemDirName reports whether file systems keep a directory of this name for themselves.
func isSystemDirName(name string) bool {
	return name == "lost+found" || name == "System Volume Information"
}

// isSystemDir reports whether prefix has such a name, and is at the top of a mount.
func (d *disk) isSystemDir(prefix string) bool {
	if !isSystemDirName(path.Base(prefix)) {
		return false
	}
	parent := parentOf(prefix)
	top := filepath.Join(d.path, filepath.FromSlash(parent))
	if root := d.held(); root != nil && root.identity.MountPoint != "" {
		return top == root.identity.MountPoint || d.mountsBelow()[parent]
	}
	inner, innerErr := os.Stat(top) // This system has no mount table.
	outer, outerErr := os.Stat(filepath.Dir(top))
	return top == filepath.Dir(top) || innerErr == nil && outerErr == nil && deviceOf(inner) != deviceOf(outer)
}

var _ store.MountSkipper = (*disk)(nil)

// mountMemoTime is how long the result of SkipsMountOf is used for other keys in the same directory.
const mountMemoTime = time.Second

// mountMemo holds the latest result of SkipsMountOf.
type mountMemo struct {
	mu      sync.Mutex
	prefix  string
	skipped bool
	at      time.Time
}

// SkipsMountOf implements store.MountSkipper.
func (d *disk) SkipsMountOf(key string) (bool, error) {
	if !d.options.oneFileSystem || d.single != nil {
		return false, nil
	}
	if _, err := d.handle(); err != nil {
		return false, d.rootError("stat", err)
	}
	prefix, memo := key[:strings.LastIndexByte(key, '/')+1], &d.mounts
	memo.mu.Lock()
	defer memo.mu.Unlock()
	if memo.prefix != prefix || time.Since(memo.at) > mountMemoTime {
		skipped, err := d.crossesMount(prefix)
		if err != nil {
			return false, classify("stat", key, err)
		}
		memo.prefix, memo.skipped, memo.at = prefix, skipped, time.Now()
	}
	return memo.skipped, nil
}

// crossesMount reports whether one of the directories in prefix is on another file system.
func (d *disk) crossesMount(prefix string) (bool, error) {
	stat := os.Lstat
	if d.options.links == linksFollow {
		stat = os.Stat
	}
	for i := range len(prefix) {
		if prefix[i] != '/' {
			continue
		}
		if !isPlainPath(prefix[:i]) { // A bucket may have such a key, but no directory has.
			return false, nil
		}
		info, err := stat(d.native(prefix[:i]))
		switch {
		case isAbsent(err):
			return false, nil
		case err != nil:
			return false, err
		case !info.IsDir():
			return false, nil
		case d.isOtherFileSystem(info):
			return true, nil
		}
	}
	return false, nil
}

// isPlainPath reports whether a path has no empty element, and none that is "." or "..".
func isPlainPath(p string) bool { return p != "." && fs.ValidPath(strings.ToValidUTF8(p, "?")) }
