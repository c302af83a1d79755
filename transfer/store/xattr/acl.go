package xattr

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// A mode does not show what an ACL denies. The group bits of a file with a POSIX ACL are the ACL's mask,
// which may allow more than the entry of the owning group does, and a named user may have fewer rights than
// others; see acl(5). The functions in this file find the rights that a copy can have without the ACL.

const groupBits, otherBits fs.FileMode = 0o070, 0o007

// The format of an ACL, from linux/posix_acl_xattr.h: a version, followed by entries that each have a
// tag and permissions of 16 bits, and an ID of 32 bits.
const (
	aclHeaderSize, aclEntrySize = 4, 8

	tagUser        = 0x02
	tagOwningGroup = 0x04
	tagGroup       = 0x08
	tagMask        = 0x10
	tagOther       = 0x20
)

// posixRights holds the rights that a POSIX ACL gives, with its mask applied. Each has three bits.
type posixRights struct {
	group, other fs.FileMode
	// users and groups are the rights that all named users, and all named groups, have in common.
	users, groups fs.FileMode
}

// parsePOSIX decodes an access ACL. One that is not valid gives no rights.
func parsePOSIX(acl string) posixRights {
	common := map[uint16]fs.FileMode{}
	for at := aclHeaderSize; at+aclEntrySize <= len(acl); at += aclEntrySize {
		entry := []byte(acl[at : at+aclEntrySize])
		tag, perm := binary.LittleEndian.Uint16(entry), fs.FileMode(binary.LittleEndian.Uint16(entry[2:]))&otherBits
		if earlier, seen := common[tag]; seen {
			perm &= earlier
		}
		common[tag] = perm
	}
	mask, hasMask := common[tagMask]
	if !hasMask {
		mask = otherBits
	}
	named := func(tag uint16) fs.FileMode {
		if perm, exists := common[tag]; exists {
			return perm & mask
		}
		return otherBits
	}
	return posixRights{
		group: common[tagOwningGroup] & mask, other: common[tagOther], users: named(tagUser), groups: named(tagGroup),
	}
}

// LimitMode returns mode without the permissions that an ACL denies to any user who would get them as a member
// of the owning group, or as one of the others.
func LimitMode(mode fs.FileMode, acl store.ACL) fs.FileMode {
	limit := func(group, other fs.FileMode) { mode &= ^(groupBits | otherBits) | group<<3 | other }
	if acl.POSIX != "" {
		r := parsePOSIX(acl.POSIX)
		// A member of a named group who is in the owning group too has the rights of both.
		limit(r.group&r.users, r.other&r.users&r.groups)
	}
	if acl.NFS4 != "" {
		limit(leastNFS4(acl.NFS4))
	}
	return mode
}

// GroupDifference returns the rights that an ACL may give to a user only for being in the owning group, and
// those that it may give only for not being in it. Each result has three bits.
func GroupDifference(acl store.ACL) (members, outsiders fs.FileMode) {
	if acl.POSIX != "" {
		r := parsePOSIX(acl.POSIX)
		members, outsiders = r.group&^(r.other&r.groups), r.other&^r.group
	}
	if acl.NFS4 != "" {
		onlyMembers, onlyOutsiders := groupDifferenceNFS4(acl.NFS4)
		members, outsiders = members|onlyMembers, outsiders|onlyOutsiders
	}
	return members, outsiders
}

// ACLIn returns the access ACLs among the attributes of an entry.
func ACLIn(attrs store.Xattrs) store.ACL {
	return store.ACL{POSIX: attrs[AccessACL], NFS4: attrs[NFS4ACL]}
}

// ACLAt returns the ACLs of the entry at path, which has the given mode. It follows symbolic links.
func ACLAt(path string, mode fs.FileMode) store.ACL {
	list := func() (string, error) { return listFollowing(path) }
	return readACL(list, func(name string) (string, error) { return getFollowing(path, name) }, mode)
}

// ACL returns the ACLs of the entry, which has the given mode.
func (e Entry) ACL(mode fs.FileMode) store.ACL { return readACL(e.list, e.get, mode) }

// readACL returns the ACLs that say more than the mode. It makes one call if there are none.
func readACL(list func() (string, error), get func(string) (string, error), mode fs.FileMode) (acl store.ACL) {
	names, listErr := list()
	if errors.Is(listErr, errors.ErrUnsupported) {
		return acl
	}
	read := func(name string) string {
		if listErr == nil && !strings.Contains(names, name) {
			return ""
		}
		switch value, err := get(name); {
		case err == nil:
			return value
		case errors.Is(err, errNoAttr), errors.Is(err, errors.ErrUnsupported):
			return ""
		}
		return store.UnreadableACL
	}
	acl = store.ACL{POSIX: read(AccessACL), NFS4: read(NFS4ACL)}
	if repeatsMode(acl.NFS4, mode) {
		acl.NFS4 = ""
	}
	return acl
}

// Restrict removes the permissions from the entry's mode that LimitMode would for a POSIX ACL. It does nothing
// for a symbolic link.
func (e Entry) Restrict(acl string) error {
	if e.file == nil || acl == "" {
		return nil
	}
	info, err := e.file.Stat()
	if err != nil {
		return err
	}
	if mode := LimitMode(info.Mode(), store.ACL{POSIX: acl}); mode != info.Mode() {
		return e.file.Chmod(mode)
	}
	return nil
}

// RemoveACL removes the entry's POSIX access ACL, if it has one. The owning group then has the rights of the
// ACL's mask.
func (e Entry) RemoveACL() error {
	if _, err := e.get(AccessACL); err != nil {
		return nil //nolint:nilerr // File systems without ACLs respond with all kinds of errors.
	}
	return e.remove(AccessACL)
}

// NamesLostACL reports whether a line of Record.Lost says that a copy lacks an ACL of its source.
func NamesLostACL(line string) bool {
	if !strings.HasPrefix(line, "xattr") || strings.HasSuffix(line, reasonOwnACL) {
		return false
	}
	return strings.Contains(line, `"`+AccessACL+`"`) || strings.Contains(line, `"`+DefaultACL+`"`) ||
		strings.Contains(line, `"`+NFS4ACL+`"`) || NamesLostSMBACL(line)
}

// NamesLostSMBACL is like NamesLostACL, but only for an SMB ACL.
func NamesLostSMBACL(line string) bool {
	return strings.HasPrefix(line, "xattr") && strings.Contains(line, `"`+SMBACL+`"`)
}
