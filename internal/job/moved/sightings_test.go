package moved

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
)

func TestFate(t *testing.T) {
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	seen := func(s record.Sighting, moved int64) *record.Record {
		return &record.Record{Sighting: s, MovedAt: at(moved), StoredAt: at(30), At: at(31)}
	}
	moved, interrupted := fate{moved: at(10), stored: at(9), settled: true}, fate{moved: at(10)}
	clockAhead := fate{moved: at(10), stored: at(40), settled: true}
	gone, held := seen(record.SightingGone, 10), seen(record.SightingHeld, 10)
	for name, c := range map[string]struct {
		fate       fate
		stored     int64 // of the present object
		left, held bool
	}{
		"no evidence":            {moved, 40, false, false},
		"moved away":             {moved.afterDeparture(at(20)), 40, true, false},
		"an earlier one left":    {moved.afterDeparture(at(5)), 40, false, false},
		"the same object":        {clockAhead.afterDeparture(at(20)), 40, false, false},
		"created again":          {moved.afterSighting(gone), 30, true, false},
		"the disk is back":       {moved.afterSighting(gone), 15, false, false},
		"moved again since":      {moved.afterSighting(seen(record.SightingGone, 5)), 40, false, false},
		"the move may go on":     {interrupted.afterSighting(gone).afterDeparture(at(20)), 40, false, false},
		"read back":              {moved.afterSighting(held), 40, false, true},
		"read back, and dropped": {moved.afterSighting(held).afterSighting(seen(record.SightingDropped, 10)), 40, false, false},
	} {
		if left := c.fate.hasLeft(at(c.stored)); left != c.left || c.fate.held != c.held {
			t.Errorf("%s: hasLeft() = %t and held = %t, want %t and %t", name, left, c.fate.held, c.left, c.held)
		}
	}
}
