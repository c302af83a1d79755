package silence

import (
	"io"
	"net/http"
)

// smallBody is the size in bytes up to which a body takes no time worth an allocation.
const smallBody = 16 << 10

// Trace sends req with next, and counts the time in which it waits for the server. A long upload or
// download is not silence as long as its data moves.
func (m *Monitor) Trace(next http.RoundTripper, req *http.Request) (*http.Response, error) {
	s := m.server(req.URL.Host)
	if req.Body != nil && req.ContentLength > smallBody {
		req = new(*req)
		req.Body = &sentBody{req.Body, s}
	}
	s.waits.Add(1)
	resp, err := next.RoundTrip(req)
	s.endWait(err == nil)
	if resp != nil && (resp.ContentLength > smallBody || resp.ContentLength < 0) {
		resp.Body = &receivedBody{resp.Body, s}
	}
	return resp, err
}

// sentBody is the body of a request. While it is read, the request waits for the source of its data.
type sentBody struct {
	io.ReadCloser
	to *server
}

func (b *sentBody) Read(p []byte) (int, error) {
	b.to.endWait(true)
	defer b.to.waits.Add(1)
	return b.ReadCloser.Read(p)
}

// receivedBody is the body of a response. The server is waited for only while it is read.
type receivedBody struct {
	io.ReadCloser
	from *server
}

func (b *receivedBody) Read(p []byte) (int, error) {
	b.from.waits.Add(1)
	n, err := b.ReadCloser.Read(p)
	b.from.endWait(n > 0)
	return n, err
}
