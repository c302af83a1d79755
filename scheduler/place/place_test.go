package place

import (
	"fmt"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// trait changes one property of a directory.
type trait func(*mount.Identity)

func replaced(id *mount.Identity)  { id.Inode++ }
func empty(id *mount.Identity)     { id.Empty = true }
func cloned(id *mount.Identity)    { id.Volume = "clone" }
func noVolume(id *mount.Identity)  { id.Volume = "" }
func linked(id *mount.Identity)    { id.Path = "/mnt/other" }
func noPath(id *mount.Identity)    { id.Path = "" }
func remote(id *mount.Identity)    { id.Machine = "other" }
func unmounted(id *mount.Identity) { id.Type, id.MountPoint = "rootfs", "/" }
func nfs(id *mount.Identity)       { id.Type, id.Source, id.Machine, id.Volume = "nfs", "nas:/", "", "" }
func missing(id *mount.Identity)   { id.Inode, id.Missing = 0, 1 }
func noParent(id *mount.Identity)  { id.Inode, id.Missing = 0, 2 }

// dir returns a directory with entries on a mounted local disk, changed by the given traits.
func dir(traits ...trait) *mount.Identity {
	id := &mount.Identity{Type: "ext4", Machine: "m", MountPoint: "/mnt", Inode: 7, Volume: "v", Path: "/mnt/data"}
	for _, change := range traits {
		change(id)
	}
	return id
}

// placedJob returns a job whose first pass has recorded a source on the given node.
func placedJob(t *testing.T, node string, source *mount.Identity) *fsm.Job {
	t.Helper()
	fix, err := FixCommand(&fsm.Job{}, protocol.JobKey{Pass: 1}, &protocol.Preflight{Sender: node, Source: source}, false)
	if err != nil {
		t.Fatal(err)
	}
	return &fsm.Job{Places: &fsm.Places{Pass: fix.Pass, Source: fix.Source}}
}

func TestCheck(t *testing.T) {
	for name, c := range map[string]struct {
		recorded, found    *mount.Identity
		pass               uint64
		refused, elsewhere bool
	}{
		"unchanged":                {dir(), dir(), 1, false, false},
		"replaced during the pass": {dir(), dir(replaced), 1, true, false},
		"replaced between passes":  {dir(), dir(replaced), 2, false, false},
		"unmounted":                {dir(nfs), dir(unmounted), 2, true, false},
		"another machine":          {dir(), dir(remote), 2, true, true},
		"not recorded":             {nil, dir(), 1, false, false},
		"not reported":             {dir(), nil, 1, false, false},
	} {
		err := Check(placedJob(t, "a", c.recorded), c.pass, protocol.Preflight{Source: c.found})
		if (err != nil) != c.refused || strings.Contains(fmt.Sprint(err), "on another machine") != c.elsewhere {
			t.Errorf("%s: Check() = %v, want an error: %v, about another machine: %v", name, err, c.refused, c.elsewhere)
		}
	}
	if Check(&fsm.Job{Places: &fsm.Places{Source: []byte("{")}}, 1, protocol.Preflight{}) == nil {
		t.Error("Check() = nil for damaged places, want an error")
	}
}

func TestLocalFileSystemOfAnotherMachine(t *testing.T) {
	tmpfs := func(id *mount.Identity) { id.Type = "tmpfs" }
	got := fmt.Sprint(Check(placedJob(t, "a", dir(tmpfs)), 1, protocol.Preflight{Source: dir(tmpfs, remote)}))
	if strings.Count(got, dir(tmpfs).String()) != 1 || !strings.Contains(got, "tmpfs is local to each machine") {
		t.Errorf("Check() = %q, want one description, and that tmpfs is local to each machine", got)
	}
}

func TestForeign(t *testing.T) {
	for name, c := range map[string]struct {
		owner           string
		recorded, found *mount.Identity
		aliases         *[3]string
		want            string
	}{
		"the same directory":              {"a", dir(), dir(), nil, ""},
		"a clone":                         {"a", dir(), dir(cloned), nil, "source"},
		"the owner after a reboot":        {"b", dir(), dir(cloned), nil, ""},
		"no owner is recorded":            {"", dir(), dir(cloned), nil, ""},
		"the owner's new volume":          {"a", dir(), dir(cloned), &[3]string{"clone"}, ""},
		"a clone after a reboot":          {"a", dir(), dir(cloned), &[3]string{"new"}, "source"},
		"not recorded":                    {"a", nil, dir(), nil, ""},
		"not reported":                    {"a", dir(), nil, nil, ""},
		"replaced at the same path":       {"a", dir(), dir(replaced), nil, ""},
		"mounted at another path":         {"a", dir(), dir(linked), nil, ""},
		"a link to another directory":     {"a", dir(), dir(linked, replaced), nil, "source"},
		"a link to a missing directory":   {"a", dir(), dir(linked, missing), nil, "source"},
		"a link instead of a missing one": {"a", dir(missing), dir(linked), nil, "source"},
		"no recorded path":                {"a", dir(noPath), dir(replaced), nil, ""},
		"no reported path":                {"a", dir(), dir(replaced, noPath), nil, ""},
	} {
		got := Record{Node: c.owner, Source: c.recorded}.Foreign(&protocol.Preflight{Sender: "b", Source: c.found}, c.aliases)
		if got != c.want {
			t.Errorf("%s: Foreign() = %q, want %q", name, got, c.want)
		}
	}
}

func TestMovedAndEmptied(t *testing.T) {
	for name, c := range map[string]struct {
		recorded, found *mount.Identity
		moved, emptied  bool
	}{
		"unchanged":        {dir(), dir(), false, false},
		"replaced":         {dir(), dir(replaced), true, false},
		"emptied":          {dir(), dir(empty), false, true},
		"always empty":     {dir(empty), dir(empty), false, false},
		"an emptied share": {dir(nfs), dir(nfs, empty), false, false},
		"not recorded":     {nil, dir(empty), false, false},
		"not reported":     {dir(), nil, false, false},
	} {
		p, found := Record{Source: c.recorded}, &protocol.Preflight{Source: c.found}
		if p.Moved(found) != c.moved || p.Emptied(found) != c.emptied {
			t.Errorf("%s: Moved() = %v and Emptied() = %v, want %v and %v", name, p.Moved(found), p.Emptied(found), c.moved, c.emptied)
		}
		if got := (Record{Destination: c.recorded}).Moved(&protocol.Preflight{Destination: c.found}); got != c.moved {
			t.Errorf("%s: Moved() = %v for a destination, want %v", name, got, c.moved)
		}
	}
}

func TestVouched(t *testing.T) {
	for node, want := range map[string]bool{"owner": true, "worker": true, "stranger": false} {
		if got := Vouched(&fsm.Job{Workers: []string{"worker"}}, Record{Node: "owner"}, node); got != want {
			t.Errorf("Vouched(%q) = %v, want %v", node, got, want)
		}
	}
}

func TestIsPath(t *testing.T) {
	for p, want := range map[Record]string{{Source: dir()}: "source", {List: dir()}: "source", {Destination: dir()}: "destination"} {
		for _, side := range []string{"source", "destination", ""} {
			if got := p.IsPath(side); got != (side == want) {
				t.Errorf("%+v.IsPath(%q) = %v, want %v", p, side, got, !got)
			}
		}
	}
}

// A new directory often gets the inode number of the one that it replaces.
func TestDirectoryThatLooksTheSameIsSaidToBeNew(t *testing.T) {
	born := func(at int64) trait { return func(id *mount.Identity) { id.Born = at } }
	for found, want := range map[*mount.Identity]bool{dir(born(2)): true, dir(born(1), replaced): false} {
		err := Check(placedJob(t, "a", dir(born(1))), 1, protocol.Preflight{Source: found})
		if err == nil || strings.Contains(err.Error(), "created again") != want {
			t.Errorf("Check() = %v, want an error about a directory that was created again: %t", err, want)
		}
	}
}
