package page

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

const (
	machineCacheTTL = 30 * time.Second
	// how long a page waits for the node list, which queries every node
	machinesTimeout = 200 * time.Millisecond
	maxOtherNodes   = 8
)

// machineCache holds the most recently fetched node list.
type machineCache struct {
	mu         sync.Mutex
	at         time.Time
	refreshing bool
	known      []client.Machine
}

// otherNodeURLs returns the web UI addresses of other nodes, and adds them to the content security
// policy. The browser probes them if this node stops responding.
func (p *Page) otherNodeURLs(w http.ResponseWriter, r *http.Request, who *visitor) (all []string) {
	for _, m := range p.machines(r, who) {
		if m.State != client.Alive && m.State != client.Draining || len(all) == maxOtherNodes {
			continue
		}
		if at := addressOf(m, r); at != "" && !strings.HasSuffix(at, "//"+r.Host) {
			all = append(all, at)
		}
	}
	if len(all) > 0 {
		policy := w.Header().Get("Content-Security-Policy")
		w.Header().Set("Content-Security-Policy", strings.Replace(policy, "connect-src 'self'", "connect-src 'self' "+strings.Join(all, " "), 1))
	}
	return all
}

// addressOf returns the URL at which the browser that sent r can reach node m, or "" if it cannot.
func addressOf(m client.Machine, r *http.Request) string {
	host, port, err := net.SplitHostPort(m.API)
	if err != nil || port == "" || strings.Trim(port, "0123456789") != "" {
		return ""
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		if host, _, err = net.SplitHostPort(m.Address); err != nil {
			return ""
		}
	}
	here := hostname(r.Host)
	if client.IsLoopback(host) != client.IsLoopback(here) || strings.Trim(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:") != "" {
		return ""
	}
	if client.IsLoopback(host) {
		host = here // use the same host name, so that the cookie applies
	}
	scheme := "http://"
	if r.TLS != nil {
		scheme = "https://"
	}
	return scheme + net.JoinHostPort(host, port)
}

// machines returns the cached node list, and refreshes it if it is older than machineCacheTTL. If
// the refresh is slow, it returns the old list.
func (p *Page) machines(r *http.Request, who *visitor) []client.Machine {
	return p.machinesWithin(r, who, machineCacheTTL)
}

// machinesWithin is like machines, but refreshes a list that is older than maxAge.
func (p *Page) machinesWithin(r *http.Request, who *visitor, maxAge time.Duration) []client.Machine {
	n := &p.machineCache
	n.mu.Lock()
	if n.refreshing || time.Since(n.at) < maxAge {
		defer n.mu.Unlock()
		return slices.Clone(n.known)
	}
	n.refreshing = true
	n.mu.Unlock()
	done := make(chan struct{})
	again := r.Clone(context.WithoutCancel(r.Context()))
	go func() {
		defer close(done)
		var d client.Machines
		defer func() {
			_ = recover() // like net/http, do not let a panic here crash the node
			n.mu.Lock()
			defer n.mu.Unlock()
			n.refreshing, n.at = false, time.Now()
			if d.Nodes != nil {
				n.known = d.Nodes
			}
		}()
		if p.get(again, who, "/v1/machines", &d) != nil {
			d.Nodes = nil
		}
	}()
	select {
	case <-done:
	case <-time.After(machinesTimeout):
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.known)
}
