package localcmd

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// pipeSize is the largest pipe buffer that Linux gives an ordinary user by default, in bytes.
const pipeSize = 1 << 20

// growPipe enlarges the buffer of r if it is a pipe, which saves most switches between the two processes.
func growPipe(r io.Reader) {
	if f, ok := r.(*os.File); ok {
		_, _ = unix.FcntlInt(f.Fd(), unix.F_SETPIPE_SZ, pipeSize) // A small buffer works too.
	}
}
