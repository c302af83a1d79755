package file

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file/internal/dirfd"
)

// guardRoot closes root and returns an error if it is protected or inside a protected directory.
func (d *disk) guardRoot(root *heldDir) error {
	if d.guard == nil {
		return nil
	}
	reason := d.guard.Check(realPath(root.file, root.path), root.dirID.info)
	if reason == nil {
		return nil
	}
	return errors.Join(&store.Error{Op: "open", Class: store.Misconfigured, Err: fmt.Errorf("%s: %w", d.path, reason)}, root.close())
}

// guardKey rejects the key of a protected file, and any key inside a protected directory or a
// node's state. Paths that reach these through a link or another mount are rejected later, as each
// directory is opened.
func (d *disk) guardKey(op, key string) error {
	if d.guard == nil {
		return nil
	}
	name := strings.TrimSuffix(key, "/")
	path, parent := d.absolute(name), d.path
	if strings.Contains(name, "/") {
		parent = path[:strings.LastIndexByte(path, filepath.Separator)]
	}
	reason := d.guard.Covers(path)
	if reason == nil && d.guard.InState(parent) {
		reason = store.ErrOwnState
	}
	return classify(op, key, reason)
}

// absolute returns the path of a valid key, which needs no cleaning.
func (d *disk) absolute(key string) string {
	const separator = string(filepath.Separator)
	return strings.TrimSuffix(d.path, separator) + separator + filepath.FromSlash(d.nameOf(key))
}

// guardLinked returns an error if jobs may not access the target of the symbolic link at key.
// target describes that target.
func (d *disk) guardLinked(key string, target fs.FileInfo) error {
	if d.guard == nil {
		return nil
	}
	return d.guard.Check(store.ResolvePath(d.native(key)), target)
}

// guardText rejects a source file whose content shows that it belongs to Brigade. It opens the file
// only if its size or name matches one of Brigade's files.
func (d *disk) guardText(dir *dirfd.Dir, key, name string, size int64) error {
	if d.role != store.RoleSource || !d.guard.MayBeOwn(name, size) {
		return nil
	}
	f, err := d.openNamed(dir, key, name, nil)
	if err != nil {
		return nil // the error is reported when the file is read
	}
	defer f.Close()
	return d.guard.CheckFile(d.native(key), size, f)
}

// guardReplaced refuses to overwrite a file that contains a Brigade secret, such as the key of
// another node or of an import.
func (d *disk) guardReplaced(dir *dirfd.Dir, key, name string) error {
	if d.guard == nil {
		return nil
	}
	info, err := dir.Lstat(name)
	if err != nil || !isFile(info) || !d.guard.MayBeSecret(info.Size()) {
		return nil
	}
	f, err := dir.OpenFile(name, os.O_RDONLY|openNonblock, 0)
	if err != nil {
		return classify("put", key, err) // the file might be a secret, so do not overwrite it
	}
	defer f.Close()
	return classify("put", key, d.guard.CheckText(d.native(key), info.Size(), f))
}

// Protected implements store.Protector.
func (d *disk) Protected(key string) error {
	dir, name, err := d.find("save", key)
	if err != nil {
		return err
	}
	defer dir.close()
	return d.guardReplaced(dir.Dir, key, name)
}

// openLinked opens the directory for prefix, following symbolic links. It fails if they lead to a
// protected directory.
func (d *disk) openLinked(prefix string) (*dirfd.Dir, error) {
	root, err := takeDir(os.OpenRoot(d.native(prefix)))
	if err != nil || d.guard == nil {
		return root, err
	}
	f, err := root.OpenSelf()
	if err == nil {
		err = d.guardOpen(f, d.native(prefix))
		_ = f.Close() // nothing was written, so the error does not matter
	}
	if err != nil {
		_ = root.Close()
		return nil, err
	}
	return root, nil
}

// guardOpen rejects an open file or directory that was reached through a link if it is protected.
func (d *disk) guardOpen(f *os.File, path string) error {
	if d.guard == nil {
		return nil
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return d.guard.Check(realPath(f, path), info)
}

// realPath returns the resolved path of an open file. It asks the kernel if possible, because the
// links in path may have changed since the file was opened.
func realPath(f *os.File, path string) string {
	if real, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", f.Fd())); err == nil && filepath.IsAbs(real) {
		return real
	}
	return store.ResolvePath(path)
}
