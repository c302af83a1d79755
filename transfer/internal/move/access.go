package move

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ReasonMissing is the reason for the loss of a property that a new copy would have.
const ReasonMissing = "the copy does not have it"

// ReasonUnconfirmed is the reason for the possible loss of a header that the destination hides.
const ReasonUnconfirmed = "the destination does not show whether a header is up to date"

// refresh is the remedy for the losses with ReasonMissing.
const refresh = "preserve.refresh=true"

// lossText returns the reason for keeping an object whose copy has the losses in lines. It suggests
// preserving only the kinds that another run could add.
func (o *Options) lossText(lines []string) string {
	if slices.ContainsFunc(lines, isUnreadTags) {
		return o.remedyText(lines, "tag") +
			"; the credentials may not read the source's tags, so any object may have some"
	}
	return o.remedyText(lines, "")
}

// isUnreadTags reports whether a line of Record.Lost is about tags that could not be read.
func isUnreadTags(line string) bool { return strings.HasPrefix(line, UnreadTags().String()) }

// remedyText is lossText for a job that cannot preserve the given kind of loss, which may be "".
func (o *Options) remedyText(lines []string, unreadable string) string {
	var preserve, rest []string
	kinds := record.LossKinds(lines)
	for _, kind := range kinds {
		unstorable := func(line string) bool {
			return record.LossKind(line) == kind && !strings.HasSuffix(line, ReasonMissing)
		}
		switch setting := o.Remedies[kind]; {
		case setting == "", kind == unreadable, setting == refresh && slices.ContainsFunc(lines, unstorable):
			rest = append(rest, kind)
		case !slices.Contains(preserve, setting):
			preserve = append(preserve, "--set", setting)
		}
	}
	lacks, accept := strings.Join(kinds, ", "), acceptFlag(kinds)+" (move.accept_loss)"
	if len(preserve) == 0 {
		return fmt.Sprintf("the copy lacks: %s; accept the loss with %s", lacks, accept)
	}
	if len(rest) > 0 {
		preserve = append(preserve, acceptFlag(rest))
	}
	return fmt.Sprintf("the copy lacks: %s; run again with %s, or accept the loss with %s", lacks, strings.Join(preserve, " "), accept)
}

// acceptFlag returns the flag that accepts the given kinds of losses, as it is typed in a shell.
func acceptFlag(kinds []string) string {
	list := strings.Join(kinds, ",")
	if strings.Contains(list, " ") {
		list = "'" + list + "'"
	}
	return "--accept-loss " + list
}

// The user's own ordinary files lose nothing by a move, even though a bucket has no owners or modes,
// and a file system may apply a umask or show the same mode for all files.

// LostOwner returns a loss if the copy of a file lacks its owner. copied is nil for an object in a
// bucket, which has the owner in its metadata if the job preserves it.
func LostOwner(owner store.Owner, copied *store.FileStatus, preserved bool) []store.Loss {
	kept := owner.UID == os.Geteuid() || copied != nil && copied.Owner.UID == owner.UID
	if preserved {
		kept = copied == nil || copied.Owner == owner
	}
	if kept {
		return nil
	}
	return []store.Loss{{What: "owner", Reason: fmt.Sprintf("the copy does not belong to %d:%d", owner.UID, owner.GID)}}
}

// LostGroup returns a loss if a file gives rights to a group that was chosen for it, and its copy on a
// file system gives them to another one.
func LostGroup(source, copied *store.FileStatus) []store.Loss {
	gid, onlyGroup := source.Owner.GID, source.Mode>>3&^source.Mode&0o7
	switch {
	case onlyGroup == 0, gid == os.Getegid(): // The group has no extra rights, or is the default.
		return nil
	case copied == nil, gid == copied.Owner.GID:
		return nil
	}
	return []store.Loss{{What: "owner", Reason: fmt.Sprintf("the copy does not belong to the group %d", gid)}}
}

// LostPermissions returns a loss if the copy of a file lacks a special bit of mode, is no longer
// executable, or is open to more users. copied is nil for an object in a bucket.
func LostPermissions(mode fs.FileMode, copied *store.FileStatus) []store.Loss {
	const special = fs.ModeSetuid | fs.ModeSetgid | fs.ModeSticky
	lost := mode & special
	if copied != nil {
		opens := fs.FileMode(0o066)
		if copied.Mode.Perm() == fs.ModePerm { // as on a file system without modes
			opens = 0o044
		}
		lost = mode&^copied.Mode&(special|0o100) | copied.Mode&^mode&opens
	}
	if lost == 0 {
		return nil
	}
	return []store.Loss{{What: "permissions", Reason: fmt.Sprintf("the copy does not have the mode %v", mode)}}
}

// LostPrivacy returns a loss if a user may be able to read the copy of a file, but not the file,
// given the modes, owners and groups of both and of their directories. copied is nil for an object in
// a bucket. The directories above the source's root do not count, or no file could leave a home
// directory.
func LostPrivacy(source, destination store.Source, key string, file, copied *store.FileStatus) []store.Loss {
	to, onDisk := destination.(store.PathBacked)
	files, hasOwners := destination.(store.FileSystem)
	if copied == nil || !onDisk || !hasOwners {
		return nil
	}
	before, after := accessPath{fileGate(file)}, accessPath{fileGate(copied)}
	for dir := key; dir != ""; {
		dir = parent(dir)
		if status := dirStatus(source, dir); status != nil {
			before = append(before, gate{status.Owner, status.Mode})
		}
	}
	if !opensUp(before, after) { // The directories above the copy can only keep more users out.
		return nil
	}
	dir := filepath.Join(filepath.FromSlash(to.Place()), filepath.FromSlash(parent(key)))
	if resolved, err := filepath.EvalSymlinks(dir); err == nil {
		dir = resolved
	}
	for below := ""; dir != below; below, dir = dir, filepath.Dir(dir) {
		if info, err := os.Stat(dir); err == nil {
			owner := files.DirRights(info).Owner()
			after = append(after, gate{owner, info.Mode()})
		}
	}
	if !opensUp(before, after) {
		return nil
	}
	return []store.Loss{{What: "permissions", Reason: "the copy or its directory is open to other users than the file"}}
}

// gate is a directory that a reader must search, or the file that it must read.
type gate struct {
	owner store.Owner
	allow fs.FileMode // The bit 0o010 admits the group, and 0o001 admits other users.
}

func fileGate(file *store.FileStatus) gate { return gate{file.Owner, file.Mode >> 2} }

// accessPath holds the gate of a file, followed by those of its directories.
type accessPath []gate

// admits reports whether a user with these groups passes every gate. An owner can change the mode,
// and so always passes.
func (p accessPath) admits(uid int, groups []int) bool {
	for _, g := range p {
		bit := fs.FileMode(0o001)
		if slices.Contains(groups, g.owner.GID) {
			bit = 0o010
		}
		if uid != g.owner.UID && g.allow&bit == 0 {
			return false
		}
	}
	return true
}

// opensUp reports whether after may admit a user whom before does not. Root, the user who moves the
// file and the file's owner do not count. The members of the groups are unknown, so it tries each
// user with only the groups that after requires, and with one more, which before might shut out.
func opensUp(before, after accessPath) bool {
	const stranger = -2 // neither a user nor a group
	owners := []store.Owner{{UID: stranger, GID: stranger}}
	for _, g := range slices.Concat(before, after) {
		owners = append(owners, g.owner)
	}
	for _, user := range owners {
		if user.UID == 0 || user.UID == os.Geteuid() || user.UID == before[0].owner.UID {
			continue
		}
		var groups []int
		for _, g := range after {
			if user.UID != g.owner.UID && g.allow&0o001 == 0 {
				groups = append(groups, g.owner.GID)
			}
		}
		for _, extra := range owners {
			if all := append(slices.Clip(groups), extra.GID); after.admits(user.UID, all) && !before.admits(user.UID, all) {
				return true
			}
		}
	}
	return false
}
