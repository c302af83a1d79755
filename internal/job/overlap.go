package job

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/fsutil"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

var errSourceInside = errors.New("is inside the destination")

// overlap returns an error if the source and destination are the same or one contains the other,
// because the job could then read its own output.
func overlap(src, dst store.Location, spec *fsm.Spec) error {
	a, b := s3.Place(src), s3.Place(dst)
	if a.Scheme != b.Scheme {
		return nil
	}
	if a.Scheme == "file" {
		return overlapFiles(nativePath(src.Path), nativePath(dst.Path), spec)
	}
	if !Providers().SameBucket(a, b) {
		return nil
	}
	return overlapError(src.Plain(), dst.Plain(), within(src.Path, dst.Path), within(dst.Path, src.Path))
}

// overlapInTime is like overlap, but does not wait for a hung mount. An edit may be the way to move a job
// off that mount, so it is accepted if the locations are unchanged. Nodes check again when they open them.
func overlapInTime(src, dst store.Location, spec *fsm.Spec, unchanged bool) error {
	timeout := 30 * time.Second
	if unchanged {
		timeout = 2 * time.Second
	}
	err, ok := fsutil.WithTimeout(src.Path+"\x00"+dst.Path, timeout, func() error { return overlap(src, dst, spec) })
	if !ok && !unchanged {
		return fmt.Errorf("the file system of %s or %s does not respond; check for a hung mount", src.Plain(), dst.Plain())
	}
	return err
}

// isRestore reports whether a job whose source is inside its destination is restoring objects from
// a trash or backup directory. Such a job cannot read its own output, because each pass saves
// objects in a uniquely named directory, and that name occurs in none of the saved keys. The job
// must not have deletion enabled, or it would delete every object that is not in the backup.
func isRestore(spec *fsm.Spec, s Sides) bool {
	saved := func(at store.Location) bool {
		if at.Scheme == "file" {
			at.Path = filepath.ToSlash(store.ResolvePath(nativePath(at.Path)))
		}
		return record.IsSaved(at.Path + "/")
	}
	return spec.Delete.Mode == "" && saved(s.Source.At) && !saved(s.Destination.At) && !record.IsSaved(spec.BackupDir)
}

// withKeepLinks makes links=keep the default for a file location. Symbolic links are backed up like
// files, so a restore must not skip them.
func withKeepLinks(at store.Location) store.Location {
	if at.Scheme == "file" {
		options := url.Values{"links": {"keep"}}
		maps.Copy(options, at.Options)
		at.Options = options
	}
	return at
}

func overlapError(src, dst string, srcInDst, dstInSrc bool) error {
	switch {
	case srcInDst && dstInSrc:
		return fmt.Errorf("source and destination are the same location: %s and %s", src, dst)
	case srcInDst:
		return fmt.Errorf("the source %s %w %s", src, errSourceInside, dst)
	case dstInSrc:
		return fmt.Errorf("the destination %s is inside the source %s", dst, src)
	}
	return nil
}

// within reports whether the prefix inner is equal to or inside outer. Both are treated as
// directories.
func within(inner, outer string) bool {
	outer = strings.TrimSuffix(outer, "/") + "/"
	inner = strings.TrimSuffix(inner, "/") + "/"
	return outer == "/" || strings.HasPrefix(inner, outer)
}

// overlapFiles returns an error if a job between two local paths could change its own source.
func overlapFiles(src, dst string, spec *fsm.Spec) error {
	var sourceInside error
	for _, o := range file.Overlaps(src, dst) {
		if o.Mounted && isHarmless(o, src, spec) {
			continue
		}
		err := describeOverlap(o, src, dst, spec)
		if !errors.Is(err, errSourceInside) {
			return err
		}
		sourceInside = err // allowed for a restore, unless there is another overlap
	}
	return sourceInside
}

// isHarmless reports whether a job never touches an overlap that is caused by mounts.
func isHarmless(o file.Overlap, src string, spec *fsm.Spec) bool {
	if spec.Type != fsm.TypeCopy {
		return true
	}
	if o.Source == "" && record.IsSaved(o.Destination+"/") && !record.IsSaved(spec.BackupDir) {
		// The job restores a backup. It cannot write into the backup directory, because no saved
		// key contains that directory's name.
		return true
	}
	filter, err := filterOf(spec)
	if err != nil {
		return false
	}
	skips := filter.SkipsDirectory
	if info, err := os.Stat(filepath.Join(src, o.Source)); err == nil && !info.IsDir() {
		skips = filter.SkipsKey
	}
	unread := o.Source != "" && skips(o.Source)
	switch {
	case o.Destination == "":
		return unread // the destination is a directory that the job excludes from its source
	case unread:
		// The directory appears under one path in the source and another in the destination.
		// Objects are written under their source keys, so excluding the first path does not prevent
		// writes to the second.
		_, err := os.Lstat(filepath.Join(src, o.Destination))
		return skips(o.Destination) || errors.Is(err, fs.ErrNotExist)
	}
	return skips(o.Destination) && !savesInto(o.Destination, spec)
}

// savesInto reports whether a job may back up overwritten or deleted objects in the given directory
// of its destination. Backups are written regardless of the filter.
func savesInto(dir string, spec *fsm.Spec) bool {
	return slices.ContainsFunc([]string{spec.Delete.Trash, spec.BackupDir}, func(saved string) bool {
		return saved != "" && (within(saved, dir) || within(dir, saved))
	})
}

func describeOverlap(o file.Overlap, src, dst string, spec *fsm.Spec) error {
	err := overlapError(src, dst, o.Source == "", o.Destination == "")
	if !o.Mounted {
		return err
	}
	if err == nil {
		err = fmt.Errorf("the source %s and the destination %s overlap", src, dst)
	}
	remedy := "choose a destination outside the source"
	switch {
	case o.Destination != "" && savesInto(o.Destination, spec):
		remedy += ", and a trash and backup directory outside the mount"
	case o.Destination != "":
		remedy += fmt.Sprintf(", or exclude %q", "/"+o.Destination)
	case o.Source != "":
		remedy += fmt.Sprintf(", or exclude %q", "/"+o.Source)
	}
	return fmt.Errorf("%w: %s and %s are mounts of the same files; %s",
		err, filepath.Join(src, o.Source), filepath.Join(dst, o.Destination), remedy)
}

// checkOverlapHere repeats the overlap check on the machine that opens a copy job. Its mounts and
// symbolic links may differ from those of the machine that submitted the job, and may have changed
// since then.
func checkOverlapHere(ends Sides, spec *fsm.Spec) error {
	if spec.Type != fsm.TypeCopy || ends.Source.At.Scheme != "file" || ends.Destination.At.Scheme != "file" {
		return nil
	}
	err := overlap(ends.Source.At, ends.Destination.Target(), spec)
	if err == nil || errors.Is(err, errSourceInside) && isRestore(spec, ends) {
		return nil
	}
	return &sideError{ends.Destination, &store.Error{Op: "open", Class: store.Misconfigured, Err: err}}
}
