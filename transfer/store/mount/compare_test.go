package mount

import "testing"

func TestCompareRecordedDirectories(t *testing.T) {
	disk := Identity{Type: "ext4", Machine: "m", MountRoot: "/", MountInode: 2, MountBorn: 5, Inode: 12, Born: 7, Volume: "boot/2049"}
	nfs := Identity{Type: "nfs", Source: "nas:/data", MountRoot: "/", MountInode: 64, Inode: 96, Path: "a"}
	smb := Identity{Type: "cifs", Source: "//nas/data", MountRoot: "/", MountInode: 3, MountBorn: 5, Inode: 4, Born: 7, InventsInodes: true}
	fuse := Identity{Type: "fuse.sshfs", Source: "host:/", MountInode: 1, Inode: 4, Volume: "boot/60", Path: "a", InventsInodes: true}
	for name, c := range map[string]struct {
		was     Identity
		change  func(now *Identity)
		want    Result
		why     Reason
		matches bool
	}{
		"one disk":                {disk, func(*Identity) {}, Same, OneVolume, true},
		"a restart or a clone":    {disk, func(now *Identity) { now.Volume = "later/2049" }, Unknown, MayBeClone, true},
		"another machine":         {disk, func(now *Identity) { now.Machine = "n" }, Different, OtherFileSystem, false},
		"another disk":            {disk, func(now *Identity) { now.MountBorn = 6 }, Different, OtherInode, false},
		"created again":           {disk, func(now *Identity) { now.Born = 8 }, Different, OtherInode, false},
		"not created":             {disk, func(now *Identity) { now.Inode, now.Born = 0, 0 }, Unknown, NotCreated, true},
		"NFSv4 instead of NFSv3":  {nfs, func(now *Identity) { now.Type = "nfs4" }, Same, OneShare, true},
		"SMB instead of NFS":      {nfs, func(now *Identity) { now.Type = "cifs" }, Different, OtherFileSystem, false},
		"the server's address":    {nfs, func(now *Identity) { now.Source = "10.0.0.5:/data" }, Unknown, OtherName, false},
		"the server lacks a disk": {nfs, func(now *Identity) { now.MountInode = 65 }, Different, OtherInode, false},
		"another NFS directory":   {nfs, func(now *Identity) { now.Inode = 97 }, Different, OtherInode, false},
		"SMB mounted again":       {smb, func(now *Identity) { now.MountInode, now.Inode = 30, 40 }, Unknown, InventedInodes, false},
		"Samba's birth times":     {smb, func(now *Identity) { now.MountBorn, now.Born = 6, 8 }, Same, OneShare, true},
		"SMB as type smb3":        {smb, func(now *Identity) { now.Type = "smb3" }, Same, OneShare, true},
		"another SMB directory":   {smb, func(now *Identity) { now.Inode, now.Path = 40, "b" }, Different, OtherInode, false},
		"FUSE mounted again":      {fuse, func(now *Identity) { now.Inode, now.Volume = 9, "boot/61" }, Unknown, InventedInodes, false},
		"another FUSE directory":  {fuse, func(now *Identity) { now.Inode, now.Path = 9, "b" }, Different, OtherInode, false},
		"another FUSE top":        {fuse, func(now *Identity) { now.MountInode = 2 }, Different, OtherInode, false},
		"FUSE without a volume":   {fuse, func(now *Identity) { now.Volume = "" }, Unknown, MayBeClone, true},
	} {
		now := c.was
		c.change(&now)
		if got, why := Compare(&c.was, &now); got != c.want || why != c.why {
			t.Errorf("%s: Compare() = %v, %v; want %v, %v", name, got, why, c.want, c.why)
		}
		if got := c.was.Matches(&now); got != c.matches {
			t.Errorf("%s: Matches() = %t, want %t", name, got, c.matches)
		}
	}
}
