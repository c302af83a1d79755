package urllist

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// span is the bytes of an object from first up to end. An end of -1 is that of the object.
type span struct{ first, end int64 }

var wholeObject = span{0, -1}

// header returns the value of a Range header that asks for r.
func (r span) header() string {
	if r.end < 0 {
		return fmt.Sprintf("bytes=%d-", r.first)
	}
	return fmt.Sprintf("bytes=%d-%d", r.first, r.end-1)
}

// extent describes the content of a response.
type extent struct {
	partial bool  // the response has the requested range, instead of the whole object
	total   int64 // the object's size; -1 only for a whole response that declares no length
}

// getRange requests a range. Unless the server sends exactly that range, the result is a response with the
// whole object, for which getRange makes a second request if necessary.
func (s *Store) getRange(ctx context.Context, key string, want span, conditions http.Header) (*http.Response, extent, error) {
	if want == wholeObject {
		return s.getAll(ctx, key, conditions)
	}
	header := conditions.Clone()
	header.Set("Range", want.header())
	resp, err := s.get(ctx, key, header)
	if err != nil {
		return nil, extent{}, err
	}
	if resp.StatusCode == http.StatusOK {
		// A server that does not claim to have ranges may have them for its other objects.
		if acceptsRanges(resp) && resp.ContentLength > want.end {
			s.faults.add(key, badRanges)
		}
		return resp, extent{total: resp.ContentLength}, nil
	}
	if total, ok := matchRange(resp, want); ok {
		return resp, extent{partial: true, total: total}, nil
	}
	discard(resp)
	if !mayBeRangeFault(resp.StatusCode, len(conditions) > 0) {
		return nil, extent{}, s.responseError(key, resp)
	}
	resp, got, err := s.getAll(ctx, key, conditions)
	isBeyondEnd := got.total >= 0 && want.first >= got.total // No server could have sent the range.
	if err == nil && !isBeyondEnd {
		s.faults.add(key, badRanges)
	}
	return resp, got, err
}

// mayBeRangeFault reports whether a request that got the status might succeed without its Range header.
func mayBeRangeFault(status int, conditional bool) bool {
	switch status {
	case http.StatusPartialContent, http.StatusRequestedRangeNotSatisfiable:
		return true
	case http.StatusBadRequest, http.StatusMethodNotAllowed, http.StatusNotAcceptable, http.StatusNotImplemented:
		return true
	case http.StatusPreconditionFailed:
		return !conditional
	}
	return false
}

// getAll requests a whole object.
func (s *Store) getAll(ctx context.Context, key string, conditions http.Header) (*http.Response, extent, error) {
	resp, err := s.get(ctx, key, conditions)
	if err != nil {
		return nil, extent{}, err
	}
	if total, ok := matchRange(resp, wholeObject); ok { // Some video servers always respond with 206.
		resp.ContentLength = total
	} else if resp.StatusCode != http.StatusOK {
		discard(resp)
		return nil, extent{}, s.responseError(key, resp)
	}
	return resp, extent{total: resp.ContentLength}, nil
}

// getWhole is getAll without conditions. The object's size is the response's ContentLength.
func (s *Store) getWhole(ctx context.Context, key string) (*http.Response, error) {
	resp, _, err := s.getAll(ctx, key, http.Header{})
	return resp, err
}

// matchRange reports whether resp is a partial response with all the bytes of want that exist, and
// returns the object's size.
func matchRange(resp *http.Response, want span) (total int64, ok bool) {
	if resp.StatusCode != http.StatusPartialContent {
		return 0, false
	}
	got, total, ok := parseContentRange(resp.Header.Get("Content-Range"))
	if want.end < 0 || want.end > total {
		want.end = total
	}
	hasOtherLength := resp.ContentLength >= 0 && resp.ContentLength != got.end-got.first
	return total, ok && got == want && !hasOtherLength
}

// parseContentRange parses "bytes FIRST-LAST/TOTAL". It does not accept "*" for TOTAL.
func parseContentRange(text string) (r span, total int64, ok bool) {
	text, isBytes := strings.CutPrefix(text, "bytes ")
	bounds, size, _ := strings.Cut(text, "/")
	from, to, _ := strings.Cut(bounds, "-")
	var numbers [3]int64
	for i, digits := range []string{from, to, size} {
		n, err := strconv.ParseInt(digits, 10, 64)
		if err != nil {
			return span{}, 0, false
		}
		numbers[i] = n
	}
	first, last, total := numbers[0], numbers[1], numbers[2]
	return span{first, last + 1}, total, isBytes && first <= last && last < total
}
