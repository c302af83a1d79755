package notices

import (
	"net"
	"net/netip"
	"net/url"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
)

// link returns the URL of a page of the web UI, or "" if other machines cannot reach any node's. It
// prefers this node, which is known to be up. The reader has to sign in, because a link has no token.
func (s *Sender) link(path string) string {
	if s.Peers == nil {
		return ""
	}
	chosen := ""
	for _, m := range s.Peers() {
		address := publicAddress(m)
		switch {
		case address == "", !m.Alive, m.Temporary:
		case m.Self, chosen == "":
			chosen = address
		}
	}
	if chosen == "" {
		return ""
	}
	// A node uses TLS unless it listens on a loopback address.
	return (&url.URL{Scheme: "https", Host: chosen}).String() + path
}

// publicAddress returns the host and port at which other machines reach a member's web UI, or "".
func publicAddress(m cluster.Member) string {
	host, port, err := net.SplitHostPort(m.API)
	if err != nil {
		return ""
	}
	if net.ParseIP(host).IsUnspecified() {
		host, _, _ = net.SplitHostPort(m.Peer) // It is "" if the member has yet to advertise an address.
	}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsGlobalUnicast() {
		return ""
	}
	if host == "" || client.IsLoopback(host) {
		return ""
	}
	return net.JoinHostPort(host, port)
}
