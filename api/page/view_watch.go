package page

import (
	"math"
	"strings"
)

// Lag returns the lag of a watching job in seconds, rounded up.
func (r jobRow) Lag() int64 { return int64(math.Ceil(r.Watch.LagSeconds)) }

// FeedAdvice returns the lines of a subscription's error, or of its advice on what to configure.
func (r jobRow) FeedAdvice() []string {
	return strings.FieldsFunc(r.Watch.Detail, func(c rune) bool { return c == '\n' })
}
