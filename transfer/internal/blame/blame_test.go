package blame

import (
	"errors"
	"testing"
	"time"
)

func TestOldestHasTheLatestErrorOfItsKey(t *testing.T) {
	tracker, first := new(Tracker), &Key{Name: "a"}
	tracker.Failed(first, SourceRead, time.Now(), errors.New("earlier"))
	tracker.Failed(first, SourceRead, time.Now(), errDisk)
	tracker.Failed(&Key{Name: "b"}, SourceRead, time.Now(), errors.New("of another key"))
	if name, atSource, err := tracker.Oldest(); name != "a" || !atSource || !errors.Is(err, errDisk) {
		t.Errorf("Oldest() = %q, %t, %v; want a, true, %v", name, atSource, err, errDisk)
	}
}
