package urllist

import (
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// fault is a feature of HTTP that has proved unreliable on a host. The values are bits.
type fault uint8

const (
	badRanges     fault = 1 << iota // a request for a range got another range, the whole object or an error
	badValidators                   // ETag or Last-Modified differs between responses
)

// maxFaultyHosts limits the memory for a list with many hosts.
const maxFaultyHosts = 4096

// hostFaults remembers the faults of the hosts that a list names. The zero value has none. It is safe
// for concurrent use.
type hostFaults struct {
	mu    sync.RWMutex
	hosts map[string]fault
}

// of returns the faults of a URL's host.
func (h *hostFaults) of(raw string) fault {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if len(h.hosts) == 0 { // This saves parsing the URL.
		return 0
	}
	return h.hosts[hostOf(raw)]
}

// add records a fault of a URL's host. If the table is full, it forgets an arbitrary host.
func (h *hostFaults) add(raw string, f fault) {
	host := hostOf(raw)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.hosts == nil {
		h.hosts = map[string]fault{}
	}
	if h.hosts[host] == 0 && len(h.hosts) == maxFaultyHosts {
		for other := range h.hosts {
			delete(h.hosts, other)
			break
		}
	}
	h.hosts[host] |= f
}

// hostOf returns the host and port of a URL, or "" if it is invalid.
func hostOf(raw string) string {
	u, err := url.Parse(raw)
	if err != nil {
		return ""
	}
	return strings.Clone(strings.ToLower(u.Host)) // The table must not keep the whole URL alive.
}

// Distrust implements store.Fetcher.
func (s *Store) Distrust(key string) { s.faults.add(key, badValidators) }

// Distrusts implements store.Fetcher.
func (s *Store) Distrusts(key string) bool { return s.faults.of(key)&badValidators != 0 }

// acceptsRanges reports whether a response announces support for range requests.
func acceptsRanges(resp *http.Response) bool {
	return strings.EqualFold(resp.Header.Get("Accept-Ranges"), "bytes")
}

// minSettled is how much older than its response a Last-Modified must be to identify a version. It has
// whole seconds, so a second change within one of them would go unnoticed (RFC 9110, section 8.8.2.2).
const minSettled = 2 * time.Second

// mayJoinRanges reports whether ranges of o, which resp describes, are distinct from those of another version.
func (s *Store) mayJoinRanges(o *store.Object, resp *http.Response) bool {
	switch {
	case s.faults.of(o.Key) != 0:
		return false
	case o.ETag != "":
		return true
	case o.ModTime.IsZero():
		return false
	}
	sent, err := http.ParseTime(resp.Header.Get("Date"))
	if err != nil {
		sent = s.now()
	}
	return sent.Sub(o.ModTime) >= minSettled
}
