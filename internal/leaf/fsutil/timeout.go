package fsutil

import (
	"sync"
	"time"
)

// stuck holds the keys of the calls of WithTimeout that have timed out and have not returned yet.
var stuck sync.Map

// WithTimeout returns the result of f, or false if f does not return in time, as on a hung mount. A file
// system call cannot be interrupted, so f keeps running. Until it returns, calls with the same key fail
// at once, which bounds the number of blocked threads.
func WithTimeout[T any](key string, timeout time.Duration, f func() T) (result T, ok bool) {
	if _, blocked := stuck.Load(key); blocked {
		return result, false
	}
	done := make(chan T, 1)
	go func() { done <- f() }()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case result = <-done:
		return result, true
	case <-timer.C:
	}
	stuck.Store(key, true)
	go func() {
		<-done
		stuck.Delete(key)
	}()
	return result, false
}
