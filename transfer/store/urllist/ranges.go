package urllist

import (
	"context"
	"net/http"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// The header Accept-Ranges is only advice (RFC 9110, section 14.3), and servers get it wrong in both
// directions. One request for a range shows what it means on a host.

// maxRangeClaims limits the memory for a list with many hosts. Further hosts are probed for each object.
const maxRangeClaims = 1024

// acceptsRanges reports whether a response announces support for range requests.
func acceptsRanges(resp *http.Response) bool {
	return strings.EqualFold(resp.Header.Get("Accept-Ranges"), "bytes")
}

// rangeClaim is a host's statement about ranges.
type rangeClaim struct {
	host    string
	accepts bool
}

// rangeProbes holds the results of probes. The zero value has none. It is safe for concurrent use.
type rangeProbes struct {
	mu        sync.Mutex
	oneStream map[rangeClaim]bool
}

func (p *rangeProbes) get(c rangeClaim) (oneStream, known bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	oneStream, known = p.oneStream[c]
	return oneStream, known
}

func (p *rangeProbes) put(c rangeClaim, oneStream bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.oneStream == nil {
		p.oneStream = map[rangeClaim]bool{}
	}
	if len(p.oneStream) < maxRangeClaims {
		p.oneStream[c] = oneStream
	}
}

// withRangeSupport returns o with OneStream set. resp is the response that has described o.
func (s *Store) withRangeSupport(ctx context.Context, o store.Object, resp *http.Response) (store.Object, error) {
	claim := rangeClaim{resp.Request.URL.Host, acceptsRanges(resp)}
	if oneStream, known := s.ranges.get(claim); known {
		o.OneStream = oneStream
		return o, nil
	}
	o, err := s.Stat(ctx, o.Key)
	if err == nil {
		s.ranges.put(claim, o.OneStream)
	}
	return o, err
}
