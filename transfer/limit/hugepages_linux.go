package limit

import "golang.org/x/sys/unix"

// minHugeBuffer is the size in bytes from which a buffer contains an aligned huge page of 2 MiB.
const minHugeBuffer = 4 << 20

// adviseHugePages asks the kernel to back a large buffer with huge pages. A part is copied and hashed
// several times, and would otherwise miss the TLB on every page each time.
func adviseHugePages(b []byte) {
	if len(b) >= minHugeBuffer {
		_ = unix.Madvise(b, unix.MADV_HUGEPAGE) // only a hint
	}
}
