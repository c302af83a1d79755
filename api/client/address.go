package client

import (
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/api/internal/auth"
)

// parseAddress parses a node address, which is host:port or an http or https URL. Without a scheme,
// it uses HTTP for loopback addresses and HTTPS otherwise, which matches the nodes' defaults.
func parseAddress(addr string, token Token) (*url.URL, error) {
	text, bare := addr, !strings.Contains(addr, "://")
	if bare {
		text = "http://" + addr
	}
	u, err := url.Parse(text)
	if err != nil || !namesOnlyAServer(u) {
		if strings.Contains(addr, "@") {
			addr = "…" + addr[strings.LastIndex(addr, "@"):] // the part before "@" may be a password
		}
		return nil, fmt.Errorf("invalid address %q: expected HOST:PORT, http://HOST:PORT or https://HOST:PORT", addr)
	}
	if u.Port() == "" && u.Scheme == "http" {
		return nil, fmt.Errorf("address %q has no port; the API listens on port 7460 unless --http sets another", addr)
	}
	local := IsLoopback(u.Hostname())
	_, pinned := auth.Pin(token)
	switch {
	case bare && !local && !pinned:
		return nil, fmt.Errorf("the token for %s does not identify the cluster's CA; create one with "+
			"brigade ctl token add on that node, or use https://%s to rely on this machine's trusted CAs", addr, addr)
	case bare && !local:
		u.Scheme = "https"
	case !local && u.Scheme == "http":
		return nil, fmt.Errorf("address %q would send the token over the network unencrypted; use https://", addr)
	}
	return &url.URL{Scheme: u.Scheme, Host: u.Host}, nil
}

// namesOnlyAServer reports whether u consists of an HTTP scheme and a host.
func namesOnlyAServer(u *url.URL) bool {
	switch {
	case u.Scheme != "http" && u.Scheme != "https":
		return false
	case u.Host == "" || u.User != nil:
		return false
	case u.Path != "" && u.Path != "/":
		return false
	}
	return u.RawQuery == "" && u.Fragment == ""
}

// IsLoopback reports whether host is "localhost" or a loopback IP address.
func IsLoopback(host string) bool {
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
