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

// Unlike versitygw, MinIO stores no checksum but the ETag unless the client asks for one.
func TestMinIOVersionWithUnevenParts(t *testing.T) {
	w := newWorld(t, servers.StartMinIO(t), servers.StartMinIO(t))
	w.create(account.Enabled, account.Enabled)
	w.src.put("even", multipart('a'))
	w.src.put("uneven", account.Object{Data: make([]byte, 2*account.PartSize+2), PartGrowth: 1, ContentType: "text/plain"})
	w.src.write("uneven", "a")
	w.wantText(w.run(0, "copy"), "1 copied despite an ETag mismatch")
	w.runReadOnly(0, "check", "--verify", "reread")
	w.wantText(w.runReadOnly(0, "copy"), "1 copied despite an ETag mismatch")
}

func TestGuideMigratesMinIO(t *testing.T) {
	followGuide(t, servers.StartMinIO(t), servers.StartMinIO(t))
}
