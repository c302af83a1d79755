package xattr

import (
	"encoding/binary"
	"slices"
)

// This file reads and writes the security descriptors of SMB servers. [MS-DTYP] has the formats in sections 2.4.2.2
// (SID), 2.4.4 (entry), 2.4.5 (ACL) and 2.4.6 (descriptor).

// The flags of a descriptor.
const (
	controlHasACL       = 0x0004
	controlKeepsHeirs   = 0x0500 // the server keeps the mark of inherited entries
	controlProtected    = 0x1000 // the ACL inherits nothing
	controlSelfRelative = 0x8000
)

// The sizes in bytes of the fixed parts.
const descriptorHeaderSize, smbACLHeaderSize, smbEntryHeaderSize, sidHeaderSize = 20, 8, 8, 8

// The types, flags and permissions of an ACL's entries.
const (
	smbAllow, smbLastBasicType = 0, 3

	smbInheritable, smbOnlyHeirs, smbInherited = 0x03, 0x08, 0x10

	smbReads  = 0x00000001 | 0x80000000 | 0x10000000              // read data, generic read, generic all
	smbWrites = 0x00000006 | 0x40000000 | 0x10000000 | 0x000c0000 // likewise, and write the ACL or the owner
)

// An inheritable entry for one of these SIDs applies to the owner or the group of each new file.
const (
	creatorOwner = "\x01\x01\x00\x00\x00\x00\x00\x03\x00\x00\x00\x00"
	creatorGroup = "\x01\x01\x00\x00\x00\x00\x00\x03\x01\x00\x00\x00"
)

// descriptor is a security descriptor without its audit entries.
type descriptor struct {
	owner, group string // binary SIDs; "" if absent
	hasACL       bool   // otherwise everyone has all rights
	protected    bool
	entries      []smbEntry
}

// smbEntry is one entry of an SMB ACL.
type smbEntry struct {
	kind, flags byte
	perms       uint32
	who         string // the rest of the entry, which is a SID for the basic types
}

// applies reports whether the entry concerns its own file or directory.
func (e smbEntry) applies() bool { return e.flags&smbOnlyHeirs == 0 }

func (e smbEntry) isInheritable() bool { return e.flags&smbInheritable != 0 }

var little = binary.LittleEndian

// parseDescriptor decodes the self-relative form of a descriptor.
func parseDescriptor(text string) (d descriptor, ok bool) {
	data := []byte(text)
	if len(data) < descriptorHeaderSize || data[0] != 1 {
		return d, false
	}
	// part returns the bytes from the offset that is stored at a position, or nil if that offset is 0.
	part := func(at int) []byte {
		offset := int64(little.Uint32(data[at:]))
		if offset == 0 {
			return nil
		}
		return data[min(offset, int64(len(data))):]
	}
	owner, hasOwner := parseSID(part(4))
	group, hasGroup := parseSID(part(8))
	d = descriptor{owner: owner, group: group, protected: little.Uint16(data[2:])&controlProtected != 0}
	ok = hasOwner && hasGroup
	if acl := part(16); ok && acl != nil {
		d.hasACL = true
		d.entries, ok = parseSMBEntries(acl)
	}
	return d, ok
}

// parseSID returns the SID at the start of data, which is nil if there is none.
func parseSID(data []byte) (sid string, ok bool) {
	if len(data) < sidHeaderSize {
		return "", data == nil
	}
	size := sidHeaderSize + 4*int(data[1])
	if size > len(data) {
		return "", false
	}
	return string(data[:size]), true
}

func parseSMBEntries(acl []byte) (entries []smbEntry, ok bool) {
	if len(acl) < smbACLHeaderSize {
		return nil, false
	}
	data := acl[smbACLHeaderSize:]
	for range little.Uint16(acl[4:]) {
		if len(data) < smbEntryHeaderSize {
			return nil, false
		}
		size := int(little.Uint16(data[2:]))
		if size < smbEntryHeaderSize || size > len(data) {
			return nil, false
		}
		who := string(data[smbEntryHeaderSize:size])
		entries = append(entries, smbEntry{kind: data[0], flags: data[1], perms: little.Uint32(data[4:]), who: who})
		data = data[size:]
	}
	return entries, true
}

// encode is the inverse of parseDescriptor. Equal descriptors get equal bytes, however their servers lay them out.
func (d descriptor) encode() string {
	control := uint16(controlSelfRelative | controlHasACL)
	if d.protected {
		control |= controlProtected
	}
	if slices.ContainsFunc(d.entries, func(e smbEntry) bool { return e.flags&smbInherited != 0 }) {
		control |= controlKeepsHeirs
	}
	header, body := little.AppendUint16([]byte{1, 0}, control), ""
	for _, part := range []string{d.owner, d.group, "", d.encodeACL()} {
		offset := 0
		if part != "" {
			offset = descriptorHeaderSize + len(body)
		}
		header, body = little.AppendUint32(header, uint32(offset)), body+part //nolint:gosec // it follows two SIDs
	}
	return string(header) + body
}

//nolint:gosec // The sizes fit, because the entries come from an attribute of at most 64 KiB.
func (d descriptor) encodeACL() string {
	if !d.hasACL {
		return ""
	}
	revision, body := uint16(2), []byte{}
	for _, e := range d.entries {
		if e.kind > smbLastBasicType {
			revision = 4
		}
		body = little.AppendUint16(append(body, e.kind, e.flags), uint16(smbEntryHeaderSize+len(e.who)))
		body = append(little.AppendUint32(body, e.perms), e.who...)
	}
	var header []byte
	for _, field := range []uint16{revision, uint16(smbACLHeaderSize + len(body)), uint16(len(d.entries)), 0} {
		header = little.AppendUint16(header, field)
	}
	return string(header) + string(body)
}
