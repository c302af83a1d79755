package backup

import (
	"bytes"
	"context"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestRestoredNodeGetsOnlyTheSameDirectories(t *testing.T) {
	source := mount.Identity{Type: "ext4", Machine: "old", Volume: "old", MountInode: 2, MountBorn: 10, Inode: 50, Born: 20}
	unmade := mount.Identity{Type: "ext4", Machine: "old", Volume: "old", MountInode: 2, MountBorn: 10, Empty: true, Path: "p"}
	recorded, err := place.NewOrigin("former", &source, &unmade, nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		change func(*job.Directories)
		want   bool
	}{
		"disk moved here":         {func(*job.Directories) {}, true},
		"machine rebooted":        {func(d *job.Directories) { d.Source.Machine, d.Destination.Machine = "old", "old" }, true},
		"source missing":          {func(d *job.Directories) { d.Source = nil }, false},
		"another source":          {func(d *job.Directories) { d.Source.Born++ }, false},
		"no birth time":           {func(d *job.Directories) { d.Source.Born = 0 }, false},
		"destination is empty":    {func(d *job.Directories) { d.Destination.Empty = true }, false},
		"no birth time of mount":  {func(d *job.Directories) { d.Destination.MountBorn = 0 }, true},
		"destination is a copy":   {func(d *job.Directories) { d.Destination.MountBorn, d.Destination.Born = 0, 50 }, false},
		"destination on new disk": {func(d *job.Directories) { d.Destination.MountBorn++ }, false},
	} {
		src, dst := source, unmade
		src.Machine, src.Volume, dst.Machine, dst.Volume = "new", "new", "new", "new"
		dst.Inode, dst.Born, dst.Empty = 60, 30, false
		found := job.Directories{Source: &src, Destination: &dst}
		test.change(&found)
		j := &fsm.Job{
			Spec: []byte(`{"version":1,"source":{"url":"file:///a"},"destination":{"url":"file:///b"}}`), Counts: fsm.Counts{Copied: 1},
			Submitted: 25, Origin: recorded, Places: &fsm.Places{Pass: 1, Source: recorded.Source, Destination: recorded.Destination},
		}
		r := relocator{"restored", 40, func(context.Context, job.LocalPaths) job.Directories { return found }}
		places, origin := r.relocate(t.Context(), j)
		if got := origin.Node == "restored"; got != test.want || got == bytes.Equal(places.Source, recorded.Source) || places.Pass != 1 {
			t.Errorf("%s: relocate() = %s on node %s, want it handed to the restored node: %v", name, places.Source, origin.Node, test.want)
		}
	}
}

func TestRestoredNodeDoesNotTakeALookalike(t *testing.T) {
	usb := mount.Identity{Type: "fuseblk", Source: "/dev/sdb1", Volume: "boot/1", MountInode: 5, Inode: 64}
	rebooted, nfs := usb, mount.Identity{Type: "nfs4", Source: "nas:/", Inode: 64}
	rebooted.Volume = "another boot/1"
	missing := nfs
	missing.Inode = 0
	for _, c := range []struct {
		recorded, found mount.Identity
		want            bool
	}{{usb, usb, true}, {usb, rebooted, false}, {nfs, nfs, true}, {nfs, missing, false}} {
		if got := (relocator{}).sameDirectory(&fsm.Job{}, &c.recorded, &c.found); got != c.want {
			t.Errorf("sameDirectory(%+v, %+v) = %v, want %v", c.recorded, c.found, got, c.want)
		}
	}
}
