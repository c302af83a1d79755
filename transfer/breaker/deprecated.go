package breaker

import "time"

// Timing of writes during an outage.
//
// Deprecated: Breakers no longer track writes. Each job detects that its own writes are rejected.
const (
	WriteInterval = time.Second
	WriteTimeout  = 2 * time.Minute
)

// Deprecated: Breakers no longer track writes, so there is never a write outage.
func (b *Breaker) TakeWriteTurn() (outage bool, wait time.Duration, changed <-chan struct{}) {
	return false, 0, nil
}
