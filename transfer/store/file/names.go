package file

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
	"github.com/bucketbrigade/brigade/transfer/store/sorting"
)

// defaultNameMax is the maximum file name length on most file systems; see tooLong for the unit.
const defaultNameMax = 255

// tempPrefix and tempSuffix enclose "NONCE-TASK.COUNTER" in the name of a temporary file.
const (
	tempPrefix = store.TempPrefix
	tempSuffix = store.TempSuffix
)

// checkKey rejects keys that are protected, would escape the root or are not valid paths. dir is
// true if the key is a directory marker.
func (d *disk) checkKey(op, key string, dir bool) error {
	name := key
	if dir {
		if !strings.HasSuffix(key, "/") {
			return newError(store.Permanent, op, key, "a directory key must end in \"/\"")
		}
		name = key[:len(key)-1]
	}
	if reason := d.badName(name); reason != "" {
		return &store.Error{Op: op, Key: key, Class: store.Permanent, Err: errors.New(reason), Hint: d.nameHint(name)}
	}
	return d.guardKey(op, key)
}

// CheckKey implements store.KeyChecker.
func (d *disk) CheckKey(key string) error {
	name := strings.TrimSuffix(key, "/")
	reason := d.badName(name)
	switch {
	case reason == "":
		return nil
	case d.nameHint(name) != "":
		reason += "; " + escapeHint
	}
	return errors.New(reason)
}

// nameHint returns escapeHint if names=escape would let a destination store an invalid name.
func (d *disk) nameHint(name string) string {
	if d.role == store.RoleDestination && d.badName(strings.TrimSuffix(escape.Path(name+"/"), "/")) == "" {
		return escapeHint
	}
	return ""
}

// badName returns why key is not a valid path, or "" if it is valid. The caller must remove the
// trailing "/" of a directory marker.
func (d *disk) badName(key string) string {
	switch {
	case key == "":
		return "the key is empty"
	case len(key) > maxKey:
		return fmt.Sprintf("the key is longer than %d bytes", maxKey)
	case key[0] == '/':
		return "the key starts with \"/\""
	case key[len(key)-1] == '/':
		return "the key ends in \"/\" but is not a directory"
	case strings.IndexByte(key, 0) >= 0:
		return "the key contains a NUL byte"
	}
	for segment := range strings.SplitSeq(key, "/") {
		if reason := d.badSegment(segment); reason != "" {
			return reason
		}
	}
	return ""
}

func (d *disk) badSegment(segment string) string {
	switch segment {
	case "":
		return "the key contains \"//\""
	case ".", "..":
		return fmt.Sprintf("the key contains the path segment %q", segment)
	}
	// A source may have longer names than its limit suggests, as NTFS does when Linux mounts it.
	if d.role != store.RoleSource {
		if reason := tooLong(runtime.GOOS, segment, d.longestName()); reason != "" {
			return reason
		}
	}
	if runtime.GOOS == "windows" {
		return badOnWindows(segment)
	}
	return ""
}

// tooLong returns why a file name exceeds limit on an operating system, or "" if it does not. The
// file systems of Windows and macOS count UTF-16 code units, and those of Linux count bytes.
func tooLong(goos, name string, limit int) string {
	length, unit := len(name), "bytes"
	if length > limit && (goos == "windows" || goos == "darwin") {
		length, unit = len(utf16.Encode([]rune(name))), "characters"
	}
	if length <= limit {
		return ""
	}
	return fmt.Sprintf("a path segment of the key is %d %s long; the file system's limit is %d", length, unit, limit)
}

// checkListed returns an error for a directory entry that cannot be opened by its name. Other systems
// can create such names on a disk or share that Windows reads. Windows would look up "a." as "a",
// so the entry would seem to have been deleted, or to have the content of another.
func checkListed(key string) error {
	if runtime.GOOS != "windows" {
		return nil
	}
	_, name := splitKey(strings.TrimSuffix(key, "/"))
	if reason := badOnWindows(name); reason != "" {
		return &store.Error{Op: "list", Key: key, Class: store.Permanent, Err: errors.New(reason),
			Hint: "rename it, or copy it from Linux"}
	}
	return nil
}

// badOnWindows returns why a file name is invalid on Windows, or "" if it is valid
// (https://learn.microsoft.com/windows/win32/fileio/naming-a-file).
func badOnWindows(segment string) string {
	if i := strings.IndexFunc(segment, func(r rune) bool { return r < 32 || strings.ContainsRune(`<>:"\|?*`, r) }); i >= 0 {
		return fmt.Sprintf("Windows does not allow %q in a file name", segment[i])
	}
	if last := segment[len(segment)-1]; last == '.' || last == ' ' {
		return "Windows does not allow a file name that ends in a dot or a space"
	}
	if escape.IsReserved(segment) {
		return fmt.Sprintf("%q is a reserved name on Windows", segment)
	}
	return ""
}

// tempName returns a new temporary file name for a task.
func (d *disk) tempName(task uint64) string {
	numbers := strconv.AppendUint(make([]byte, 0, 48), task, 10)
	numbers = strconv.AppendUint(append(numbers, '.'), d.counter.Add(1), 10)
	return tempPrefix + d.nonce + "-" + string(numbers) + tempSuffix
}

// tempTask reports whether name is one of this job's temporary files, and returns the ID of the
// task that created it.
func (d *disk) tempTask(name string) (task uint64, ok bool) {
	middle, ok := strings.CutPrefix(name, tempPrefix)
	if !ok {
		return 0, false
	}
	middle, ok = strings.CutPrefix(middle, d.nonce+"-")
	if !ok {
		return 0, false
	}
	middle, ok = strings.CutSuffix(middle, tempSuffix)
	if !ok {
		return 0, false
	}
	head, counter, ok := strings.Cut(middle, ".")
	if !ok || counter == "" || strings.Trim(counter, "0123456789") != "" {
		return 0, false
	}
	task, err := strconv.ParseUint(head, 10, 64)
	return task, err == nil
}

// splitKey splits a key into its directory prefix ("" or ending in "/") and its file name.
func splitKey(key string) (prefix, name string) {
	i := strings.LastIndexByte(key, '/')
	return key[:i+1], key[i+1:]
}

// sortedNames iterates over the sorted names of one directory, in which subdirectories end in "/".
type sortedNames struct{ sorted *sorting.Sorted }

func newNames(ctx context.Context, s *sorting.Sorter) (*sortedNames, error) {
	sorted, err := s.Sorted(ctx)
	if err != nil {
		return nil, err
	}
	return &sortedNames{sorted: sorted}, nil
}

// next returns the next name; ok is false at the end.
func (n *sortedNames) next() (name string, ok bool, err error) {
	name, onDisk, ok, err := n.sorted.Peek()
	if !ok || err != nil {
		return "", false, err
	}
	if len(onDisk) > 0 { // the name was sorted by its decoded form
		name = string(onDisk)
	}
	n.sorted.Take()
	return name, true, nil
}

func (n *sortedNames) close() { n.sorted.Close() }
