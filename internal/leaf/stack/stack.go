// Package stack sizes the stacks of short-lived goroutines.
//
// Growing a stack is cheap while it has few frames. The runtime would otherwise do so several times in the
// middle of the goroutine's work, which costs about 3% of the CPU time of copying or comparing small files.
package stack

// Grow makes the stack of a new goroutine large enough for the work on one object or directory.
func Grow() { reserve(0) }

// reserve has a large frame. The index must be 0; it keeps the compiler from removing that frame.
//
//go:noinline
func reserve(index int) byte { //nolint:unparam // the result keeps the frame in use
	if index == 0 {
		return 0
	}
	var frame [20 << 10]byte
	return frame[index]
}
