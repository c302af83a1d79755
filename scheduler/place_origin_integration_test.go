//go:build integration

package scheduler

import (
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/place"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func TestPathsBelongToTheSubmitter(t *testing.T) {
	empty := func(id *mount.Identity) { id.Empty = true }
	absent := func(n int) func(*mount.Identity) {
		return func(id *mount.Identity) { id.Inode, id.Empty, id.Missing = 0, true, n }
	}
	ownMount := func(id *mount.Identity) { id.MountPoint, id.MountInode = "/data", 9 }
	linked := func(id *mount.Identity) { id.Inode, id.Path = 8, "other" }
	a, b, c := func() *mount.Identity { return onDisk("a") }, func() *mount.Identity { return onDisk("b") }, func() *mount.Identity { return onDisk("c") }
	for name, test := range map[string]struct {
		sees          [3]place.Paths // of n0, n1 and the submitter n2; a node without paths lacks the source
		ready, reason string
	}{
		"clones":                     {[3]place.Paths{{a()}, {b()}, {c()}}, "n2", ""},
		"against a majority":         {[3]place.Paths{{a()}, {a()}, {c()}}, "n2", ""},
		"against a share":            {[3]place.Paths{{mounted(5)}, {mounted(5)}, {c()}}, "n2", ""},
		"shared with one":            {[3]place.Paths{{mounted(5)}, {b()}, {mounted(5)}}, "n0 n2", ""},
		"link within the mount":      {[3]place.Paths{{altered(c(), linked)}, {c()}, {c()}}, "n1 n2", ""},
		"list":                       {[3]place.Paths{{2: a()}, {2: b()}, {2: c()}}, "n2", ""},
		"new destination":            {[3]place.Paths{{1: a()}, {1: altered(b(), absent(1))}, {1: altered(c(), absent(1))}}, "n2", ""},
		"destination only elsewhere": {[3]place.Paths{{1: altered(a(), absent(2))}, {1: b()}, {1: altered(c(), absent(2))}}, "n1", ""},
		"deep new destination":       {[3]place.Paths{{a(), a()}, {b(), b()}, {c(), altered(c(), absent(2))}}, "n2", ""},
		"bare mount point":           {[3]place.Paths{{mounted(5)}, {altered(b(), empty)}, {altered(c(), empty)}}, "n0", ""},
		"empty against own disks":    {[3]place.Paths{{altered(a(), ownMount)}, {altered(b(), ownMount)}, {altered(c(), empty)}}, "n2", ""},
		"lacking, one has it":        {[3]place.Paths{{}, {b()}, {}}, "n1", ""},
		"lacking, two agree":         {[3]place.Paths{{mounted(5)}, {mounted(5)}, {}}, "n0 n1", ""},
		"lacking, two disagree":      {[3]place.Paths{{a()}, {b()}, {}}, "", "different directories on n0, n1"},
		"lacking, mount against own": {[3]place.Paths{{mounted(5)}, {b()}, {}}, "", "placement.nodes"},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, fsm.MinLevel, func(f *fleet) {
				for i, sees := range test.sees {
					f.add(&host{id: fmt.Sprint("n", i), paths: sees, lacks: sees == place.Paths{}})
				}
				f.submitWith(f.originOn(f.hosts[2]), fsm.Placement{})
				f.expect(test.ready, test.reason)
			})
		})
	}
}
