package mount

import (
	"fmt"
	"strings"
)

// Identity identifies a directory and its file system. That holds across machines too, unless
// HasUnknownType is true. A zero field means that the value is unknown.
type Identity struct {
	Type       string `json:"type,omitempty"`        // file system type, such as "nfs4"
	Source     string `json:"source,omitempty"`      // mount source, such as "server:/export"; "" for a local type
	Machine    string `json:"machine,omitempty"`     // machine ID, for a local type
	MountRoot  string `json:"mount_root,omitempty"`  // the mounted subtree; "/" for the whole file system
	MountPoint string `json:"mount_point,omitempty"` // the local mount point; see Path
	MountInode uint64 `json:"mount_inode,omitempty"` // inode of the mount's top directory
	MountBorn  int64  `json:"mount_born,omitempty"`  // birth time of that directory, in Unix nanoseconds
	Inode      uint64 `json:"inode,omitempty"`       // inode of the store's root; 0 if not created yet
	Born       int64  `json:"born,omitempty"`        // birth time of the root, in Unix nanoseconds
	Empty      bool   `json:"empty,omitempty"`       // the root was empty when opened; not compared

	// Volume identifies any file system but a network one by the machine's boot ID and the device
	// number. It distinguishes clones of one image, but changes with a reboot.
	// Releases up to 0.9.0 set it only for local types.
	Volume string `json:"volume,omitempty"`
	// Device is set if a file system of an unknown type is on a block device, and therefore local.
	Device bool `json:"device,omitempty"`
	// InventsInodes is set if the inode numbers may change when the file system is mounted again.
	InventsInodes bool `json:"invents_inodes,omitempty"`
	// Submounts is a hash of the mounts below the root. Compare ignores it.
	Submounts string `json:"submounts,omitempty"`
	// Path is a hash of the root's path below the mount point, with symbolic links resolved. Compare
	// uses it only if birth times or inode numbers are of no use.
	Path string `json:"path,omitempty"`
	// Missing is the number of directories that must be created for a destination's root to exist.
	Missing int `json:"missing,omitempty"`
}

// IsNetwork reports whether Source names a server, so that other machines can recognize the directory.
func (a *Identity) IsNetwork() bool { return IsNetwork(a.Type, a.Source) }

// IsLocal reports whether only one machine can have the directory.
func (a *Identity) IsLocal() bool { return a.Device || IsLocal(a.Type) }

// HasUnknownType reports whether the type is neither a local nor a network one. Unrelated directories
// on two machines can then be equal in everything but their volumes.
func (a *Identity) HasUnknownType() bool { return !IsLocal(a.Type) && !a.IsNetwork() }

// Depth returns the number of path elements in the mount point, which is 0 for the root file
// system. If an expected mount is missing, the path falls in a mount with a smaller depth.
func (a *Identity) Depth() int {
	return strings.Count(strings.TrimSuffix(a.MountPoint, "/"), "/")
}

// String returns a description such as "nfs4 server:/export mounted at /mnt/data, directory inode
// 128".
func (a *Identity) String() string {
	text := a.Type
	if text == "" {
		text = "a file system"
	}
	if a.Source != "" {
		text += " " + a.Source
	}
	if a.MountRoot != "" && a.MountRoot != "/" {
		text += " (subtree " + a.MountRoot + ")"
	}
	if a.MountPoint != "" {
		text += " mounted at " + a.MountPoint
	}
	if a.Inode == 0 {
		return text + ", directory not created yet"
	}
	return text + fmt.Sprintf(", directory inode %d", a.Inode)
}
