package mount

import "testing"

func TestIsNetwork(t *testing.T) {
	for _, c := range []struct {
		kind, source string
		want         bool
	}{
		{"nfs4", "nas:/data", true},
		{"nfs", "[fd00::5]:/", true},
		{"cifs", "//10.0.0.5/share", true},
		{"ceph", "10.0.0.1:6789,10.0.0.2:6789:/", true},
		{"lustre", "10.0.0.1@tcp:/fs", true},
		{"nfs4", "127.0.0.1:/", false},
		{"nfs", "localhost:/export", false},
		{"nfs", "[::1]:/export", false},
		{"cifs", "//localhost/share", false},
		{"fuse.sshfs", "host:/", false},
		{"9p", "share", false},
		{"", "", false},
	} {
		if got := IsNetwork(c.kind, c.source); got != c.want {
			t.Errorf("IsNetwork(%q, %q) = %v, want %v", c.kind, c.source, got, c.want)
		}
	}
}
