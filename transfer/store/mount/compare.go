package mount

// Result says whether two places are the same storage.
type Result int

// The results. Same and Different need evidence.
const (
	Unknown Result = iota
	Same
	Different
)

// Reason is the cause of a Result.
type Reason int

// The reasons for Same, for Different and for Unknown.
const (
	OneShare   Reason = iota + 1 // the server and the share have the same names
	OneVolume                    // the device is the same, and its machine has not been restarted
	OneMachine                   // the file system is local to the same machine
	OneTree                      // one directory contains the other

	OtherFileSystem // the type, the machine or the mounted tree differs
	OtherInode      // the inode number or the birth time differs
	OtherTree       // neither directory contains the other

	OtherName      // one server or share may have several names
	MayBeUnmounted // one directory may be on the disk that holds the other's mount point
	MayBeClone     // the file system may be a clone, or have the same label
	NotCreated     // a directory does not exist yet
	InventedInodes // the inode numbers change when the file system is mounted again
	HiddenLayer    // a file system is built on a directory that cannot be identified
)

// CompareMounts reports whether a and b are in the same mounted subtree of the same file system.
func CompareMounts(a, b *Identity) (Result, Reason) {
	switch {
	case !sameProtocol(a.Type, b.Type), a.Machine != b.Machine:
		return Different, OtherFileSystem
	case a.IsNetwork() && a.Source != b.Source:
		return Unknown, OtherName
	case a.Source != b.Source, a.MountRoot != b.MountRoot:
		return Different, OtherFileSystem
	case a.KeepsBirthTimes() && differ(a.MountBorn, b.MountBorn), hasOtherTop(a, b):
		return Different, OtherInode
	case mayBeOnOuterDisk(a, b):
		return Unknown, MayBeUnmounted
	}
	return compareVolumes(a, b)
}

// compareVolumes is CompareMounts for two mounts that look alike.
func compareVolumes(a, b *Identity) (Result, Reason) {
	hasVolumes := a.Volume != "" && b.Volume != ""
	switch {
	case hasVolumes && a.Volume == b.Volume:
		return Same, OneVolume
	case hasVolumes, a.HasUnknownType():
		return Unknown, MayBeClone
	case a.IsNetwork():
		return Same, OneShare
	}
	return Same, OneMachine // Old releases have stored no volume.
}

// Compare reports whether a and b are the same directory.
func Compare(a, b *Identity) (Result, Reason) {
	result, why := CompareMounts(a, b)
	switch {
	case result != Same && why != MayBeClone:
		return result, why
	case a.KeepsBirthTimes() && differ(a.Born, b.Born):
		return Different, OtherInode
	case a.Inode == 0, b.Inode == 0:
		return Unknown, NotCreated
	case a.Inode == b.Inode:
		return result, why
	case inventInodes(a, b) && a.Path == b.Path:
		return Unknown, InventedInodes
	}
	return Different, OtherInode
}

// MatchesMount reports whether b may take the place of the mount that was recorded as a. That is no proof,
// because a restart changes the volume. A caller that needs one calls CompareMounts.
func (a *Identity) MatchesMount(b *Identity) bool {
	result, why := CompareMounts(a, b)
	return result == Same || why == MayBeClone
}

// Matches is like MatchesMount for the directory. One that has not been created yet matches any directory in
// the same mount.
func (a *Identity) Matches(b *Identity) bool {
	result, why := Compare(a, b)
	return result == Same || why == MayBeClone || why == NotCreated
}

// sameProtocol reports whether one file system may be mounted with both types.
func sameProtocol(a, b string) bool {
	switch {
	case IsNFS(a):
		return IsNFS(b)
	case IsSMB(a):
		return IsSMB(b)
	}
	return a == b
}

// hasOtherTop reports whether the inode numbers of the mounts' top directories show a difference. The name of a
// share takes the place of a number that the client has invented.
func hasOtherTop(a, b *Identity) bool {
	if a.IsNetwork() && inventInodes(a, b) {
		return false
	}
	return differ(a.MountInode, b.MountInode)
}

// KeepsBirthTimes reports whether a directory's birth time never changes. For one that no SMB client has created,
// Samba shows the earliest of its other times.
func (a *Identity) KeepsBirthTimes() bool { return !IsSMB(a.Type) }

func inventInodes(a, b *Identity) bool { return a.InventsInodes || b.InventsInodes }

// mayBeOnOuterDisk reports whether one of two directories may be on the file system that holds the other's
// mount point. Two local disks of one type differ only in their birth times. Without those, a missing mount
// shows in the path below the mount point.
func mayBeOnOuterDisk(a, b *Identity) bool {
	hasBirthTimes := a.MountBorn != 0 && b.MountBorn != 0
	hasPaths := a.Path != "" && b.Path != ""
	if !a.IsLocal() || hasBirthTimes || !hasPaths {
		return false
	}
	return a.Path != b.Path && a.MountPoint != b.MountPoint
}

// differ reports whether a and b are both known, which means not 0, and unequal.
func differ[N int64 | uint64](a, b N) bool { return a != b && a != 0 && b != 0 }
