package place

import (
	"testing"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func fuse(id *mount.Identity) { id.Type, id.Source, id.Machine = "fuse.x", "data", "" }
func usb(id *mount.Identity) {
	id.Type, id.Source, id.Machine, id.Device = "fuseblk", "/dev/sdb1", "", true
}

func TestEqualLabelsProveNothing(t *testing.T) {
	for _, recorded := range []*mount.Identity{dir(fuse), dir(fuse, noVolume)} {
		job := placedJob(t, "own", recorded)
		for _, found := range []*mount.Identity{dir(fuse, cloned), dir(fuse, noVolume)} {
			if got := OtherOwner(job, "other", found, nil, nil); got != "own" {
				t.Errorf("OtherOwner(volume %q, recorded as %q) = %q, want own", found.Volume, recorded.Volume, got)
			}
			if got := OtherOwner(job, "own", found, nil, nil); got != "" {
				t.Errorf("OtherOwner() on the recorded node = %q, want none", got)
			}
		}
	}
}

func TestAnotherMachinesDiskDoesNotReplaceAnEmptyDirectory(t *testing.T) {
	own := Record{Node: "own", Source: dir(unmounted, empty)}
	for _, c := range []struct {
		other *mount.Identity
		kept  bool
	}{{dir(usb), true}, {dir(fuse), false}} {
		found := []Candidate{{Node: "other", Preflight: protocol.Preflight{Sender: "other", Source: c.other}}}
		if kept := own.Narrowed(protocol.JobKey{Pass: 1}, found).Source != nil; kept != c.kept {
			t.Errorf("Narrowed() keeps the empty directory beside %s: %v, want %v", c.other, kept, c.kept)
		}
	}
}
