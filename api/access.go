package api

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// Pseudo-roles that a route can require in addition to the roles in package fsm. A route with no
// role is closed to everyone.
const (
	roleAnyone fsm.Role = "anyone" // no token required
	rolePeer   fsm.Role = "peers"  // only other nodes, acting on their own behalf
)

// rank returns a role's privilege level, starting at 1. It returns 0 for an unknown role.
func rank(r fsm.Role) int {
	return slices.Index([]fsm.Role{fsm.Viewer, fsm.Operator, fsm.Admin}, r) + 1
}

// Caller identifies the sender of a request, as determined by the node that received it. Nodes pass
// it to each other in CallerHeader.
type Caller struct {
	Name    string   `json:"name"`
	Token   string   `json:"token,omitempty"` // token ID
	Role    fsm.Role `json:"role"`
	From    string   `json:"from"`
	Node    string   `json:"node"`    // ID of the node that received the request
	Request string   `json:"request"` // request ID
	// Job and Nonce, in hexadecimal, identify the job of a token with the role fsm.EventSender.
	Job   string `json:"job,omitempty"`
	Nonce string `json:"nonce,omitempty"`
}

// LogValue implements slog.LogValuer.
func (c Caller) LogValue() slog.Value {
	return slog.GroupValue(slog.String("name", c.Name), slog.String("role", string(c.Role)), slog.String("from", c.From),
		slog.String("request", c.Request))
}

type callerKey struct{}

func callerOf(ctx context.Context) Caller {
	c, _ := ctx.Value(callerKey{}).(Caller)
	return c
}

type peerKey struct{}

// fromPeer reports whether a request came from another node.
func fromPeer(ctx context.Context) bool { return ctx.Value(peerKey{}) != nil }

// authorize returns an error if the caller's role is lower than the route requires.
func (rt *route) authorize(ctx context.Context) error {
	c := callerOf(ctx)
	switch {
	case rt.role == roleAnyone:
		return nil
	case rt.role == rolePeer && fromPeer(ctx):
		return nil
	case rank(rt.role) > 0 && rank(c.Role) >= rank(rt.role):
		return nil
	case rank(rt.role) == 0:
		return problemf(http.StatusForbidden, client.CodeForbidden, "forbidden", "%s is an internal route and is not available to clients", rt.pattern)
	}
	p := problemf(http.StatusForbidden, client.CodeForbidden, "forbidden",
		"this request requires the %s role, but token %s has the %s role", rt.role, c.Name, c.Role)
	p.Needed = rt.role
	return p
}

// authenticator is the middleware that identifies the caller of each request.
type authenticator struct {
	node        string // this node's ID
	version     string // this node's version
	localToken  client.Token
	authority   func() [32]byte // see Config.Authority
	metricsOpen bool
	state       *localState
	failures    *rateLimiters // failed authentications, by client network
	losses      *lossReporter
	out         *responder
	now         func() time.Time
	log         *slog.Logger
}

// clients wraps the handler for the API port. It admits requests that have a valid token or do not
// need one.
func (a *authenticator) clients(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := a.newCaller(w, r)
		if !a.isOpen(r) {
			if err := a.authenticate(r, &c); err != nil {
				a.losses.tokenRejected(r, c)
				a.reject(w, r, c, err)
				return
			}
			w.Header().Set(client.VersionHeader, a.version)
		}
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), callerKey{}, c)))
	})
}

// peers wraps the handler for the peer port, where the forwarding node identifies the caller in a
// header.
func (a *authenticator) peers(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c, ok := forwardedCaller(r.Header)
		if !ok {
			a.out.fail(w, r, badRequest("the %s and %s headers do not identify a caller", ForwardedHeader, CallerHeader))
			return
		}
		w.Header().Set(client.RequestHeader, c.Request)
		ctx := context.WithValue(context.WithValue(r.Context(), callerKey{}, c), peerKey{}, true)
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

// forwardedCaller returns the caller that another node names in its headers. ok is false unless they
// name both that node and a caller with a role that a token can have.
func forwardedCaller(h http.Header) (c Caller, ok bool) {
	if h.Get(ForwardedHeader) == "" {
		return Caller{}, false
	}
	if err := json.Unmarshal([]byte(h.Get(CallerHeader)), &c); err != nil {
		return Caller{}, false
	}
	return c, rank(c.Role) > 0 || c.Role == fsm.EventSender
}

// newCaller assigns an ID to a client's request and strips the headers that only nodes may send.
func (a *authenticator) newCaller(w http.ResponseWriter, r *http.Request) Caller {
	for _, name := range []string{ForwardedHeader, CallerHeader, seedHeader, authorityHeader} {
		r.Header.Del(name)
	}
	setTokenSeed(r)
	setTokenAuthority(r, a.authority())
	id := make([]byte, 8)
	rand.Read(id) // rand.Read never returns an error
	c := Caller{From: hostOf(r.RemoteAddr), Node: a.node, Request: hex.EncodeToString(id)}
	w.Header().Set(client.RequestHeader, c.Request)
	return c
}

// authenticate validates the request's token and fills in the caller's identity, even if the token
// has expired. The error does not reveal whether the ID or the secret was wrong.
func (a *authenticator) authenticate(r *http.Request, c *Caller) error {
	token := takeURLToken(r)
	if token != "" {
		return a.authenticateURL(r, token, c)
	}
	return a.checkToken(r, bearerToken(r), c)
}

func (a *authenticator) checkToken(r *http.Request, token string, c *Caller) error {
	given, ok := auth.Parse(token)
	if !ok {
		return unauthorized(client.CodeUnauthorized, "a token is required: Authorization: Bearer TOKEN")
	}
	if auth.ID(given) == auth.LocalID {
		if !auth.Matches(a.localToken, auth.Secret(given)) {
			return unauthorized(client.CodeUnauthorized, "the token is not valid")
		}
		c.Name, c.Role = auth.LocalID, fsm.Admin
		return nil
	}
	if err := a.state.awaitFirstSync(r.Context(), readTimeout); err != nil {
		return err
	}
	var known *fsm.Token
	a.state.Read(func(state *fsm.State) { known = state.Token(auth.ID(given)) })
	want := make([]byte, sha256.Size)
	if known != nil {
		want = known.Hash
	}
	got := sha256.Sum256([]byte(auth.Secret(given)))
	if subtle.ConstantTimeCompare(want, got[:]) != 1 || known == nil {
		return unauthorized(client.CodeUnauthorized, "the token is not valid: it belongs to another cluster or has been revoked")
	}
	c.Name, c.Token, c.Role = known.Name, known.ID, known.Role
	c.Job, c.Nonce = known.Job, hex.EncodeToString(known.Nonce)
	if known.Expires != 0 && a.now().UnixNano() >= known.Expires {
		return unauthorized(client.CodeTokenExpired, "the token "+known.Name+" expired at "+jobstatus.TimeOf(known.Expires).Format(time.RFC3339))
	}
	return nil
}

func unauthorized(code, detail string) *client.Problem {
	return problemf(http.StatusUnauthorized, code, "unauthorized", "%s", detail)
}

// reject responds to a request without a valid token. An address that sends many such requests gets
// status 429, and its connection is closed each time. Requests with a valid token are never
// throttled here, because anyone who shares the address could then lock out the token's owner.
func (a *authenticator) reject(w http.ResponseWriter, r *http.Request, c Caller, err error) {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status != http.StatusUnauthorized {
		a.out.fail(w, r, err) // the token could not be checked
		return
	}
	allowed, shouldLog := a.failures.Allow(networkOf(c.From).String(), a.now())
	if shouldLog {
		level := slog.LevelWarn
		if r.URL.Path == joinPath { // A new node that was given the API's address tries this port first.
			level = slog.LevelInfo
		}
		a.log.Log(r.Context(), level, "requests without a valid token", "from", c.From, "path", wire.Sanitize(r.URL.Path, wire.MaxEcho), "request", c.Request, "reason", err)
	}
	w.Header().Set("WWW-Authenticate", `Bearer realm="brigade"`)
	if !allowed {
		w.Header().Set("Connection", "close")
		w.Header().Set("Retry-After", "10")
		err = problemf(http.StatusTooManyRequests, client.CodeTooMany, "too many requests", "too many requests without a valid token; last error: %s", err)
	}
	a.out.fail(w, r, err)
}

// isOpen reports whether a request needs no token. If such a request has one, it is ignored.
func (a *authenticator) isOpen(r *http.Request) bool {
	switch r.URL.Path {
	case healthPath, readyPath:
		return true
	case metricsPath:
		return a.metricsOpen
	}
	return false
}

func bearerToken(r *http.Request) string {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return ""
	}
	return strings.TrimSpace(token)
}

// recheck validates the token again after a wait, because it may have expired or been revoked in
// the meantime.
func (a *authenticator) recheck(in *request) error {
	c := in.caller
	return a.authenticate(in.Request, &c)
}

// ReceivedBy returns the ID of the node that received ctx's request from the client. For a
// forwarded request, this differs from the node that handles it.
func ReceivedBy(ctx context.Context) string { return callerOf(ctx).Node }

// IsAdmin reports whether the caller of ctx's request has the role admin.
func IsAdmin(ctx context.Context) bool { return callerOf(ctx).Role == fsm.Admin }
