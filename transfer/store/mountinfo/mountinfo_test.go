//go:build linux

package mountinfo

import "testing"

func TestMountinfo(t *testing.T) {
	line := `36 35 98:0 /mnt\0401 /mnt/two\134x rw,noatime master:1 shared:2 - nfs4 srv:/a\040b rw,errors=continue`
	got, ok := parse(line)
	if want := (Mount{36, "98:0", "/mnt 1", `/mnt/two\x`, "nfs4", "srv:/a b", "rw,errors=continue"}); !ok || got != want {
		t.Errorf("read %+v, %v; want %+v", got, ok, want)
	}
	for _, bad := range []string{"", "36", "36 35 98:0 / /mnt rw", "36 35 98:0 / /mnt rw - ext4", "x" + line} {
		if got, ok := parse(bad); ok {
			t.Errorf("of %q it made %+v", bad, got)
		}
	}
}

func TestIsOnOwnDevice(t *testing.T) {
	for m, want := range map[Mount]bool{
		{Type: "fuseblk", Device: "8:17"}:      true,
		{Type: "nilfs2", Device: "259:3"}:      true,
		{Type: "gfs2", Device: "253:2"}:        false,
		{Type: "fuse.juicefs", Device: "0:52"}: false,
	} {
		if got := m.IsOnOwnDevice(); got != want {
			t.Errorf("IsOnOwnDevice(%s on %s) = %v, want %v", m.Type, m.Device, got, want)
		}
	}
}
