package account

import "time"

// ClockError is how far the program's measurement of a store's clock may be off on a busy machine. A
// test waits that long between two writes whose order the program must derive from their times.
const ClockError = 2 * time.Second

// PointInTime returns a time that separates all earlier writes from all later ones, even on a server
// that lists times in whole seconds. It blocks until the next second has begun.
func PointInTime() time.Time {
	const lag = 50 * time.Millisecond // file systems stamp files with a coarse clock
	next := time.Now().Add(lag).Truncate(time.Second).Add(time.Second)
	time.Sleep(time.Until(next) + lag)
	return next.Add(-time.Millisecond).UTC()
}
