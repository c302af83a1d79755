package api

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	maxBody      = 1<<20 + 64<<10 // in bytes; enough for the largest job file
	maxHeader    = 32 << 10       // in bytes
	writeTimeout = 4500 * time.Millisecond
	readTimeout  = 2 * time.Second // how long to wait for the leader before serving a read locally
	// firstElectionTimeout is how long after its start a node holds requests back until it has a leader.
	// It covers finding the other nodes, a heartbeat timeout and a second round of votes.
	firstElectionTimeout = 6 * time.Second

	abortTimeout = 3 * time.Second
	readyTimeout = 500 * time.Millisecond
	localTimeout = 20 * time.Second
	leaderPoll   = 50 * time.Millisecond
	indexPoll    = 5 * time.Millisecond
)

// Server serves the API of one node.
type Server struct {
	state    *localState
	auth     *authenticator
	limits   *rateLimiter
	router   *router
	handlers *handlers
	waiting  *waiters
}

// New returns a server for cfg. It panics if a required field is missing.
func New(cfg Config) *Server {
	protocol.RequireFields(cfg, "Forwarder", "Keys", "Issuer", "Spool", "Notices", "Rates", "Remotes", "Authority", "Now", "Sealer", "Version", "Metrics", "MetricsOpen",
		"Heartbeat", "Patience", "WriteTimeout", "RequireState", "Changes", "EventScope", "Drafts")
	cfg.setDefaults()
	node, leader, members, now, log := cfg.Node, cfg.Leader, cfg.Members, cfg.Now, cfg.Logger

	peers := &peerClient{node: node, members: members, transport: cfg.Forwarder, log: log}
	state := &localState{
		State: cfg.State, node: node, leader: leader, members: members, peers: peers, mustSync: cfg.RequireState,
		log: log, syncing: make(chan struct{}, 1), started: time.Now(),
	}
	out := &responder{state: state, version: cfg.Version, log: log}
	proposer := &proposer{node: node, state: state, leader: leader, peers: peers, now: now, log: log}

	s := &Server{state: state, waiting: newWaiters()}
	s.auth = &authenticator{
		node: node, version: cfg.Version, localToken: cfg.Token, metricsOpen: cfg.MetricsOpen, state: state,
		authority: cfg.Authority, failures: newRateLimiters(failureBurst, failureInterval), out: out, now: now, log: log,
	}
	s.limits = &rateLimiter{
		calls: newRateLimiters(callBurst, callInterval), probes: newRateLimiters(probeBurst, probeInterval),
		out: out, now: now, log: log,
	}
	s.handlers = &handlers{
		jobs:         jobHandlers{jobs: cfg.Jobs, state: state, leader: leader, proposer: proposer, spool: cfg.Spool, log: log},
		preview:      previewHandler{node: node, jobs: cfg.Jobs, members: members, peers: peers, log: log},
		reports:      reportHandlers{jobs: cfg.Jobs, state: state},
		rates:        rateHandlers{rates: cfg.Rates, state: state, members: members, now: now},
		machines:     machineHandlers{state: state, leader: leader, members: members, proposer: proposer, log: log},
		snapshot:     snapshotHandler{control: cfg.Control, state: state, peers: peers, waiting: s.waiting, out: out, log: log},
		profile:      profileHandler{waiting: s.waiting, out: out, log: log},
		settings:     settingHandlers{state: state, proposer: proposer, sealer: cfg.Sealer, notices: cfg.Notices, log: log},
		keys:         keyHandlers{node: node, keys: cfg.Keys, state: state, proposer: proposer, log: log},
		destinations: destinationHandlers{state: state, proposer: proposer, log: log},
		remotes:      remoteHandlers{node: node, remotes: cfg.Remotes, state: state, proposer: proposer, log: log},
		history:      historyHandlers{state: state, proposer: proposer},
		drafts: draftHandlers{
			drafts: cfg.Drafts, members: members, peers: peers, plans: make(slots, maxPlans), browsers: make(slots, maxBrowsers),
			runs: &planRuns{node: node, log: log},
		},
		tokens: tokenHandlers{
			state: state, proposer: proposer, sealer: cfg.Sealer, authority: cfg.Authority, now: now, log: log,
		},
		node: nodeHandlers{
			node: node, state: state, leader: leader, members: members, peers: peers, proposer: proposer,
			control: cfg.Control, metrics: cfg.Metrics, log: log,
			openAPI: sync.OnceValues(func() ([]byte, error) { return openAPI(s.router.routes, cfg.Version) }),
		},
		watcher: &watcher{
			state: state, members: members, changes: &changeLog{}, waiting: s.waiting, auth: s.auth, out: out,
			heartbeat: cfg.Heartbeat, writeTimeout: cfg.Patience, log: log,
		},
	}
	s.handlers.invitations = invitationHandlers{
		issuer: cfg.Issuer, tokens: &s.handlers.tokens, state: state, proposer: proposer, now: now, log: log,
		rejections: newRateLimiters(failureBurst, failureInterval),
	}
	s.handlers.keys.issuer, s.handlers.keys.invitations = cfg.Issuer, &s.handlers.invitations
	s.router = &router{state: state, peers: peers, proposer: proposer, watcher: s.handlers.watcher, out: out, log: log}
	s.router.intake, s.router.writeTimeout = s.newIntake(&cfg), cfg.WriteTimeout
	s.auth.losses = s.router.intake.losses
	s.router.register(s.handlers.routes(cfg.MetricsOpen))
	return s
}

// newIntake returns the server's intake, and sets up the handlers that it calls.
func (s *Server) newIntake(cfg *Config) *intake {
	peers, changes := s.router.peers, &s.handlers.changes
	losses := &lossReporter{
		state: s.state, peers: peers, record: changes.recordLoss, closed: s.waiting.closed, log: cfg.Logger,
		pending: map[eventSender]loss{}, addresses: map[senderAddress]eventSender{},
	}
	*changes = changeHandlers{state: s.state, leader: cfg.Leader, queue: cfg.Changes, scope: cfg.EventScope, losses: losses}
	return &intake{
		state: s.state, peers: peers, losses: losses, out: s.router.out,
		budget: semaphore.NewWeighted(maxIntakeBytes), timeout: submitTimeout,
	}
}

// Handler returns the handler for clients. All routes require a token, except /healthz, /readyz
// and, if Config.MetricsOpen is set, /metrics.
func (s *Server) Handler() http.Handler { return s.auth.clients(s.limits.wrap(s.router)) }

// PeerHandler returns the handler for requests forwarded by other nodes. The connection must
// already have authenticated the peer, which in turn has authenticated the caller.
func (s *Server) PeerHandler() http.Handler { return s.auth.peers(s.router) }

// AwaitState blocks until this node has caught up with a leader for the first time, or ctx is
// canceled. A node calls it at startup, so that it can serve reads even if it loses the leader
// before the first request arrives.
func (s *Server) AwaitState(ctx context.Context) {
	for ctx.Err() == nil {
		if s.state.awaitFirstSync(ctx, readTimeout) == nil {
			return
		}
	}
}

// HasState reports whether this node holds the whole replicated state and has caught up with a
// leader since it started. The state may have become stale since then.
func (s *Server) HasState() bool { return s.state.hasState() }

// Redeem exchanges a sign-in code for its bearer token. Each code can be redeemed only once.
func (s *Server) Redeem(code string) (bearer string, ok bool) {
	return s.handlers.tokens.links.take(code, s.handlers.tokens.now())
}

// Close ends all long polls and event streams, which would otherwise delay the HTTP server's
// shutdown. It also cancels the background plans.
func (s *Server) Close() {
	s.waiting.close()
	s.handlers.drafts.runs.close()
}

// HTTPServer returns an HTTP server with timeouts and a header size limit that protect it from slow
// clients.
func HTTPServer(h http.Handler, log *slog.Logger) *http.Server {
	return &http.Server{
		Handler: h, MaxHeaderBytes: maxHeader, ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 60 * time.Second, IdleTimeout: 2 * time.Minute,
	}
}

// ServerTLS returns the TLS configuration for the API port. It calls cert for each connection, so
// the certificate can change while the port is open.
func ServerTLS(cert func() (*tls.Certificate, error)) *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS13,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return cert() },
	}
}

// LimitConnections limits l to 1,024 concurrent connections, and to 256 per address (per /64 for
// IPv6). Excess connections are closed immediately. That opens a gap for a job whose events come from
// the same address.
func (s *Server) LimitConnections(l net.Listener) net.Listener {
	return limitConnections(l, s.router.intake.losses.connectionRefused)
}

func limitConnections(l net.Listener, refused func(netip.Prefix)) net.Listener {
	return &limitedListener{Listener: l, Refused: refused, Conns: connCounter[netip.Prefix]{Max: maxConnections, MaxPerKey: maxConnectionsPerAddress}}
}
