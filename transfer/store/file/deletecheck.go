package file

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/text/unicode/norm"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Doubt implements store.DeleteChecker. A key that ends in "/" names a directory.
func (d *disk) Doubt(ctx context.Context, key string, q store.DeleteQuery) (reason string, err error) {
	if err := contextError(ctx, "stat", key); err != nil {
		return "", err
	}
	root, err := d.handle()
	if err != nil {
		return "", d.rootError("stat", err)
	}
	dir := folder{Dir: root}
	defer func() { dir.close() }()
	for rest := key; ; {
		name, after, below := strings.Cut(rest, "/")
		if reason, err := d.checkFolder(dir, name, q); reason != "" || err != nil {
			return reason, classify("stat", key, err)
		}
		if !below {
			return d.ownStateReason(dir, key, name), nil
		}
		next, _, err := d.descend(dir.Dir, name)
		if isAbsent(err) {
			return "", nil
		}
		if err != nil {
			return "", classify("stat", key, err)
		}
		dir.close()
		dir, rest = folder{Dir: next, owned: true}, after
	}
}

// checkFolder returns a reason not to delete an object, based on one of its ancestor directories
// and on name, the next path element. It returns "" if there is no such reason.
func (d *disk) checkFolder(dir folder, name string, q store.DeleteQuery) (reason string, err error) {
	f, err := dir.OpenSelf()
	if err != nil {
		return "", err
	}
	defer f.Close()
	at, err := dirIDOf(f)
	if err != nil {
		return "", err
	}
	d.mu.Lock()
	home := d.root.dirID
	d.mu.Unlock()
	switch {
	case at.mount != home.mount && (!q.Copied || !isChildExport(home.mount, at.mount)):
		return "it is on a file system that is mounted below the destination", nil
	// Setting the attributes of a directory looks like moving it into place, but cannot have brought the job's copy.
	case !q.Own && arrivedSince(d.changeTimeAt(dir.Dir, ".", at.info), at.info.ModTime(), q.Since):
		return "one of its parent directories was moved into place after this pass started", nil
	case !q.Partly, name == "":
		return "", nil
	}
	for _, other := range foldedNames(name) {
		if same, err := d.prober(dir).same(name, other); same || err != nil && !isAbsent(err) {
			return fmt.Sprintf("the destination treats %q as the same name, and the job's filters may exclude part of the source", other), err
		}
	}
	return "", nil
}

// foldedNames returns variants of name that some file systems treat as the same name, because they
// ignore case or Unicode normalization or, like FAT and SMB, drop trailing dots and spaces.
func foldedNames(name string) (others []string) {
	for _, other := range []string{otherCase(name), norm.NFC.String(name), norm.NFD.String(name), name + ".", name + " ", strings.TrimRight(name, ". ")} {
		if other != name && other != "" {
			others = append(others, other)
		}
	}
	return others
}

// ownStateReason returns a reason not to delete one of Brigade's own files, or "". name is "" if key
// names a directory.
func (d *disk) ownStateReason(dir folder, key, name string) string {
	if name != "" && d.isKept(dir, key, name) {
		return "it belongs to a Brigade node or cluster"
	}
	return ""
}

// isKept reports whether a file is part of the state of a node or import, or is one of its keys or
// tokens. It also returns true if a suspected file cannot be read.
func (d *disk) isKept(dir folder, key, name string) bool {
	if d.guard == nil || d.guard.Kept == nil {
		return false
	}
	path, kept := d.native(key), d.guard.Kept
	if kept.InState(filepath.Dir(path)) {
		return true
	}
	info, err := dir.Lstat(name)
	switch {
	case isAbsent(err):
		return false
	case err != nil:
		return true
	case !isFile(info), !kept.MayBeOwn(name, info.Size()):
		return false
	}
	f, err := dir.OpenFile(name, os.O_RDONLY|openNonblock, 0)
	if err != nil {
		return true
	}
	defer f.Close()
	return kept.CheckFile(path, info.Size(), f) != nil
}

// arrivedSince reports whether a directory appears to have been moved into place at or after the
// given time. That is the case if its ctime is that recent and is later than its mtime.
func arrivedSince(ctime, mtime, since time.Time) bool {
	return !ctime.Before(since) && ctime.After(mtime)
}

var _ store.DeleteChecker = (*disk)(nil)

var _ store.DirectoryLister = (*disk)(nil)

// ListsEmptyDirectories implements store.DirectoryLister.
func (d *disk) ListsEmptyDirectories() bool { return d.options.emptyDirs }

var _ store.EmptyFolderSource = (*disk)(nil)

// EmptySince implements store.EmptyFolderSource.
func (d *disk) EmptySince(ctx context.Context, key string) (since time.Time, empty bool, err error) {
	const op = "stat"
	if err := contextError(ctx, op, key); err != nil || d.single != nil {
		return time.Time{}, false, err
	}
	for prefix := parentOf(key); ; prefix = parentOf(prefix) {
		dir, err := d.openFolder(prefix)
		if isAbsent(err) && prefix != "" {
			continue
		}
		if err != nil {
			return time.Time{}, false, classify(op, key, err)
		}
		defer dir.close()
		names, err := openNames(dir.Dir)
		if err != nil {
			return time.Time{}, false, classify(op, key, err)
		}
		defer names.Close()
		if _, err := names.Readdirnames(1); !errors.Is(err, io.EOF) {
			return time.Time{}, false, classify(op, key, err)
		}
		info, err := dir.Lstat(".")
		if err != nil {
			return time.Time{}, false, classify(op, key, err)
		}
		return info.ModTime(), true, nil
	}
}
