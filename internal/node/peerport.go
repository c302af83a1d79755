package node

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"strconv"
	"time"
)

// peerPortHeader names a node's peer port in its responses to /healthz, so that the address of its
// API works with --join.
const peerPortHeader = "Brigade-Peer-Port"

const findPeerTimeout = 2 * time.Second

// withPeerPort adds peerPortHeader to the responses of the API.
func withPeerPort(api http.Handler, peer net.Addr) http.Handler {
	_, port, _ := net.SplitHostPort(peer.String()) // A TCP address always has a port.
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/healthz" {
			w.Header().Set(peerPortHeader, port)
		}
		api.ServeHTTP(w, r)
	})
}

// findPeerPort returns the peer address of the node whose API listens at address, or "" if there is
// no such API. The response is not authenticated. It only selects another port of the same host,
// where the node must prove that it belongs to the cluster.
func findPeerPort(ctx context.Context, address string) string {
	ctx, cancel := context.WithTimeout(ctx, findPeerTimeout)
	defer cancel()
	transport := &http.Transport{
		DisableKeepAlives: true, MaxResponseHeaderBytes: 16 << 10,
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true},
	}
	host, _, _ := net.SplitHostPort(address) // The request fails if the address is invalid.
	for _, scheme := range []string{"http://", "https://"} {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+address+"/healthz", http.NoBody)
		if err != nil {
			return ""
		}
		resp, err := transport.RoundTrip(r)
		if err != nil { // Even a port with TLS responds to plain HTTP.
			return ""
		}
		resp.Body.Close()
		if port, err := strconv.ParseUint(resp.Header.Get(peerPortHeader), 10, 16); err == nil {
			return net.JoinHostPort(host, strconv.FormatUint(port, 10))
		}
	}
	return ""
}
