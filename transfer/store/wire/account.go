package wire

import (
	"context"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Account holds the credentials and the clock with which a store signs its requests. A provider
// embeds it, and calls Bind and Renew before the first request.
type Account struct {
	Finder KeyFinder
	Host   string // the host that requests are sent to
	Guard  *store.Guard
	Clock  Clock
	Files  store.CredentialFiles // see store.Config
	keys   atomic.Pointer[Keys]
}

// Bind sets Finder, Host and Guard for a store that sends its requests to endpoint with client.
func (a *Account) Bind(finder KeyFinder, client *Client, endpoint url.URL, guard *store.Guard) {
	finder.Diagnostics, finder.Identity.connection = client.Diagnostics, client.Connection()
	finder.checkRoute = func() error { return client.CheckToken(guard, &endpoint, finder.Hosts...) }
	a.Finder, a.Host, a.Guard = finder, endpoint.Hostname(), guard
}

// Renew implements store.Renewer. It switches to the credentials c, or to the machine's own if c is
// empty.
func (a *Account) Renew(_ context.Context, c store.Credentials) error {
	if c != (store.Credentials{}) {
		a.keys.Store(JobKeys(c, a.Files, &a.Clock))
		return nil
	}
	keys, err := a.Finder.Find(c, a.Host, a.Guard, &a.Clock)
	if err == nil {
		a.keys.Store(keys)
	}
	return err
}

// Watch lets the account's credentials follow the responses that client gets; see Client.WatchKeys.
func (a *Account) Watch(client *Client, check func(context.Context) (time.Time, error)) {
	client.WatchKeys(a.keys.Load, check)
}

// Keys returns the credentials with which to sign a request.
func (a *Account) Keys(ctx context.Context) (store.Credentials, error) { return a.keys.Load().Get(ctx) }

// SameAccount reports whether two stores use the same credentials.
func (a *Account) SameAccount(other *Account) bool {
	return a.keys.Load().SameAccount(other.keys.Load())
}

// Reclassify tries to fix the cause of an error response: it corrects clock skew from the server's time,
// or discards rejected temporary credentials. If a retry may now succeed, it returns a transient
// rule. Otherwise it returns rule unchanged.
func (a *Account) Reclassify(rule Rule, refused *ResponseError) Rule {
	if rule.Cause() == CauseClock && a.Clock.Correct(refused.Header) {
		return Rule{Class: store.Transient, Hint: HintCorrected}
	}
	return a.keys.Load().Reclassify(rule, refused.sent)
}

const (
	clockExact   = time.Minute     // smaller clock differences cannot cause a rejection
	clockSettles = 2 * time.Minute // how long requests signed before a correction may still be rejected
)

// HintCorrected is the hint for an error after which Clock.Correct has compensated for clock skew.
const HintCorrected = "the clock of this machine is wrong; requests go by the server's from now on"

// Clock provides the timestamps for signing requests. It follows the machine's clock, and adds an
// offset once the server has rejected a request for clock skew. The zero value is ready to use. A
// Clock is safe for concurrent use.
type Clock struct {
	Machine func() time.Time // nil means time.Now

	mu        sync.Mutex
	ahead     time.Duration // how far the server's clock is ahead of the machine's
	corrected time.Time     // the machine's time at the last correction
}

func (c *Clock) machine() time.Time {
	if c.Machine != nil {
		return c.Machine()
	}
	return time.Now()
}

// Now returns the best estimate of the server's current time.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	ahead := c.ahead
	c.mu.Unlock()
	return c.machine().Add(ahead)
}

// Correct adjusts the clock, given the headers of a response that reported clock skew. It reports
// whether a retry will have a better timestamp.
func (c *Clock) Correct(refused http.Header) bool {
	server := Date(refused.Get("Date"))
	if server.IsZero() {
		return false
	}
	now := c.machine()
	ahead := server.Sub(now)
	c.mu.Lock()
	defer c.mu.Unlock()
	if (ahead - c.ahead).Abs() > clockExact {
		c.ahead, c.corrected = ahead, now
		return true
	}
	return !c.corrected.IsZero() && now.Sub(c.corrected).Abs() < clockSettles
}
