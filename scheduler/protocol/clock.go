package protocol

import "time"

// Clock provides wall-clock and monotonic time. Leases are measured with Monotonic, which keeps
// running while the machine is suspended, so that a node that wakes up sees that its leases have
// expired.
type Clock interface {
	// Now returns the wall-clock time, for timestamps and reports.
	Now() time.Time
	// Monotonic returns the time since an arbitrary origin. It never decreases, and includes time
	// spent suspended.
	Monotonic() time.Duration
}

// SystemClock is a Clock that uses the operating system's clocks.
type SystemClock struct{}

// Now returns the current wall-clock time.
func (SystemClock) Now() time.Time { return time.Now() }

// Monotonic reads CLOCK_BOOTTIME on Linux, and the closest equivalent on other systems.
func (SystemClock) Monotonic() time.Duration { return bootTime() }

// WorkerTTL is how long a worker considers its leases valid, measured from when it sent its last
// successful call. It always runs out before LeaseTTL, which is longer and is measured from when
// the leader received the call.
const WorkerTTL = 10 * time.Second

// LeaseTTL is how long a node may go without calling the leader before its tasks are reassigned.
// The worker stops them earlier, after WorkerTTL.
const LeaseTTL = 15 * time.Second

// TimeScale is a factor for WorkerTTL, LeaseTTL and MaxWait, which lets tests wait less. Zero means
// 1. All nodes of a cluster must use the same factor, or a worker could outlast its lease.
type TimeScale float64

// Of returns the scaled duration.
func (s TimeScale) Of(d time.Duration) time.Duration {
	if s == 0 {
		return d
	}
	return time.Duration(float64(d) * float64(s))
}
