//go:build integration

package released

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/busy"
)

// TestOlderReleasesData is TestReleasedData for the releases before the latest.
func TestOlderReleasesData(t *testing.T) {
	busy.Parallel(t)
	forEachArchive(t, binary.Releases[:len(binary.Releases)-1], "*", (*opened).check)
}
