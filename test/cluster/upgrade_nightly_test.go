//go:build integration && nightly

package cluster_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
)

// TestUpgradeFromEveryOlderRelease repeats TestUpgradeFromAnOlderRelease for the releases before its own.
func TestUpgradeFromEveryOlderRelease(t *testing.T) {
	parallel(t)
	older := binary.OlderReleases()
	for _, release := range older[:len(older)-1] {
		t.Run(release.Version, func(t *testing.T) { testUpgradeFromOlder(t, release) })
	}
}
