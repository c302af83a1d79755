//go:build !linux && !darwin

package http1

import "net"

// canPeek is false, so all requests go to net/http, which watches its idle connections.
const canPeek = false

func newPeeker(net.Conn) func() bool { return nil }
