package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
)

func TestFormatTime(t *testing.T) {
	for _, tc := range []struct {
		t    time.Time
		want string
	}{
		{time.Unix(0, 0), "0"},
		{time.Unix(1714564800, 0), "1714564800"},
		{time.Unix(1714564800, 1), "1714564800.000000001"},
		{time.Unix(1714564800, 120000000), "1714564800.12"},
		{time.Unix(-1, 0), "-1"},
		{time.Unix(-2, 500000000), "-1.5"},
		{time.Unix(-1, 500000000), "-0.5"},
	} {
		if got := properties.FormatTime(tc.t); got != tc.want {
			t.Errorf("%v: %s, want %s", tc.t, got, tc.want)
		}
	}
	for _, tm := range []time.Time{time.Unix(0, 0), time.Unix(1, 999999999), time.Unix(-5, 0), time.Unix(-7, 300), time.Unix(-1, 5), time.Unix(1714564800, 10)} {
		if back, ok := compare.ParseTime(properties.FormatTime(tm)); !ok || !back.Equal(tm) {
			t.Errorf("%v: %s reads as %v", tm, properties.FormatTime(tm), back)
		}
	}
}
