package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
)

// switchAfterFeed returns a bench on which monday has copied feed/ to to/in/, and m has then switched to/.
// The given commands precede the switch.
func switchAfterFeed(t *testing.T, level int, before ...Command) *bench {
	b := newBench(t)
	b.must(RaiseLevel{Level: level}, submit("monday"), submit("m"))
	b.copyPass("monday", endsAt("feed/", "to/in/"), Counts{Copied: 1})
	b.must(before...)
	if err := b.m.Restore(bytes.NewReader(b.encoded())); err != nil {
		t.Fatal(err)
	}
	b.copyPass("m", endsAt("old/", "to/"), Counts{})
	b.must(StepCutover{Job: "m", Nonce: testNonce, Step: StepFinal, At: b.now()})
	return b
}

// wantBound runs a new job, and checks whether a switch binds it.
func (b *bench) wantBound(id, from, to string, want bool) {
	b.tb.Helper()
	b.must(submit(id))
	if got := b.copyPass(id, endsAt(from, to), Counts{Copied: 1}).Guard.ProtectedSince() != 0; got != want {
		b.tb.Errorf("a switch binds job %s from %s to %s: %t, want %t", id, from, to, got, want)
	}
}

func TestSwitchRecognizesAnEarlierSource(t *testing.T) {
	for _, before := range [][]Command{nil, {RemoveJob{Job: "monday", Nonce: testNonce}}} {
		b := switchAfterFeed(t, 6, before...)
		b.wantBound("same", "feed/", "to/in/", true)
		b.wantBound("part", "feed/a/", "to/in/a/", true)
		b.wantBound("object", "feed/a", "to/in/a", true)
		b.wantBound("beside", "feed/", "to/other/", true)
		b.wantBound("unswitched", "feed/", "elsewhere/", false)
		b.wantBound("application", "feeds/", "to/in/", false)
	}
}

func TestSwitchIgnoresRoutesThatDidNotPrecedeIt(t *testing.T) {
	b := switchAfterFeed(t, 6)
	b.wantBound("late", "site/", "to/site/", false)
	b.wantBound("outside", "logs/", "logs-copy/", false)
	b.must(submit("n"))
	b.copyPass("n", endsAt("older/", "two/"), Counts{})
	b.must(StepCutover{Job: "n", Nonce: testNonce, Step: StepFinal, At: b.now()})
	b.wantBound("later", "site/", "to/site/", false)
	b.wantBound("inside", "logs/", "two/", false)
}

func TestRouteSharesSource(t *testing.T) {
	route := func(from string) Route { return newRoute("j", new(onS3(from)), new(onS3("to/in/"))) }
	list := func(view string) Location { return Location{Server: "list", View: view} }
	listed := newRoute("j", new(list("a")), new(onS3("to/")))
	for name, c := range map[string]struct {
		route Route
		ends  *Ends
		want  bool
	}{
		"a parent, to the parent": {route("data/feed/"), endsAt("data/", "to/"), true},
		"a parent, to a backup":   {route("data/feed/"), endsAt("data/", "to/backup/"), false},
		"the same object":         {route("data/a"), endsAt("data/a", "to/in/a"), true},
		"a longer name":           {route("data/a"), endsAt("data/ab", "to/"), false},
		"a shorter name":          {route("data/ab"), endsAt("data/a", "to/"), false},
		"the same list":           {listed, &Ends{Source: list("a")}, true},
		"another list":            {listed, &Ends{Source: list("b")}, false},
	} {
		if got := c.route.sharesSource(c.ends); got != c.want {
			t.Errorf("%s: sharesSource() = %t, want %t", name, got, c.want)
		}
	}
}

func TestReleaseCoversARoute(t *testing.T) {
	b := switchAfterFeed(t, 6)
	b.wantBound("part", "feed/a/", "to/in/a/", true)
	b.must(RemoveJob{Job: "part", Nonce: testNonce}, ReleaseDestination{At: onS3("to/"), Job: "part"})
	b.wantBound("part2", "feed/a/", "to/in/a/", false)
	b.wantBound("whole", "feed/", "to/in/", true)
	b.must(ReleaseDestination{At: onS3("to/"), Job: "monday"})
	b.wantGuard("whole", "key", "", "")
	b.wantBound("other-part", "feed/b/", "to/in/b/", false)
	b.wantBound("beside", "feed/", "to/other/", true)
	b.wantBound("retired", "old/", "to/in/", true)
}

func TestReleaseOfAJobThatWasRemovedBeforeTheSwitch(t *testing.T) {
	b := switchAfterFeed(t, 6, RemoveJob{Job: "monday", Nonce: testNonce})
	b.must(ReleaseDestination{At: onS3("to/"), Job: "monday"})
	b.wantBound("tuesday", "feed/", "to/in/", false)
}

func TestLevel6AddsRoutesToEarlierSwitches(t *testing.T) {
	for _, released := range []bool{false, true} {
		b := switchAfterFeed(t, 5)
		b.wantBound("tuesday", "feed/", "to/in/", false)
		if released {
			b.must(ReleaseDestination{At: onS3("to/"), Job: "monday"})
		}
		if err := checkCommandLevel(5, LoadDestinations{[]LoadedEntry{{Writer: &b.m.state.destinations[0].Writers[0]}}}); err != nil {
			t.Errorf("level 5 has stored a later field: %v", err)
		}
		b.must(RaiseLevel{Level: 6})
		b.wantBound("wednesday", "feed/", "to/in/", !released)
	}
}

func TestSourceBetweenTwoWavesIsBoundOnlyByTheSecond(t *testing.T) {
	w := Writer{Job: "m", Source: onS3("old/"), Protected: 1, SwitchScope: SwitchScope{Only: pathsOf("first/")}}
	w.noteWave(3)
	w.extendProtection(nil, nil)
	earlier := &Job{ID: "i", Arrived: 2, Ends: endsAt("feed/", "to/")}
	w.noteRoutes([]Route{earlier.route()}, &earlier.Ends.Destination)
	var g Guard
	g.addSwitch(&Job{ID: "j", Arrived: 4, Ends: earlier.Ends}, &Destination{At: onS3("to/")}, &w, 6)
	if g.Protected.JobOf("first/a") != "" || g.Protected.JobOf("second/a") != "m" {
		t.Errorf("the guard is %+v, want it to bind the job only outside first/", g)
	}
}

func TestRoutesFollowARemote(t *testing.T) {
	c := newCarrier(Writer{Job: "m", Source: onServer("old", "b/"), Protected: 5})
	feed := &Job{ID: "monday", Arrived: 1, Ends: &Ends{Source: onServer("file", "/feed/"), Destination: onServer("A", "b/")}}
	c.NoteRoutes([]Route{feed.route()})
	c.Follow(Address{"new", "A"}, Address{"new", "B"})
	at := onServer("B", "b/")
	part := &Job{ID: "tuesday", Arrived: 9, Ends: &Ends{Source: onServer("file", "/feed/a/"), Destination: at}}
	if w := destinations(c.Records).writersAt(&at)[0]; !w.precededBy(part) {
		t.Errorf("the new address has the switch %+v, want it to bind the feed", w)
	}
}

func TestLatestRoutesFitInAnEntry(t *testing.T) {
	var list []Route
	for i := range int64(1000) {
		r := newRoute("j", new(onS3(fmt.Sprint("dump/", i, "/"))), new(onS3("to/")))
		r.Ran = i
		list = latestRoutes(withRoutes(list, r))
	}
	if n := len(list); n < 50 || n > 200 || list[n-1].Ran != 999 {
		t.Errorf("latestRoutes() kept %d routes up to %+v, want about 100 up to the latest", n, list[n-1])
	}
}

func TestBoundJobOwnsTheCopiesOfItsPredecessors(t *testing.T) {
	b := switchAfterFeed(t, 6)
	b.wantBound("beside", "feed/", "to/in/below/", true) // It puts the same objects under other keys.
	ownRecords := func(id string) (n int) {
		for _, f := range b.m.state.FilledFor(b.job(id)) { // The job has no earlier pass.
			if f.Own {
				n++
			}
		}
		return n
	}
	b.must(RemoveJob{Job: "monday", Nonce: testNonce})
	b.wantBound("tuesday", "feed/", "to/in/", true)
	if got := ownRecords("tuesday"); got != 1 {
		t.Errorf("tuesday owns the records of %d other jobs, want only monday's", got)
	}
	for i := range 2 * maxPredecessors {
		id := fmt.Sprint("night", i)
		b.wantBound(id, "feed/", "to/in/", true)
		b.must(RemoveJob{Job: id, Nonce: testNonce})
	}
	if got := ownRecords("tuesday"); got != maxPredecessors {
		t.Errorf("tuesday owns the records of %d other jobs, want %d", got, maxPredecessors)
	}
	b.must(ReleaseDestination{At: onS3("to/")})
	if got := b.m.state.destinations.writersAt(new(onS3("to/in/"))); len(got) != 1 {
		t.Errorf("after the release, the record has %d entries, want only tuesday's", len(got))
	}
}

func TestRouteKeepsItsFirstArrival(t *testing.T) {
	first, later := Route{Job: "monday", Arrived: 1, Ran: 1}, Route{Job: "tuesday", Arrived: 5, Ran: 5}
	for _, got := range [][]Route{withRoutes(nil, first, later), withRoutes(nil, later, first)} {
		if len(got) != 1 || got[0].Job != "tuesday" || got[0].Arrived != 1 {
			t.Errorf("withRoutes() = %+v, want tuesday's route with monday's arrival", got)
		}
	}
}

func TestRoutesFollowAMovedDirectory(t *testing.T) {
	given := func(s *scene) {
		s.record.At, s.entry.Protected = onServer("file", "/old/"), 300
		s.entry.Routes = []Route{{Source: s.own.Source, Destination: s.record.At, Arrived: 1}}
		s.job.Ends, s.job.Arrived = &Ends{Destination: s.record.At}, 400
	}
	call := func(s *scene) bool {
		s.locate(s.job, &Ends{Source: onS3("from/"), Destination: onServer("file", "/new/")})
		return s.stored().Guard.ProtectedSince() != 0
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"an earlier source", nil, true},
		{"released", func(s *scene) { s.entry.ExemptRoutes = s.entry.Routes }, false},
	})
}

func TestRetiredSourceOwnsNoCopiesOfOtherJobs(t *testing.T) {
	b := switchAfterFeed(t, 6)
	b.wantBound("forgotten", "old/", "to/", true)
	filled := b.m.state.FilledFor(b.job("forgotten"))
	if len(filled) < 2 || slices.ContainsFunc(filled, func(f Filling) bool { return f.Own }) {
		t.Errorf("FilledFor() = %+v, want the migration's records as another job's", filled)
	}
}
