package move

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func oppositeMarker(age time.Duration) step {
	return func(s *scene) { s.from.add(&store.Object{Key: markerOf(s.Options.To), ModTime: s.now.Add(-age)}) }
}

func TestOppositeMoveIsNoticed(t *testing.T) {
	const opposite = "opposite direction"
	checkPrepared(t, ordinary, []moveCase{
		{"none", ordinary, moved, "putTemp=1 removeTemp=1"},
		{"running", all(oppositeMarker(19*time.Minute), fact("shared")), opposite, ""},
		{"expired", oppositeMarker(20 * time.Minute), moved, ""},
		{"the source's clock is behind", all(oppositeMarker(time.Hour), func(s *scene) { s.SourceOffset = -time.Hour }), opposite, ""},
		{"from a disk, which has no marker", all(toDisk, oppositeMarker(0)), moved, ""},
		{"equal paths", samePaths, moved, "probe=0"},
		{"running, with equal paths", all(samePaths, oppositeMarker(0)), opposite, ""},
		{"the move's own marker", all(samePaths, oppositeMarker(0), fact("shared")), errSameObject.text, ""},
		{"unknown", failing("src.stat", errTransient), aborted, ""},
		{"no marker for a handoff", handoff, moved, "putTemp=0"},
		{"no marker for one object", single, moved, "putTemp=0"},
		{"no marker for files", fromDisk, moved, "putTemp=0"},
		{"no marker that would stay", fact("no probes"), moved, "putTemp=0 removeTemp=0"},
		{"the marker is denied", failing("putTemp", errDenied), moved, "removeTemp=0"},
		{"the marker may have arrived", failing("putTemp", errTransient), moved, "removeTemp=1"},
		{"canceled", failing("putTemp", context.Canceled), aborted, ""},
	})
}

func TestMarkerIsRefreshed(t *testing.T) {
	s := newScene()
	task := s.newTask(t)
	for range 12 {
		if err := task.guardAgainstOpposite(t.Context(), testKey); err != nil {
			t.Fatal(err)
		}
		s.now = s.now.Add(30 * time.Second)
	}
	s.wantCalls(t, "putTemp=2 src.stat=6")
}

type unconditionalParts struct{ *bucket }

func (unconditionalParts) CompletesUnconditionally() {}

func TestConditionsAreTested(t *testing.T) {
	responds := func(class store.Class, status int) step {
		return failing("putTemp#2", &store.Error{Class: class, Status: status})
	}
	rejects := responds(store.Precondition, 412)
	for name, c := range map[string]struct {
		change step
		want   bool
	}{
		"ignored":                 {ordinary, false},
		"rejected by the server":  {rejects, true},
		"rejected by the client":  {responds(store.Precondition, 0), false},
		"another error":           {responds(store.Permanent, 400), false},
		"a known server":          {fact("amazon"), true},
		"not supported":           {all(rejects, func(s *scene) { s.to.able.Conditional = false }), false},
		"not supported for parts": {all(rejects, func(s *scene) { s.destination = unconditionalParts{s.to} }), false},
		"the marker has failed":   {all(rejects, failing("putTemp#1", errPermanent)), false},
		"no marker is possible":   {all(rejects, fact("no probes"), func(s *scene) { s.calls["putTemp"] = 1 }), false},
		"the marker exists":       {all(rejects, func(s *scene) { _, _ = s.holdMarker(t.Context(), s, testKey) }), true},
	} {
		s := newScene(func(s *scene) { s.to.able.Conditional = true }, c.change)
		if got, err := s.testConditions(t.Context(), s, testKey); got != c.want || err != nil {
			t.Errorf("%s: testConditions() = %t, %v; want %t", name, got, err, c.want)
		}
	}
}
