//go:build minio

package histories_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMinIOToMinIO(t *testing.T) {
	runCases(t, servers.StartMinIO(t), servers.StartMinIO(t), true)
}

func TestMinIOToVersityGW(t *testing.T) {
	runCases(t, servers.StartMinIO(t), servers.StartVersityGW(t), false)
}

func TestVersityGWToMinIO(t *testing.T) {
	runCases(t, servers.StartVersityGW(t), servers.StartMinIO(t), false)
}

// MinIO adds no marker on top of another unless it is given an ID, and it rejects those of versitygw.
func TestMinIOStoresRepeatedMarkers(t *testing.T) {
	w := newWorld(t, servers.StartVersityGW(t), servers.StartMinIO(t))
	w.create(account.Enabled, account.Enabled)
	w.src.write("key", "a--b--")
	w.run(0, "copy")
	w.wantEqual()
	w.runReadOnly(0, "copy")
	w.run(0, "check")
}

func TestGuideMigratesMinIO(t *testing.T) {
	followGuide(t, servers.StartMinIO(t), servers.StartMinIO(t))
}
