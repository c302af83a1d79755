package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// tokenHandlers serves API tokens and sign-in links.
type tokenHandlers struct {
	state     *localState
	proposer  *proposer
	sealer    Sealer          // may be nil
	authority func() [32]byte // see Config.Authority
	links     linkStore
	now       func() time.Time
	log       *slog.Logger
}

// seedHeader carries the secret for a new token, so that a retried request creates the same token.
// Only nodes may send it.
const seedHeader = "Brigade-Token-Seed"

// authorityHeader carries the CA hash of the node that received a request for a token. Only nodes may
// send it.
const authorityHeader = "Brigade-Token-Authority"

const tokensPath = "/v1/tokens"

const maxLifetime = 100 * 365 * 24 * time.Hour

func (h *tokenHandlers) describe(t *fsm.Token) client.TokenInfo {
	return client.TokenInfo{
		ID: t.ID, Name: t.Name, Role: t.Role, Job: t.Job, CreatedAt: jobstatus.TimeOf(t.Created), ExpiresAt: jobstatus.TimeOf(t.Expires),
		Expired: t.Expires != 0 && h.now().UnixNano() >= t.Expires,
	}
}

func (h *tokenHandlers) list(_ context.Context, in *request) (*response, error) {
	limit, err := queryInt(in, "limit", maxPage, 1, maxPage)
	if err != nil {
		return nil, err
	}
	after := in.URL.Query().Get("after")
	d := &client.TokenList{Tokens: []client.TokenInfo{}}
	h.state.Read(func(state *fsm.State) {
		for _, t := range state.Tokens() {
			switch {
			case t.Name <= after:
				continue
			case len(d.Tokens) == int(limit):
				d.Next = d.Tokens[limit-1].Name
				return
			}
			d.Tokens = append(d.Tokens, h.describe(t))
		}
	})
	return &response{document: d}, nil
}

func (h *tokenHandlers) add(ctx context.Context, in *request) (*response, error) {
	var wanted client.NewToken
	if err := decode(in.body, &wanted); err != nil {
		return nil, err
	}
	if err := checkNewToken(&wanted); err != nil {
		return nil, err
	}
	seed, err := tokenSeed(in)
	if err != nil {
		return nil, err
	}
	h.sealSeed(in, seed)
	token := auth.New(auth.DeriveID(seed), seed)
	hash := sha256.Sum256([]byte(auth.Secret(token)))
	cmd := fsm.PutToken{
		ID: auth.ID(token), Name: wanted.Name, Role: wanted.Role, Hash: hash[:], Lifetime: int64(time.Duration(wanted.ExpiresIn) * time.Second),
	}
	if err := h.bindToJob(&cmd, wanted.Job); err != nil {
		return nil, err
	}
	target := strings.TrimSpace(wanted.Name + " " + string(wanted.Role) + " " + wanted.Job)
	if err := h.proposer.propose(ctx, in, "token-add", target, cmd); errors.Is(err, fsm.ErrTokenExists) {
		return nil, problemWith(http.StatusConflict, client.CodeTokenExists, "a token with this name already exists",
			message.New("api.token_exists", "a token named %q already exists; remove it first or choose another name", wanted.Name))
	} else if err != nil {
		return nil, err
	}
	if in.replay != nil {
		if seed, err = h.openSeed(in); err != nil {
			return nil, err
		}
		token = auth.New(auth.DeriveID(seed), seed)
	} else {
		h.log.Info("token created", "name", wanted.Name, "role", wanted.Role, "id", auth.ID(token), "by", in.caller)
	}
	var made *fsm.Token
	h.state.Read(func(state *fsm.State) { made = state.Token(auth.ID(token)) })
	if made == nil {
		return nil, problemf(http.StatusConflict, client.CodeNoToken, "no such token", "token %q was created but has since been removed", wanted.Name)
	}
	document := &client.MadeToken{TokenInfo: h.describe(made), Token: auth.Line(token.For(h.authorityFor(in)))}
	return &response{status: http.StatusCreated, document: document}, nil
}

// authorityFor returns the CA hash for a new token. A leader without TLS has none, but the token
// must still work at the node that received the request.
func (h *tokenHandlers) authorityFor(in *request) [auth.AuthoritySize]byte {
	own := h.authority()
	received, err := base64.RawURLEncoding.DecodeString(in.Header.Get(authorityHeader))
	if err != nil || len(received) != auth.AuthoritySize {
		return own // That node is of an earlier release.
	}
	return cmp.Or(own, [auth.AuthoritySize]byte(received))
}

// setTokenAuthority adds the CA hash of the node that receives a request for a token. It ignores all
// other requests.
func setTokenAuthority(r *http.Request, authority [auth.AuthoritySize]byte) {
	if r.Method == http.MethodPost && r.URL.Path == tokensPath {
		r.Header.Set(authorityHeader, base64.RawURLEncoding.EncodeToString(authority[:]))
	}
}

// bindToJob limits a new token to the job with the given ID, unless that is empty.
func (h *tokenHandlers) bindToJob(cmd *fsm.PutToken, id string) error {
	if id == "" {
		return nil
	}
	job, err := h.state.job(id)
	if err != nil {
		return err
	}
	cmd.Job, cmd.Nonce = job.ID, job.Nonce
	return rejectChild("create a token for", job)
}

func checkNewToken(t *client.NewToken) error {
	switch {
	case t.Name == auth.LocalID:
		return badRequest("the name %q is reserved for the token in each node's data directory", auth.LocalID)
	case !fsm.ValidTokenName(t.Name), t.Name == ".", t.Name == "..":
		// "." and ".." cannot be used in a URL path
		return badRequest("invalid token name %q: expected 1 to 64 letters, digits, dots, underscores or hyphens", wire.Sanitize(t.Name, wire.MaxEcho))
	case (t.Role == fsm.EventSender) != (t.Job != ""):
		return badRequest("the role events requires a job, and no other role can have one")
	case !t.Role.Valid() && t.Role != fsm.EventSender:
		return badRequest("unknown role %q; expected viewer, operator or admin", wire.Sanitize(string(t.Role), wire.MaxEcho))
	case t.ExpiresIn < 0 || t.ExpiresIn > int64(maxLifetime/time.Second):
		return badRequest("expires_in_seconds must be between 0 and %d", int64(maxLifetime/time.Second))
	}
	return nil
}

// setTokenSeed generates the secret for a new token or invitation on the node that receives the
// request. It ignores all other requests.
func setTokenSeed(r *http.Request) {
	if r.Method == http.MethodPost && (r.URL.Path == tokensPath || r.URL.Path == invitationsPath) {
		seed := make([]byte, auth.SeedSize)
		rand.Read(seed) // rand.Read never returns an error
		r.Header.Set(seedHeader, base64.RawURLEncoding.EncodeToString(seed))
	}
}

func tokenSeed(in *request) (seed [auth.SeedSize]byte, err error) {
	raw, err := base64.RawURLEncoding.DecodeString(in.Header.Get(seedHeader))
	if err != nil || len(raw) != auth.SeedSize {
		return seed, badRequest("invalid %s header", seedHeader)
	}
	return [auth.SeedSize]byte(raw), nil
}

func (h *tokenHandlers) remove(ctx context.Context, in *request) (*response, error) {
	name := in.PathValue("name")
	if in.replay != nil {
		return &response{document: &client.Created{ID: string(in.replay.Answer)}}, nil
	}
	id := ""
	h.state.Read(func(state *fsm.State) {
		for _, t := range state.Tokens() {
			if t.Name == name {
				id = t.ID
			}
		}
	})
	return h.revoke(ctx, in, name, id)
}

// endOwn revokes the caller's own token. Every role may do this.
func (h *tokenHandlers) endOwn(ctx context.Context, in *request) (*response, error) {
	if in.caller.Token == "" {
		return nil, problemWith(http.StatusConflict, client.CodeConflict, "cannot revoke the token",
			message.New("api.local_token", "the local token in a node's data directory cannot be revoked"))
	}
	return h.revoke(ctx, in, in.caller.Name, in.caller.Token)
}

func (h *tokenHandlers) revoke(ctx context.Context, in *request, name, id string) (*response, error) {
	if id == "" {
		return nil, problemWith(http.StatusNotFound, client.CodeNoToken, "no such token",
			message.New("api.no_token", "token %q not found", name))
	}
	if in.idempotency != nil {
		in.idempotency.savedResponse = []byte(id)
	}
	if err := h.proposer.propose(ctx, in, "token-rm", name, fsm.RemoveToken{ID: id}); err != nil {
		return nil, err
	}
	h.log.Info("token removed", "name", name, "id", id, "by", in.caller)
	return &response{document: &client.Created{ID: id}}, nil
}

// showOwn returns the name, role and expiration time of the caller's token.
func (h *tokenHandlers) showOwn(_ context.Context, in *request) (*response, error) {
	d := &client.OwnToken{TokenInfo: client.TokenInfo{Name: in.caller.Name, Role: in.caller.Role}}
	h.state.Read(func(state *fsm.State) {
		if t := state.Token(in.caller.Token); t != nil {
			d.TokenInfo = h.describe(t)
		}
	})
	return &response{document: d}, nil
}

// sealSeed stores the sealed token secret with the idempotency record, so that a repeated request
// can return the same token.
func (h *tokenHandlers) sealSeed(in *request, seed [auth.SeedSize]byte) {
	if in.idempotency != nil && h.sealer != nil {
		in.idempotency.savedResponse = h.sealer.Seal(seed[:], wire.Concat("brigade answer", string(in.idempotency.Key)))
	}
}

// openSeed returns the seed that sealSeed stored when the request first took effect.
func (h *tokenHandlers) openSeed(in *request) (seed [auth.SeedSize]byte, err error) {
	if h.sealer != nil && len(in.replay.Answer) > 0 {
		secret, err := h.sealer.Open(in.replay.Answer, wire.Concat("brigade answer", string(in.idempotency.Key)))
		if err == nil && len(secret) == auth.SeedSize {
			return [auth.SeedSize]byte(secret), nil
		}
	}
	return seed, problemf(http.StatusConflict, client.CodeConflict, "request already processed",
		"a request with this idempotency key was already processed, but its response cannot be replayed because the "+
			"cluster key has changed")
}

func (h *tokenHandlers) addLink(_ context.Context, in *request) (*response, error) {
	token := bearerToken(in.Request)
	if len(in.body) > 0 {
		var wanted client.NewLink
		if err := decode(in.body, &wanted); err != nil {
			return nil, err
		}
		if wanted.Token != "" {
			t, ok := auth.Parse(wanted.Token)
			if !ok {
				return nil, badRequest("the token field does not contain a valid token")
			}
			token = auth.Bearer(t)
		}
	}
	code, expires := h.links.add(token, h.now())
	return &response{status: http.StatusCreated, document: &client.Link{Code: code, ExpiresAt: expires.UTC()}}, nil
}

// Limits on the number of sign-in links that a node holds, and on their lifetime.
const (
	maxLinks     = 1000
	linkLifetime = 10 * time.Minute
)

// linkStore maps the sign-in codes issued by this node to tokens. It is held in memory only, and is
// keyed by the hash of each code.
type linkStore struct {
	mu     sync.Mutex
	byHash map[[sha256.Size]byte]link
}

type link struct {
	bearer  string
	expires time.Time
}

// add stores a token under a new code and removes expired links. If the store is still full, it
// evicts the link that expires first.
func (l *linkStore) add(bearer string, now time.Time) (code string, expires time.Time) {
	var raw [auth.SeedSize]byte
	rand.Read(raw[:]) // rand.Read never returns an error
	code, expires = base64.RawURLEncoding.EncodeToString(raw[:]), now.Add(linkLifetime)
	l.mu.Lock()
	defer l.mu.Unlock()
	var oldest [sha256.Size]byte
	for hash, one := range l.byHash {
		if !now.Before(one.expires) {
			delete(l.byHash, hash)
		} else if first, ok := l.byHash[oldest]; !ok || one.expires.Before(first.expires) {
			oldest = hash
		}
	}
	if len(l.byHash) >= maxLinks {
		delete(l.byHash, oldest)
	}
	if l.byHash == nil {
		l.byHash = map[[sha256.Size]byte]link{}
	}
	l.byHash[sha256.Sum256([]byte(code))] = link{bearer, expires}
	return code, expires
}

// take returns the token for a code and deletes the code, so that it can be used only once.
func (l *linkStore) take(code string, now time.Time) (bearer string, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	hash := sha256.Sum256([]byte(code))
	one, ok := l.byHash[hash]
	delete(l.byHash, hash)
	return one.bearer, ok && now.Before(one.expires)
}
