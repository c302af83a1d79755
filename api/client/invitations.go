package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/auth"
)

// NewInvitation is the body of POST /v1/invitations.
type NewInvitation struct {
	Uses int   `json:"uses,omitempty"`        // Number of nodes that may join, up to 1,000; 0 means 1.
	TTL  int64 `json:"ttl_seconds,omitempty"` // Lifetime in seconds, up to 365 days; 0 means one hour.
	// Whether only temporary workers may join. Zero uses then admit any number of them.
	Worker bool `json:"worker,omitempty"`
}

// MadeInvitation is the response to POST /v1/invitations. It is the only response that contains the
// invitation's secret.
type MadeInvitation struct {
	ID        string    `json:"id"`
	Token     string    `json:"token"` // The secret that a new node asks for.
	Uses      int       `json:"uses"`  // Number of nodes that may join; 0 means any number.
	ExpiresAt time.Time `json:"expires_at"`
	Command   string    `json:"command"` // The command line to run on a new machine.
}

// States of an invitation.
const (
	InvitationOpen    = "open"
	InvitationUsed    = "used"
	InvitationExpired = "expired"
	InvitationRevoked = "revoked"
)

// Invitation describes an invitation.
type Invitation struct {
	ID        string    `json:"id"`
	State     string    `json:"state"` // One of open, used, expired or revoked.
	Uses      int       `json:"uses"`  // Number of nodes that may join in all; 0 means any number.
	Used      int       `json:"used"`  // Number of nodes that have received the cluster key.
	CreatedAt time.Time `json:"created_at"`
	ExpiresAt time.Time `json:"expires_at"`
	Worker    bool      `json:"worker,omitempty"` // Whether only temporary workers may join.
}

// InvitationList is the response to GET /v1/invitations, oldest first.
type InvitationList struct {
	Invitations []Invitation `json:"invitations"`
	Freshness
}

// Invite creates an invitation.
func (c *Client) Invite(ctx context.Context, wanted NewInvitation) (*MadeInvitation, error) {
	return send[MadeInvitation](ctx, c, http.MethodPost, "/v1/invitations", wanted)
}

// Invitations returns the open invitations and the most recently created closed ones.
func (c *Client) Invitations(ctx context.Context) (*InvitationList, error) {
	return get[InvitationList](ctx, c, "/v1/invitations")
}

// RevokeInvitation revokes the invitation with the given ID.
func (c *Client) RevokeInvitation(ctx context.Context, id string) error {
	return c.call(ctx, http.MethodDelete, "/v1/invitations/"+url.PathEscape(id), nil, nil, nil)
}

// ErrNotInvitation means that a text or a Token does not have the form of an invitation's token.
var ErrNotInvitation = errors.New("not an invitation token; copy the whole line from the output of brigade node invite")

// ParseInvitation parses the token of an invitation. It has the form of an API token, and always
// identifies the cluster's CA.
func ParseInvitation(text string) (Token, error) {
	t, ok := auth.Parse(strings.TrimSpace(text))
	if _, pinned := auth.Pin(t); !ok || !pinned {
		return Token{}, ErrNotInvitation
	}
	return t, nil
}

// JoinRequest is the body of POST /v1/join, which a new node sends to the peer port of a member.
type JoinRequest struct {
	Node string `json:"node"` // Name or ID of the new node, for the history.
	// A random value that the new node keeps until it has stored the keys. Repeating a request with
	// the same claim takes no further use of the invitation.
	Claim string `json:"claim"`
	// Whether the new node is a temporary worker.
	Worker bool `json:"worker,omitempty"`
}

// JoinResponse is the response to POST /v1/join.
type JoinResponse struct {
	Keys string `json:"keys"` // Content of the cluster's key file.
}

// Join redeems an invitation at a node's peer or gossip address. It sends the secret only after the
// node has proven that it belongs to the invitation's cluster. If the cluster rejects the
// invitation, the error is a Problem with the code CodeForbidden.
func Join(ctx context.Context, address string, invitation Token, request JoinRequest) (*JoinResponse, error) {
	if _, pinned := auth.Pin(invitation); !pinned {
		return nil, ErrNotInvitation
	}
	c, err := NewClient("https://"+address, invitation)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return send[JoinResponse](ctx, c, http.MethodPost, "/v1/join", request)
}
