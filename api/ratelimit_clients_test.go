package api

import (
	"fmt"
	"testing"
	"time"
)

func TestFailuresAreBounded(t *testing.T) {
	const burst = 10
	f := newRateLimiters(burst, 2*time.Second)
	note := func(from string, now time.Time) (within, tell bool) { return f.Allow(networkOf(from).String(), now) }
	now := time.Unix(1e6, 0)
	for i := range maxRateLimiters + 10*burst { // each one beyond those kept costs a look at all of them
		note(fmt.Sprintf("10.%d.%d.1", i/250, i%250), now)
	}
	if len(f.byKey) != maxRateLimiters {
		t.Errorf("%d addresses are kept", len(f.byKey))
	}
	if within, _ := note("192.0.2.1", now); within {
		t.Error("an address that nothing is kept of has an allowance of its own")
	}
	now = now.Add(time.Hour)
	if within, tell := note("192.0.2.1", now); !within || !tell || len(f.byKey) != 1 {
		t.Errorf("an hour later %v, %v, and %d addresses are kept", within, tell, len(f.byKey))
	}
	for range burst {
		note("2001:db8::1", now)
	}
	if within, _ := note("2001:db8::ffff", now); within {
		t.Error("one machine has as many allowances as IPv6 addresses")
	}
	if within, _ := note("2001:db8:0:1::1", now); !within {
		t.Error("two networks share an allowance")
	}
	if networkOf("::ffff:10.0.0.1") != networkOf("10.0.0.1") {
		t.Error("an IPv4 address in the form of IPv6 is another address")
	}
}

func TestCounterBoundsTheTotal(t *testing.T) {
	c := &connCounter[string]{Max: 2, MaxPerKey: 2}
	var releases []func()
	for i, want := range []bool{true, true, false} {
		release, _ := c.Acquire(fmt.Sprint(i))
		if got := release != nil; got != want {
			t.Fatalf("Acquire(%d) admitted = %v, want %v", i, got, want)
		}
		releases = append(releases, release)
	}
	releases[0]()
	if release, _ := c.Acquire("9"); release == nil {
		t.Error("Acquire after a release was rejected, want it admitted")
	}
}
