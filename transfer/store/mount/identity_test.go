package mount

import "testing"

func TestMissingDiskIsNoticedWithoutBirthTimes(t *testing.T) {
	disk := Identity{Type: "ext4", MountRoot: "/", MountPoint: "/mnt/archive", MountInode: 2, Inode: 12, Path: "scans"}
	outer := func(id *Identity) { id.MountPoint, id.Path = "/", "mnt/archive/scans" }
	for name, c := range map[string]struct {
		change func(was, now *Identity)
		want   bool
	}{
		"unchanged":                {func(_, _ *Identity) {}, true},
		"unmounted":                {func(_, now *Identity) { outer(now) }, false},
		"unmounted, and not there": {func(_, now *Identity) { outer(now); now.Inode = 0 }, false},
		"only one birth time":      {func(was, now *Identity) { outer(now); was.MountBorn = 1 }, false},
		"equal birth times":        {func(was, now *Identity) { outer(now); was.MountBorn, now.MountBorn = 1, 1 }, true},
		"mounted elsewhere":        {func(_, now *Identity) { now.MountPoint = "/media/archive" }, true},
		"renamed behind a link":    {func(_, now *Identity) { now.Path = "2026/scans" }, true},
		"stored without its path":  {func(was, now *Identity) { outer(now); was.Path = "" }, true},
		"a share":                  {func(was, now *Identity) { outer(now); was.Type, now.Type = "nfs", "nfs" }, true},
	} {
		was, now := disk, disk
		c.change(&was, &now)
		if got, reversed := was.MatchesMount(&now), now.MatchesMount(&was); got != c.want || reversed != c.want {
			t.Errorf("%s: MatchesMount() = %t, and %t in reverse; want %t", name, got, reversed, c.want)
		}
	}
}
