package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// versionScope ties the requests of one call on a view to a version. A call may send several
// requests, some of them from inside a vendor's SDK, so the scope travels in the context, as
// store.Hooks do. Only the views in this package create one.
type versionScope struct {
	key     string
	header  string             // the vendor's response header for the version ID
	read    string             // the version that requests for key address; "" in a write
	current bool               // requests omit the ID, and succeed only if read is the current version
	stamp   store.VersionStamp // the ID and time that a write requests
	commit  *commitLog         // set if the call makes a version visible
}

type versionScopeKey struct{}

// scopeOf returns the scope of a call, or nil. It skips the search if the store has no views.
func (c *Client) scopeOf(ctx context.Context) *versionScope {
	if !c.hasViews.Load() {
		return nil
	}
	scope, _ := ctx.Value(versionScopeKey{}).(*versionScope)
	return scope
}

// VersionedQuery returns the query of a request for key, with the version ID added if the call was
// made on a view of one version.
func (c *Client) VersionedQuery(ctx context.Context, key, query string) string {
	scope := c.scopeOf(ctx)
	if scope == nil || scope.read == "" || scope.current || scope.key != key {
		return query
	}
	return WithVersionID(query, scope.read)
}

// WithVersionID appends the parameter versionId to a query. It sorts after all other parameters of
// requests for objects.
func WithVersionID(query, id string) string {
	if query != "" {
		query += "&"
	}
	return query + "versionId=" + EscapeQuery(id)
}

// StampOf returns the ID and time that a write through a store.VersionWriter requests.
func (c *Client) StampOf(ctx context.Context) store.VersionStamp {
	if scope := c.scopeOf(ctx); scope != nil {
		return scope.stamp
	}
	return store.VersionStamp{}
}

// commitLog records the requests with which one call tried to make a version visible. Calls send
// their requests one after the other, so it needs no lock.
type commitLog struct {
	method string // the method of such a request
	sent   bool   // a request may have taken effect
	id     string // the version ID in the response
}

// sendInScope calls send for a request. It refuses to repeat a write that may have taken effect,
// whichever code asks for that, and rejects a response that describes the wrong version.
func (c *Client) sendInScope(ctx context.Context, req *http.Request, send func() (*http.Response, error)) (*http.Response, error) {
	scope := c.scopeOf(ctx)
	if scope == nil || ctx.Value(credentialsKey{}) != nil || !strings.HasSuffix(req.URL.Path, scope.key) {
		return send()
	}
	if scope.commit != nil && req.Method == scope.commit.method {
		return scope.sendCommit(send)
	}
	resp, err := send()
	isRead := req.Method == http.MethodGet || req.Method == http.MethodHead
	if err != nil || !isRead || resp.StatusCode >= 300 || scope.read == "" || req.URL.RawQuery != c.VersionedQuery(ctx, scope.key, "") {
		return resp, err
	}
	// Servers omit the header for the null version.
	if got := resp.Header.Get(scope.header); got != scope.read && (got != "" || scope.read != store.NullVersion) {
		_ = resp.Body.Close() // the wrong version
		err := fmt.Errorf("requested version %q, but the server responded with version %q", scope.read, Truncate(got, 200))
		if scope.current {
			return nil, &store.Error{Op: "read", Key: scope.key, Class: store.NotFound, Err: err}
		}
		return nil, Permanent("read", scope.key, err)
	}
	return resp, nil
}

// sendCommit sends the request that makes a version visible. net/http itself repeats a PUT, POST or
// DELETE only if it has written none of it.
func (s *versionScope) sendCommit(send func() (*http.Response, error)) (*http.Response, error) {
	if s.commit.sent {
		return nil, Permanent("put", s.key, store.ErrUncertainWrite)
	}
	resp, err := send()
	if err != nil {
		dial, ok := errors.AsType[*net.OpError](err)
		s.commit.sent = !ok || dial.Op != "dial"
		return nil, err
	}
	s.commit.sent = !store.IsRejection(resp.StatusCode)
	s.commit.id = resp.Header.Get(s.header)
	return resp, nil
}
