// Package xattr copies extended attributes, including POSIX and NFSv4 ACLs, between files and
// through the user metadata of object stores.
//
// Attributes fall into three groups:
//
//   - Local attributes belong to the machine or the file system, such as SELinux labels. They are
//     never read, set or removed.
//   - Portable attributes are those that a file's owner may set: user.* and POSIX ACLs.
//   - All others are privileged, such as security.capability and trusted.*. They are copied between
//     file systems if the process has the right to, but never to or from metadata. Anyone who can
//     write to a bucket could otherwise make a root process install a program with capabilities.
//
// An NFSv4 ACL is copied only between file systems too, and never translated. It counts as an attribute
// only if it says more than the file's mode. For SMB ACLs, see ReadSMB.
//
// This package is not a supported API; only api/client is.
package xattr

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The attributes in which Linux keeps POSIX ACLs and file capabilities; see xattr(7).
const (
	AccessACL  = "system.posix_acl_access"
	DefaultACL = "system.posix_acl_default"
	Capability = "security.capability"
)

// IsLocal reports whether the operating system or the file system maintains the attribute.
func IsLocal(name string) bool {
	switch name {
	case "security.selinux", "security.SMACK64", "security.ima", "security.evm",
		"system.nfs4_dacl", "system.nfs4_sacl", // NFSv4.1 shows the parts of an ACL a second time
		SMBACL, // see ReadSMB
		"btrfs.compression", "com.apple.provenance", "com.apple.decmpfs",
		"trusted.SGI_ACL_FILE", "trusted.SGI_ACL_DEFAULT", // XFS shows root each ACL a second time
		"lustre.lov", "trusted.lov", "trusted.lma", "trusted.link":
		return true
	}
	return false
}

func isPortable(name string) bool {
	return strings.HasPrefix(name, "user.") || isACL(name) ||
		strings.HasPrefix(name, "com.apple.metadata:") || name == "com.apple.FinderInfo"
}

func isACL(name string) bool { return name == AccessACL || name == DefaultACL }

// Entry is a file, directory or symbolic link whose attributes can be accessed.
type Entry struct {
	file *os.File // nil for a link
	path string
}

// Of returns the Entry for an open file or directory.
func Of(f *os.File) Entry { return Entry{file: f} }

// OfLink returns the Entry for a symbolic link itself, which cannot be opened.
func OfLink(path string) Entry { return Entry{path: path} }

// Read returns all attributes except local ones. A file system without attributes has none.
func (e Entry) Read() (store.Xattrs, error) {
	names, err := e.list()
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return nil, fmt.Errorf("list extended attributes: %w", err)
	}
	var attrs store.Xattrs
	for name := range strings.SplitSeq(names, "\x00") {
		if name == "" || IsLocal(name) {
			continue
		}
		value, err := e.value(name)
		if errors.Is(err, errNoAttr) { // removed in the meantime, or an ACL that only repeats the mode
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read extended attribute %q: %w", name, err)
		}
		if attrs == nil {
			attrs = store.Xattrs{}
		}
		attrs[name] = value
	}
	return attrs, nil
}

// value is like get, but treats an NFSv4 ACL that only repeats the mode as absent.
func (e Entry) value(name string) (string, error) {
	if name != NFS4ACL {
		return e.get(name)
	}
	acl, err := e.ReadNFS4()
	if err == nil && acl == "" {
		err = errNoAttr
	}
	return acl, err
}

// Apply sets and removes attributes as u specifies, and writes nothing if they already match. It
// records in u.Lost those that the file system rejects. hasACL reports whether the entry now has the
// wanted access ACL, which also determines its permission bits.
//
// Changing a file's owner or content clears its capabilities, so Apply must come after both. A
// later change of the mode must use Chmod if u has an NFSv4 ACL.
func (e Entry) Apply(u *store.XattrUpdate) (hasACL bool, err error) {
	have, err := e.Read()
	if err != nil {
		return false, err
	}
	u.Lost = nil
	_, hadNFS4 := have[NFS4ACL]
	delete(have, NFS4ACL)
	for _, name := range slices.Sorted(maps.Keys(have)) {
		if _, wanted := u.Want[name]; wanted || u.FromMetadata && (isACL(name) || !isPortable(name)) {
			continue
		}
		remove := func() error {
			if name == AccessACL { // Removing it turns its mask into the permissions of the owning group.
				if err := e.Restrict(have[name]); err != nil {
					return err
				}
			}
			return e.remove(name)
		}
		if err := e.change(u, name, "removed", remove); err != nil {
			return false, err
		}
	}
	// ACLs come first, so that they get the space if a file system limits the total size.
	for _, name := range byPriority(u.Want) {
		if name == NFS4ACL || isSMB(name) {
			continue
		}
		lost := len(u.Lost)
		if value, ok := have[name]; !ok || value != u.Want[name] {
			if err := e.change(u, name, "set", func() error { return e.set(name, u.Want[name]) }); err != nil {
				return false, err
			}
		}
		hasACL = hasACL || name == AccessACL && len(u.Lost) == lost
	}
	return hasACL, e.applyNFS4(u, hadNFS4)
}

// change makes one change. It records a rejection in u.Lost, and returns any other error.
func (e Entry) change(u *store.XattrUpdate, name, verb string, do func() error) error {
	err := do()
	if errors.Is(err, os.ErrPermission) && strings.HasPrefix(name, "user.") {
		err = e.whileWritable(do, err)
	}
	switch why := rejection(err); {
	case err == nil, errors.Is(err, errNoAttr):
	case why != "":
		u.Lost = append(u.Lost, loss(name, "it cannot be "+verb+": "+why))
	default:
		return fmt.Errorf("extended attribute %q cannot be %s: %w", name, verb, err)
	}
	return nil
}

// whileWritable repeats a change that was denied, with write permission for the entry's owner. Even
// the owner needs that permission to change a user attribute.
func (e Entry) whileWritable(do func() error, denied error) error {
	if e.file == nil {
		return denied
	}
	info, err := e.file.Stat()
	if err != nil || info.Mode()&0o200 != 0 || e.file.Chmod(info.Mode()|0o200) != nil {
		return denied
	}
	err = do()
	if restoreErr := e.file.Chmod(info.Mode()); restoreErr != nil {
		return restoreErr
	}
	return err
}

// Supported returns the attributes in want that the entry's file system has a namespace for and that
// this process probably may set. It writes nothing, and so cannot detect a limit on their size.
func (e Entry) Supported(want store.Xattrs) store.Xattrs {
	kept := maps.Clone(want)
	maps.DeleteFunc(kept, func(name, _ string) bool {
		_, err := e.get(name)
		needsRoot := strings.HasPrefix(name, "security.") || strings.HasPrefix(name, "trusted.")
		return errors.Is(err, errors.ErrUnsupported) || err != nil && needsRoot && os.Geteuid() != 0
	})
	return kept
}

// byPriority returns the names in the order in which they get limited space: ACLs first, then
// smaller attributes before larger ones.
func byPriority(attrs store.Xattrs) []string {
	size := func(name string) int {
		if isACL(name) {
			return 0
		}
		return len(name) + len(attrs[name])
	}
	names := slices.Sorted(maps.Keys(attrs))
	slices.SortStableFunc(names, func(a, b string) int { return size(a) - size(b) })
	return names
}

func loss(name, reason string) store.Loss {
	return store.Loss{What: "xattr", Name: name, Reason: reason}
}

// Try returns the attributes that a new file in dir has after it is given those in want. It tests
// them on a file without a name, and fails if the file system does not support such files.
func Try(dir *os.File, want store.Xattrs) (store.Xattrs, error) {
	f, err := createUnnamed(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if _, err := Of(f).Apply(&store.XattrUpdate{Want: want}); err != nil {
		return nil, err
	}
	return Of(f).Read()
}
