package file

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestHasSMBMount(t *testing.T) {
	mounts := []mount.Mount{{ID: 1, Point: "/", Type: "ext4"}, {ID: 2, Point: "/mnt/share", Type: "cifs"}}
	for _, test := range []struct {
		home uint64
		path string
		want bool
	}{{2, "/mnt/share/a", true}, {1, "/mnt", true}, {1, "/", true}, {1, "/mnt/sh", false}} {
		if got := hasSMBMount(mounts, test.home, test.path); got != test.want {
			t.Errorf("hasSMBMount(%q) = %t, want %t", test.path, got, test.want)
		}
	}
}
