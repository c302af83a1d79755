package machine

import (
	"sync"

	"golang.org/x/sys/unix"
)

// growDescriptorTable makes room for the descriptors of a copy with the default concurrency, in the
// background. The kernel would otherwise double the table several times at the start of the copy, and
// each time block all new files and connections for about 10 ms.
var growDescriptorTable = sync.OnceFunc(func() {
	go func() {
		// The call fails if the limit on open files is lower, which does no harm.
		if fd, err := unix.FcntlInt(uintptr(unix.Stderr), unix.F_DUPFD_CLOEXEC, 2*DefaultConcurrency); err == nil {
			_ = unix.Close(fd)
		}
	}()
})
