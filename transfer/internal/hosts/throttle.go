package hosts

import (
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
)

const (
	// The time between requests doubles with each rejection, and shrinks by a twentieth with each other
	// response. About 7% of the requests are then rejected, so a key seldom runs out of attempts.
	minInterval, maxInterval = 10 * time.Millisecond, 2 * time.Second
	recoveryDivisor          = 20
	// Below lowestInterval, requests are no longer spaced.
	lowestInterval = time.Millisecond
	// maxRejections is the number of a key's rejections that can be put down to the rate.
	maxRejections = 3
)

// throttle spaces the requests to a host that rejects some as too many. A breaker.Throttle suits
// stores, which serve hundreds of requests per second, whereas a web server may allow one.
type throttle struct {
	interval time.Duration // the time between requests; 0 if the host is not throttling
	raised   time.Time     // when interval last grew
	since    time.Time     // the first rejection since another response; zero if there was none
}

// rejections is the history of one key at its hosts.
type rejections struct {
	count  int
	raises int // the number of times that they have doubled an interval
}

// record notes the response to a key's request that was sent at the given time. It returns how long the
// host must get no request.
func (t *throttle) record(key *rejections, sent, now time.Time, status int, retryAfter time.Duration) (pause time.Duration) {
	if status != http.StatusTooManyRequests && status != http.StatusServiceUnavailable {
		t.relax()
		return 0
	}
	servesOthers := t.since.IsZero()
	if servesOthers {
		t.since = now
	}
	if retryAfter > breaker.ThrottleTimeout { // The key fails at once, and the others get their own chance.
		retryAfter = 0
	}
	patience := blame.Grace
	if retryAfter > 0 {
		patience = breaker.ThrottleTimeout
	}
	left := patience - now.Sub(t.since)
	key.count++
	switch {
	case left <= 0: // The host is down rather than busy. Its keys fail, which spacing would only delay.
		t.interval = 0
		return 0
	case key.count > 1 && servesOthers, key.count > maxRejections: // The URL is at fault, and must not slow down the others.
		t.interval, key.raises = t.interval>>key.raises, 0
	case !sent.Before(t.raised): // An earlier request says nothing about the present interval.
		t.interval, t.raised = min(max(2*t.interval, minInterval), maxInterval), now
		key.raises++
	}
	return min(max(retryAfter, t.interval), left)
}

func (t *throttle) relax() {
	t.since = time.Time{}
	t.interval -= t.interval / recoveryDivisor
	if t.interval < lowestInterval {
		t.interval = 0
	}
}
