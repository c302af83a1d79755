package groupsync

import (
	"os"
	"runtime"
	"syscall"
	_ "unsafe" // for go:linkname
)

// A goroutine in a system call keeps its processor until the runtime notices that the call is
// blocked, which can take 20 ms. Most flushes end sooner, so a core would be idle during each one.
// The functions below hand the processor over at once. The runtime keeps both available to other
// packages; see https://go.dev/issue/67401.

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()

// callBlocking makes a system call that takes only a descriptor, and that is expected to block.
func callBlocking(name string, trap uintptr, f File) error {
	defer runtime.KeepAlive(f)
	for {
		errno := rawBlocking(trap, f.Fd())
		if errno == 0 {
			return nil
		}
		if errno != syscall.EINTR {
			return os.NewSyscallError(name, errno)
		}
	}
}

// rawBlocking has no processor during the call, so it must not allocate or grow its stack.
//
//go:nosplit
//go:norace
//go:noinline
func rawBlocking(trap, fd uintptr) syscall.Errno {
	entersyscallblock()
	_, _, errno := syscall.RawSyscall6(trap, fd, 0, 0, 0, 0, 0)
	exitsyscall()
	return errno
}
