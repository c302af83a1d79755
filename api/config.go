package api

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/scheduler"
)

// Config holds a server's dependencies and options. Node, Token, State, Leader, Jobs, Members,
// Control and Logger are required.
type Config struct {
	Node      string // this node's ID
	Token     client.Token
	State     State
	Leader    Leader
	Jobs      Jobs
	Members   Members
	Control   Control
	Forwarder Forwarder // nil if there are no other nodes
	Keys      Keys      // nil if there is no cluster key
	Issuer    Issuer    // nil if there is no cluster key
	Spool     Spool     // if nil, lists cannot be uploaded
	Notices   Notices   // if nil, notifications are unavailable
	Rates     Rates     // if nil, there is no throughput history
	Remotes   Remotes   // if nil, remotes are unavailable
	Drafts    Drafts    // if nil, jobs cannot be browsed for, converted or planned
	Logger    *slog.Logger
	// Authority returns the hash of the CA that currently signs the nodes' certificates, which is
	// embedded in new tokens. It returns zero if the API listens only on loopback. A nil Authority
	// always yields zero.
	Authority func() [32]byte
	Now       func() time.Time // defaults to time.Now
	Sealer    Sealer           // if nil, secrets cannot be stored or replayed
	Version   string           // this node's version
	// Metrics serves GET /metrics, and may be nil. If MetricsOpen is set, that route needs no
	// token.
	Metrics     http.Handler
	MetricsOpen bool
	// Heartbeat is the interval between keepalives on an event stream. Zero means 15 s.
	Heartbeat time.Duration
	// Patience is the write timeout for an event stream's client. Zero means 10 s.
	Patience time.Duration
	// WriteTimeout is how long a change may wait for the leader. Zero means 4.5 s.
	WriteTimeout time.Duration
	// RequireState makes reads of the state fail until the node has caught up with a leader for the
	// first time. A caller that sets it must also run AwaitState.
	RequireState bool
	// Changes stores the changes of watching jobs. If it is nil, changes and events are rejected.
	Changes ChangeQueue
	// EventScope returns the part of a store whose events concern a job. Changes requires it.
	EventScope func(*fsm.Job) (change.Scope, error)
}

func (cfg *Config) setDefaults() {
	if cfg.Heartbeat <= 0 {
		cfg.Heartbeat = defaultHeartbeat
	}
	if cfg.Patience <= 0 {
		cfg.Patience = defaultStreamTimeout
	}
	if cfg.WriteTimeout <= 0 {
		cfg.WriteTimeout = writeTimeout
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Authority == nil {
		cfg.Authority = func() [32]byte { return [32]byte{} }
	}
}

// State is this node's copy of the replicated state. *fsm.Machine implements it.
type State interface {
	Read(func(*fsm.State))
	// HashAt returns the hash of the encoded state and the log index at which it was computed.
	HashAt() (index uint64, hash [32]byte)
	// Changed returns a channel that is closed at the next change.
	Changed() <-chan struct{}
}

// Leader is this node's scheduler. *scheduler.Leader implements it.
type Leader interface {
	// Propose commits a command. If this node is not the leader, the error wraps
	// scheduler.ErrNotLeader.
	Propose(ctx context.Context, cmd fsm.Command) (fsm.Result, error)
	// Status returns a job's status. On the leader, it includes the progress of running tasks.
	Status(id string) (scheduler.Status, bool)
	// Held returns the progress of a node's tasks, by task ID. Only the leader has this
	// information.
	Held(node string) map[uint64]scheduler.HeldWork
	// Ready waits until this node is the leader and has applied all previously committed entries.
	Ready(ctx context.Context) error
	// WindDown stops the tasks of a job, and starts no others until resume is called.
	WindDown(ctx context.Context, id string) (resume func())
	// NodeStatuses returns what the nodes' polls have shown, by node ID.
	NodeStatuses() map[string]scheduler.NodeStatus
}

// Jobs interprets job configurations, which are opaque to this package and to the state machine.
type Jobs interface {
	Inquiries
	// Submission converts a submitted job configuration to a command, and seals its credentials. It
	// returns an InvalidJob error if the configuration is invalid.
	Submission(ctx context.Context, description, nonce []byte) (fsm.SubmitJob, error)
	// Edit returns the change that replaces a job's configuration. Masked secrets keep their
	// current values.
	Edit(ctx context.Context, job *fsm.Job, description []byte) (Change, error)
	// Description returns a job's configuration in the form that clients submit, with secrets
	// masked.
	Description(job *fsm.Job) (any, error)
	// Preview checks a job configuration and its destination without submitting the job. It returns
	// an InvalidJob error if the configuration is invalid.
	Preview(ctx context.Context, description []byte) (*client.Preview, error)
	// AbortUploads aborts the job's multipart uploads. It is called before the state discards their
	// IDs.
	AbortUploads(ctx context.Context, job *fsm.Job) error
	// PreviewEdit is like Preview, for the edited configuration of the job with the given ID.
	PreviewEdit(ctx context.Context, id string, description []byte) (*client.Preview, error)
	// PreviewSource reports whether the source bucket of a job is missing.
	PreviewSource(ctx context.Context, description []byte) (*client.Preview, error)
	// Derive returns the command that submits a job with the options and credentials of base. check
	// is the job that wanted.Repair names, or nil.
	Derive(ctx context.Context, base, check *fsm.Job, wanted client.DerivedJob, nonce []byte) (fsm.SubmitJob, error)
	// Openable returns an error if the key that sealed the job's credentials is not available.
	Openable(job *fsm.Job) error
	// InspectGate examines a job's servers for a switch through a gate.
	InspectGate(context.Context, *fsm.Job, client.GateQuery) (*client.GateFindings, error)
}

// Members provides this node's view of the cluster's membership.
type Members interface {
	// Leader returns the leader's node ID, or "" if no leader is known.
	Leader() string
	// Machines returns all nodes. The caller adds their task counts from the state.
	Machines(ctx context.Context) []client.Machine
	// States returns the state of each node by ID: alive, dead or left.
	States() map[string]string
	// Halt returns what the cluster needs to elect a leader, or nil if that is unknown. It is meant for a
	// node without a leader. It calls other nodes, but waits only briefly for them.
	Halt() *client.Halt
	// VoterHealth reports for each voter, by ID, whether it responds.
	VoterHealth() map[string]bool
}

// Forwarder sends a request to the leader's API over a mutually authenticated connection.
type Forwarder interface {
	Forward(r *http.Request) (*http.Response, error)
	// ForwardTo is like Forward, but sends the request to the given node.
	ForwardTo(node string, r *http.Request) (*http.Response, error)
}

// Control stops this node, removes it from the cluster, or saves its state.
type Control interface {
	// Stop starts a graceful shutdown and returns without waiting for it.
	Stop()
	// StopReport returns what a shutdown leaves behind, or nil.
	StopReport() *client.StopReport
	// MayLeave returns an error if Leave would be rejected.
	MayLeave(ctx context.Context, opts client.LeaveOptions) error
	// Leave removes the node from the cluster and then stops it.
	Leave(ctx context.Context, opts client.LeaveOptions) error
	// LeaveProgress returns nil if this node has not been asked to leave.
	LeaveProgress() *client.LeaveProgress
	// SaveSnapshot writes a snapshot of this node's state to w. stale means that no leader has
	// confirmed the state. If it fails, the partial output is not a valid snapshot.
	SaveSnapshot(ctx context.Context, w io.Writer, stale bool) error
}

// Sealer encrypts secrets, which must not be stored in the replicated state as plaintext.
type Sealer = settings.Sealer
