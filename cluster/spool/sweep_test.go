package spool

import (
	"testing"
	"time"
)

func TestSharedSweep(t *testing.T) {
	for name, c := range map[string]struct {
		used, held bool
		age        time.Duration // beyond the minimum
		want       int
	}{
		"old and unused":               {age: time.Hour, want: 1},
		"in use":                       {age: time.Hour, used: true},
		"its command may be in flight": {age: -time.Hour},
		"held for a backup":            {age: time.Hour, held: true},
	} {
		s := NewShared(openSpool(t), Config{})
		segment, release := put(t, s.local, []byte("keys")), s.Hold()
		if !c.held {
			release()
		}
		removed, err := s.Sweep(t.Context(), time.Now().Add(c.age), func([32]byte) bool { return c.used })
		if kept := s.local.has(segment); err != nil || removed != c.want || kept != (c.want == 0) {
			t.Errorf("%s: Sweep() = %d, %v, and kept the segment: %v; want %d removed", name, removed, err, kept, c.want)
		}
		if r, err := s.serveHeld(t.Context(), struct{}{}); err != nil || r.Held != c.held {
			t.Errorf("%s: serveHeld() = %v, %v; want %v", name, r.Held, err, c.held)
		}
	}
}
