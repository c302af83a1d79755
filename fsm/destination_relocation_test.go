package fsm

import "testing"

func onDisk(path string) Location { return onServer("file", path) }

// relocation is a scene in which a removed job has moved an object to /old/, and j writes to /new/.
type relocation struct {
	*scene
	ends Ends
}

func newRelocation() *relocation {
	r := &relocation{newScene(), Ends{Source: onS3("from/"), Destination: onDisk("/new/")}}
	r.record.At, r.job.Ends = onDisk("/old/"), nil
	r.record.Writers = []Writer{{Job: "move", Left: 1, Disowned: true, Moves: true, MovedRecords: MovedRecords{Moved: segmentsNamed("m")}}}
	return r
}

func (r *relocation) findsLink() { r.ends.Moved = []Move{{From: []byte("/old/"), To: []byte("/new/")}} }

// pass locates j as the start of a pass does, and returns its guard.
func (r *relocation) pass() Guard {
	r.locate(r.arrive(r.stored(), &r.ends, 300), &r.ends)
	if g := r.stored().Guard; g != nil {
		return *g
	}
	return Guard{}
}

func TestMovedObjectsFollowTheirDirectory(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*relocation)
		want   bool
	}{
		"an unrelated directory": {func(*relocation) {}, false},
		"a link":                 {(*relocation).findsLink, true},
		"a link, at level 5":     {func(r *relocation) { r.findsLink(); r.level = 5 }, true},
		"a single file":          {func(r *relocation) { r.findsLink(); r.record.At = onDisk("/old/a") }, true},
		"the job's path":         {func(r *relocation) { r.job.Ends = &Ends{Destination: onDisk("/old/")} }, true},
		"the same, at level 5":   {func(r *relocation) { r.job.Ends, r.level = &Ends{Destination: onDisk("/old/")}, 5 }, false},
		"the source of a migration": {func(r *relocation) {
			r.migrate()
			r.ends.Source, r.ends.SourceMoved = onDisk("/big/"), []Move{{From: []byte("/old/"), To: []byte("/big/")}}
			r.ends.Destination = onDisk("/big-copy/")
			r.pass()
			r.stored().Spec, r.ends.Source = []byte(`{}`), onS3("from/")
		}, true},
	} {
		r := newRelocation()
		c.change(r)
		if got := r.pass().Moved; got != c.want {
			t.Errorf("%s: Guard.Moved = %t, want %t", name, got, c.want)
		}
	}
}

func TestReleaseAtTheNewPathLasts(t *testing.T) {
	r := newRelocation()
	r.record.Writers[0].Protected = 200
	r.findsLink()
	if g := r.pass(); !g.Moved || g.Since == 0 {
		t.Fatalf("the guard is %+v, want the moved object and the switch", g)
	}
	for _, moves := range []bool{true, false} {
		if err := r.releaseDestination(ReleaseDestination{At: onDisk("/new/"), Moves: moves}); err != nil {
			t.Fatal(err)
		}
	}
	if g := r.pass(); g.Moved || g.Since != 0 {
		t.Errorf("after the releases, the guard is %+v, want none", g)
	}
	r.record.Writers[0].Moved = segmentsNamed("n")
	if g := r.pass(); !g.Moved {
		t.Errorf("with other moved objects, the guard is %+v, want them protected", g)
	}
}

func TestEntryKeepsThePathThatItsJobNamed(t *testing.T) {
	r := newRelocation()
	for _, named := range []string{"/link/", ""} {
		r.ends.Named = nil
		if named != "" {
			r.ends.Named = []byte(named)
		}
		r.pass()
		if got := r.destinations.writersAt(&r.ends.Destination)[0].Named; string(got) != "/link/" {
			t.Errorf("after a pass that named %q, Writer.Named = %q, want /link/", named, got)
		}
	}
	ends := Ends{Named: []byte("/link/"), SourceMoved: []Move{{}}, SourceInode: "1"}
	if at := ends.At(5); checkCommandLevel(5, StartPass{Ends: at}) != nil || at.SourceInode == "" {
		t.Errorf("At(5) = %+v, want exactly the fields of level 5", at)
	}
}

func TestResumedPassSeesMovedObjectsAtTheNewPath(t *testing.T) {
	r := newRelocation()
	r.job.Ends = &Ends{Destination: onDisk("/old/")}
	if got := destinations(r.DestinationsFor("j", &r.ends)).writersAt(&r.ends.Destination); len(got) != 1 || !got[0].NamesMoved() {
		t.Errorf("DestinationsFor() has the entries %+v at the new path, want the move", got)
	}
}
