//go:build !linux

package localcmd

import "io"

// growPipe does nothing, because only Linux lets the reader of a pipe enlarge its buffer.
func growPipe(io.Reader) {}
