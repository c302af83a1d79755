package binary

import (
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/buildinfo"
)

// A release that forgot to move the two constants would keep rolling from an older one.
func TestRollingUpgradesStartFromThePreviousRelease(t *testing.T) {
	previous := PreviousRelease()
	if previous.Format != fsm.MinLevel+1 {
		t.Errorf("fsm.MinLevel = %d, want %d, the level of %s", fsm.MinLevel, previous.Format-1, previous.Version)
	}
	for _, later := range Releases[len(OlderReleases())+1:] {
		if later.Version != buildinfo.Release {
			t.Errorf("buildinfo.Previous = %s, but %s also precedes %s", previous.Version, later.Version, buildinfo.Release)
		}
	}
}
