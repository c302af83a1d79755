package wire

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Timing for credentials that the server rejects.
const (
	// minKeyAge is the age below which credentials with a known expiry are not replaced, unless
	// they have worked before. Newer ones would be rejected too.
	minKeyAge = 10 * time.Minute
	// replaceGrace is how long requests wait for a replacement after credentials that worked have
	// expired. A script that renews a file may be late, or may write one value at a time.
	replaceGrace = time.Minute
	// refetchInterval is the minimum time between fetches for rejections that may concern only one
	// request, such as a wrong signature.
	refetchInterval = time.Minute
	// explainInterval is how long a bare rejection is not investigated again after the credentials
	// proved not to be its cause.
	explainInterval = 5 * time.Second
)

// HintRenewed is the hint for an error after which the temporary credentials will be fetched again.
const HintRenewed = "other keys of this machine are got"

var errNotReplaced = errors.New("the session has expired, and its source still provides the same one")

// rejections holds the state of Keys that concerns rejected credentials. It is guarded by Keys.mu.
type rejections struct {
	graceEnd  time.Time         // the end of the wait for a replacement; zero if there is none
	expired   store.Credentials // the credentials that started the latest wait
	refetched time.Time         // when a rejection last caused a fetch
}

// Accepted records that the server has accepted a request.
func (k *Keys) Accepted() {
	if k == nil || k.source == nil || k.accepted.Load() {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.rejected {
		k.graceEnd = time.Time{}
		k.accepted.Store(true)
	}
}

// Rejected records that the server rejected the credentials of a request, and fetches them again if
// that may help. sent holds the request's headers; nil stands for the current credentials. expired
// is true if the server blamed the session token. Rejected reports whether to retry the request,
// which will then either use other credentials or report why there are none.
func (k *Keys) Rejected(sent http.Header, expired bool) (retry bool) {
	if k == nil || k.source == nil {
		return false
	}
	k.mu.Lock()
	old := k.latest
	superseded := sent != nil && !signedWith(sent, old)
	if !superseded && !k.rejected {
		k.rejected = k.startRefetch(expired)
	}
	refetch := k.rejected
	k.mu.Unlock()
	if superseded || !refetch {
		return superseded
	}
	now, err := k.Get(context.Background())
	return err != nil || now != old
}

// startRefetch reports whether rejected credentials should be fetched again, and records that they
// will be. The caller must hold k.mu.
func (k *Keys) startRefetch(expired bool) bool {
	now, worked := k.clock.Now(), k.accepted.Load()
	switch {
	case expired && worked && k.expired != k.latest:
		k.expired, k.graceEnd = k.latest, now.Add(replaceGrace)
	case k.ends.IsZero(): // the credentials come from a file, which can change at any time
	case (worked || now.Sub(k.taken) >= minKeyAge) && now.Sub(k.refetched) >= refetchInterval:
	default:
		return false
	}
	k.refetched = now
	return true
}

// signedWith reports whether a request with the given headers used the credentials c.
func signedWith(sent http.Header, c store.Credentials) bool {
	if !strings.Contains(sent.Get("Authorization"), c.AccessKey) {
		return false
	}
	for _, values := range sent {
		if len(values) > 0 && strings.TrimPrefix(values[0], "Bearer ") == c.SessionToken {
			return true
		}
	}
	return c.SessionToken == ""
}

// Reclassify returns a transient rule if rule blames a request's credentials and a retry will not use the
// same ones. Otherwise it returns rule. See Rejected for the argument sent.
func (k *Keys) Reclassify(rule Rule, sent http.Header) Rule {
	cause := rule.Cause()
	blamed := cause == CauseKeys || cause == CauseSecret || cause == CauseToken
	if blamed && k.Rejected(sent, cause == CauseToken) {
		return Rule{Class: store.Transient, Hint: HintRenewed}
	}
	return rule
}

// keyWatch shows the responses of a Client to the Keys that sign its requests.
type keyWatch struct {
	keys    func() *Keys
	check   func(context.Context) (time.Time, error)
	cleared atomic.Int64 // when check last found no fault with the credentials, in Unix nanoseconds
}

// WatchKeys makes c report accepted requests to the result of keys. It must be called before the
// first request.
//
// A response to HEAD has no body, so an expired token looks like any other error. If check is not
// nil, c calls it after such a response to find out. It must send a request whose error response has
// a body, and pass that response to Keys.Reclassify.
func (c *Client) WatchKeys(keys func() *Keys, check func(context.Context) (time.Time, error)) {
	c.watch = &keyWatch{keys: keys, check: check}
}

// explainingKey marks the context of a check, which may itself send a HEAD request.
type explainingKey struct{}

// review examines the outcome of a request. It returns an error that replaces the error response if
// the request should be retried with other credentials. w may be nil.
func (w *keyWatch) review(ctx context.Context, req *http.Request, refused *ResponseError) error {
	if refused != nil {
		refused.sent = req.Header
	}
	if w == nil {
		return nil
	}
	k := w.keys()
	if refused == nil {
		k.Accepted()
		return nil
	}
	bare := req.Method == http.MethodHead && (refused.Status == http.StatusBadRequest || refused.Status == http.StatusForbidden)
	if !bare || w.check == nil || k == nil || k.source == nil || ctx.Value(explainingKey{}) != nil {
		return nil
	}
	due := time.Since(time.Unix(0, w.cleared.Load())) >= explainInterval
	if due {
		_, err := w.check(context.WithValue(ctx, explainingKey{}, true))
		if err != nil && store.ClassOf(err).MayPass() {
			return err
		}
	}
	now, err := k.Get(ctx)
	switch {
	case err != nil:
		return err
	case !signedWith(req.Header, now):
		// The credentials were replaced in the meantime, so the check has not cleared the old ones.
		return &store.Error{Op: "stat", Class: store.Transient, Hint: HintRenewed, Err: errors.New(Message("", refused.Status))}
	case due:
		w.cleared.Store(time.Now().UnixNano())
	}
	return nil
}

// Sent returns the request headers of the response r, or nil if they are unknown.
func (r *ResponseError) Sent() http.Header { return r.sent }
