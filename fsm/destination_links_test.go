package fsm

import (
	"bytes"
	"slices"
	"testing"
)

// linkedBench returns a cluster in which a remote has been pointed from the server A to B.
func linkedBench(t *testing.T) *bench {
	t.Helper()
	b := newBench(t)
	b.must(RaiseLevel{Level: 5})
	b.m.state.carry(func(c *Carrier) { c.Follow(Address{"nas", "A"}, Address{"nas", "B"}) })
	if err := b.m.Restore(bytes.NewReader(b.encoded())); err != nil {
		t.Fatal(err)
	}
	return b
}

func endsOn(source, server string) *Ends {
	return &Ends{Source: onServer("old", source), Destination: onServer(server, "b/")}
}

func TestLaterSwitchProtectsBothAddresses(t *testing.T) {
	for _, servers := range [][2]string{{"A", "B"}, {"B", "A"}} {
		b, here, there := linkedBench(t), servers[0], servers[1]
		b.must(submit("m"), submit("forgotten"), submit("feed"), submit("same-feed"), submit("application"))
		b.copyPass("feed", endsOn("feed/", there), Counts{})
		b.copyPass("m", endsOn("b/", here), Counts{})
		b.must(StepCutover{Job: "m", Nonce: testNonce, Step: StepFinal, At: b.now()})
		wantBound := func(id string, ends *Ends, want bool) {
			t.Helper()
			if got := b.copyPass(id, ends, Counts{}).Guard.ProtectedSince() != 0; got != want {
				t.Errorf("the switch at %s binds %s: %t, want %t", here, id, got, want)
			}
		}
		wantBound("forgotten", endsOn("b/", there), true)
		wantBound("feed", endsOn("feed/", there), true)
		wantBound("same-feed", endsOn("feed/", here), true)
		wantBound("application", endsOn("site/", there), false)
		b.must(ReleaseDestination{At: onServer(there, "b/")})
		wantBound("forgotten", endsOn("b/", there), false)
		wantBound("same-feed", endsOn("feed/", here), true)
	}
}

func TestMoveStopsDeletionsAtBothAddresses(t *testing.T) {
	b, move := linkedBench(t), submit("move")
	move.Limits.Move = true
	b.must(move, submitDeleting("sync"))
	b.copyPass("sync", endsOn("data/", "B"), Counts{})
	b.must(StartPass{Job: "move", Nonce: testNonce, Pass: 1, At: b.now(), Ends: endsOn("inbox/", "A")})
	if g := b.job("sync").Guard; g == nil || g.Moving.JobOf("key") != "move" {
		t.Errorf("while the move runs, the guard is %+v, want it to stop deletions", g)
	}
	b.must(PauseJob{Job: "move", Nonce: testNonce})
	if g := b.job("sync").Guard; g != nil {
		t.Errorf("after the pause, the guard is %+v, want none", g)
	}
}

func TestReleaseAtOneAddressLastsUntilTheMoveRunsAgain(t *testing.T) {
	for _, released := range []string{"A", "B"} {
		c := newCarrier(Writer{Job: "move", Moves: true, MovedRecords: MovedRecords{Moved: []Segment{*segment('m', 1)}}})
		holds := func(server string) bool {
			writers := destinations(c.Records).writersAt(new(onServer(server, "b/")))
			return slices.ContainsFunc(writers, func(w Writer) bool { return w.NamesMoved() })
		}
		c.Follow(Address{"nas", "A"}, Address{"nas", "B"})
		c.Records, _ = ReleaseDestination{At: onServer(released, "b/"), Moves: true}.Apply(c.Records)
		c.Follow(Address{"second", "A"}, Address{"second", "B"}, Address{"second", "A"})
		if holds(released) || holds("A") == holds("B") {
			t.Errorf("after a release at %s, protected: A %t, B %t; want only the other", released, holds("A"), holds("B"))
		}
		c.store(new(onServer("A", "b/")), []Writer{{Job: "move", Moves: true, MovedRecords: MovedRecords{Moved: []Segment{*segment('n', 2)}}}})
		c.Mirror()
		if !holds("B") {
			t.Error("B is unprotected after the move has run again, want it protected")
		}
	}
}

func TestRemoteThatVisitsTheDestinationOfItsMigration(t *testing.T) {
	c, at := newCarrier(Writer{Job: "m", Source: onServer("old", "b/"), Protected: 5}), onServer("A", "b/")
	c.Follow(Address{"old", "older"}, Address{"old", "old"}, Address{"old", "A"}, Address{"old", "renumbered"})
	c.Follow(Address{"new", "A"}, Address{"new", "B"})
	w := destinations(c.Records).writersAt(&at)[0]
	for server, want := range map[string]bool{"older": true, "renumbered": true, "A": false, "B": false} {
		if got := w.retires(new(onServer(server, "b/")), &at); got != want {
			t.Errorf("retires(%s) = %t, want %t", server, got, want)
		}
	}
	for server, want := range map[string][]string{"old": {"older"}, "older": {"old"}, "A": {"renumbered", "B"}} {
		if got := c.peers(server); !slices.Equal(got, want) {
			t.Errorf("peers(%s) = %q, want %q", server, got, want)
		}
	}
}
