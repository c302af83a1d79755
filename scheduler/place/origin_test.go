package place

import (
	"reflect"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store/mount"
)

func originOf(t *testing.T, node string, source *mount.Identity) *fsm.Origin {
	t.Helper()
	origin, err := NewOrigin(node, source, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	return origin
}

func TestSees(t *testing.T) {
	onA, damaged := originOf(t, "a", dir()), &fsm.Origin{Source: []byte("{")}
	for name, c := range map[string]struct {
		node, job *fsm.Origin
		want      bool
	}{
		"the same directory": {originOf(t, "b", dir()), onA, true},
		"replaced":           {originOf(t, "b", dir(replaced)), onA, true},
		"missing":            {originOf(t, "b", nil), onA, false},
		"unmounted":          {originOf(t, "a", dir(unmounted)), onA, false},
		"a clone":            {originOf(t, "b", dir(cloned)), onA, false},
		"a damaged report":   {damaged, &fsm.Origin{}, false},
		"a damaged record":   {onA, damaged, false},
	} {
		if got := Sees(c.node, c.job); got != c.want {
			t.Errorf("%s: Sees() = %v, want %v", name, got, c.want)
		}
	}
}

func TestOtherOwner(t *testing.T) {
	placed, moved := placedJob(t, "a", dir()), placedJob(t, "a", dir())
	moved.Origin = originOf(t, "b", dir(remote))
	chosen := originOf(t, "a", dir(noParent))
	chosen.Chosen = "a"
	for name, c := range map[string]struct {
		job   *fsm.Job
		found *mount.Identity
		want  string
	}{
		"the same directory":          {placed, dir(), ""},
		"another machine":             {placed, dir(remote), "a"},
		"empty on another machine":    {placed, dir(remote, empty), "a"},
		"no directory":                {placed, nil, ""},
		"missing":                     {placed, dir(remote, missing), ""},
		"a mount point":               {placed, dir(unmounted, empty), ""},
		"a mount point with files":    {placed, dir(unmounted), "a"},
		"the owner has a mount point": {placedJob(t, "a", dir(unmounted, empty)), dir(), ""},
		"the owner itself":            {placedJob(t, "b", dir()), dir(remote), ""},
		"places override the origin":  {moved, dir(remote), "a"},
		"nothing is recorded":         {&fsm.Job{}, dir(), ""},
		"before the first pass":       {&fsm.Job{Origin: originOf(t, "a", dir())}, dir(remote), "a"},
		"the origin lacks the parent": {&fsm.Job{Origin: originOf(t, "a", dir(noParent))}, dir(remote), ""},
		"chosen without the parent":   {&fsm.Job{Origin: chosen}, dir(remote), "a"},
		"placed without the parent":   {placedJob(t, "a", dir(noParent)), dir(remote), "a"},
	} {
		if got := OtherOwner(c.job, "b", c.found, nil, nil); got != c.want {
			t.Errorf("%s: OtherOwner() = %q, want %q", name, got, c.want)
		}
	}
}

func TestChosenOrigin(t *testing.T) {
	onB := placedJob(t, "b", dir()).Places
	for name, c := range map[string]struct {
		job  *fsm.Job
		want *fsm.Origin
	}{
		"no origin":           {&fsm.Job{Places: onB}, nil},
		"not chosen yet":      {&fsm.Job{Origin: &fsm.Origin{Node: "a"}}, nil},
		"chosen":              {&fsm.Job{Origin: &fsm.Origin{Chosen: "c"}, Places: onB}, &fsm.Origin{Chosen: "c"}},
		"excluded by an edit": {&fsm.Job{Origin: &fsm.Origin{}, Places: onB}, &fsm.Origin{Chosen: "b", Source: onB.Source}},
	} {
		if got := ChosenOrigin(c.job); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: ChosenOrigin() = %+v, want %+v", name, got, c.want)
		}
	}
}
