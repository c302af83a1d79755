package file

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestSubmountsOfTwoMachines(t *testing.T) {
	type mounts = []mount.Mount
	nfs := func(source, point string) mount.Mount {
		return mount.Mount{Type: "nfs4", Source: source, Point: point, Root: "/"}
	}
	home, archive := nfs("nas:/vol", "/mnt"), nfs("nas:/archive", "/mnt/data/old")
	disk := mount.Mount{Type: "ext4", Device: "8:1", Point: "/mnt/data/old"}
	trigger := mount.Mount{Type: "autofs", Device: "0:40", Point: "/mnt/data/old"}
	for name, c := range map[string]struct {
		a, b mounts
		same bool
	}{
		"the same export":      {mounts{archive}, mounts{archive}, true},
		"an export is missing": {mounts{archive}, nil, false},
		"each has its disk":    {mounts{disk}, mounts{disk}, false},
		"beside the root":      {mounts{nfs("nas:/archive", "/mnt/database")}, nil, true},
		"crossed into":         {mounts{nfs("nas:/vol/data/.snapshot", "/mnt/data/.snapshot")}, nil, true},
		"automounted":          {mounts{trigger, archive}, mounts{trigger}, true},
		"below an automount":   {mounts{{Type: "autofs", Point: "/mnt"}, archive}, nil, false},
	} {
		a, b := submountsOf(append(c.a, home), home, "/mnt/data", "a"), submountsOf(append(c.b, home), home, "/mnt/data", "b")
		if (a == b) != c.same {
			t.Errorf("%s: submountsOf() = %s and %s, want them equal: %v", name, a, b, c.same)
		}
	}
}
