package client

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// NewToken is the body of POST /v1/tokens.
type NewToken struct {
	// Unique name of 1 to 64 characters from a-z, A-Z, 0-9, dot, underscore and hyphen.
	Name string `json:"name"`
	Role Role   `json:"role"`
	// Lifetime in seconds; 0 means that the token never expires.
	ExpiresIn int64 `json:"expires_in_seconds,omitempty"`
	// Job is required for the role events. The token is not valid for a later job with the same ID.
	Job string `json:"job,omitempty"`
}

// MadeToken is the response to POST /v1/tokens. It is the only response that contains the token's
// secret.
type MadeToken struct {
	TokenInfo
	Token string `json:"token"` // The token, as it is written in a token file.
}

// TokenInfo describes a token.
type TokenInfo struct {
	ID        string     `json:"id"`
	Name      string     `json:"name"`
	Role      Role       `json:"role"`
	CreatedAt *time.Time `json:"created_at"`
	ExpiresAt *time.Time `json:"expires_at"` // Null if the token never expires.
	// Whether the token has expired, according to the responding node's clock.
	Expired bool `json:"expired"`
	// Job is the job of a token with the role events.
	Job string `json:"job,omitempty"`
}

// TokenList is the response to GET /v1/tokens, ordered by name. It does not include the nodes'
// local tokens.
type TokenList struct {
	Tokens []TokenInfo `json:"tokens"`
	Next   string      `json:"next,omitempty"` // The `after` value for the next page; empty on the last page.
	Freshness
}

// OwnToken is the response to GET /v1/token. A node's local token has the name "local", and no ID
// or timestamps.
type OwnToken struct {
	TokenInfo
	Freshness
}

// NewLink is the body of POST /v1/links.
type NewLink struct {
	// The token to sign in with. The default is the request's token.
	Token string `json:"token,omitempty"`
}

// Link is a single-use code that signs a browser in to the node that created it.
type Link struct {
	// Code goes in the URL fragment, as in /open#CODE, so that servers and proxies do not see it.
	Code      string    `json:"code"`
	ExpiresAt time.Time `json:"expires_at"`
	Freshness
}

// AddToken creates a token.
func (c *Client) AddToken(ctx context.Context, wanted NewToken) (*MadeToken, error) {
	return send[MadeToken](ctx, c, http.MethodPost, "/v1/tokens", wanted)
}

// Tokens returns all tokens.
func (c *Client) Tokens(ctx context.Context) (*TokenList, error) {
	all := &TokenList{Tokens: []TokenInfo{}}
	for after := ""; ; {
		var page TokenList
		if err := c.call(ctx, http.MethodGet, "/v1/tokens?after="+url.QueryEscape(after), nil, nil, &page); err != nil {
			return nil, err
		}
		all.Tokens, all.Freshness = append(all.Tokens, page.Tokens...), page.Freshness
		if after = page.Next; after == "" {
			return all, nil
		}
	}
}

// RemoveToken revokes the named token.
func (c *Client) RemoveToken(ctx context.Context, name string) error {
	return c.call(ctx, http.MethodDelete, "/v1/tokens/"+url.PathEscape(name), nil, nil, nil)
}

// OwnToken describes the client's own token.
func (c *Client) OwnToken(ctx context.Context) (*OwnToken, error) {
	return get[OwnToken](ctx, c, "/v1/token")
}

// EndToken revokes the client's own token.
func (c *Client) EndToken(ctx context.Context) error {
	return c.call(ctx, http.MethodDelete, "/v1/token", nil, nil, nil)
}

// Link creates a single-use sign-in link for a browser. token is the contents of a token file, or
// "" to use the client's own token.
func (c *Client) Link(ctx context.Context, token string) (*Link, error) {
	return send[Link](ctx, c, http.MethodPost, "/v1/links", NewLink{token})
}

// URL returns the address at which a browser can open l on the client's node.
func (c *Client) URL(l *Link) string { return c.base + "/open#" + l.Code }

// KeyNode describes the cluster keys that one node has. Keys are identified by their IDs.
type KeyNode struct {
	ID       string   `json:"id"`
	Name     string   `json:"name,omitempty"` // Absent if the node has no name or its name is not unique.
	Address  string   `json:"address"`
	State    string   `json:"state"`    // Same values as the state of a Machine.
	Uses     string   `json:"uses"`     // The key in use; empty if the node did not report one.
	Accepts  []string `json:"accepts"`  // All accepted keys, including the one in use.
	Leftover []string `json:"leftover"` // Retired keys that are still in the node's key file.
	Problem  string   `json:"problem,omitempty"`
	// Whether the node manages its key file, so that a rotation needs no changes to that file.
	Managed bool `json:"managed,omitempty"`
}

// Phases of a cluster key rotation.
const (
	KeySettled  = "settled"  // there is only one key
	KeyOffered  = "offered"  // at least one node has a new key
	KeySwitched = "switched" // the new key is in use, and the old one is still accepted
)

// KeyStatus is the response to GET /v1/key and to each rotation step.
type KeyStatus struct {
	Phase   string `json:"phase"`
	Current string `json:"current"` // ID of the key in use.
	// ID of the new key in phase "offered", or of the old key in phase "switched".
	Other string    `json:"other"`
	Nodes []KeyNode `json:"nodes"`
	// In phase "switched", the jobs, settings ("setting NAME") and remotes ("remote NAME") whose
	// secrets are still encrypted with the old key.
	Sealed []string `json:"sealed"`
	Waits  []string `json:"waits"`          // Problems that block the next step.
	Next   string   `json:"next,omitempty"` // Instructions for the next step.
	Freshness
}

// KeyStep is the body of POST /v1/key/new, /v1/key/switch, /v1/key/back and /v1/key/finish.
type KeyStep struct {
	Without []string `json:"without,omitempty"` // IDs of unreachable nodes to skip.
}

// Key returns the status of the key rotation and the cluster keys on each node.
func (c *Client) Key(ctx context.Context) (*KeyStatus, error) {
	return get[KeyStatus](ctx, c, "/v1/key")
}

// StepKey performs one step of a key rotation: "new", "switch", "back" or "finish". The argument
// without lists the IDs of unreachable nodes to skip.
func (c *Client) StepKey(ctx context.Context, step string, without []string) (*KeyStatus, error) {
	return send[KeyStatus](ctx, c, http.MethodPost, "/v1/key/"+step, KeyStep{without})
}
