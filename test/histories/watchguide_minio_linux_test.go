//go:build integration

package histories_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestGuideWatchesMinIO(t *testing.T) {
	e := watchServer(t, servers.StartMinIO(t), "in sync")
	e.awaitText("in sync; changes") // The new bucket has opened a gap.
	e.interrupt(0)
}
