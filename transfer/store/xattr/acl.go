package xattr

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"os"
)

// The group bits in the mode of a file with an access ACL are the ACL's mask, which may allow more than
// the entry of the owning group does; see acl(5). A copy with that mode but without the ACL would give
// the difference to the group. The functions in this file return modes that do not.

const groupBits, otherBits fs.FileMode = 0o070, 0o007

// The format of an ACL, from linux/posix_acl_xattr.h: a version, followed by entries that each have a
// tag and permissions of 16 bits, and an ID of 32 bits.
const (
	aclHeaderSize, aclEntrySize = 4, 8

	tagOwningGroup = 0x04
	tagMask        = 0x10
	tagOther       = 0x20
)

// LimitMode returns mode without the permissions that an access ACL denies to the owning group and to
// others. acl is "" if there is none.
func LimitMode(mode fs.FileMode, acl string) fs.FileMode {
	if acl == "" {
		return mode
	}
	group, mask, other := fs.FileMode(0), groupBits, fs.FileMode(0)
	for at := aclHeaderSize; at+aclEntrySize <= len(acl); at += aclEntrySize {
		entry := []byte(acl[at : at+aclEntrySize])
		perm := fs.FileMode(binary.LittleEndian.Uint16(entry[2:])) & otherBits
		switch binary.LittleEndian.Uint16(entry) {
		case tagOwningGroup:
			group = perm << 3
		case tagMask:
			mask = perm << 3
		case tagOther:
			other = perm
		}
	}
	return mode & (^(groupBits | otherBits) | group&mask | other)
}

// limitModeBy is like LimitMode for the result of reading an ACL. If that failed, the group gets nothing.
func limitModeBy(mode fs.FileMode, acl string, err error) fs.FileMode {
	switch {
	case err == nil:
		return LimitMode(mode, acl)
	case errors.Is(err, errNoAttr), errors.Is(err, errors.ErrUnsupported):
		return mode
	}
	return mode &^ groupBits
}

// ModeWithoutACL returns the mode for a copy that has no ACL, given the path and the mode of the
// original. It follows symbolic links.
func ModeWithoutACL(path string, mode fs.FileMode) fs.FileMode {
	if mode&groupBits == 0 {
		return mode
	}
	acl, err := getFollowing(path, AccessACL)
	return limitModeBy(mode, acl, err)
}

// ModeOfCopy returns the mode to give to the copy to, which may or may not have the ACL of from. mode
// is that of from.
func ModeOfCopy(from, to *os.File, mode fs.FileMode) fs.FileMode {
	want, err := Of(from).get(AccessACL)
	if err == nil {
		if have, err := Of(to).get(AccessACL); err == nil && have == want {
			return mode
		}
	}
	return limitModeBy(mode, want, err)
}

// Restrict removes the permissions from the entry's mode that LimitMode would. It does nothing for a
// symbolic link.
func (e Entry) Restrict(acl string) error {
	if e.file == nil || acl == "" {
		return nil
	}
	info, err := e.file.Stat()
	if err != nil {
		return err
	}
	if mode := LimitMode(info.Mode(), acl); mode != info.Mode() {
		return e.file.Chmod(mode)
	}
	return nil
}
