package versions

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// versitygw dates a marker from the moment at which it is superseded. That follows the arrival of the
// new version's content, and may fall in the next second.
func TestTimeOfASupersededMarkerProvesNoOrder(t *testing.T) {
	marker := store.Version{ID: "01HZX3K3JA3A40Q24D3J59X1W5", Marker: true}
	version := store.Version{ID: "01HZX3K3JX3A40Q24D3J59X1W5", Latest: true}
	version.ModTime = Written(&version).Truncate(time.Second)
	marker.ModTime = version.ModTime.Add(time.Second + time.Millisecond)
	if entries := []store.Version{marker, version}; !mayBeGrouped(entries) {
		t.Errorf("mayBeGrouped(%+v) = false, want true", entries)
	}
}
