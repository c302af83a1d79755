//go:build !linux

package wire

import (
	"net"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// limitUnsent has an effect only on Linux.
func limitUnsent(net.Conn) {}

// sendFile sends nothing on this system, so the caller writes all bytes.
func sendFile(net.Conn, store.FileOffset, int) (sent int) { return 0 }
