// Package protocol defines the Sync call that workers make to the leader: its messages, size limits
// and error codes, the lease timeouts and their clock, the IDs of shared limits, and the
// conversions between the types of packages fsm and transfer. See ../DESIGN.md.
//
// This package is not a supported API; only api/client is.
package protocol

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/internal/leaf/placement"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// Syncer is a worker's interface to the leader.
type Syncer interface {
	// Sync is the only call from a worker to the leader. It is safe for concurrent use. If the
	// outcome of a call is unknown, it is safe to send the same commands again.
	Sync(ctx context.Context, req SyncRequest) (SyncResponse, error)
}

// SyncRequest combines a heartbeat, a lease renewal, a progress report, results and a request for
// work.
//
// A request with Seq above 0 is a poll. It describes the worker's whole state, and the response may
// assign tasks. A worker has only one poll in flight at a time. A request with Seq 0 carries only
// Commands, Preflights, News, Feed or Hosts. It does not wait for work, and any number may be in flight.
// Both kinds renew the leases.
type SyncRequest struct {
	Node     string `json:"node"`
	Instance string `json:"instance"` // random ID of the worker's process
	Term     uint64 `json:"term"`     // highest Raft term that the worker has seen
	Seq      uint64 `json:"seq,omitempty"`
	// Started is when the process started, in Unix nanoseconds by its own clock. Workers of the
	// first release leave it 0.
	Started int64 `json:"started,omitempty"`
	// Stopping asks the leader to assign no more tasks to this process. A poll with Stopping set
	// and no running tasks is the process's last call.
	Stopping bool `json:"stopping,omitempty"`
	// Name and Labels are matched against each job's placement. Older versions send neither.
	Name   string           `json:"name,omitempty"`
	Labels placement.Labels `json:"labels,omitempty"`
	// Temporary is set if the node may vanish at any moment, together with its disks.
	Temporary bool `json:"temporary,omitempty"`
	// Memory is the node's memory budget in bytes, which limits its jobs. It is 0 if there is no limit.
	Memory int64 `json:"memory,omitempty"`

	Level   int           `json:"level,omitempty"` // highest feature level that the worker supports; polls only
	Slots   int           `json:"slots,omitempty"` // maximum number of concurrent tasks
	Busy    int           `json:"busy,omitempty"`
	Running []RunningTask `json:"running,omitempty"`
	Opened  []JobKey      `json:"opened,omitempty"` // jobs whose stores are open
	// Revisions holds the spec revision in use for each job in Opened, in the same order.
	Revisions []uint64 `json:"revisions,omitempty"`
	// Shares holds the node's current shares of rate limits. A job with a limit cannot transfer
	// data until the node has a share of it.
	Shares  []ShareUse       `json:"shares,omitempty"`
	Outages []breaker.Outage `json:"outages,omitempty"` // endpoints that this node cannot reach
	Want    int              `json:"want,omitempty"`    // maximum number of tasks to assign in total
	Wait    time.Duration    `json:"wait,omitempty"`    // how long the leader may hold the poll; at most MaxWait

	// OpenedVersion changes whenever Opened or Revisions changes. Both are omitted if the last
	// response acknowledged this version.
	OpenedVersion uint64 `json:"opened_version,omitempty"`
	OpenedOmitted bool   `json:"opened_omitted,omitempty"`

	Bottlenecks map[string]request.Bottleneck `json:"bottlenecks,omitempty"` // by job ID
	// Stalled holds the IDs of jobs that make no progress on this node, although they are not
	// waiting for a rate limit.
	Stalled []string `json:"stalled,omitempty"`
	// by job ID: bytes transferred since the previous poll
	Flows map[string]Flow `json:"flows,omitempty"`

	// by job ID: the node's speed for the jobs of its running tasks
	Speeds map[string]limit.Speed `json:"speeds,omitempty"`

	// by job ID: jobs whose most recent objects all failed here
	Failing map[string]transfer.Failing `json:"failing,omitempty"`
	// by job ID: the requests that have been hanging or failing for longest
	Troubles map[string]transfer.Trouble `json:"troubles,omitempty"`

	// encoded commands, which must be independent of each other
	Commands   [][]byte    `json:"commands,omitempty"`
	Preflights []Preflight `json:"preflights,omitempty"`
	// News holds task updates that cannot wait for the next poll: a task has become splittable, has
	// more work left than it reported, or has declined to split. It is used only when Seq is 0.
	News []RunningTask `json:"news,omitempty"`

	Feeds []RunningFeed `json:"feeds,omitempty"` // the node's subscriptions; polls only
	Feed  *FeedReport   `json:"feed,omitempty"`  // only when Seq is 0

	Hosts *HostReport `json:"hosts,omitempty"` // only when Seq is 0
}

// HostReport asks for shares of the limits on the hosts of a job's URL list.
type HostReport struct {
	Job  string           `json:"job"`
	Held hostlimit.Report `json:"held,omitempty"`
}

// RunningTask is the status of a task that a worker is running.
type RunningTask struct {
	Task     uint64     `json:"t"`
	Epoch    uint64     `json:"e"`
	From     []byte     `json:"f,omitempty"` // lower bound from which Progress is counted
	Line     int64      `json:"l,omitempty"` // line from which Progress is counted, for a list task
	Progress fsm.Counts `json:"p"`           // work that is done but not yet settled
	Moved    int64      `json:"m,omitempty"` // total bytes read and written, plus pages listed
	Splits   bool       `json:"s,omitempty"` // whether the task can be asked to split
	Left     int64      `json:"r,omitempty"` // estimated number of listing requests left; 0 if unknown
	// Declined is set if the task will not split any further in response to the current request. It
	// is used only in News.
	Declined bool `json:"d,omitempty"`
	// Lost is set if the task has lost its lease and starts no new requests, but has not exited
	// yet.
	Lost bool `json:"x,omitempty"`
	// Job is the ID of the task's job. It is set only with Lost, because the state may no longer have the task.
	Job string `json:"j,omitempty"`
	// Backlog is nil unless the task measures its work.
	Backlog *limit.Backlog `json:"b,omitempty"`

	transfer.InFlight
}

// JobKey identifies one pass of one job. A job that is removed and submitted again with the same ID
// has a different nonce, and a job that is restarted from scratch has a different incarnation.
type JobKey struct {
	ID          string `json:"id"`
	Nonce       string `json:"nonce"` // hex-encoded
	Incarnation uint64 `json:"incarnation,omitempty"`
	Pass        uint64 `json:"pass"`
}

// String returns the ID, nonce, incarnation and pass, separated by slashes.
func (k JobKey) String() string {
	return k.ID + "/" + k.Nonce + "/" + strconv.FormatUint(k.Incarnation, 10) + "/" + strconv.FormatUint(k.Pass, 10)
}

// KeyOf returns the key for the given pass of a job.
func KeyOf(job *fsm.Job, pass uint64) JobKey {
	return JobKey{ID: job.ID, Nonce: hex.EncodeToString(job.Nonce), Incarnation: job.Incarnation, Pass: pass}
}

// IsRunning reports whether k identifies the pass that job is currently running. Every poll calls
// it for every job, so unlike KeyOf it does not allocate.
func (k JobKey) IsRunning(job *fsm.Job) bool {
	var nonce [32]byte
	return job != nil && job.State == fsm.Running && k.ID == job.ID && k.Pass == job.Pass && k.Incarnation == job.Incarnation &&
		k.Nonce == string(hex.AppendEncode(nonce[:0], job.Nonce))
}

// SyncResponse is the leader's response to a SyncRequest.
type SyncResponse struct {
	Term        uint64          `json:"term"`
	Level       int             `json:"level,omitempty"`   // the state's feature level
	Results     []CommandResult `json:"results,omitempty"` // one per command, in order
	Assignments []Assignment    `json:"assignments,omitempty"`
	// running tasks that have lost their lease and must stop immediately
	Drop []fsm.TaskEpoch `json:"drop,omitempty"`
	// Yield lists the tasks to give back. A scan stops after its next Advance, and other tasks stop
	// once their in-flight objects are settled.
	Yield []uint64 `json:"yield,omitempty"`
	// tasks to split; each appears once per requested piece
	Split []fsm.TaskEpoch `json:"split,omitempty"`
	// HandOffs says, by task ID, how much a task in Split should hand off. It then appears only once there.
	HandOffs map[uint64]limit.HandOff `json:"hand_offs,omitempty"`
	// Abandon lists those tasks in Yield that must not finish their objects in flight.
	Abandon []uint64 `json:"abandon,omitempty"`
	// Interrupt lists those tasks in Yield that get only InterruptGrace for their objects in flight.
	Interrupt []uint64 `json:"interrupt,omitempty"`
	// by job ID: what remains of the jobs of the node's tasks
	Paces map[string]limit.Pace `json:"paces,omitempty"`
	// uploads of running tasks for which other tasks send parts
	Shared    []SharedUpload  `json:"shared,omitempty"`
	Preflight []PreflightTask `json:"preflight,omitempty"` // jobs to run a preflight check for
	Close     []JobKey        `json:"close,omitempty"`     // open jobs that have no more work
	Renew     []fsm.Job       `json:"renew,omitempty"`     // open jobs whose spec has changed
	Shares    []Share         `json:"shares,omitempty"`    // new rates for the node's shares of rate limits

	// Hosts is the response to SyncRequest.Hosts. It is nil if the job is not running.
	Hosts *hostlimit.Grant `json:"hosts,omitempty"`

	StartFeeds []fsm.Job   `json:"start_feeds,omitempty"` // jobs whose source the node must watch
	StopFeeds  []FeedID    `json:"stop_feeds,omitempty"`
	CheckFeeds []FeedCheck `json:"check_feeds,omitempty"`

	// OpenedVersion is the version of the list of open jobs that the leader has. Leaders of the
	// first release never set it, and therefore always receive the list.
	OpenedVersion uint64 `json:"opened_version,omitempty"`
}

// CommandResult is the outcome of one command.
type CommandResult struct {
	Index   uint64 `json:"index,omitempty"` // Raft index of the command
	Code    string `json:"code,omitempty"`  // "" for success
	Message string `json:"message,omitempty"`
}

// Assignment grants one task.
type Assignment struct {
	Task fsm.Task `json:"task"`
	Job  fsm.Job  `json:"job"` // the job, without its segment lists and LostRanges
	// ConfirmsDirs is transfer.Task.ConfirmsDirs.
	ConfirmsDirs bool `json:"confirms_dirs,omitempty"`
	// Markers is transfer.Task.Markers.
	Markers fsm.MarkerRule `json:"markers,omitempty"`
}

// Flow counts the bytes that passed through nodes, including failed attempts.
type Flow struct {
	Sent int64 `json:"s,omitempty"` // bytes sent to the destination
	Read int64 `json:"r,omitempty"` // bytes read from the source or destination
}

// SharedUpload informs the owner of a multipart upload about the parts that other tasks are
// sending.
type SharedUpload struct {
	Task   uint64      `json:"t"`
	Epoch  uint64      `json:"e"`
	Key    []byte      `json:"k"`
	ID     string      `json:"id"`
	Shares []ShareView `json:"s"`
}

// ShareView is a range of parts that was delegated to another task, along with whether that task is
// waiting to be assigned.
type ShareView struct {
	fsm.Share
	Waits bool `json:"w,omitempty"`
}

// TaskEpochOf returns the current lease of a leased task.
func TaskEpochOf(t *fsm.Task) fsm.TaskEpoch { return fsm.TaskEpoch{Task: t.ID, Epoch: t.Epoch} }

// Limits on split requests.
const (
	MaxSplitParts = 64 // maximum number of pieces requested from one task at a time
	MinSplitLeft  = 8  // a listing with fewer requests left is not worth splitting
)

// Limits on a Sync call.
const (
	MaxWait     = 2 * time.Second
	MaxCommands = 1000
	MaxRunning  = 4096
	MaxSlots    = 1024
	maxInstance = 64  // in bytes
	maxNodeName = 64  // in bytes
	maxReason   = 500 // in bytes
	maxError    = 900 // in bytes; with its side and class, it must fit in 2*maxReason
	maxOutages  = 1024
)

// Validate checks the sizes and ranges in a request that was received over the network. Its errors
// wrap ErrRefused.
func (r *SyncRequest) Validate() error {
	switch {
	case r.Node == "" || len(r.Node) > maxNodeName:
		return fmt.Errorf("%w: invalid node ID", ErrRefused)
	case len(r.Name) > maxNodeName || r.Labels.Check() != nil:
		return fmt.Errorf("%w: invalid node name or labels", ErrRefused)
	case r.Instance == "" || len(r.Instance) > maxInstance:
		return fmt.Errorf("%w: invalid instance ID", ErrRefused)
	case r.Slots < 0 || r.Slots > MaxSlots || r.Want < 0 || r.Want > MaxSlots:
		return fmt.Errorf("%w: the number of task slots is out of range", ErrRefused)
	case len(r.Running) > MaxRunning || len(r.Opened) > MaxRunning || len(r.Preflights) > MaxRunning,
		len(r.Shares) > MaxRunning, len(r.News) > MaxRunning, len(r.Stalled) > MaxRunning, len(r.Flows) > MaxRunning,
		len(r.Speeds) > MaxRunning, len(r.Troubles) > MaxRunning,
		!validBottlenecks(r.Bottlenecks), !validFailing(r.Failing):
		return fmt.Errorf("%w: too many tasks or jobs in one call", ErrRefused)
	case len(r.Commands) > MaxCommands:
		return fmt.Errorf("%w: more than %d commands in one call", ErrRefused, MaxCommands)
	case len(r.Outages) > maxOutages || slices.ContainsFunc(r.Outages, isOversized):
		return fmt.Errorf("%w: too many outages in one call", ErrRefused)
	case len(r.Feeds) > MaxRunning || !r.Feed.valid():
		return fmt.Errorf("%w: too many subscriptions or changes in one call", ErrRefused)
	case r.Hosts != nil && !r.Hosts.Held.Valid():
		return fmt.Errorf("%w: too many or invalid hosts in one call", ErrRefused)
	case r.Wait < 0 || r.Wait > MaxWait:
		return fmt.Errorf("%w: the wait time is out of range", ErrRefused)
	}
	return nil
}

func validBottlenecks(all map[string]request.Bottleneck) bool {
	for _, b := range all {
		if len(b.Cause)+len(b.Side)+len(b.Limit)+len(b.LimitOf)+len(b.Node) > 8*maxReason {
			return false
		}
	}
	return len(all) <= MaxRunning
}

func validFailing(all map[string]transfer.Failing) bool {
	for _, f := range all {
		if len(f.Side)+len(f.Class)+len(f.Reason) > 2*maxReason {
			return false
		}
	}
	return len(all) <= MaxRunning
}

func isOversized(o breaker.Outage) bool {
	return len(o.Sides) > MaxRunning || len(o.Endpoint)+len(o.Reason) > 8*maxReason
}

// OneLine converts an error message to a reason: a single line of valid UTF-8 with at most
// maxReason bytes.
func OneLine(text string) string {
	return clip.Fit(strings.ToValidUTF8(clip.OneLine(text), "?"), maxReason, "…")
}

// ErrorLine is like OneLine, for the error of a store, which may begin with a long key or path. It
// allows maxError bytes, and keeps the end of a longer message.
func ErrorLine(text string) string {
	return clip.Middle(strings.ToValidUTF8(clip.OneLine(text), "?"), maxError)
}

// InterruptGrace is how long the objects of an interrupted task may still take. Small ones finish, so the
// outcome of their writes is known.
const InterruptGrace = time.Second
