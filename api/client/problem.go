package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"syscall"

	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// Message is a sentence in a form that can be translated: a code, the English text, and arguments,
// which are messages too. Codes may change between releases; show the text if a code is unknown.
type Message = message.Message

// Problem is an error response (RFC 9457, application/problem+json).
type Problem struct {
	Type   string `json:"type"` // "urn:brigade:problem:" followed by a problem code.
	Title  string `json:"title"`
	Status int    `json:"status"` // HTTP status code.
	Detail string `json:"detail,omitempty"`
	// Job states in which the request would be allowed.
	Allowed []JobState `json:"allowed_states,omitempty"`
	Needed  Role       `json:"needed_role,omitempty"` // Minimum role that the request requires.
	Keys    []string   `json:"keys,omitempty"`        // Job keys that cannot be changed in the job's current state.
	Field   string     `json:"field,omitempty"`       // The invalid field in the request body.
	Request string     `json:"request_id,omitempty"`  // Identifies the request in the log and the history.
	// NodeVersion and ClientVersion are set if the versions differ and that may have caused the
	// error.
	NodeVersion   string `json:"node_version,omitempty"`
	ClientVersion string `json:"client_version,omitempty"`

	Message *Message `json:"message,omitempty"` // Detail as a code with arguments.
	Halt    *Halt    `json:"halt,omitempty"`    // What the cluster needs, if the code is no-leader.
}

// Error returns the detail, or the title if there is none. For an internal error it includes the
// request ID, which can be looked up in the node's log.
func (p *Problem) Error() string {
	if p.Code() == CodeInternal && p.Request != "" {
		return p.Title + " (request " + p.Request + ")"
	}
	return cmp.Or(p.Detail, p.Title)
}

// Code returns the problem code, which is the last part of Type.
func (p *Problem) Code() string { return strings.TrimPrefix(p.Type, wire.ProblemPrefix) }

// Problem codes. New codes may be added, but existing ones never change.
const (
	CodeBadRequest   = "bad-request"
	CodeInvalidJob   = "invalid-job"
	CodeUnauthorized = "unauthorized"
	CodeNotFound     = "not-found"
	CodeNoMethod     = "method-not-allowed"
	CodeNoJob        = "no-such-job"
	CodeJobExists    = "job-exists"
	CodeJobState     = "job-state"
	CodeConflict     = "conflict"
	CodeSingleDisk   = "single-disk" // a leave needs LeaveOptions.AcceptSingleDisk
	CodeTooLarge     = "too-large"
	CodeNoLeader     = "no-leader"
	CodeInternal     = "internal"
	CodeTokenExpired = "token-expired"
	CodeForbidden    = "forbidden"
	CodeTooMany      = "too-many-requests"
	CodeNoToken      = "no-such-token"
	CodeTokenExists  = "token-exists"
	CodeKeyState     = "key-state"
	CodeOutdated     = "outdated"         // the edit is based on an old revision
	CodeNoRevision   = "revision-missing" // the edit does not specify its base revision
	CodeMalformed    = "malformed-body"
	CodeUnknownField = "unknown-field"
	CodeWrongType    = "wrong-type"
	CodeMediaType    = "unsupported-media-type"
	CodeBadKey       = "bad-idempotency-key"
	CodeKeyReused    = "idempotency-key-reused"
	CodeNotReady     = "not-ready"

	CodeInvalidRemote = "invalid-remote"
	CodeNoRemote      = "no-such-remote"
	CodeRemoteExists  = "remote-exists"
	CodeRemoteInUse   = "remote-in-use" // an unfinished job uses the remote
)

// StateUnavailableTitle is the title of the problem returned by a node that cannot serve a read
// because it has no current state. The code is CodeNoLeader or CodeNotReady.
const StateUnavailableTitle = "state unavailable"

// ErrUnreachable means that no node responded at the given address.
var ErrUnreachable = errors.New("cannot reach a node")

// ErrNotHTTP means that a server is listening at the address, but it does not speak HTTP.
var ErrNotHTTP = errors.New("the server does not speak HTTP or closed the connection")

// CallError means that a request got no response from a node, because either nothing or some other
// service is listening at the address.
type CallError struct {
	Address string // the node's base URL
	err     error
}

// Error returns a message that includes the address and the cause.
func (e *CallError) Error() string { return e.err.Error() }

// Unwrap returns the underlying error.
func (e *CallError) Unwrap() error { return e.err }

// callError wraps err in a CallError, unless err is nil or a Problem, or ctx is done.
func (c *Client) callError(ctx context.Context, err error) error {
	var p *Problem
	if err == nil || ctx.Err() != nil || errors.As(err, &p) {
		return err
	}
	return &CallError{c.base, err}
}

// transportError adds the address and, where possible, advice to an error from the HTTP transport.
func (c *Client) transportError(err error) error {
	err = unwrapURLError(err)
	var unverified *tls.CertificateVerificationError
	switch {
	case errors.Is(err, ErrOtherCluster):
		return fmt.Errorf("connect to %s: %w", c.base, err)
	case errors.As(err, &unverified):
		return fmt.Errorf("connect to %s: this machine does not trust the server's certificate, and the token does "+
			"not identify a CA; create a new token on one of the nodes, and use that: %w", c.base, err)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("connect to %s: the port does not use TLS; use http://%s", c.base, strings.TrimPrefix(c.base, "https://"))
	}
	if isNotHTTP(err) {
		return fmt.Errorf("%w at %s: %w; the API listens on port 7460 unless --http sets another", ErrUnreachable, c.base, ErrNotHTTP)
	}
	return fmt.Errorf("%w at %s: %w", ErrUnreachable, c.base, err)
}

// unwrapURLError strips the method and URL from a net/http error, because the caller adds the
// node's address.
func unwrapURLError(err error) error {
	if u, ok := errors.AsType[*url.Error](err); ok {
		return u.Err
	}
	return err
}

// isNotHTTP reports whether err suggests that the server does not speak HTTP.
func isNotHTTP(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) ||
		// the server sent data first
		strings.Contains(err.Error(), "malformed HTTP") || strings.Contains(err.Error(), "readLoopPeekFailLocked")
}

// speaksTLS reports whether resp is a TLS server's reply to a plain HTTP request.
func speaksTLS(resp *http.Response, data []byte) bool {
	return resp.TLS == nil && resp.StatusCode == http.StatusBadRequest && strings.Contains(string(data), "HTTP request to an HTTPS server")
}

func (c *Client) errWantsTLS() error {
	return fmt.Errorf("connect to %s: the port requires TLS; use https://%s", c.base, strings.TrimPrefix(c.base, "http://"))
}
