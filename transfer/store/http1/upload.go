package http1

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"time"
)

const (
	// responseGrace is how long a response is still awaited after an upload has failed. The server
	// may have sent its reason before it closed the connection.
	responseGrace = time.Second
	// uploadGrace is how long a complete response waits for its upload to end before the connection
	// is closed. The goroutine may have sent everything and not have run since.
	uploadGrace = 100 * time.Millisecond
)

var errRejected = errors.New("the server rejected the request before its body was sent")

// upload sends a request's body from its own goroutine, so that the caller can read a response that
// arrives early. A nil *upload represents a request that has already been written in full.
type upload struct {
	accepted chan bool     // receives the server's decision on Expect: 100-continue
	done     chan struct{} // closed when the body has been closed and err is set
	err      error
}

// startUpload sends and closes the body of a request whose head has been written to c.
func startUpload(c *conn, req *http.Request, trace *httptrace.ClientTrace) *upload {
	u := &upload{accepted: make(chan bool, 1), done: make(chan struct{})}
	body, size := req.Body, req.ContentLength
	var wait time.Duration
	if expectsContinue(req) {
		wait = c.pool.base.ExpectContinueTimeout
	}
	go func() {
		u.err = errRejected
		sends := u.awaitDecision(wait)
		if sends {
			u.err = copyBody(c.stream, body, size)
		}
		_ = body.Close() // the body was only read
		traceWritten(trace, u.err)
		close(u.done)
		if sends && u.err != nil {
			time.AfterFunc(responseGrace, c.close)
		}
	}()
	return u
}

// awaitDecision reports whether to send the body. Some servers ignore Expect, so it returns true if
// there is no response within the timeout.
func (u *upload) awaitDecision(timeout time.Duration) bool {
	if timeout <= 0 {
		return true
	}
	select {
	case accepted := <-u.accepted:
		return accepted
	case <-time.After(timeout):
		return true
	}
}

// decide ends the wait for 100 Continue. Only the first call has an effect.
func (u *upload) decide(accepted bool) {
	if u == nil {
		return
	}
	select {
	case u.accepted <- accepted:
	default:
	}
}

// explain returns the cause of a failed read of the response. It prefers the upload's error if
// readErr shows only that the connection has ended.
func (u *upload) explain(readErr error) error {
	ended := errors.Is(readErr, io.EOF) || errors.Is(readErr, io.ErrUnexpectedEOF) || errors.Is(readErr, net.ErrClosed)
	if u == nil || !ended {
		return readErr
	}
	select {
	case <-u.done:
		return cmp.Or(u.err, readErr)
	default:
		return readErr
	}
}

// completed reports whether the whole body has been sent. It waits for at most uploadGrace.
func (u *upload) completed() bool {
	if u == nil {
		return true
	}
	select {
	case <-u.done:
		return u.err == nil
	case <-time.After(uploadGrace):
		return false
	}
}

// copyBody writes size bytes of body to w, and fails if body has another length.
func copyBody(w io.Writer, body io.Reader, size int64) error {
	sent, err := io.Copy(w, io.LimitReader(body, size))
	if err != nil {
		return err
	}
	extra, err := io.Copy(io.Discard, io.LimitReader(body, 1))
	if err == nil && (sent < size || extra > 0) {
		return lengthError(size)
	}
	return err
}

func lengthError(declared int64) error {
	return fmt.Errorf("the request body does not have its declared length of %d bytes", declared)
}

func traceWritten(trace *httptrace.ClientTrace, err error) {
	if trace != nil && trace.WroteRequest != nil {
		trace.WroteRequest(httptrace.WroteRequestInfo{Err: err})
	}
}
