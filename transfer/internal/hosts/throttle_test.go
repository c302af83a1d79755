package hosts

import (
	"net/http"
	"testing"
	"time"
)

func TestBrokenURLDoesNotSlowItsHost(t *testing.T) {
	const ms = time.Millisecond
	type response struct {
		key      string
		status   int
		interval time.Duration // the interval that must follow
	}
	const ok, rejected = http.StatusOK, http.StatusServiceUnavailable
	for name, responses := range map[string][]response{
		"rejected again after another key was served": {
			{"broken", rejected, 200 * ms},
			{"other", ok, 190 * ms},
			{"broken", rejected, 95 * ms},
			{"broken", rejected, 190 * ms},
			{"broken", rejected, 95 * ms},
			{"broken", rejected, 95 * ms},
		},
		"rejected more often than the rate explains": {
			{"broken", rejected, 200 * ms},
			{"broken", rejected, 400 * ms},
			{"broken", rejected, 800 * ms},
			{"broken", rejected, 100 * ms},
		},
		"the rejections of other keys still count": {
			{"broken", rejected, 200 * ms},
			{"second", rejected, 400 * ms},
			{"other", ok, 380 * ms},
			{"broken", rejected, 190 * ms},
		},
	} {
		t.Run(name, func(t *testing.T) {
			host, now := throttle{interval: 100 * ms}, time.Now()
			keys := map[string]*rejections{"broken": {}, "second": {}, "other": {}}
			for i, r := range responses {
				now = now.Add(time.Second)
				host.record(keys[r.key], now, now, r.status, 0)
				if host.interval != r.interval {
					t.Fatalf("after response %d the interval is %v, want %v", i+1, host.interval, r.interval)
				}
			}
		})
	}
}
