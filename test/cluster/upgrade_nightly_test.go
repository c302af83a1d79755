//go:build integration && nightly

package cluster_test

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

// TestRollingUpgradeFromOlderReleases repeats TestRollingUpgrade and TestRollingUpgradeWhileWatching
// for the releases that those leave out.
func TestRollingUpgradeFromOlderReleases(t *testing.T) {
	parallel(t)
	for i, release := range binary.Releases {
		if slices.Contains(recentReleases(), release) {
			continue
		}
		t.Run(release.Version, func(t *testing.T) { testRollingUpgrade(t, release) })
		if i > 0 { // The first release has neither watching jobs nor schedules.
			t.Run(release.Version+" while watching", func(t *testing.T) { testUpgradeWhileWatching(t, release) })
		}
	}
}
