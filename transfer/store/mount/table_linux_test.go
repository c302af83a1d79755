package mount

import (
	"strings"
	"testing"

	"github.com/moby/sys/mountinfo"
)

func TestMountinfo(t *testing.T) {
	line := `36 35 98:0 /mnt\0401 /mnt/two\134x rw,noatime master:1 shared:2 - nfs4 srv:/a\040b rw,upperdir=/c\040d\134040`
	table, err := mountinfo.GetMountsFromReader(strings.NewReader(line), nil)
	if err != nil {
		t.Fatal(err)
	}
	want := Mount{36, "98:0", "/mnt 1", `/mnt/two\x`, "nfs4", "srv:/a b", `rw,upperdir=/c d\040`}
	if got := mountOf(table[0]); got != want {
		t.Errorf("mountOf(%q) = %+v, want %+v", line, got, want)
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
