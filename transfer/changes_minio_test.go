//go:build integration

package transfer

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestChangesOnMinIO(t *testing.T) { testChangesOn(t, servers.StartMinIO(t)) }
