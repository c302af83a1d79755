package notify

import (
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
)

// Notice is one event to notify users about. Its strings are shown to users, so they must not
// contain secrets. They are escaped when rendered.
type Notice struct {
	ID     uint64 // unique within a cluster; 0 if the cluster did not record it
	Kind   Kind
	At     time.Time
	Node   string // the node concerned, if any
	Reason string // a single line that explains the cause
	Job    *Job   // nil if no job is concerned
	Link   string // URL of the page of the web UI that shows the job or the node; "" if there is none

	Problem   *Problem // set if the notification reports the health of a job, a node or the quorum
	Recovered bool     // whether a problem, reported earlier, has ended
	// Dependents holds the IDs of the jobs that cannot continue without Node, or is nil if there are none.
	// The pointer keeps Notice comparable.
	Dependents *[]string
	// Tolerance is the number of further voters that can fail without stopping the cluster, or nil if it
	// is unknown or of no interest.
	Tolerance *int
	// Missing is set if the cluster has no leader because too few voters are running.
	Missing *MissingNodes
}

// MissingNodes lists the nodes that a cluster needs to elect a leader.
type MissingNodes struct {
	Needed int      // how many of Nodes must start; exceeds their number if the cluster must be recovered
	Nodes  []string // the name and the address of each
	// VotesMayHaveMoved is true if only the node that stopped last is sure to know the voters.
	VotesMayHaveMoved bool
}

// NeedsRecovery reports whether starting all of the nodes would not restore the quorum.
func (m *MissingNodes) NeedsRecovery() bool { return m.Needed > len(m.Nodes) }

// Problem explains why a job or a node is not healthy. Only that of a job has a Remedy.
type Problem struct {
	Condition     string    // failing, stalled, blocked or overdue
	Code          string    // identifies Cause
	Cause, Remedy string    // in the language of the message
	Brief         string    // Cause for a subject, without the endpoint and the nodes; may be ""
	Since         time.Time // zero if unknown
	Reminder      bool      // whether the problem was reported before
}

// Job holds the job details shown in a notification.
type Job struct {
	ID          string
	Type        string // copy, verify or list
	Source      string // URL without secrets
	Destination string
	State       string // as in the API, for webhooks
	Status      string // the phase as the terminal and the web UI name it; empty if the job has moved on
	Health      string // the health that goes with Status; empty if nothing is wrong
	Cause       string // the reason for Health, in the language of the message; may be empty
	Obstructed  bool   // the job is a migration that cannot finish until someone acts
	// AwaitsCutover is set for a migration that has copied everything, so that writes can be stopped.
	AwaitsCutover bool
	VerifiedKeys  int64 // access keys that a migration has verified on both servers
	// TotalCopied and TotalBytes count the objects that all passes and changes have copied.
	TotalCopied, TotalBytes int64
	Unproven                string // why a successful pass does not prove that the destination equals the source
	Pass                    uint64
	Started                 time.Time
	Ended                   time.Time // zero while the job is running
	Next                    time.Time // start of the next pass; zero if none is scheduled
	Succeeded               time.Time // end of the last successful pass; zero if it is not of interest
	Counts                  tally.Counts
	Failures                []Failures
	Rates                   []Rate // oldest first and evenly spaced; a chart needs at least two
	Root                    string // root hash of all object records, as in reports; empty if unknown
	SignedBy                string // fingerprint of the key that signs reports
	// MissingRecords is the number of records missing from the job's report. It is 0 if Root is
	// unknown.
	MissingRecords int64
	Buckets        *Buckets // nil unless the job copies all buckets or handles a bucket's settings
	// Leftovers holds the list of what the job leaves behind, for each language.
	Leftovers map[string][]Leftover
	// Obstacles describes what keeps a migration from finishing, in the language of the message.
	Obstacles []string
	// Notes describes the objects that were checked less thoroughly, in the language of the message.
	Notes []string
	// DeadLinks and FailedURLs hold the first URLs of a URL list that did not arrive.
	DeadLinks, FailedURLs []FailedURL
	// KeyEdits has an entry for each side whose credentials may have been rejected.
	KeyEdits []KeyEdit
	// DeniedPath is the job's file or directory if its file system, and not a server, has denied access.
	DeniedPath string
	// Abandoned is the error that made the pass abandon a range of keys, or "" if it abandoned none.
	Abandoned string
	// SkippedEntries is the number of entries that were filtered although the job has no filter. They are
	// usually symbolic links or special files.
	SkippedEntries int64
	// SkippedEmptyDirs is set if the source has empty directories that the pass did not copy.
	SkippedEmptyDirs bool
	// ReachedLimit is set if the job has paused at a limit that its user chose, and not for a fault.
	ReachedLimit bool
	// UnprovenMessage is Unproven as a code, for Renderer.Translate. It may be nil.
	UnprovenMessage *message.Message
}

// FailedURL is a URL of a URL list that did not arrive.
type FailedURL struct {
	URL    string `json:"url"` // without secrets
	Key    string `json:"key"`
	Reason string `json:"reason"`
}

// HasOnlyInvalidLines reports whether the job has failures, and no retry can resolve any of them.
func (j *Job) HasOnlyInvalidLines() bool {
	return len(j.Failures) == 1 && j.Failures[0].Class == "invalid-line"
}

// KeyEdit is the command that gives one side of a job new keys.
type KeyEdit struct {
	Side    string // source or destination
	Command string // reads the keys from the variables ACCESS_KEY and SECRET_KEY
}

// Leftover is a property of objects, buckets or the server that a job leaves behind.
type Leftover struct {
	What, Reason, Remedy string
	Objects              int64    // the number of objects affected; 0 if unknown
	Buckets              []string // the names of the first buckets affected
	MoreBuckets          int64    // the number of further buckets
}

// Buckets summarizes the buckets of a job.
type Buckets struct {
	Total, Succeeded, Failed int64
	NotCopied                int64 // buckets with a setting that was not copied
	// Problems holds examples of failed buckets, followed by examples of settings that were not
	// copied. The sender limits its length.
	Problems []BucketProblem
}

// BucketProblem is a bucket that failed, or a setting that was not copied.
type BucketProblem struct {
	Bucket  string `json:"bucket"`
	Setting string `json:"setting,omitempty"` // empty if the bucket failed
	Reason  string `json:"reason"`
}

// Failures summarizes the failed objects of one error class.
type Failures struct {
	Class string
	Count int64
	Key   string // an example key
	Cause string // why that key failed
}

// Rate is a job's throughput at one point in time.
type Rate struct {
	At               time.Time
	BytesPerSecond   float64
	ObjectsPerSecond float64
}

// Cluster describes the cluster that sends the notifications.
type Cluster struct {
	Name  string // used in subjects and Message-IDs
	Nodes int    // number of nodes
	// Dashboard is an optional URL to link to for more details.
	Dashboard string
}

// Kind is the type of event that a notification reports.
type Kind string

// Notification kinds. To add one, add an entry to kinds and a template for each language; see readKind.
const (
	JobDone           Kind = "job-done"
	JobFailed         Kind = "job-failed"
	JobPaused         Kind = "job-paused" // automatically, not by a user
	JobStalled        Kind = "job-stalled"
	JobLagging        Kind = "job-lagging" // a watching job has exceeded watch.max_lag
	JobOverdue        Kind = "job-overdue" // a pass is late
	JobRecovered      Kind = "job-recovered"
	Cutover           Kind = "cutover" // it has become safe to switch, or is no longer safe
	Mismatch          Kind = "mismatch"
	ErrorShare        Kind = "error-share"
	CredentialRefused Kind = "credential-refused"
	NodeJoined        Kind = "node-joined"
	NodeLeft          Kind = "node-left"
	NodeDead          Kind = "node-dead"
	NodeBack          Kind = "node-back"
	NodeRemoved       Kind = "node-removed"  // a node with an open alert is no longer a member
	NodeRejoined      Kind = "node-rejoined" // after it had left or been removed
	LeaderChanged     Kind = "leader-changed"
	NoLeader          Kind = "no-leader"
	LeaderBack        Kind = "leader-back"
	DiskLow           Kind = "disk-low"
	DiskOK            Kind = "disk-ok"
	SingleDisk        Kind = "single-disk" // clean stops have left one node, which has the only vote
	StateReplicated   Kind = "state-replicated"
	Test              Kind = "test"
)

// Severity is the urgency of a notification.
type Severity uint8

// Severities, in ascending order.
const (
	Info Severity = iota + 1
	Warning
	Critical
)

// severityNames holds the names used in settings.
var severityNames = []string{Info: "info", Warning: "warning", Critical: "critical"}

// String returns the name used in settings.
func (s Severity) String() string {
	if int(s) < len(severityNames) {
		return severityNames[s]
	}
	return fmt.Sprintf("severity %d", uint8(s))
}

// ParseSeverity parses "info", "warning" or "critical".
func ParseSeverity(text string) (Severity, error) {
	if i := slices.Index(severityNames, text); i > 0 {
		return Severity(i), nil
	}
	return 0, fmt.Errorf("invalid severity %q: expected info, warning or critical", text)
}

// kindInfo holds the properties of a notification kind.
type kindInfo struct {
	kind     Kind
	severity Severity
	ofJob    bool // the notification concerns one job and shows its counts
}

var kinds = []kindInfo{
	{JobDone, Info, true},
	{JobFailed, Critical, true},
	{JobPaused, Critical, true},
	{JobStalled, Warning, true},
	{JobLagging, Warning, true},
	{JobOverdue, Warning, true},
	{JobRecovered, Info, true},
	{Cutover, Info, true},
	{Mismatch, Critical, true},
	{ErrorShare, Warning, true},
	{CredentialRefused, Critical, true},
	{NodeJoined, Info, false},
	{NodeLeft, Info, false},
	{NodeDead, Critical, false},
	{NodeBack, Info, false},
	{NodeRemoved, Info, false},
	{NodeRejoined, Warning, false},
	{LeaderChanged, Info, false},
	{NoLeader, Critical, false},
	{LeaderBack, Info, false},
	{DiskLow, Critical, false},
	{DiskOK, Info, false},
	{SingleDisk, Warning, false},
	{StateReplicated, Info, false},
	{Test, Info, false},
}

// Kinds returns all notification kinds.
func Kinds() []Kind {
	all := make([]Kind, len(kinds))
	for i, k := range kinds {
		all[i] = k.kind
	}
	return all
}

// SeverityOf returns the severity of a kind. An unknown kind is Critical, so that it is never
// filtered out.
func SeverityOf(k Kind) Severity {
	for _, a := range kinds {
		if a.kind == k {
			return a.severity
		}
	}
	return Critical
}
