package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	urlpath "path"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/wire"
)

const (
	clientTimeout = 30 * time.Second
	maxResponse   = 64 << 20 // in bytes
	maxAttempts   = 4
	retryDelay    = 100 * time.Millisecond
)

// Client sends requests to one node. Error responses are returned as *Problem.
type Client struct {
	// Version is the calling program's version. A node mentions it in some errors if it differs
	// from the node's own.
	Version string
	// Waits, if not nil, is notified when the client waits for the node.
	Waits WaitObserver

	base  string
	token Token
	http  *http.Client

	// authority is the hash of the CA that signed the most recent server certificate. It starts as
	// the CA in the token.
	authority atomic.Pointer[[auth.AuthoritySize]byte]
}

// WaitObserver observes the time that a Client spends waiting for responses.
type WaitObserver interface {
	// Await is called before a request is sent to host, and done when it has a response or has failed.
	Await(host string) (done func(responded bool))
}

// NewClient returns a client for the node at addr, which is host:port or an http or https URL.
// Without a scheme, it uses HTTP for loopback addresses and HTTPS otherwise. If the token
// identifies a certificate authority, the client accepts only certificates issued under that CA.
func NewClient(addr string, token Token) (*Client, error) {
	u, err := parseAddress(addr, token)
	if err != nil {
		return nil, err
	}
	c := &Client{base: u.String(), token: token}
	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.Proxy = nil // never send the token through a proxy
	if authority, ok := auth.Pin(token); ok {
		c.authority.Store(&authority)
		known := func() [auth.AuthoritySize]byte { return *c.authority.Load() }
		transport.TLSClientConfig = pinnedTLSConfig(known, func(by [auth.AuthoritySize]byte) { c.authority.Store(&by) })
	}
	c.http = &http.Client{Transport: transport, Timeout: clientTimeout, CheckRedirect: func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // never send the token to a redirect target
	}}
	return c, nil
}

// Renewed returns the token updated with a new CA, and reports whether it changed. This happens
// during a cluster key rotation, when a node presents a certificate from a new CA that the token's
// CA has signed. The caller should save the result, because the old CA will soon be retired.
func (c *Client) Renewed() (Token, bool) {
	by := c.authority.Load()
	if by == nil {
		return Token{}, false
	}
	renewed := c.token.For(*by)
	return renewed, renewed != c.token
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// get requests a document.
func get[T any](ctx context.Context, c *Client, path string) (*T, error) {
	return send[T](ctx, c, http.MethodGet, path, nil)
}

// send makes a request and returns the document in the response. The request body is the JSON
// encoding of the argument request, or empty if that is nil.
func send[T any](ctx context.Context, c *Client, method, path string, request any) (*T, error) {
	var body []byte
	if request != nil {
		var err error
		body, err = json.Marshal(request)
		if err != nil {
			return nil, fmt.Errorf("encode request: %w", err)
		}
	}
	var d T
	return &d, c.call(ctx, method, path, nil, body, &d)
}

// call sends a request and decodes the response into the given value. If no node responded, the
// error is a *CallError.
func (c *Client) call(ctx context.Context, method, path string, header http.Header, body []byte, into any) error {
	_, err := c.exchange(ctx, method, path, header, body, into)
	return c.callError(ctx, err)
}

// exchange is like call, but also returns the response headers. It adds an idempotency key to every
// write, so that the request can be retried safely if the response is lost.
func (c *Client) exchange(ctx context.Context, method, path string, header http.Header, body []byte, into any) (http.Header, error) {
	if place, _, _ := strings.Cut(path, "?"); place != urlpath.Clean(place) {
		return nil, &Problem{
			Type: wire.ProblemPrefix + CodeNotFound, Title: "not found", Status: http.StatusNotFound,
			Detail: "path " + place + " not found: names must not be empty, \".\" or \"..\"",
		}
	}
	h := http.Header{}
	if len(body) > 0 {
		h.Set("Content-Type", wire.MediaJSON)
	}
	if method != http.MethodGet {
		h.Set(KeyHeader, wire.NewIdempotencyKey())
	}
	maps.Copy(h, header)
	for attempt := 1; ; attempt++ {
		respHeader, delay, err := c.attempt(ctx, method, path, h, body, into)
		if err == nil || delay <= 0 || attempt == maxAttempts {
			return respHeader, err
		}
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return nil, err
		}
	}
}

// attempt sends a request once. If it fails and a retry may succeed, delay is the time to wait
// first.
func (c *Client) attempt(ctx context.Context, method, path string, header http.Header, body []byte, into any) (respHeader http.Header, delay time.Duration, err error) {
	r, err := c.newRequest(ctx, method, path, header, body)
	if err != nil {
		return nil, 0, err
	}
	done := func(bool) {}
	if c.Waits != nil {
		done = c.Waits.Await(r.URL.Host)
	}
	resp, err := c.http.Do(r)
	done(err == nil)
	if err != nil {
		if ctx.Err() != nil {
			return nil, 0, context.Cause(ctx)
		}
		return nil, delayAfterError(err), c.transportError(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, maxResponse))
	if err != nil {
		return nil, retryDelay, fmt.Errorf("read response from %s: %w", c.base, err)
	}
	if speaksTLS(resp, data) {
		return nil, 0, c.errWantsTLS()
	}
	if resp.StatusCode >= 300 {
		err := wire.DecodeProblem(c.base, resp, data, new(Problem))
		return nil, delayAfterProblem(err, resp), err
	}
	if into == nil {
		return resp.Header, 0, nil
	}
	if err := json.Unmarshal(data, into); err != nil {
		return nil, 0, fmt.Errorf("read response from %s: %w", c.base, err)
	}
	return resp.Header, 0, nil
}

func (c *Client) newRequest(ctx context.Context, method, path string, header http.Header, body []byte) (*http.Request, error) {
	r, err := http.NewRequestWithContext(ctx, method, c.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("create request: %w", err)
	}
	maps.Copy(r.Header, header)
	r.Header.Set("Authorization", "Bearer "+auth.Bearer(c.token))
	if c.Version != "" {
		r.Header.Set("User-Agent", "brigade/"+c.Version)
		r.Header.Set(VersionHeader, c.Version)
	}
	return r, nil
}

// delayAfterError returns the retry delay after a transport error, or 0 for no retry. Dropped
// connections are retried, but failures to connect are not.
func delayAfterError(err error) time.Duration {
	var op *net.OpError
	switch {
	case errors.As(err, &op) && op.Op == "dial":
		return 0
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE):
		return retryDelay
	}
	return 0
}

// delayAfterProblem returns the retry delay after an error response, or 0 for no retry. A no-leader
// error is not retried, because the node has already waited for a leader.
func delayAfterProblem(err error, resp *http.Response) time.Duration {
	p, ok := errors.AsType[*Problem](err)
	if !ok || p.Code() != CodeNotReady && p.Code() != CodeTooMany || p.Status == http.StatusUnauthorized {
		return 0
	}
	seconds, err := strconv.Atoi(resp.Header.Get("Retry-After"))
	if err != nil || seconds < 1 || seconds > 5 {
		return 0
	}
	return time.Duration(seconds) * time.Second
}
