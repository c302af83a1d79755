package store

import (
	"errors"
	"net/http"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
)

// renewalError is the cause of an error from RenewalPending. It holds only text, so that a token
// service that is unreachable is not mistaken for a store that is.
type renewalError struct {
	reason string
	outage bool // see IsTokenOutage
}

// Error implements error.
func (e renewalError) Error() string { return "cannot renew credentials: " + e.reason }

// maxRenewalReason is the maximum length of a renewalError's reason, in bytes.
const maxRenewalReason = 400

// RenewalPending returns the error for a request that cannot be sent because its credentials have
// expired and new ones are not available yet. Its class is Transient. A job that gets this error
// pauses its requests until the store's Check returns a different result.
func RenewalPending(cause error) error {
	if pending, ok := errors.AsType[renewalError](cause); ok {
		return &Error{Op: "sign request", Class: Transient, Err: pending}
	}
	e, ok := errors.AsType[*Error](cause)
	if !ok {
		e = &Error{Err: cause}
	}
	// Other clouds have a metadata service at the same address, which responds with 404.
	outage := e.Status != 0 && e.Status != http.StatusNotFound
	return &Error{Op: "sign request", Class: Transient, Err: renewalError{clip.Bytes(e.Plain(), maxRenewalReason, "..."), outage}}
}

// IsRenewalPending reports whether err wraps an error from RenewalPending.
func IsRenewalPending(err error) bool {
	_, ok := errors.AsType[renewalError](err)
	return ok
}

// IsTokenOutage reports whether err wraps an error from RenewalPending whose cause is a response of
// the token service. That service therefore exists, so even a job that has not started waits for it.
// A service that has never responded may be misconfigured, or absent from this machine.
func IsTokenOutage(err error) bool {
	pending, ok := errors.AsType[renewalError](err)
	return ok && pending.outage
}

// CredentialFiles reads a job's credentials from the files that its configuration refers to.
type CredentialFiles func() (Credentials, error)

// CheckProfile returns an error if a job may not choose among the machine's profiles. That is the
// case on a node, where the author of a job need not own the machine. variable names the
// environment variable with which the owner selects a profile.
func (g *Guard) CheckProfile(variable string) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.tokens.limited {
		return nil
	}
	return &Error{
		Op: "open", Class: Misconfigured, Err: errors.New("a job on a node cannot select one of the node's profiles"),
		Hint: "remove the profile option, and set " + variable + " in the node's environment or give the job its own credentials",
	}
}
