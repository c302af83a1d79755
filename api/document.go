package api

import (
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/placement"
	"github.com/bucketbrigade/brigade/schedule"
	"github.com/bucketbrigade/brigade/scheduler"
)

// Job is where a job stands, as `import --json` ends with and GET /v1/jobs/ID answers. Its fields are what scripts rely on.
type Job struct {
	ID          string       `json:"id"`
	State       fsm.JobState `json:"state"`
	Reason      string       `json:"reason,omitempty"` // why paused, failed or canceled
	Class       string       `json:"class,omitempty"`  // kind of the error that paused the job; operator where somebody paused it
	Pass        uint64       `json:"pass"`
	ListingDone bool         `json:"listing_done"` // Objects.Listed is the total; before, a lower bound
	Objects     Objects      `json:"objects"`
	Bytes       Bytes        `json:"bytes"`
	Done        *Done        `json:"done,omitempty"` // absent where Objects.Found, Bytes.Found and Bytes.Listed say the same
	Rate        Rate         `json:"rate"`
	Limits      *Limits      `json:"limits,omitempty"` // what holds now; absent where nothing is limited
	ETASeconds  *int64       `json:"eta_seconds"`
	Tasks       Tasks        `json:"tasks"`
	Outages     []Outage     `json:"outages,omitempty"` // endpoints that a running job waits for; empty where no leader answers
	Nodes       []Node       `json:"nodes,omitempty"`   // of one job that is to be worked on, by ID; empty where no leader answers
	Errors      []KeyError   `json:"errors"`

	// WorkedBy holds the nodes that were assigned tasks of this pass. It is absent below state level 2.
	WorkedBy []Worker `json:"worked_by,omitempty"`

	Bottleneck *Bottleneck `json:"bottleneck,omitempty"` // absent where it is not clear, or no leader that saw it answers

	// Failing lists the nodes on which the latest objects all failed. While it is present there is no ETA and no
	// bottleneck, and the rate leaves out the bytes of those nodes.
	Failing []Failing `json:"failing,omitempty"`

	FailedBy map[string]int64 `json:"failed_by,omitempty"` // failed objects of one job by class of errors

	// LeftBehind names the features of the source bucket that this pass does not copy: older versions,
	// retention, legal hold, website redirect. It is absent below state level 2.
	LeftBehind []string `json:"left_behind,omitempty"`
	// Lost counts the losses of Objects.Lossy by kind. Only import sets it; a cluster reports it in Evidence.
	Lost map[string]int64 `json:"lost,omitempty"`

	// Relisted counts the passes in a row, up to this one, that started automatically because no node
	// had a list of keys that the pass before needed.
	Relisted int `json:"relisted,omitempty"`

	// List accounts for the lines of the job's list. It is absent without a list and below state level 2.
	List *ListLines `json:"list,omitempty"`

	Clocks *Clocks `json:"clocks,omitempty"` // of the stores, where one is ten seconds off or more

	StartedAt  *time.Time `json:"started_at"`
	FinishedAt *time.Time `json:"finished_at"`
	NextPassAt *time.Time `json:"next_pass_at"`
	// WaitsUntil is when the window opens that a job waits for.
	WaitsUntil *time.Time `json:"waits_until,omitempty"`
	// InStepSince is when the last pass began, where the destination has all that the source had then.
	InStepSince *time.Time `json:"in_step_since,omitempty"`
	Settled     bool       `json:"settled,omitempty"` // passes got no shorter, so that the job makes no more by itself
	// NextPassSeconds is how long a pass takes that begins now, by what the passes before took and found.
	NextPassSeconds *int64     `json:"next_pass_seconds,omitempty"`
	Retries         int        `json:"retries,omitempty"`       // of this pass, that the cluster made by itself
	NextRetryAt     *time.Time `json:"next_retry_at,omitempty"` // when it makes the next one
	Freshness
}

// Freshness says of which state an answer of a cluster is. Both fields are empty where there is no cluster to ask.
type Freshness struct {
	Index uint64 `json:"index,omitempty"` // of the log; every change raises it
	Stale bool   `json:"stale,omitempty"` // the node sees no leader: the state may be older than the cluster's
}

// Objects are numbers of objects by outcome.
type Objects struct {
	Listed    int64 `json:"listed"`
	Found     int64 `json:"found"`
	Copied    int64 `json:"copied"`
	Skipped   int64 `json:"skipped"`
	Filtered  int64 `json:"filtered"`
	Vanished  int64 `json:"vanished"`
	Changed   int64 `json:"changed"`
	Failed    int64 `json:"failed"`
	Recovered int64 `json:"recovered"`
	Verified  int64 `json:"verified"`
	Extra     int64 `json:"extra"`
	Deleted   int64 `json:"deleted"`
	Lossy     int64 `json:"lossy"` // of Copied: they lost some of what they had besides their bytes
}

// Bytes are sums of sizes; Moved is what went to the destination, failed attempts included.
type Bytes struct {
	Listed  int64 `json:"listed"`
	Found   int64 `json:"found"`
	Copied  int64 `json:"copied"`
	Skipped int64 `json:"skipped"`
	Moved   int64 `json:"moved"`
	// InFlight is how much has arrived of objects that are not done.
	InFlight int64 `json:"in_flight,omitempty"`
}

// Rate is the recent pace of a running job, and the mean of one that is done.
type Rate struct {
	BytesPerSecond   float64 `json:"bytes_per_second"`
	ObjectsPerSecond float64 `json:"objects_per_second"`
	// ReadBytesPerSecond is the bytes that are read, where few or none go to the destination just now: as to compare them.
	ReadBytesPerSecond float64 `json:"read_bytes_per_second,omitempty"`
}

// Limits are what a job may take now, all nodes together, and whose limits these are: job, cluster, nodes, or an endpoint by its name.
type Limits struct {
	Bandwidth   int64  `json:"bandwidth"` // bytes a second; 0 for no limit
	BandwidthOf string `json:"bandwidth_of,omitempty"`
	Requests    int64  `json:"requests,omitempty"` // a second
	RequestsOf  string `json:"requests_of,omitempty"`
}

// Outage is an endpoint that answered before and does not now. The job waits for it, and nothing of it fails meanwhile.
type Outage struct {
	Side     string    `json:"side,omitempty"`     // source or destination
	Endpoint string    `json:"endpoint,omitempty"` // such as s3://host:port; empty where only opening the side showed it
	Since    time.Time `json:"since"`
	Reason   string    `json:"reason"`
	Nodes    []string  `json:"nodes"` // IDs of those that get no answer
}

// Tasks are numbers of tasks of the pass.
type Tasks struct {
	Pending int64 `json:"pending"`
	Running int64 `json:"running"`
	Failed  int64 `json:"failed"`
	Done    int64 `json:"done"`
}

// Node reports whether a node can work on a job, and if not, why it gets no task of it.
type Node struct {
	ID     string `json:"id"`
	Name   string `json:"name,omitempty"` // that it goes by; the beginning of its ID where it has none of its own
	Ready  bool   `json:"ready"`
	Side   string `json:"side,omitempty"`   // source or destination
	Class  string `json:"class,omitempty"`  // of errors; "" where nothing failed
	Reason string `json:"reason,omitempty"` // where it is not ready
}

// KeyError is one failed key, or a range of keys that was given up (then Key is its start).
type KeyError struct {
	Key       string `json:"key"`
	KeyBase64 []byte `json:"key_base64,omitempty"` // the exact bytes where Key is not valid UTF-8
	Class     string `json:"class"`
	Reason    string `json:"reason"`
	GivenUp   bool   `json:"given_up,omitempty"` // it is a range
}

// NewKeyError describes a failed key.
func NewKeyError(key, class, reason string) KeyError {
	e := KeyError{Key: key, Class: class, Reason: reason}
	if !utf8.ValidString(key) {
		e.KeyBase64 = []byte(key)
	}
	return e
}

// NewJob describes a job by its settled sums; rate, ETA and outstanding tasks are the caller's to add.
func NewJob(job *fsm.Job) Job {
	state, reason := job.State, shownReason(job.Reason)
	if state == fsm.Succeeded && job.FoundNothing() { // as the state has it from before level 1
		state, reason = fsm.Failed, job.NothingReason()
	}
	d := Job{
		ID: job.ID, State: state, Reason: reason, Class: job.Class, Pass: job.Pass,
		ListingDone: job.Pass > 0 && job.Listing == 0,
		Objects:     objectsOf(job.Counts), Bytes: bytesOf(job.Counts),
		Tasks:     Tasks{Failed: job.TasksLost, Done: job.TasksDone},
		Errors:    []KeyError{},
		StartedAt: timeOf(job.Started), FinishedAt: timeOf(job.Finished),
		Relisted: job.Relisted, Retries: job.Retries, NextRetryAt: timeOf(job.RetryAt), NextPassAt: timeOf(job.NextAt),
		Settled: job.Settled, Clocks: clocksOf(job), LeftBehind: job.LeftBehind, List: NewListLines(job.Counts),
	}
	d.addWindow(job, time.Now())
	if job.InStep() {
		d.InStepSince = d.StartedAt
	}
	if next, ok := schedule.Forecast(job, time.Now()); ok {
		seconds := int64(next.Round(time.Second) / time.Second)
		d.NextPassSeconds = &seconds
	}
	return d
}

// jobOf describes a job with what its running tasks did.
func jobOf(st scheduler.Status) Job {
	d := NewJob(st.Job)
	d.addPlacement(&st)
	d.ListingDone = st.ListingDone
	d.Objects, d.Bytes, d.List = objectsOf(st.Counts), bytesOf(st.Counts), NewListLines(st.Counts)
	if st.Job.Type == "copy" {
		d.Bytes.InFlight = st.InFlight
	}
	if done := (Done{st.Done.Objects, st.Done.Bytes, st.All.Bytes, st.Guessed}); done != d.WorkDone() {
		d.Done = &done
	}
	d.Tasks = Tasks{Pending: st.Tasks.Pending, Running: st.Tasks.Running, Failed: st.Tasks.Failed, Done: st.Tasks.Done}
	rate := st.Rate
	if st.Job.State != fsm.Running {
		rate = st.Overall
	}
	d.Rate = Rate{BytesPerSecond: rate.Bytes, ObjectsPerSecond: rate.Objects, ReadBytesPerSecond: rate.Read}
	if st.Bandwidth > 0 || st.Requests > 0 {
		d.Limits = &Limits{st.Bandwidth, st.BandwidthOf, st.Requests, st.RequestsOf}
	}
	d.Bottleneck, d.Failing = NewBottleneck(st.Bottleneck), NewFailing(st.Failing)
	for _, o := range st.Outages {
		d.Outages = append(d.Outages, Outage{Side: o.Side, Endpoint: o.Endpoint, Since: o.Since.UTC(), Reason: o.Reason, Nodes: o.Nodes})
	}
	if st.ETA != nil {
		seconds := int64(st.ETA.Round(time.Second) / time.Second)
		d.ETASeconds = &seconds
	}
	return d
}

// SameReason reports whether two nodes get no tasks for one reason, whatever the numbers of their requests.
func SameReason(a, b string) bool { return scheduler.SameReason(a, b) }

// nodesOf tells which nodes can work on a job.
func nodesOf(st scheduler.Status) (nodes []Node) {
	for _, n := range st.Nodes {
		nodes = append(nodes, Node{ID: n.Node, Name: n.Name, Ready: n.Ready, Side: n.Side, Class: n.Class, Reason: n.Reason})
	}
	return nodes
}

func objectsOf(c fsm.Counts) Objects {
	return Objects{
		Listed: c.Listed, Found: c.Found(), Copied: c.Copied, Skipped: c.Skipped, Filtered: c.Filtered, Vanished: c.Vanished,
		Changed: c.Changed, Failed: c.Failed, Recovered: c.Recovered, Verified: c.Verified, Extra: c.Extra, Deleted: c.Deleted,
		Lossy: c.Lossy,
	}
}

func bytesOf(c fsm.Counts) Bytes {
	return Bytes{Listed: c.BytesListed, Found: c.BytesFound, Copied: c.BytesCopied, Skipped: c.BytesSkipped, Moved: c.BytesMoved}
}

func timeOf(unixNano int64) *time.Time {
	if unixNano == 0 {
		return nil
	}
	t := time.Unix(0, unixNano).UTC()
	return &t
}

// JobList is what GET /v1/jobs answers: jobs ordered by ID, without their errors and nodes.
type JobList struct {
	Jobs []Job  `json:"jobs"`
	Next string `json:"next,omitempty"` // the value of `after` that brings the rest; "" at the end
	Freshness
}

// ErrorList is a page of a job's failed keys.
type ErrorList struct {
	Errors   []KeyError `json:"errors"`
	Continue string     `json:"continue,omitempty"` // the value of `continue` that brings the rest; "" at the end
	Missing  *Missing   `json:"missing,omitempty"`  // from this page
	Freshness
}

// Machines are the nodes of the cluster, as GET /v1/machines answers.
type Machines struct {
	Leader string    `json:"leader"` // node ID; "" where none is known
	Nodes  []Machine `json:"nodes"`
	// KeptOut are the gossip addresses of nodes with the same key that belong to another cluster, as the node that answers met them lately.
	KeptOut []string `json:"kept_out,omitempty"`
	Waiting string   `json:"waiting,omitempty"` // what the node that answers waits for, where it has no cluster yet
	// StateUnavailable is set if the node that answers has no current state. It then does not know which tasks
	// the nodes hold.
	StateUnavailable bool `json:"state_unavailable,omitempty"`
	// FailureTolerance is how many more voters can fail without the cluster losing its quorum. It is
	// nil, and the counts are zero, if the responding node does not know the voters.
	FailureTolerance *int `json:"failure_tolerance,omitempty"`
	Voters           int  `json:"voters,omitempty"`
	HealthyVoters    int  `json:"healthy_voters,omitempty"` // voters that respond and are not stopping or leaving
	Freshness
}

// The states of a machine.
const (
	Alive    = "alive"
	Suspect  = "suspect"
	Dead     = "dead"
	Left     = "left"
	Stopped  = "stopped"
	Draining = "draining"
)

// DiskLow is the Disk of a machine whose data directory has too little room left.
const DiskLow = "low"

// Machine is one node.
type Machine struct {
	ID             string  `json:"id"`
	Address        string  `json:"address"`
	Name           string  `json:"name,omitempty"` // what people call it; nodes of earlier releases have none
	API            string  `json:"api,omitempty"`  // where it answers clients: host:port; empty where that is not known
	State          string  `json:"state"`          // alive, suspect, dead, stopped, left, draining
	Role           string  `json:"role"`           // leader, voter, nonvoter
	Slots          int     `json:"slots"`          // tasks at once
	Busy           int     `json:"busy"`           // tasks held
	BytesPerSecond float64 `json:"bytes_per_second"`
	Version        string  `json:"version"`
	Disk           string  `json:"disk,omitempty"`      // low: nearly full, so that the node works and leads no more; else empty
	Stateless      bool    `json:"stateless,omitempty"` // a live nonvoter that holds no copy of the state, and asks the leader
	SaidBye        bool    `json:"-"`                   // before it was dead

	// Labels is nil for a node that has none or does not respond. The pointer keeps Machine comparable.
	Labels *placement.Labels `json:"labels,omitempty"`
	// Leave is set while the node is leaving the cluster.
	Leave *LeaveProgress `json:"leave,omitempty"`
}

// Removed is what a removal answers.
type Removed struct {
	ID      string `json:"id"`
	Warning string `json:"warning,omitempty"` // what is left behind
}

// Created is what a submission answers.
type Created struct {
	ID string `json:"id"`
}
