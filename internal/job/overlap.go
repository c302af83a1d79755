package job

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

var errSourceInside = errors.New("is inside the destination")

// overlap returns an error if a job could read its own output, or write to the objects that it
// reads. One location may be inside the other if the selected keys rule that out. dst includes any
// new name.
func overlap(stores store.Registry, src, dst store.Location, spec *fsm.Spec) error {
	var sourceInside error
	for _, o := range overlapsOf(stores, src, dst) {
		if isHarmless(o, src, spec) {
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

// overlapsOf returns the places that belong to both locations.
func overlapsOf(stores store.Registry, src, dst store.Location) []mount.Overlap {
	a, b := s3.Place(src), s3.Place(dst)
	below := func(inner, outer string) string {
		return strings.TrimSuffix(asDirectory("/" + inner)[len(asDirectory("/"+outer)):], "/")
	}
	switch {
	case a.Scheme != b.Scheme:
	case a.Scheme == "file":
		return file.Overlaps(nativePath(src.Path), nativePath(dst.Path))
	case !stores.SameBucket(a, b):
	case within(dst.Path, src.Path):
		return []mount.Overlap{{Source: below(dst.Path, src.Path)}}
	case within(src.Path, dst.Path):
		return []mount.Overlap{{Destination: below(src.Path, dst.Path)}}
	}
	return nil
}

// checkOverlap is the check of a job that is being submitted. It queries the source only if the
// result depends on whether that is an object.
func (a *Env) checkOverlap(ctx context.Context, s Sides, spec fsm.Spec, unchanged bool) error {
	src, dst := s.Source.At, s.Destination.Target()
	err := overlapInTime(a.Stores, src, dst, &spec, unchanged)
	if errors.Is(err, errSourceInside) && isRestore(&spec, s) {
		s.Source.At = withKeepLinks(src)
		return nil
	}
	if err == nil || src.Scheme == "file" || strings.HasSuffix(src.Path, "/") {
		return err
	}
	spec.Source.SingleKey = new(path.Base(src.Path))
	if overlap(a.Stores, src, dst, &spec) != nil || !unchanged && !a.isObject(ctx, s.Source) {
		return err
	}
	return nil
}

// isObject reports whether a source is known to be a single object.
func (a *Env) isObject(ctx context.Context, source *Side) bool {
	ctx, cancel := context.WithTimeout(ctx, oddNameTimeout)
	defer cancel()
	o, err := a.OpenSide(ctx, source, "", 1)
	if err != nil {
		return false
	}
	_ = o.Store.Close() // Nothing was written.
	return o.single != nil
}

// overlapInTime is like overlap, but does not wait for a hung mount. An edit may be the way to move a job
// off that mount, so it is accepted if the locations are unchanged. Nodes check again when they open them.
func overlapInTime(stores store.Registry, src, dst store.Location, spec *fsm.Spec, unchanged bool) error {
	timeout := 30 * time.Second
	if unchanged {
		timeout = 2 * time.Second
	}
	err, ok := fsutil.WithTimeout(src.Path+"\x00"+dst.Path, timeout, func() error { return overlap(stores, src, dst, spec) })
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
	switch {
	case spec.Delete.Mode != "":
		return false
	case record.IsSaved(spec.BackupDir): // The job's own backups could go into its source.
		return false
	}
	return saved(s.Source.At) && !saved(s.Destination.At)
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

// within reports whether the prefix inner is equal to or inside outer. Both are treated as
// directories.
func within(inner, outer string) bool {
	outer = strings.TrimSuffix(outer, "/") + "/"
	inner = strings.TrimSuffix(inner, "/") + "/"
	return outer == "/" || strings.HasPrefix(inner, outer)
}

// isHarmless reports whether a job never touches an overlap.
func isHarmless(o mount.Overlap, src store.Location, spec *fsm.Spec) bool {
	restores := o.Source == "" && record.IsSaved(o.Destination+"/") && !record.IsSaved(spec.BackupDir)
	switch key := spec.Source.SingleKey; {
	case o.Mounted && (spec.Type != fsm.TypeCopy || restores):
		// A restore cannot write into the backup directory, because no saved key contains its name.
		return true
	case o.Mounted:
	case spec.Delete.Mode != "" || restores || o.Source+o.Destination == "":
		return false
	case src.Scheme == "file" && isNonDirectory(nativePath(src.Path)): // file.Overlaps has judged by its name.
		return false
	case key != nil:
		renames := spec.Destination != nil && spec.Destination.SingleKey != nil
		return renames || o.Destination != *key && !savesInto(o.Destination, spec)
	case o.Destination == "" && spec.Filter.KeysFrom != "":
		return true // See keepApart.
	}
	return isExcluded(o, src, spec)
}

// isExcluded reports whether a job's patterns keep it away from an overlap.
func isExcluded(o mount.Overlap, src store.Location, spec *fsm.Spec) bool {
	filter, err := filterOf(spec)
	if err != nil {
		return false
	}
	if o.Mounted || o.Destination != "" {
		// A pass that began below feature level 7 would enter the directory. keepApart covers the
		// other case.
		filter.ExcludeOnlyNames()
	}
	skips := filter.SkipsDirectory
	root := nativePath(src.Path)
	if o.Mounted && isNonDirectory(filepath.Join(root, o.Source)) {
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
		_, err := os.Lstat(filepath.Join(root, o.Destination))
		return skips(o.Destination) || errors.Is(err, fs.ErrNotExist)
	}
	return skips(o.Destination) && !savesInto(o.Destination, spec)
}

// isNonDirectory reports whether a path leads to anything but a directory.
func isNonDirectory(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

// savesInto reports whether a job may back up overwritten or deleted objects in the given directory
// of its destination. Backups are written regardless of the filter.
func savesInto(dir string, spec *fsm.Spec) bool {
	return slices.ContainsFunc([]string{spec.Delete.Trash, spec.BackupDir}, func(saved string) bool {
		return saved != "" && (within(saved, dir) || within(dir, saved))
	})
}

// checkOverlapHere repeats the overlap check on the machine that opens a copy job. Its mounts and
// symbolic links may differ from those of the machine that submitted the job, and may have changed
// since then. single is the source's only key, or nil if it is a directory.
func checkOverlapHere(stores store.Registry, ends Sides, spec fsm.Spec, single *string) error {
	if spec.Type != fsm.TypeCopy || spec.Buckets.All {
		return nil
	}
	spec.Source.SingleKey = single
	err := overlap(stores, ends.Source.At, ends.Destination.Target(), &spec)
	if err == nil || errors.Is(err, errSourceInside) && isRestore(&spec, ends) {
		return nil
	}
	return &sideError{ends.Destination, &store.Error{Op: "open", Class: store.Misconfigured, Err: err}}
}

// keepApart prepares a job that has passed checkOverlapHere, although one of its locations is
// inside the other. A key list may name any key, so the filter also excludes the destination.
func keepApart(stores store.Registry, job *transfer.Job, ends Sides, spec *fsm.Spec) {
	if ends.Destination == nil || job.SingleKey != nil {
		return
	}
	for _, o := range overlapsOf(stores, ends.Source.At, ends.Destination.At) {
		if !o.Mounted && isHarmless(o, ends.Source.At, spec) {
			job.Nested = true
			if o.Destination == "" {
				job.Filter.Output = o.Source + "/"
			}
		}
	}
}
