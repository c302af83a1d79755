package xattr

import (
	"maps"
	"slices"
)

// This file compares an SMB ACL with that of its share.

// grant names the users of an entry, and whether it allows or denies.
type grant struct {
	kind byte
	who  string
}

// dataRights holds the rights to a file's data that entries name. Servers differ in the lesser rights, such as
// that to execute, which they derive from a mode.
type dataRights struct{ reads, writes bool }

// grants holds the rights in an ACL.
type grants map[grant]dataRights

// hasReadersOf reports whether g lets everyone read whom other does.
func (g grants) hasReadersOf(other grants) bool {
	for users, rights := range other {
		if users.kind == smbAllow && rights.reads && !g[users].reads {
			return false
		}
	}
	return true
}

// grants returns the rights in the selected entries. names replaces some of their SIDs.
func (d descriptor) grants(selects func(smbEntry) bool, names map[string]string) grants {
	all := grants{}
	for _, e := range d.entries {
		if !selects(e) {
			continue
		}
		g := grant{e.kind, e.who}
		if name, ok := names[e.who]; ok {
			g.who = name
		}
		all[g] = dataRights{all[g].reads || e.perms&smbReads != 0, all[g].writes || e.perms&smbWrites != 0}
	}
	return all
}

// follows reports whether d says no more than the descriptor of its share. It does if it gives the same users the
// same rights as the share's top directory has, or as that passes on to new files.
func (d descriptor) follows(share descriptor) bool {
	if !d.hasACL {
		return true
	}
	isDefault := func(selects func(smbEntry) bool) bool {
		own := d.grants(selects, d.creators())
		return slices.ContainsFunc(d.defaults(share), func(other grants) bool { return maps.Equal(own, other) })
	}
	if d.encodeACL() == share.encodeACL() {
		return true
	}
	return isDefault(smbEntry.applies) && isDefault(func(smbEntry) bool { return true })
}

// hides reports whether d may keep its entry from a user whom the share's descriptor lets read.
func (d descriptor) hides(share descriptor) bool {
	if d.follows(share) {
		return false
	}
	own := d.grants(smbEntry.applies, d.creators())
	for g, rights := range own {
		// Samba shows a user whom a POSIX ACL shuts out as an entry that allows nothing.
		if isAllowing := g.kind == smbAllow; isAllowing != rights.reads {
			return true
		}
	}
	return !slices.ContainsFunc(d.defaults(share), own.hasReadersOf)
}

// defaults returns the rights that the entry of d may have by default.
func (d descriptor) defaults(share descriptor) []grants {
	all := []grants{
		share.grants(smbEntry.isInheritable, d.creators()),
		share.grants(smbEntry.applies, d.creators()),
		share.grants(smbEntry.applies, map[string]string{share.owner: d.owner, share.group: d.group}), // as from a mode
	}
	return slices.DeleteFunc(all, func(g grants) bool { return len(g) == 0 })
}

func (d descriptor) creators() map[string]string {
	return map[string]string{creatorOwner: d.owner, creatorGroup: d.group}
}
