package md5lanes

import "time"

// census estimates how many streams are open at once. A hash has no Close method, so the census
// counts the streams that wrote both before and after the start of a period. Streams that follow one
// another therefore count as one, however short they are. The zero value is ready to use.
type census struct {
	began             time.Time // the start of the current period, which lasts maxWait
	current, previous int       // the counts for the current period and the one before it
}

// add records a write, and returns the estimate. last is when the stream's previous write was
// finished, or zero if there was none. unfinished is the number of other writes in progress.
func (c *census) add(now, last time.Time, unfinished int) int {
	if now.Sub(c.began) >= maxWait {
		*c = census{began: now, current: unfinished, previous: c.current}
	}
	if !last.IsZero() && last.Before(c.began) {
		c.current++
	}
	return max(c.current, c.previous)
}
