package file

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// conflictSuffix marks the name of an entry that is listed as a conflict under names=escape. No file
// name contains a NUL byte. The suffix does not leave the lister.
const conflictSuffix = "\x00"

// keyOf returns the key for a path, which determines its place in the listing.
func (l *lister) keyOf(path string) string {
	if l.d.options.escape {
		return escape.Key(strings.TrimSuffix(path, conflictSuffix))
	}
	return path
}

// collectEscaped is like collect, for names=escape. It treats the entries below the directories of a
// long name as entries of f. head is the path from f to the directory that contains e.
func (l *lister) collectEscaped(f *frame, head string, e fs.DirEntry, s *sorting.Sorter) error {
	name := head + e.Name()
	if e.IsDir() && escape.Continues(e.Name()) {
		return l.collectBelow(f, name, s)
	}
	listed := l.listedName(f, name, e)
	if listed == "" || head != "" && store.IsTemporary(name) {
		return nil
	}
	key := escape.Key(listed)
	switch {
	case key == listed && head == "" && hasEscapedTwin(f, name):
		return nil // the twin is listed as the conflict, so that the key appears once
	case key == listed && head != "", key != listed && l.d.hasUnescaped(f.prefix, strings.TrimSuffix(key, "/")):
		listed += conflictSuffix
	}
	if !l.needs(l.keyOf(f.prefix)+key, strings.HasSuffix(listed, "/")) {
		return nil
	}
	return s.Add(key, []byte(listed))
}

// collectBelow collects the entries of a directory that holds the rest of long names.
func (l *lister) collectBelow(f *frame, name string, s *sorting.Sorter) error {
	dir, err := l.d.walk(f.dir.Dir, name+"/", keepMissing)
	if isAbsent(err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer dir.close()
	names, err := openNames(dir.Dir)
	if err != nil {
		return err
	}
	defer names.Close()
	return eachEntry(names, func(e fs.DirEntry) error { return l.collectEscaped(f, name+"/", e, s) })
}

// hasEscapedTwin reports whether f has an entry with the escaped form of name.
func hasEscapedTwin(f *frame, name string) bool {
	twin := escape.Segment(name)
	if twin == name {
		return false
	}
	_, err := f.dir.Lstat(twin)
	return err == nil
}

// conflictEntry returns the failed entry for a name in f that had conflictSuffix.
func conflictEntry(f *frame, listed string) statResult {
	path, name := f.prefix+listed, strings.TrimSuffix(listed, "/")
	err := twinError("list", path, f.prefix+escape.Key(name), f.prefix+name)
	if escape.Key(listed) == listed {
		err = &store.Error{Op: "list", Key: path, Class: store.Permanent,
			Err: fmt.Errorf("%w: %q is inside an escaped name but does not complete it; rename or remove it", escape.ErrConflict, path)}
	}
	return statResult{object: store.Object{Key: path, Kind: store.KindSkipped, Reason: "unreadable", Err: err}}
}

// eachEntry calls visit for every entry of an open directory.
func eachEntry(dir *os.File, visit func(fs.DirEntry) error) error {
	for {
		entries, readErr := dir.ReadDir(1024)
		for _, e := range entries {
			if err := visit(e); err != nil {
				return err
			}
		}
		if errors.Is(readErr, io.EOF) {
			return nil
		}
		if readErr != nil {
			return readErr
		}
	}
}

// SkipsMountOf implements store.MountSkipper.
func (e escaped) SkipsMountOf(key string) (bool, error) {
	if !e.options.oneFileSystem {
		return false, nil
	}
	return e.disk.SkipsMountOf(e.PathOf(key))
}
