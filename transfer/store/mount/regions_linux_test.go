package mount

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestFoldersBehindOthers: a file system that is made of folders of others shows and changes their files.
func TestFoldersBehindOthers(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	at := func(name string) string { return filepath.Join(dir, name) }
	for _, name := range []string{"s/up", "s/low", "d/up", "d/low", "other", "m", "n"} {
		if err := os.MkdirAll(at(name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	const below, above, second = 1, 2, 3
	for name, c := range map[string]struct {
		mount    Mount
		to, from Dir
		want     bool
	}{
		"upper layer in the source": {Mount{Type: "overlay", Options: "rw,lowerdir=" + at("other") + ",upperdir=" + at("s/up")},
			Dir{above, at("m")}, Dir{below, at("s")}, true},
		"lower layer in the source": {Mount{Type: "overlay", Options: "rw,lowerdir=" + at("s/low") + ",upperdir=" + at("other")},
			Dir{above, at("m")}, Dir{below, at("s")}, false},
		"source on top of the destination": {Mount{Type: "overlay", Options: "rw,lowerdir=" + at("other") + ":" + at("d/low")},
			Dir{below, at("d")}, Dir{above, at("m")}, true},
		"upper layer in the destination": {Mount{Type: "overlay", Options: "rw,lowerdir=" + at("other") + ",upperdir=" + at("d/up")},
			Dir{below, at("d")}, Dir{above, at("m")}, true},
		"a part that lies elsewhere":  {Mount{Type: "overlay", Options: "rw,upperdir=" + at("s")}, Dir{above, at("m/low")}, Dir{below, at("s/up")}, false},
		"layers named from elsewhere": {Mount{Type: "overlay", Options: "rw,lowerdir=low,upperdir=up"}, Dir{above, at("m")}, Dir{below, at("s")}, true},
		"layers of another world":     {Mount{Type: "overlay", Options: "rw,upperdir=" + at("gone")}, Dir{above, at("m")}, Dir{below, at("s")}, false},
		"several folders as one": {Mount{Type: "fuse.mergerfs", Source: at("other") + ":" + at("s/low")},
			Dir{above, at("m")}, Dir{below, at("s")}, true},
		"a folder of another machine": {Mount{Type: "fuse.sshfs", Source: "host:" + at("s")}, Dir{above, at("m")}, Dir{below, at("s")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c.mount.ID, c.mount.Device, c.mount.Root, c.mount.Point = above, "0:99", "/", at("m")
			all := []Mount{{ID: below, Device: "8:1", Root: "/", Point: "/", Type: "ext4", Source: "/dev/sda1"}, c.mount}
			if got := shares(all, c.to, c.from); got != c.want {
				t.Errorf("they share files: %v", got)
			}
		})
	}
	t.Run("an overlay on an overlay", func(t *testing.T) {
		all := []Mount{
			{ID: below, Device: "8:1", Root: "/", Point: "/", Type: "ext4", Source: "/dev/sda1"},
			{ID: above, Device: "0:98", Root: "/", Point: at("m"), Type: "overlay", Options: "upperdir=" + at("s/up")},
			{ID: second, Device: "0:99", Root: "/", Point: at("n"), Type: "overlay", Options: "upperdir=" + at("m")},
		}
		if !shares(all, Dir{second, at("n")}, Dir{below, at("s")}) {
			t.Error("what lies two below was not found")
		}
	})
}

func TestCompareTreesOfRecordedMounts(t *testing.T) {
	nfs := func(source, options string) Mount { return Mount{Type: "nfs4", Source: source, Options: options} }
	export := nfs("srv:/export", "rw,vers=4.2,addr=10.0.0.5")
	for name, c := range map[string]struct {
		to, from Mount
		want     Result
	}{
		"a part of the export":      {nfs("srv:/export/part", "addr=10.0.0.6"), export, Same},
		"the export around it":      {export, nfs("srv:/export/part", "addr=10.0.0.6"), Same},
		"another name, one address": {nfs("srv.example.com:/export", "addr=10.0.0.5"), export, Same},
		"another name and address":  {nfs("other:/export", "addr=10.0.0.6"), export, Unknown},
		"a longer name":             {nfs("srv:/exports", "addr=10.0.0.5"), export, Unknown},
		"one tunnel":                {nfs("127.0.0.1:/", "port=20049,addr=127.0.0.1"), nfs("127.0.0.1:/", "port=20049,addr=127.0.0.1"), Same},
		"two tunnels":               {nfs("127.0.0.1:/", "port=20049,addr=127.0.0.1"), nfs("127.0.0.1:/", "port=20050,addr=127.0.0.1"), Unknown},
		"a disk and an export":      {Mount{Type: "xfs"}, export, Unknown},
		"two disks":                 {Mount{Type: "xfs"}, Mount{Type: "ext4"}, Different},
	} {
		c.to.ID, c.to.Device, c.to.Root, c.to.Point = 1, "0:50", "/", "/to"
		c.from.ID, c.from.Device, c.from.Root, c.from.Point = 2, "0:51", "/", "/from"
		if got, why := CompareTrees([]Mount{c.to, c.from}, Dir{1, "/to"}, Dir{2, "/from"}); got != c.want {
			t.Errorf("%s: CompareTrees() = %v, %v; want %v", name, got, why, c.want)
		}
	}
}

// shares reports whether the mount table alone forbids deletions.
func shares(all []Mount, to, from Dir) bool {
	result, why := CompareTrees(all, to, from)
	return result == Same || why == HiddenLayer
}

func TestVisible(t *testing.T) {
	all := []Mount{{ID: 1, Point: "/", Type: "ext4"}, {ID: 2, Point: "/mnt/share", Type: "cifs"}}
	for dir, want := range map[Dir]bool{{2, "/mnt/share/a"}: true, {1, "/mnt"}: true, {1, "/"}: true, {1, "/mnt/sh"}: false} {
		if got := slices.Contains(Visible(all, dir), all[1]); got != want {
			t.Errorf("Visible(%v) has the share: %t, want %t", dir, got, want)
		}
	}
}
