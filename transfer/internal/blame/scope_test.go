package blame

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var errDisk = errors.New("disk error")

func wantHeld(t *testing.T, tracker *Tracker, name string, want bool) {
	t.Helper()
	if held, _ := tracker.Holds(&Key{Name: name}); held != want {
		t.Errorf("Holds(%q) = %t, want %t", name, held, want)
	}
}

// narrowScope plays the first three steps of the example in "Failing prefixes" in transfer/DESIGN.md.
func narrowScope(t *testing.T) (tracker *Tracker, members []*Key) {
	tracker = new(Tracker)
	for _, name := range []string{"a", "b", "c", "d"} {
		wantHeld(t, tracker, "video/x", false)
		k := &Key{Name: "logs/2024/" + name}
		tracker.Failed(k, SourceRead, time.Now(), errDisk)
		members = append(members, k)
	}
	held := []*Key{{Name: "video/x"}, {Name: "logs/2025/a"}, {Name: "logs/2024/e"}}
	if free, trials := tracker.Release(held); len(free)+len(trials) > 0 {
		t.Errorf("Release in a new scope = %v, %v; want no keys", free, trials)
	}
	time.Sleep(breakerWait)
	for ; len(held) > 1; held = held[1:] {
		if free, trials := tracker.Release(held); len(free) > 0 || !slices.Equal(trials, []int{0}) {
			t.Fatalf("Release = %v, %v; want only the trial %q", free, trials, held[0].Name)
		}
		tracker.Passed(held[0], SourceRead, time.Now())
		tracker.Forget(held[0])
	}
	wantHeld(t, tracker, "logs/2025/b", false)
	wantHeld(t, tracker, "logs/2024/e", true)
	return tracker, members
}

func TestSuccessResetsAScope(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker, _ := narrowScope(t)
		tracker.Passed(&Key{Name: "logs/2024/e"}, SourceRead, time.Now())
		wantHeld(t, tracker, "logs/2024/f", false)
	})
}

func TestScopeFailsFastAfterItsGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tracker, members := narrowScope(t)
		time.Sleep(Grace)
		for _, k := range append(members, &Key{Name: "logs/2024/e"}) {
			if got := tracker.Failed(k, SourceRead, time.Now(), errDisk); got != GiveUp {
				t.Errorf("Failed(%q) = %v, want GiveUp", k.Name, got)
			}
			tracker.GaveUp(k)
		}
		wantHeld(t, tracker, "logs/2024/f", false)
		time.Sleep(scopeTTL)
		tracker.Expire()
		if tracker.Active() {
			t.Error("Active() = true after scopeTTL, want false")
		}
	})
}
