package store

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"runtime/debug"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/redact"
)

// Class is the category of a failure, which determines how the caller handles it.
type Class string

// The error classes. Each provider classifies its own errors.
const (
	Transient     Class = "transient"    // temporary; retry with backoff
	Throttled     Class = "throttled"    // the store is limiting the request rate; retry later
	Auth          Class = "auth"         // invalid credentials or missing permission
	NotFound      Class = "not found"    // the key or upload does not exist
	Permanent     Class = "permanent"    // retrying this key cannot help (name, size, conflict)
	Precondition  Class = "precondition" // a read or write condition failed (HTTP 412)
	Full          Class = "full"         // the store accepts no writes (disk full, quota, read-only)
	Misconfigured Class = "config"       // wrong endpoint, region, TLS setup, clock or bucket
	Mismatch      Class = "mismatch"     // the data received differs from the data sent
	Changed       Class = "changed"      // the source changed while it was being read
	Archived      Class = "archived"     // the object must be restored before it can be read
	Canceled      Class = "canceled"     // ctx was canceled or the lease was lost
)

// Error is a classified failure of one operation.
type Error struct {
	Op         string // the operation, such as "put" or "list"
	Key        string // the relative key; "" if the error concerns the whole store
	Class      Class
	Status     int           // the HTTP status of the error response; 0 if there was none
	Code       string        // the provider's error code, such as "AccessDenied"
	RequestID  string        // the provider's request ID, if any
	Hint       string        // advice for the user; may be ""
	RetryAfter time.Duration // the delay that the store requested; 0 if none
	Err        error

	denied *denial // nil unless a permission is missing; see Permissions.Deny
}

// Error returns a single line with the operation, key, cause, code, request ID and hint. Secrets in
// URLs are redacted; see RedactURLs.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Op)
	if e.Key != "" {
		fmt.Fprintf(&b, " %q", e.Key)
	}
	if reported := e.Plain(); reported != "" {
		b.WriteString(": " + reported)
	}
	return RedactURLs(b.String())
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// ClassOf returns the class of err, or "" if err is nil. For an error that does not wrap an *Error,
// it returns Canceled for context.Canceled and Transient otherwise.
func ClassOf(err error) Class {
	e, classified := errors.AsType[*Error](err)
	switch {
	case err == nil:
		return ""
	case classified:
		return e.Class
	case errors.Is(err, context.Canceled):
		return Canceled
	}
	return Transient
}

// CodeOf returns the provider's error code in err, or "" if there is none.
func CodeOf(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return ""
}

// Retryable reports whether an immediate retry may help. Package request does the retrying.
func Retryable(err error) bool {
	c := ClassOf(err)
	return c == Transient || c == Throttled || c == Mismatch
}

// MayPass reports whether a failure of this class may go away without intervention. Problems such
// as bad credentials, missing permissions, invalid names, missing buckets and full disks do not.
func (c Class) MayPass() bool {
	switch c {
	case Transient, Throttled, Mismatch, Precondition, Changed, Canceled:
		return true
	}
	return false
}

// NoObject returns the error for reading an entry that a listing would skip for the given reason.
// This can happen if a file becomes protected, or is replaced by a socket, link or pipe, after it
// was listed.
func NoObject(reason string) error { return &noObjectError{reason} }

type noObjectError struct{ reason string }

// Error implements error.
func (e *noObjectError) Error() string { return "cannot be read: " + e.reason }

// Is makes the error match ErrOwnState if its reason comes from a Guard.
func (e *noObjectError) Is(target error) bool {
	return target == ErrOwnState && (IsLeftAlone(e.reason) || e.reason == OwnSecret || e.reason == outsideRoots)
}

// WhySkipped returns the reason for which a listing would skip the entry that failed with err, or
// "" if it would not be skipped.
func WhySkipped(err error) string {
	if skipped, ok := errors.AsType[*noObjectError](err); ok {
		return skipped.reason
	}
	return WhyLeftOut(err)
}

// ErrNoCredentials indicates that a store requires credentials but none were provided. The caller
// is responsible for explaining how to provide them; the error's hint contains only
// provider-specific advice.
var ErrNoCredentials = errors.New("no credentials")

// ErrUnlisted is the cause of a failed Stat of a source directory that has entries, and so is no object.
var ErrUnlisted = errors.New("this is a directory whose contents were not listed")

// ErrClassRejected is wrapped by the error of a write if the store does not support the requested
// storage class. The write may succeed without a class.
var ErrClassRejected = errors.New("unsupported storage class")

// displayHint rewords hints that package wire exports as constants. Programs compare Error.Hint
// with those constants, so their values cannot change.
var displayHint = strings.NewReplacer(
	"the session token is wrong or has expired",
	"the session token is invalid or has expired",

	"the credentials lack the permission for this",
	"the credentials do not have permission for this operation",

	"the clock of this machine differs too much from the server's; set it",
	"this machine's clock differs too much from the server's; correct the system time",

	"the clock of this machine is wrong; requests go by the server's from now on",
	"this machine's clock is wrong; requests will use the server's time from now on",

	"other keys of this machine are got",
	"this machine's temporary credentials will be refreshed",
)

var requestID = lazyre.New(` ?\[request [^\]]*\]`)

// WithoutRequestIDs removes the request IDs from a message, so that equal errors have equal texts.
func WithoutRequestIDs(text string) string { return requestID.ReplaceAllString(text, "") }

// Brief returns the message of err without its operation, key and request ID, so that it stays the same
// from one attempt to the next. It returns "" for nil. Secrets are redacted.
func Brief(err error) string {
	if err == nil {
		return ""
	}
	e, classified := errors.AsType[*Error](err)
	if !classified {
		e = &Error{Err: err}
	}
	return WithoutRequestIDs(e.Plain())
}

// WithStatus prefixes text with the HTTP status of e, if that means that the server is failing or
// overloaded. The message of such a response often comes from a proxy, and explains little.
func (e *Error) WithStatus(text string) string {
	unavailable := e.Status/100 == 5 || e.Status == http.StatusTooManyRequests
	status := fmt.Sprintf("HTTP %d", e.Status)
	if !unavailable || strings.Contains(text, status) {
		return text
	}
	return strings.TrimSuffix(status+": "+text, ": ")
}

// Plain returns the error message without the operation and key: the status of an unavailable server,
// the cause, the provider's error code, the request ID and the hint, in that order. Secrets are redacted.
func (e *Error) Plain() string {
	text := e.WithStatus(causeOf(e.Err))
	if e.Code != "" && !strings.Contains(text, e.Code) {
		text = strings.TrimSpace(strings.TrimSuffix(text, ".") + " (" + e.Code + ")")
	}
	if e.RequestID != "" {
		text = strings.TrimSpace(text + " [request " + e.RequestID + "]")
	}
	if e.Hint != "" {
		text = strings.TrimPrefix(strings.TrimSuffix(text, ".")+"; "+displayHint.Replace(e.Hint), "; ")
		if e.denied != nil && !e.denied.unexplained {
			text += ": " + e.denied.describe(e.Op)
		}
	}
	return new(redact.Secrets).HideText(RedactURLs(text))
}

// causeOf formats the underlying error. For a failed connection it returns only the reason and the
// address or host name, without the chain of operations that package net adds.
func causeOf(err error) string {
	if err == nil {
		return ""
	}
	if name, ok := errors.AsType[*net.DNSError](err); ok && name.IsNotFound {
		return "no such host: " + name.Name
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" && op.Addr != nil && op.Err != nil {
		reason := op.Err
		if call, ok := errors.AsType[*os.SyscallError](reason); ok {
			reason = call.Err
		}
		return reason.Error() + " (" + op.Addr.String() + ")"
	}
	return err.Error()
}

// Plain formats a location for messages: either a file path, or the URL without its options,
// followed by the endpoint if there is one.
func (l Location) Plain() string {
	switch l.Scheme {
	case "file":
		return l.Path
	case ListScheme:
		return l.Redacted().String()
	}
	place := l.Scheme + "://" + l.Bucket + "/" + l.Path
	if at := l.Options.Get("endpoint"); at != "" {
		place += " at " + at
	}
	return RedactURLs(place)
}

// Missing returns the error for a location without a bucket name, which is usually caused by an
// extra slash. The caller passes the provider's term for a bucket, such as "container".
func (l Location) Missing(what string) error {
	return fmt.Errorf("%s: the %s name is missing; it must directly follow the two slashes, as in %s://%s/PREFIX/", l.Plain(), what, l.Scheme, strings.ToUpper(what))
}

// Panic is the error for a recovered panic. Recovering lets a bug fail only the affected task or
// object instead of the whole process.
type Panic struct {
	Value any
	Stack []byte // the stack trace, for the log
}

// Error returns the panic value without the stack trace.
func (p *Panic) Error() string {
	return "internal error: " + clip.Bytes(fmt.Sprint(p.Value), maxPanicText, "…")
}

const maxPanicText = 300 // in bytes

// CatchPanic calls f and converts a panic into an error of class Permanent that wraps a *Panic.
// Every goroutine that a task starts must use it, because a panic cannot be recovered from another
// goroutine.
func CatchPanic(f func() error) (err error) {
	defer Recover(&err)
	return f()
}

// Recover turns a panic into an error as CatchPanic does. It must be deferred directly.
func Recover(err *error) {
	if value := recover(); value != nil {
		*err = &Error{Op: "run", Class: Permanent, Err: &Panic{Value: value, Stack: debug.Stack()}}
	}
}
