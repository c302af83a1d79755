//go:build integration

package scheduler

import (
	"errors"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/scheduler/outbox"
)

// TestHeavyOutboxGivesUp: what could not be told for days is nobody's news any more.
func TestHeavyOutboxGivesUp(t *testing.T) {
	clock := &jumpingClock{}
	m := &mouth{to: []string{"a"}}
	m.set("a", errors.New("connection refused"))
	bubble(t, func(t *testing.T, r *rig) {
		r.post("urgent")
		for range (outbox.GiveUpAfter + time.Hour) / outbox.MaxBackoff {
			clock.skip(outbox.MaxBackoff, time.Minute) // The outbox makes a round at least once a minute.
		}
		r.eventually("given up", func() bool { return r.waiting() == 0 })
	}, with(m), func(c *LeaderConfig) { c.Clock = clock })
}
