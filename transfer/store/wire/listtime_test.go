package wire

import (
	"testing"
	"time"
)

func TestWrittenAgreesWithTimeParse(t *testing.T) {
	for _, valid := range []string{"2024-02-29T23:59:59.999Z", "1900-10-31T20:00:00.001Z", "0000-01-01T00:00:00.000Z"} {
		if _, ok := parseUsualTime(valid); !ok {
			t.Errorf("parseUsualTime(%q) failed, want success", valid)
		}
		for i := range len(valid) {
			for c := range 256 {
				text := []byte(valid)
				text[i] = byte(c)
				e := Entry{Modified: string(text)}
				want, _ := time.Parse(time.RFC3339Nano, e.Modified) // zero after an error
				if got := e.Written(); !got.Equal(want) {
					t.Errorf("Written() of %q = %v, want %v", text, got, want)
				}
			}
		}
	}
}
