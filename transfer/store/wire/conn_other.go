//go:build !linux

package wire

import "net"

// limitUnsent has an effect only on Linux.
func limitUnsent(net.Conn) {}
