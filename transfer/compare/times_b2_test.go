package compare

import (
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestTimeRecordedByB2Clients(t *testing.T) {
	for _, c := range []struct {
		mtime, millis, key string
		want               int64 // Unix milliseconds
	}{
		{"", "1262304000123", b2TimeKey, 1262304000123},
		{"", "5000", b2TimeKey, 5000},
		{"7", "5000", store.MTimeKey, 7000},
		{"", "soon", "", 0},
		{"", "9000000000000000000", "", 0},
	} {
		at, key := RecordedTimeAndKey(&store.Metadata{User: map[string]string{store.MTimeKey: c.mtime, b2TimeKey: c.millis}})
		if key != c.key || key != "" && at.UnixMilli() != c.want {
			t.Errorf("RecordedTimeAndKey(%q, %q) = %v, %q, want %d ms, %q", c.mtime, c.millis, at, key, c.want, c.key)
		}
	}
}
