package place

import (
	"testing"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestPassContinuesAfterARemountWithNewInodeNumbers(t *testing.T) {
	was := mount.Identity{Type: "fuse.sshfs", Source: "host:/", Inode: 4, Path: "a", InventsInodes: true}
	for name, c := range map[string]struct {
		change    func(now *mount.Identity)
		continues bool
	}{
		"mounted again":     {func(*mount.Identity) {}, true},
		"now empty":         {func(now *mount.Identity) { now.Empty = true }, false},
		"another directory": {func(now *mount.Identity) { now.Path = "b" }, false},
	} {
		now := was
		now.Inode = 9
		c.change(&now)
		recorded, found := Record{Pass: 1, Destination: &was}, &protocol.Preflight{Destination: &now}
		if side, how := recorded.Differs(protocol.JobKey{Pass: 1}, found); (side == "") != c.continues {
			t.Errorf("%s: Differs() = %q, %q; want the pass to continue: %t", name, side, how, c.continues)
		}
		if !recorded.Moved(found) {
			t.Errorf("%s: Moved() = false, but nothing proves that the directory is the same", name)
		}
	}
}
