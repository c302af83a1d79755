//go:build integration && nightly

package cluster_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

// TestRollingUpgradeFromOlderReleases repeats TestRollingUpgrade and TestRollingUpgradeWhileWatching
// for the releases before the latest.
func TestRollingUpgradeFromOlderReleases(t *testing.T) {
	parallel(t)
	for i, release := range binary.Releases[:len(binary.Releases)-1] {
		t.Run(release.Version, func(t *testing.T) { testRollingUpgrade(t, release) })
		if i > 0 { // The first release has neither watching jobs nor schedules.
			t.Run(release.Version+" while watching", func(t *testing.T) { testUpgradeWhileWatching(t, release) })
		}
	}
}
