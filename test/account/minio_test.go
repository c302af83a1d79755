//go:build integration

package account

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestDiffFindsChangesOnMinIO(t *testing.T) {
	testDiffFindsChanges(t, servers.StartMinIO, false)
}
