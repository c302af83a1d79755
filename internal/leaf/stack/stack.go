// Package stack sizes the stacks of short-lived goroutines.
//
// Growing a stack is cheap while it has few frames. The runtime would otherwise do so several times in the
// middle of the goroutine's work, which costs about 3% of the CPU time of copying or comparing small files.
package stack

// GrowForCopy makes the stack of a new goroutine large enough for copying an object, which is 32 KiB.
func GrowForCopy() { reserve[[20 << 10]byte](0) }

// GrowForCall makes the stack of a new goroutine large enough for a call to a file system. At 16 KiB, it is
// the largest that the runtime takes from a cache.
func GrowForCall() { reserve[[10 << 10]byte](0) }

// reserve has a Frame on its stack. The index must be 0; it keeps the compiler from removing that frame.
//
//go:noinline
func reserve[Frame [10 << 10]byte | [20 << 10]byte](index int) byte { //nolint:unparam // the result keeps the frame in use
	if index == 0 {
		return 0
	}
	var frame Frame
	return frame[index]
}
