package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// Machines is the response to GET /v1/machines, which lists the cluster's nodes.
type Machines struct {
	Leader string    `json:"leader"` // The leader's node ID; empty if no leader is known.
	Nodes  []Machine `json:"nodes"`
	// KeptOut lists the gossip addresses of recently seen nodes that have the same cluster key but
	// belong to another cluster.
	KeptOut []string `json:"kept_out,omitempty"`
	// What the responding node is waiting for, if it has not yet joined a cluster or is locked out.
	Waiting string `json:"waiting,omitempty"`
	// StateUnavailable is set if the responding node has no current state, and therefore does not
	// know which tasks the nodes hold.
	StateUnavailable bool `json:"state_unavailable,omitempty"`
	// FailureTolerance is how many more voters can fail without the cluster losing its quorum. It is
	// nil, and the counts are zero, if the responding node has no leader or does not know the voters.
	FailureTolerance *int `json:"failure_tolerance,omitempty"`
	Voters           int  `json:"voters,omitempty"`
	// Number of voters that respond and are not stopping or leaving.
	HealthyVoters int `json:"healthy_voters,omitempty"`
	Freshness
}

// Node states.
const (
	Alive    = "alive"
	Suspect  = "suspect"
	Dead     = "dead"
	Left     = "left"
	Stopped  = "stopped"
	Draining = "draining"
)

// DiskLow is the value of Machine.Disk if the node's data directory is low on space.
const DiskLow = "low"

// Machine describes one node.
type Machine struct {
	ID             string  `json:"id"`
	Address        string  `json:"address"`
	Name           string  `json:"name,omitempty"` // Display name. Nodes of earlier releases have none.
	API            string  `json:"api,omitempty"`  // Address of the node's API as host:port; empty if unknown.
	State          string  `json:"state"`          // One of alive, suspect, dead, stopped, left or draining.
	Role           string  `json:"role"`           // One of leader, voter or nonvoter.
	Slots          int     `json:"slots"`          // Maximum number of concurrent tasks.
	Busy           int     `json:"busy"`           // Number of tasks that the node holds.
	BytesPerSecond float64 `json:"bytes_per_second"`
	Version        string  `json:"version"`
	// "low" if the disk is so full that the node neither runs tasks nor acts as leader; otherwise
	// empty.
	Disk string `json:"disk,omitempty"`
	// Whether the node is a live non-voter that holds no copy of the state and forwards reads to
	// the leader.
	Stateless bool `json:"stateless,omitempty"`
	SaidBye   bool `json:"-"` // the node announced its shutdown
	TakenOut  bool `json:"-"` // an operator's command has stopped the node
	// Whether the node is a temporary worker, which never votes and may vanish at any moment.
	Temporary bool `json:"temporary,omitempty"`

	// Labels is nil for a node that has none or does not respond. The pointer keeps Machine comparable.
	Labels *Labels `json:"labels,omitempty"`
	// Leave is set while the node is leaving the cluster.
	Leave *LeaveProgress `json:"leave,omitempty"`

	// When the node last responded or, if it is down, when the cluster noticed that. It is absent if
	// no running node has seen the node.
	LastSeen time.Time `json:"last_seen,omitzero"`
	// Usage is absent if the node does not respond, or runs a release that does not report it.
	Usage *MachineUsage `json:"usage,omitempty"`
	// Activity is absent if all of its lists are empty.
	Activity *MachineActivity `json:"activity,omitempty"`
	// The addresses at which other nodes cannot reach the node, such as 10.0.0.3:7461/tcp, separated by
	// commas. It is set only if they keep the node from taking part.
	BlockedPorts string `json:"blocked_ports,omitempty"`
}

// MachineUsage describes a node's use of its machine in the last few seconds.
type MachineUsage struct {
	Cores      int     `json:"cores"`       // Number of cores that the node may use.
	CPUPercent float64 `json:"cpu_percent"` // The node's use of those cores, from 0 to 100.
	// The use of the machine's cores by all processes, from 0 to 100. Only Linux nodes report it.
	MachineCPUPercent float64 `json:"machine_cpu_percent,omitempty"`
	MemoryBytes       int64   `json:"memory_bytes"` // Resident memory of the node's process.
	// The machine's RAM or the container's limit; 0 if unknown.
	MemoryLimitBytes int64 `json:"memory_limit_bytes"`
	DiskFreeBytes    int64 `json:"disk_free_bytes"`  // Free space on the disk of the data directory.
	DiskTotalBytes   int64 `json:"disk_total_bytes"` // Size of that disk; 0 if its space is unknown.
}

// MachineActivity lists a node's work and problems.
type MachineActivity struct {
	Jobs []string `json:"jobs,omitempty"` // IDs of the jobs whose tasks the node holds, sorted.
	// Up to ten stores of active jobs that the node cannot use. Only the leader knows them.
	Unreachable []UnreachableStore `json:"unreachable,omitempty"`
	// Up to ten warnings and errors that the node logged in the last hour, newest first. They require
	// the role operator.
	Warnings []MachineWarning `json:"warnings,omitempty"`
	// IDs of the jobs that cannot continue because of this node, sorted. Only the leader knows them.
	Blocks []string `json:"blocks,omitempty"`
}

// UnreachableStore is a source or destination that one node cannot use.
type UnreachableStore struct {
	Jobs     []string  `json:"jobs"`               // IDs of the affected jobs, sorted.
	Side     string    `json:"side,omitempty"`     // Either source or destination; absent if unknown.
	Endpoint string    `json:"endpoint,omitempty"` // For example s3://host:port; absent with left_out.
	Since    time.Time `json:"since,omitzero"`     // Start of the outage; absent for other failures.
	Reason   string    `json:"reason"`
	// Whether the node gets no tasks of these jobs. Otherwise its tasks are waiting for the store.
	LeftOut bool `json:"left_out,omitempty"`
}

// MachineWarning is a warning or an error in a node's log, with secrets redacted.
type MachineWarning struct {
	At      time.Time `json:"at"`    // Time of the latest occurrence.
	Count   int64     `json:"count"` // Number of occurrences with this message and job.
	Message string    `json:"message"`
	Job     string    `json:"job,omitempty"`     // ID of the job that it concerns, if any.
	Details string    `json:"details,omitempty"` // The latest occurrence's attributes, as name=value.
}

// BlockedJobs returns the IDs of the jobs that cannot continue because of the node.
func (m Machine) BlockedJobs() []string {
	if m.Activity == nil {
		return nil
	}
	return m.Activity.Blocks
}

// Member returns the node in the form used by placement rules.
func (m Machine) Member() Member {
	n := Member{ID: m.ID, Name: m.Name}
	if m.Labels != nil {
		n.Labels = *m.Labels
	}
	return n
}

// MachineTasks is the response to GET /v1/machines/ID/tasks.
type MachineTasks struct {
	ID    string     `json:"id"`
	Tasks []HeldTask `json:"tasks"` // Ordered by task ID.
	Freshness
}

// HeldTask is a task that is assigned to a node.
type HeldTask struct {
	ID   uint64   `json:"id"`
	Job  string   `json:"job"`
	Kind TaskKind `json:"kind"` // One of scan, range, list, relist, parts or finish.
	// From and To delimit the unprocessed keys if the task is a key range. An empty value means
	// unbounded.
	From string `json:"from,omitempty"`
	// The exact bytes of From, if it is not valid UTF-8.
	FromBase64 []byte `json:"from_base64,omitempty"`
	To         string `json:"to,omitempty"`
	ToBase64   []byte `json:"to_base64,omitempty"`
	Objects    int64  `json:"objects"` // Number of objects processed so far.
	Bytes      int64  `json:"bytes"`
	// AllObjects and AllBytes estimate the task's total size. They are 0 if it is unknown, as for a
	// scan, or if no leader is available.
	AllObjects int64 `json:"all_objects,omitempty"`
	AllBytes   int64 `json:"all_bytes,omitempty"`
	Attempt    int   `json:"attempt"` // Number of earlier attempts that failed.
}

// Health is the response to /healthz and /readyz.
type Health struct {
	Status string `json:"status"`
}

// Self is the response to GET /v1/node.
type Self struct {
	ID   string `json:"id"`
	Host string `json:"host,omitempty"` // Host name of the node's machine.
	PID  int    `json:"pid,omitempty"`  // Process ID of the node.
	// Leave is set once the node has been asked to leave the cluster.
	Leave *LeaveProgress `json:"leave,omitempty"`
	// Stop is set during the last moments of a shutdown, if the node has something to report.
	Stop *StopReport `json:"stop,omitempty"`
	Freshness
}

// StopReport describes what a stopping node leaves behind.
type StopReport struct {
	// Notes are sentences for people: which jobs continue or wait, and which nodes the cluster needs.
	Notes []string `json:"notes"`
}

// LeaveOptions is the optional body of POST /v1/node/leave.
type LeaveOptions struct {
	// Force makes the node leave even if it cannot hand over all of its segments.
	Force bool `json:"force,omitempty"`
	// AcceptSingleDisk makes the node leave even if another one is dead, and only one disk would hold the
	// cluster's state. Force implies it.
	AcceptSingleDisk bool `json:"accept_single_disk,omitempty"`
	// Detach makes the node respond immediately. Use GET /v1/node to follow the progress.
	Detach bool `json:"detach,omitempty"`
}

// Phases of leaving the cluster, in order. The final phase is LeaveDone or LeaveCancelled.
const (
	LeaveDraining    = "draining"     // the node releases its tasks
	LeaveHandingOver = "handing-over" // it copies its segments to the remaining nodes
	LeaveRemoving    = "removing"     // it waits for the leader to remove it; this cannot be canceled
	LeaveDone        = "done"
	LeaveCancelled   = "cancelled" // the node remains a member
)

// LeaveProgress describes a node's latest attempt to leave the cluster.
type LeaveProgress struct {
	// One of draining, handing-over, removing, done or cancelled.
	Phase    string `json:"phase"`
	Segments int    `json:"segments"`          // Number of segments that have too few copies on other nodes.
	Bytes    int64  `json:"bytes"`             // Total size of those segments.
	Sole     int    `json:"sole"`              // Number of those segments with no confirmed copy on any other node.
	Problem  string `json:"problem,omitempty"` // Why the handover is stalled or has failed.
}

// StateHash is the response to GET /v1/state. It is a hash of the responding node's replicated
// state. Nodes at the same index must have the same hash; a difference means that one of them has
// diverged.
type StateHash struct {
	Index  uint64 `json:"index"`  // Index of the last applied log entry.
	SHA256 string `json:"sha256"` // SHA-256 of the encoded state, in hexadecimal.
}

// Machines lists the nodes.
func (c *Client) Machines(ctx context.Context) (*Machines, error) {
	return get[Machines](ctx, c, "/v1/machines")
}

// MachineTasks lists the tasks that a node holds.
func (c *Client) MachineTasks(ctx context.Context, id string) (*MachineTasks, error) {
	return get[MachineTasks](ctx, c, "/v1/machines/"+url.PathEscape(id)+"/tasks")
}

// Drain drains a node if on is true, and lets it accept tasks again otherwise.
func (c *Client) Drain(ctx context.Context, node string, on bool) (*Machines, error) {
	verb := "/undrain"
	if on {
		verb = "/drain"
	}
	return send[Machines](ctx, c, http.MethodPost, "/v1/machines/"+url.PathEscape(node)+verb, nil)
}

// RemoveMachine removes a permanently lost node from the cluster. node is an ID or a name.
func (c *Client) RemoveMachine(ctx context.Context, node string) (*Machines, error) {
	return send[Machines](ctx, c, http.MethodDelete, "/v1/machines/"+url.PathEscape(node), nil)
}

// Self identifies the node that the client is connected to.
func (c *Client) Self(ctx context.Context) (*Self, error) {
	return get[Self](ctx, c, "/v1/node")
}

// Stop stops the node, which remains a member of the cluster.
func (c *Client) Stop(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/node/stop", nil, nil, nil)
}

// Leave makes the node leave the cluster and stop.
func (c *Client) Leave(ctx context.Context) error {
	return c.call(ctx, http.MethodPost, "/v1/node/leave", nil, nil, nil)
}

// LeaveWith is like Leave, but takes options.
func (c *Client) LeaveWith(ctx context.Context, opts LeaveOptions) (*LeaveProgress, error) {
	d, err := send[Self](ctx, c, http.MethodPost, "/v1/node/leave", opts)
	if d == nil {
		return nil, err
	}
	return d.Leave, err
}

// StateHash returns the hash and index of the node's own state. The request is never forwarded to
// the leader.
func (c *Client) StateHash(ctx context.Context) (*StateHash, error) {
	return get[StateHash](ctx, c, "/v1/state")
}

var errSnapshotStalled = fmt.Errorf("no data received from the node for %v", wire.SnapshotIdleTimeout)

// Snapshot downloads a snapshot and passes the stream to read, which must verify that it is
// complete. There is no overall timeout as long as the download makes progress. If allowStale is
// true, a node without a leader sends its own copy of the state.
func (c *Client) Snapshot(ctx context.Context, allowStale bool, read func(io.Reader) error) error {
	download, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(wire.SnapshotIdleTimeout, func() { cancel(errSnapshotStalled) })
	defer idle.Stop()
	r, err := c.newRequest(download, http.MethodGet, "/v1/snapshot?stale="+strconv.FormatBool(allowStale), nil, nil)
	if err != nil {
		return err
	}
	untimed := *c.http
	untimed.Timeout = 0
	return c.download(ctx, &untimed, r, func(body io.Reader) error {
		err := read(&progressReader{body, idle})
		if err != nil && errors.Is(context.Cause(download), errSnapshotStalled) {
			return errSnapshotStalled
		}
		return err
	})
}

// progressReader restarts an idle timer with each read.
type progressReader struct {
	r    io.Reader
	idle *time.Timer
}

func (p *progressReader) Read(b []byte) (int, error) {
	p.idle.Reset(wire.SnapshotIdleTimeout)
	return p.r.Read(b)
}
