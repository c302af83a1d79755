package fsm

import (
	"bytes"
	"testing"
)

func TestBinding(t *testing.T) {
	for r, want := range map[relation]binding{
		{}:                                      unbound,
		{readsRetired: true}:                    boundFully,
		{readsRetired: true, exempt: true}:      boundFully,
		{readsRetired: true, readsFormer: true}: boundFully,
		{migration: true}:                       boundFully,
		{migration: true, exempt: true}:         boundFully,
		{migration: true, readsFormer: true}:    unbound,
		{wroteBefore: true}:                     boundForOthers,
		{wroteBefore: true, exempt: true}:       unbound,
	} {
		if got := r.binding(); got != want {
			t.Errorf("%+v.binding() = %d, want %d", r, got, want)
		}
	}
}

func onServer(server, path string) Location { return Location{Server: server, Path: []byte(path)} }

func TestRetires(t *testing.T) {
	at := onServer("new", "b/to/")
	for name, c := range map[string]struct {
		retired, source Location
		want            bool
	}{
		"the old source":           {onServer("old", "b/"), onServer("old", "b/"), true},
		"a part of it":             {onServer("old", "b/"), onServer("old", "b/x/"), true},
		"its later address":        {onServer("old", "b/"), onServer("alias", "b/"), true},
		"another bucket":           {onServer("old", "b/"), onServer("old", "c/"), false},
		"an alias of the new":      {onServer("old", "b/"), onServer("new", "b/"), false},
		"the address taken over":   {at, at, false},
		"the destination within":   {onServer("new", "b/"), onServer("new", "b/to/x/"), false},
		"the source that holds it": {onServer("new", "b/"), onServer("new", "b/x/"), true},
	} {
		w := Writer{Source: c.retired, Aliases: []string{"alias", "new"}}
		if got := w.retires(&c.source, &at); got != c.want {
			t.Errorf("%s: retires() = %t, want %t", name, got, c.want)
		}
	}
}

func TestSwitchBindsOnlyJobsThatCanUndoIt(t *testing.T) {
	for _, level := range []int{4, 5} { // of the switch
		b := newBench(t)
		b.must(RaiseLevel{Level: level}, submit("m"), submit("earlier"), submit("forgotten"), submit("application"))
		b.copyPass("earlier", endsAt("feed/", "to/feed/"), Counts{})
		b.copyPass("m", endsAt("old/", "to/"), Counts{})
		b.must(StepCutover{Job: "m", Nonce: testNonce, Step: StepFinal, At: b.now()}, RaiseLevel{Level: 5})
		b.copyPass("forgotten", endsAt("old/x/", "to/x/"), Counts{})
		b.copyPass("application", endsAt("site/", "to/site/"), Counts{})
		b.wantGuard("earlier", "key", "m", "")
		b.wantGuard("application", "key", "", "")
		for _, job := range []string{"earlier", "forgotten"} {
			b.must(ReleaseDestination{At: endsAt("", "to/").Destination, Job: job})
		}
		b.wantGuard("earlier", "key", "", "")
		b.wantGuard("forgotten", "key", "m", "")
	}
}

func TestJobBetweenTwoWavesIsBoundOnlyByTheSecond(t *testing.T) {
	w := Writer{Job: "m", Source: onServer("s3", "old/"), Protected: 1, SwitchScope: SwitchScope{Only: Paths{[]byte("first/")}}}
	w.noteWave(3)
	w.extendProtection(nil, nil)
	job := &Job{ID: "j", Arrived: 2, Ends: endsAt("feed/", "to/")}
	var g Guard
	g.addSwitch(job, &Destination{At: job.Ends.Destination}, &w, 5)
	if !g.Earlier || g.Protected.JobOf("first/a") != "" || g.Protected.JobOf("second/a") != "m" {
		t.Errorf("the guard is %+v, want it to bind the job only outside first/", g)
	}
}

func TestWaitsForMove(t *testing.T) {
	for _, c := range []struct {
		activity              Activity
		watches, waited, want bool
	}{
		{MoveBusy, false, false, true}, {MoveIdle, false, false, false}, {MoveIdle, true, false, true},
		{MoveIdle, false, true, true}, {MoveStopped, true, true, false}, {"", true, true, false},
	} {
		if got := waitsForMove(c.activity, c.watches, c.waited); got != c.want {
			t.Errorf("waitsForMove() = %t for %+v", got, c)
		}
	}
}

func TestMoveStopsDeletionsOnlyWhileItWorks(t *testing.T) {
	b, move := newBench(t), submit("move")
	move.Limits.Move = true
	b.must(RaiseLevel{Level: 5}, move, submitDeleting("sync"))
	b.copyPass("sync", endsAt("data/", "to/"), Counts{})
	b.must(StartPass{Job: "move", Nonce: testNonce, Pass: 1, At: b.now(), Ends: endsAt("inbox/", "to/in/")})
	if err := b.m.Restore(bytes.NewReader(b.encoded())); err != nil {
		t.Fatal(err)
	}
	if g := b.job("sync").Guard; g.Moving.JobOf("in/a") != "move" || g.Moving.JobOf("a") != "" {
		t.Errorf("while the move runs, the guard is %+v, want it to cover only in/", g)
	}
	b.must(PauseJob{Job: "move", Nonce: testNonce})
	want := &Guard{Moved: true, MovedRevision: b.m.state.index, MovedAsOf: b.m.state.index}
	if g := b.job("sync").Guard; !g.Equal(want) {
		t.Errorf("after the pause, the guard is %+v, want %+v", g, want)
	}
}

func TestMoveKeepsTheRecordsOfAllChanges(t *testing.T) {
	s := newState()
	s.level = 5
	s.jobs["j"] = &Job{ID: "j", Watch: &Watch{}, Totals: &Totals{ByChanges: Work{Moved: 1}}}
	const total = 2 * MaxChangeRecords
	for i := range total {
		seg := segment(byte(i), 1)
		follower := &Job{ID: FollowerID("j"), Parent: "j", Owner: "j", Audit: []Segment{*seg}}
		if err := s.collectChanges(follower, CollectChanges{Count: 1, First: seg.Name}); err != nil {
			t.Fatal(err)
		}
	}
	if got := countLines(s.movedRecords(s.jobs["j"])); got != total {
		t.Errorf("movedRecords() has %d lines, want %d", got, total)
	}
}

// newCarrier returns a Carrier whose only record is b/ on the server A.
func newCarrier(writers ...Writer) *Carrier {
	return &Carrier{
		Records: []*Destination{{onServer("A", "b/"), writers}}, Index: 9,
		Complete: func(w Writer) Writer { return w }, Jobs: func() []*Job { return nil },
	}
}

func TestProtectionFollowsARemoteBackAndForth(t *testing.T) {
	c := newCarrier(Writer{Job: "move", Moves: true, MovedRecords: MovedRecords{Moved: []Segment{*segment('m', 1)}}},
		Writer{Job: "m", Source: onServer("old", "b/"), Protected: 5})
	feed := &Job{ID: "feed", Type: TypeCopy, Arrived: 1, Ends: &Ends{Source: onServer("file", "/feed/"), Destination: onServer("A", "b/")}}
	c.Jobs = func() []*Job { return []*Job{feed} }
	for _, server := range []string{"A", "B", "A", "B", "C"} {
		c.Follow(Address{"new", server})
	}
	c.Follow(Address{"old", "old"}, Address{"old", "renumbered"})
	for _, server := range []string{"A", "B", "C"} {
		at := onServer(server, "b/")
		writers := destinations(c.Records).writersAt(&at)
		if len(writers) != 2 || !writers[0].NamesMoved() {
			t.Fatalf("%s has the entries %+v, want the move and the switch", server, writers)
		}
		if w := writers[1]; !w.retires(new(onServer("renumbered", "b/")), &at) || !w.precededBy(feed) {
			t.Errorf("%s has the switch %+v, want it to bind the old source and the feed", server, w)
		}
	}
}

func TestMigrationInheritsMovedObjects(t *testing.T) {
	for _, to := range []Location{onServer("B", "c/"), onServer("A", "b/sub/to/"), onServer("A", "b/")} {
		c := newCarrier(Writer{
			Job: "move", Moves: true, MovedRecords: MovedRecords{Moved: []Segment{*segment('m', 1)}},
			SwitchScope: SwitchScope{ReleasedMoves: Paths{[]byte("sub/x")}},
		})
		for range 3 {
			c.Inherit(new(onServer("A", "b/sub/")), &to)
		}
		writers := destinations(c.Records).writersAt(&to)
		if w := writers[len(writers)-1]; len(c.changed) != 1 || string(w.Within) != "sub/" || !w.ReleasedMoves.Contains("x") {
			t.Errorf("Inherit() to %s made %d copies, the last %+v; want one of sub/ without x", to.Path, len(c.changed), w)
		}
	}
}

func TestPassWithConflictsVouchesForNoTimes(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 5}, submit("j"))
	for conflicts := range int64(2) {
		b.copyPass("j", endsAt("from/", "to/"), Counts{Filtered: conflicts, Conflicts: conflicts})
		if start := b.copyPass("j", endsAt("from/", "to/"), Counts{}).PrevStart; (start == 0) != (conflicts > 0) {
			t.Errorf("PrevStart = %d after %d conflicts, want 0 only after conflicts", start, conflicts)
		}
	}
}

func TestRetiresDirectory(t *testing.T) {
	at, renamed := onServer("file", "/data/new/"), onServer("file", "/data.old/")
	for name, c := range map[string]struct {
		inode string
		ends  Ends
		want  bool
	}{
		"renamed":                {"1", Ends{Source: renamed, SourceInode: "1"}, true},
		"a part of it":           {"1", Ends{Source: renamed, SourceInode: "2", RetiredInode: "1"}, true},
		"another directory":      {"1", Ends{Source: renamed, SourceInode: "2"}, false},
		"no identities":          {"", Ends{Source: renamed}, false},
		"the destination within": {"1", Ends{Source: at, RetiredInode: "1"}, false},
	} {
		w := Writer{SourceInode: c.inode}
		if got := w.retiresDirectory(&c.ends, &at); got != c.want {
			t.Errorf("%s: retiresDirectory() = %t, want %t", name, got, c.want)
		}
		if err := checkCommandLevel(4, StartPass{Ends: c.ends.At(4)}); err != nil {
			t.Errorf("%s: level 4 rejects At(4): %v", name, err)
		}
	}
}
