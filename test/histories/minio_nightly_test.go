//go:build integration && nightly

package histories_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMinIOToVersityGW(t *testing.T) {
	runCases(t, servers.StartMinIO(t), servers.StartVersityGW(t), false)
}

func TestVersityGWToMinIO(t *testing.T) {
	runCases(t, servers.StartVersityGW(t), servers.StartMinIO(t), false)
}
