package api

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/openapi"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
)

// Issuer hands cluster keys to other nodes.
type Issuer interface {
	// Authority returns the hash of the CA with which the nodes identify themselves to new nodes.
	Authority() ([32]byte, error)
	// JoinAddress returns the address that a new node should use to reach the given node.
	JoinAddress(node string) string
	// KeyFile returns the content of a new node's key file. It fails while a new node could not
	// decrypt the stored secrets with it.
	KeyFile() (string, error)
	// LinkAuthority returns the certificates for fsm.LinkAuthority, given two key IDs.
	LinkAuthority(from, to string) ([][]byte, error)
	// SpreadKey makes a node send its new key to all nodes that manage their own key file. If the
	// node is one of those and has no new key, it generates one.
	SpreadKey(ctx context.Context, node string) error
}

const (
	invitationsPath = "/v1/invitations"
	joinPath        = "/v1/join"        // on the peer port, for clients without the cluster key
	redemptionsPath = "/v1/redemptions" // carries a request for joinPath to the leader

	defaultInvitationTTL = time.Hour
	maxInvitationDays    = 365
	minClaim             = 16 // in characters

	joinBurst    = 20 // attempts to redeem an invitation, per address
	joinInterval = time.Second
)

// invitationHandlers serves the invitations with which new nodes obtain the cluster key.
type invitationHandlers struct {
	issuer   Issuer // nil on a standalone node
	tokens   *tokenHandlers
	state    *localState
	proposer *proposer
	now      func() time.Time
	log      *slog.Logger

	rejections *rateLimiters // limits the log lines about rejected attempts, by network
}

// routes returns the part of the route table that concerns invitations.
func (h *invitationHandlers) routes() []route {
	op := openapi.New
	return []route{
		{"GET " + invitationsPath, preferLeader, fsm.Admin, h.list, op("listInvitations", "List invitations, oldest first").
			Returns(client.InvitationList{})},
		{"POST " + invitationsPath, atLeader, fsm.Admin, h.add, op("addInvitation", "Invite new nodes; the token is returned only once").
			OptionalBody(client.NewInvitation{}).Returns(client.MadeInvitation{}).Status(http.StatusCreated).Errors(conflict)},
		{"DELETE " + invitationsPath + "/{id}", atLeader, fsm.Admin, h.revoke, op("revokeInvitation", "Revoke an invitation").
			Returns(client.Created{}).Errors(missing)},
		{"POST " + redemptionsPath, atLeader, rolePeer, h.redeem, op("redeemInvitation", "Exchange an invitation for the cluster keys").
			Body(redemption{}).Returns(client.JoinResponse{})},
	}
}

func (h *invitationHandlers) list(context.Context, *request) (*response, error) {
	states := map[error]string{
		nil: client.InvitationOpen, fsm.ErrInvitationUsed: client.InvitationUsed,
		fsm.ErrInvitationExpired: client.InvitationExpired, fsm.ErrInvitationRevoked: client.InvitationRevoked,
	}
	d := &client.InvitationList{Invitations: []client.Invitation{}}
	h.state.Read(func(state *fsm.State) {
		for _, v := range state.Invitations() {
			d.Invitations = append(d.Invitations, client.Invitation{
				ID: v.ID, State: states[v.Closed(h.now().UnixNano())], Uses: v.Uses, Used: len(v.Claims) + v.Dropped,
				CreatedAt: time.Unix(0, v.Created).UTC(), ExpiresAt: time.Unix(0, v.Expires).UTC(), Worker: v.Worker,
			})
		}
	})
	return &response{document: d}, nil
}

func (h *invitationHandlers) add(ctx context.Context, in *request) (*response, error) {
	cmd, err := parseNewInvitation(in.body)
	if err != nil {
		return nil, err
	}
	if h.issuer == nil {
		return nil, errStandalone()
	}
	authority, err := h.issuer.Authority()
	if err != nil {
		return nil, err
	}
	seed, err := tokenSeed(in)
	if err != nil {
		return nil, err
	}
	h.tokens.sealSeed(in, seed)
	token := auth.New(auth.DeriveID(seed), seed)
	cmd.ID, cmd.Hash = auth.ID(token), hashOf(auth.Secret(token))
	target := fmt.Sprintf("%s uses=%d ttl=%v", cmd.ID, cmd.Uses, time.Duration(cmd.Lifetime))
	start := cmdline.New("node start").With("--join", h.issuer.JoinAddress(in.caller.Node))
	if cmd.Worker {
		target, start = target+" worker", start.With("--worker")
	}
	if err := h.proposer.propose(ctx, in, "invite", target, cmd); err != nil {
		return nil, explainInviteError(err)
	}
	if in.replay != nil {
		if seed, err = h.tokens.openSeed(in); err != nil {
			return nil, err
		}
		token = auth.New(auth.DeriveID(seed), seed)
	} else {
		h.log.Info("invitation created", "id", cmd.ID, "uses", cmd.Uses, "by", in.caller)
	}
	var made *fsm.Invitation
	h.state.Read(func(state *fsm.State) { made = state.Invitation(auth.ID(token)) })
	if made == nil {
		return nil, problemf(http.StatusConflict, client.CodeConflict, "no such invitation",
			"the invitation was created but no longer exists")
	}
	return &response{status: http.StatusCreated, document: &client.MadeInvitation{
		ID: made.ID, Token: auth.Line(token.For(authority)), Uses: made.Uses, ExpiresAt: time.Unix(0, made.Expires).UTC(),
		Command: start.String(),
	}}, nil
}

// parseNewInvitation returns the command for a request body, without an ID and a hash.
func parseNewInvitation(body []byte) (cmd fsm.PutInvitation, err error) {
	const maxTTL = maxInvitationDays * 24 * 60 * 60
	var wanted client.NewInvitation
	if err := decodeOptional(body, &wanted); err != nil {
		return cmd, err
	}
	switch {
	case wanted.Uses < 0 || wanted.Uses > fsm.MaxInvitationUses:
		return cmd, badRequest("an invitation can have 1 to %d uses", fsm.MaxInvitationUses)
	case wanted.TTL < 0 || wanted.TTL > maxTTL:
		return cmd, badRequest("an invitation can be valid for 1 second to %d days", maxInvitationDays)
	}
	lifetime := cmp.Or(time.Duration(wanted.TTL)*time.Second, defaultInvitationTTL)
	if !wanted.Worker {
		wanted.Uses = cmp.Or(wanted.Uses, 1)
	}
	return fsm.PutInvitation{Uses: wanted.Uses, Lifetime: int64(lifetime), Worker: wanted.Worker}, nil
}

func errStandalone() error {
	return problemf(http.StatusConflict, client.CodeConflict, "standalone node",
		"this node runs standalone on loopback; stop it and run brigade node start --bind ADDRESS with this "+
			"machine's IP address, which keeps its jobs; a cluster on loopback needs a key file instead "+
			"(see docs/reference/nodes.md)")
}

// explainInviteError converts an error from proposing fsm.PutInvitation to a problem.
func explainInviteError(err error) error {
	if errors.Is(err, fsm.ErrTooManyInvitations) {
		return problemf(http.StatusConflict, client.CodeConflict, "too many invitations",
			"%d invitations are already open; revoke one first", fsm.MaxInvitations)
	}
	if early, ok := errors.AsType[*fsm.LevelError](err); ok {
		what := "joining by invitation"
		if early.Need == fsm.WorkerLevel {
			what = "inviting temporary workers"
		}
		return &fsm.LevelError{What: what, Need: early.Need, Have: early.Have}
	}
	return err
}

func hashOf(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

func (h *invitationHandlers) revoke(ctx context.Context, in *request) (*response, error) {
	id := in.PathValue("id")
	var known *fsm.Invitation
	h.state.Read(func(state *fsm.State) { known = state.Invitation(id) })
	if known == nil { // The ID is not repeated, because it may be a whole token.
		return nil, notFound("no invitation has this ID; brigade node invite list shows the IDs")
	}
	if err := h.proposer.propose(ctx, in, "invite-rm", id, fsm.RevokeInvitation{ID: id}); err != nil {
		return nil, err
	}
	h.log.Info("invitation revoked", "id", id, "by", in.caller)
	return &response{document: &client.Created{ID: id}}, nil
}

// redemption is a new node's request, as a member passes it to the leader.
type redemption struct {
	ID    string `json:"id"`
	Hash  []byte `json:"hash"`  // of the secret
	Claim []byte `json:"claim"` // hash of client.JoinRequest.Claim
	Node  string `json:"node"`  // name or ID of the new node

	Worker bool `json:"worker,omitempty"` // the new node is a temporary worker
}

// redeem takes one use of an invitation, and responds with the cluster keys.
func (h *invitationHandlers) redeem(ctx context.Context, in *request) (*response, error) {
	var r redemption
	if err := decode(in.body, &r); err != nil {
		return nil, err
	}
	if h.issuer == nil {
		return nil, errStandalone()
	}
	cmd := fsm.RedeemInvitation{ID: r.ID, Hash: r.Hash, Claim: r.Claim, At: h.now().UnixNano(), Worker: r.Worker}
	var repeated bool
	var err error
	h.state.Read(func(state *fsm.State) { repeated, err = state.CheckRedemption(cmd) })
	if err != nil {
		return nil, h.rejectRedemption(in, err)
	}
	keys, err := h.issuer.KeyFile()
	if err != nil {
		return nil, problemf(http.StatusConflict, client.CodeKeyState, "not ready for new nodes", "%v", err)
	}
	if !repeated {
		if err := h.proposer.propose(ctx, in, "join", r.Node, cmd); err != nil {
			return nil, h.rejectRedemption(in, err)
		}
	}
	h.log.Info("invitation redeemed", "id", r.ID, "new_node", r.Node, "from", in.caller.From, "repeated", repeated)
	return &response{document: &client.JoinResponse{Keys: keys}}, nil
}

// rejectRedemption converts the reason why an invitation admits no node to a problem. It returns
// other errors unchanged.
func (h *invitationHandlers) rejectRedemption(in *request, err error) error {
	switch {
	case errors.Is(err, fsm.ErrWorkersOnly):
		return problemf(http.StatusForbidden, client.CodeForbidden, "invitation rejected",
			"the invitation admits only temporary workers; add --worker")
	case errors.Is(err, fsm.ErrWorkerTooEarly):
		return problemf(http.StatusForbidden, client.CodeForbidden, "invitation rejected", "%v", err)
	}
	for reason, text := range map[error]string{
		fsm.ErrNoInvitation:      "the token is wrong, or the cluster no longer has its invitation",
		fsm.ErrInvitationUsed:    "the invitation has already been used",
		fsm.ErrInvitationExpired: "the invitation has expired",
		fsm.ErrInvitationRevoked: "the invitation has been revoked",
	} {
		if !errors.Is(err, reason) {
			continue
		}
		if _, shouldLog := h.rejections.Allow(networkOf(in.caller.From).String(), h.now()); shouldLog {
			h.log.Warn("rejected an attempt to join", "from", in.caller.From, "reason", text)
		}
		return problemf(http.StatusForbidden, client.CodeForbidden, "invitation rejected",
			"%s; create another with brigade node invite on a node of the cluster", text)
	}
	return err
}

// linkAuthority keeps the invitations that have not expired usable after the key from is retired.
func (h *invitationHandlers) linkAuthority(ctx context.Context, from, to string) error {
	needed := false
	h.state.Read(func(state *fsm.State) {
		needed = slices.ContainsFunc(state.Invitations(), func(v *fsm.Invitation) bool { return v.Expires > h.now().UnixNano() })
	})
	if !needed || h.issuer == nil {
		return nil
	}
	link, err := h.issuer.LinkAuthority(from, to)
	if err != nil {
		return err
	}
	result, err := h.proposer.leader.Propose(ctx, fsm.LinkAuthority{Certificates: link})
	return errors.Join(err, result.Err)
}

// JoinHandler returns the handler for the peer port's clients that have no cluster key. Its only
// route redeems an invitation.
func (s *Server) JoinHandler() http.Handler {
	attempts, out := newRateLimiters(joinBurst, joinInterval), s.router.out
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := s.auth.newCaller(w, r)
		if allowed, _ := attempts.Allow(networkOf(c.From).String(), s.auth.now()); !allowed {
			out.fail(w, r, tooManyRequests(w, "1", "too many attempts to join from this address"))
			return
		}
		inner, err := newRedemptionRequest(r, c)
		if err != nil {
			out.fail(w, r, err)
			return
		}
		s.router.ServeHTTP(w, inner)
	})
}

// newRedemptionRequest converts a new node's request to the one that this node makes on its behalf.
// The result has none of the client's headers, and none of its secrets.
func newRedemptionRequest(r *http.Request, c Caller) (*http.Request, error) {
	if r.Method != http.MethodPost || r.URL.Path != joinPath {
		return nil, notFound("this is the node's peer port, not its API; without the cluster key, it serves only POST %s", joinPath)
	}
	token, ok := auth.Parse(bearerToken(r))
	if !ok {
		return nil, unauthorized(client.CodeUnauthorized, "an invitation is required: Authorization: Bearer TOKEN")
	}
	body, err := io.ReadAll(r.Body) // The peer port limits its size.
	if err != nil {
		return nil, bodyProblem(err)
	}
	var join client.JoinRequest
	if json.Unmarshal(body, &join) != nil || len(join.Claim) < minClaim {
		return nil, badRequest("expected a JSON object with a claim of at least %d characters", minClaim)
	}
	body, err = json.Marshal(redemption{
		ID: auth.ID(token), Hash: hashOf(auth.Secret(token)), Claim: hashOf(join.Claim), Node: wire.Sanitize(join.Node, maxName),
		Worker: join.Worker,
	})
	if err != nil {
		return nil, err
	}
	// The role only labels the event in the history: an invitation acts for the admin who made it.
	c.Name, c.Token, c.Role = "invitation", wire.Sanitize(auth.ID(token), maxName), fsm.Admin
	ctx := context.WithValue(context.WithValue(r.Context(), callerKey{}, c), peerKey{}, true)
	return http.NewRequestWithContext(ctx, http.MethodPost, redemptionsPath, bytes.NewReader(body))
}
