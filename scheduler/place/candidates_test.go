package place

import (
	"testing"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

// candidatesOf returns the nodes a, b, c and so on, with the given sources and destinations.
func candidatesOf(nodes ...Paths) (found []Candidate) {
	for i, ids := range nodes {
		node := string(rune('a' + i))
		found = append(found, Candidate{protocol.Preflight{Sender: node, Source: ids[0], Destination: ids[1]}, node})
	}
	return found
}

func TestAgree(t *testing.T) {
	for name, c := range map[string]struct {
		a, b *mount.Identity
		want bool
	}{
		"the same directory":       {dir(), dir(), true},
		"another directory":        {dir(), dir(replaced), false},
		"a clone":                  {dir(), dir(cloned), false},
		"the first has no volume":  {dir(noVolume), dir(), true},
		"the second has no volume": {dir(), dir(noVolume), true},
	} {
		if got := Agree(protocol.JobKey{Pass: 1}, candidatesOf(Paths{c.a}, Paths{c.b})); got != c.want {
			t.Errorf("%s: Agree() = %v, want %v", name, got, c.want)
		}
	}
}

func TestNarrowed(t *testing.T) {
	mountPoint := dir(unmounted, empty)
	for name, c := range map[string]struct {
		origin  Paths
		others  []Paths
		dropped bool
	}{
		"the mount point of a share": {Paths{mountPoint}, []Paths{{}, {dir(nfs)}}, true},
		"the same as a destination":  {Paths{nil, mountPoint}, []Paths{{nil, dir(nfs)}}, true},
		"a mount point with files":   {Paths{dir(unmounted)}, []Paths{{dir(nfs)}}, false},
		"an empty disk":              {Paths{dir(empty)}, []Paths{{dir(nfs)}}, false},
		"a disk that two nodes see":  {Paths{mountPoint}, []Paths{{dir()}, {}, {dir()}}, true},
		"a disk on each node":        {Paths{mountPoint}, []Paths{{dir()}, {dir(remote)}}, false},
		"a destination elsewhere":    {Paths{nil, dir(noParent)}, []Paths{{}, {nil, dir(remote)}}, true},
		"its parent exists":          {Paths{nil, dir(missing)}, []Paths{{nil, dir(remote)}}, false},
		"it exists nowhere":          {Paths{nil, dir(noParent)}, []Paths{{nil, dir(remote, missing)}}, false},
		"it has just been created":   {Paths{nil, dir(noParent)}, []Paths{{nil, dir()}}, false},
		"beside another source":      {Paths{dir(), dir(noParent)}, []Paths{{dir(remote), dir(remote)}}, false},
	} {
		origin := Record{Source: c.origin[0], Destination: c.origin[1]}
		got := origin.Narrowed(protocol.JobKey{}, candidatesOf(c.others...))
		if dropped := got.LeavesOpen(c.origin); dropped != c.dropped {
			t.Errorf("%s: Narrowed() dropped a directory = %v, want %v", name, dropped, c.dropped)
		}
	}
}

func TestWithoutPlaceholders(t *testing.T) {
	for name, c := range map[string]struct {
		anchor Record
		a, b   Paths
		want   string
	}{
		"a mount point":             {Record{}, Paths{dir(unmounted, empty)}, Paths{dir()}, "b"},
		"the origin has the source": {Record{Source: dir()}, Paths{dir(unmounted, empty)}, Paths{dir()}, "ab"},
		"a mount point with files":  {Record{}, Paths{dir(unmounted)}, Paths{dir()}, "ab"},
		"an empty disk":             {Record{}, Paths{dir(empty)}, Paths{dir()}, "ab"},
		"one destination exists":    {Record{}, Paths{nil, dir(missing)}, Paths{nil, dir(remote)}, "b"},
		"none exists":               {Record{}, Paths{nil, dir(missing)}, Paths{nil, dir(missing)}, "ab"},
		"the origin has one":        {Record{Destination: dir()}, Paths{nil, dir(missing)}, Paths{nil, dir()}, "ab"},
		"the sources differ":        {Record{}, Paths{dir(), dir(missing)}, Paths{dir(remote), dir()}, "ab"},
	} {
		got := ""
		for _, kept := range WithoutPlaceholders(c.anchor, candidatesOf(c.a, c.b), candidatesOf(c.a, c.b)) {
			got += kept.Node
		}
		if got != c.want {
			t.Errorf("%s: WithoutPlaceholders() kept %q, want %q", name, got, c.want)
		}
	}
}
