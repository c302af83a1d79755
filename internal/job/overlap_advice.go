package job

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// describeOverlap returns the error for an overlap that is not harmless, with its remedy.
func describeOverlap(o mount.Overlap, from, to store.Location, spec *fsm.Spec) error {
	src, dst := from.Plain(), to.Plain()
	if from.Scheme == "file" {
		src, dst = nativePath(from.Path), nativePath(to.Path)
	}
	err := overlapError(src, dst, o.Source == "", o.Destination == "")
	switch dir := o.Source + o.Destination; {
	case o.Mounted:
	case dir == "" || from.Scheme == "file" && isNonDirectory(src):
		return err
	case !exclusionHelps(o, spec):
		return fmt.Errorf("%w; choose two separate locations", err)
	default:
		return fmt.Errorf("%w; %s", err, exclusionAdvice(dir, &spec.Filter))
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

// exclusionHelps reports whether excluding the inner location would make an overlap harmless.
func exclusionHelps(o mount.Overlap, spec *fsm.Spec) bool {
	switch {
	case spec.Delete.Mode != "":
		return false
	case o.Source != "": // The destination is inside the source.
		return true
	}
	return !savesInto(o.Destination, spec) && !record.IsSaved(o.Destination+"/")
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

// exclusionAdvice explains how to exclude a directory, in the dialect of the job's patterns.
func exclusionAdvice(dir string, f *fsm.FilterSpec) string {
	pattern := strings.Map(func(r rune) rune {
		if strings.ContainsRune(`*?[]{},\`, r) { // The dialects have no escape in common.
			return '?'
		}
		return r
	}, dir)
	includes := len(f.Include) > 0 || slices.ContainsFunc(f.Rules, func(rule string) bool { return strings.HasPrefix(rule, "include ") })
	switch {
	case f.Patterns == conf.DialectAWS || f.Patterns == conf.DialectMC:
		return "leave out the keys in " + dir + "/ with a final " + cmdline.Join("--exclude", pattern+"/*")
	case f.Patterns == conf.DialectRclone && includes: // rclone reads includes before excludes.
		return "write the patterns as --filter rules, and start with " + cmdline.Join("--filter", "- /"+pattern+"/**")
	}
	return "leave out the keys in " + dir + "/ with " + cmdline.Join("--exclude", "/"+pattern+"/**")
}
