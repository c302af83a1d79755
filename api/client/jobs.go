package client

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// Job is the status of a job. It is the response to GET /v1/jobs/ID and the final output of `import
// --json`. Scripts can rely on its fields.
type Job struct {
	ID     string   `json:"id"`
	State  JobState `json:"state"`
	Reason string   `json:"reason,omitempty"` // Why the job is paused, failed or canceled.
	// Codes of the reason, such as wrong_secret or delete_limit, separated by spaces. Not every reason has one.
	ReasonCodes string `json:"reason_codes,omitempty"`
	ReasonSide  string `json:"reason_side,omitempty"` // The side that the codes concern: source or destination.
	// Type is "verify" or "list". It is absent for a copy job.
	Type string `json:"type,omitempty"`
	// Class of the error that paused the job, or "operator" if a user paused it.
	Class string `json:"class,omitempty"`
	Pass  uint64 `json:"pass"`
	// If true, Objects.Listed is the total; otherwise it is a lower bound.
	ListingDone bool    `json:"listing_done"`
	Objects     Objects `json:"objects"`
	Bytes       Bytes   `json:"bytes"`
	// Lifetime is set in a node's responses for a copy job that has started, except for the job of one
	// bucket.
	Lifetime *Lifetime `json:"lifetime,omitempty"`
	// Done is the completed work. It is absent if it can be derived from Objects.Found, Bytes.Found
	// and Bytes.Listed.
	Done *Done `json:"done,omitempty"`
	Rate Rate  `json:"rate"`
	// The rate limits currently in effect; absent if there are none.
	Limits     *Limits `json:"limits,omitempty"`
	ETASeconds *int64  `json:"eta_seconds"`
	Tasks      Tasks   `json:"tasks"`
	// Health is set in the responses of a node. It is absent for the job of one bucket.
	Health *JobHealth `json:"health,omitempty"`
	// Unreachable endpoints that a running job is waiting for. Empty if no leader is available.
	Outages []Outage `json:"outages,omitempty"`
	// Whether each node can work on the job, ordered by ID. Set only for a single job with work to
	// do, and only if a leader is available.
	Nodes  []Node     `json:"nodes,omitempty"`
	Errors []KeyError `json:"errors"`

	// Instance changes when the job is restarted, or replaced by another with the same ID. Set only
	// for a single job.
	Instance string `json:"instance,omitempty"`
	// DerivedFrom is the ID of the job that this job verifies or repairs. A verification loses it when
	// that job is removed or its results become invalid, for example through an edit.
	DerivedFrom string `json:"derived_from,omitempty"`
	// DerivedJobs lists the jobs that verify or repair this job. Set only for a single job.
	DerivedJobs []Derivative `json:"derived_jobs,omitempty"`
	// Repair is set for a verify job once a repair has copied all its missing and different objects.
	Repair *Repair `json:"repair,omitempty"`
	// Findings is set if a check has found differences since this job's latest pass, and neither a repair
	// nor a later check has cleared them. After a cutover, they do not affect Verdict.
	Findings *Findings `json:"findings,omitempty"`
	// AwaitedRepair is the ID of an unfinished repair that this job's cutover has to wait for. Set only
	// for a single job.
	AwaitedRepair string `json:"awaited_repair,omitempty"`
	// Verdict says whether the job has proven its result.
	Verdict *Verdict `json:"verdict,omitempty"`
	// Remedy is set if the job cannot reach its goal without help, and a way out is known. Final is set
	// for a migration, from feature level 4. A list of jobs has them only once a cutover has begun.
	Remedy *Remedy `json:"remedy,omitempty"`
	Final  *Final  `json:"final,omitempty"`
	// OtherWriters names up to 20 other jobs whose destinations overlap this job's, and AwaitedWriter
	// one that is writing now, which a cutover has to wait for. Both are set only for a single job.
	OtherWriters  []string `json:"other_writers,omitempty"`
	AwaitedWriter string   `json:"awaited_writer,omitempty"`
	// Protected is set once a cutover of this job or another one protects the destination. The job then
	// keeps newer objects there.
	Protected bool `json:"protected,omitempty"`
	// PendingDeletions counts the objects that the pass has selected, but may not delete yet.
	PendingDeletions int64 `json:"pending_deletions,omitempty"`

	// Source is the URL of the source, with secrets masked. It is set only in a list of jobs that was
	// requested with locations=true.
	Source string `json:"source,omitempty"`
	// Destination is the URL of the destination. It is set together with Source, except for a list job.
	Destination string `json:"destination,omitempty"`

	// Parent is the ID of the job that created this job for one of its buckets.
	Parent string `json:"parent,omitempty"`
	// Buckets is set for a job that copies all buckets. Its other counts are the sums of all buckets.
	Buckets *BucketSummary `json:"buckets,omitempty"`
	// Bucket is set for a single-bucket job that has created its bucket or handled its settings.
	Bucket *Bucket `json:"bucket,omitempty"`
	// Versions is set once the job has processed the history of a key.
	Versions *Versions `json:"versions,omitempty"`
	// Watch is set for a job that follows the changes at its source. The other fields of such a job
	// describe its latest full pass.
	Watch *Watch `json:"watch,omitempty"`

	// WorkedBy lists the nodes that were assigned tasks in this pass. It is absent below feature
	// level 2.
	WorkedBy []Worker `json:"worked_by,omitempty"`

	// Absent if the bottleneck is unclear or the leader that measured it is unavailable.
	Bottleneck *Bottleneck `json:"bottleneck,omitempty"`

	// Failing lists the nodes on which all recent objects failed. While it is present, there is no
	// ETA or bottleneck, and the rate excludes the traffic of those nodes.
	Failing []Failing `json:"failing,omitempty"`

	// Number of failed objects by error class. Set only for a single job.
	FailedBy map[string]int64 `json:"failed_by,omitempty"`

	// Leftovers lists everything that the job leaves behind, over all passes. It names at most 10
	// buckets for each code and cause. In a list of jobs, it is absent for a job that copies all buckets.
	Leftovers []Leftover `json:"leftovers,omitempty"`
	// LeftBehind lists the features of the source bucket that this pass does not copy: older
	// versions, retention, legal hold or website redirects. It is absent below feature level 2.
	LeftBehind []string `json:"left_behind,omitempty"`
	// Unordered lists the stores, "source" or "destination", that were found to list keys out of
	// order and have been switched to list_order=none.
	Unordered []string `json:"unordered,omitempty"`
	// Reordered is true if this pass replaces one that was misled by such a listing.
	Reordered bool `json:"reordered,omitempty"`
	// SkippedEmptyDirs is true if the source has empty directories that this pass does not copy,
	// because its URL lacks the option empty_dirs=true. It is absent below feature level 2.
	SkippedEmptyDirs bool `json:"skipped_empty_dirs,omitempty"`
	// SkippedEntries is Objects.Filtered if the job copies a file system and has no rule that filters. Such
	// entries are usually symbolic links or special files. It is absent in a list of jobs.
	SkippedEntries int64 `json:"skipped_entries,omitempty"`
	// Snapshots is the name of a snapshot directory, such as ".snapshot", whose files this pass copies. Only
	// a first pass sets it. It is absent below feature level 6.
	Snapshots string `json:"snapshots,omitempty"`
	// Lost counts the metadata lost from the objects in Objects.Lossy, by kind. Only import sets
	// it; a cluster reports it in Evidence.
	Lost map[string]int64 `json:"lost,omitempty"`
	// Unchanged counts the objects with and without evidence from earlier passes. Only import sets
	// it; a cluster reports it in Evidence.
	Unchanged Unchanged `json:"unchanged,omitzero"`
	// Compared counts the matching objects of a verify job by what was compared. Only import sets
	// it; a cluster reports it in Evidence.
	Compared Compared `json:"compared,omitzero"`
	// Denied counts the objects that were checked less thoroughly for lack of a permission. Only
	// import sets it; a cluster reports it in Evidence.
	Denied Denied `json:"denied,omitzero"`
	// ETagMismatch holds the objects that were copied although their data does not match the source's
	// multipart ETag. Only import sets it; a cluster reports it in Evidence.
	ETagMismatch KeyGroup `json:"etag_mismatch,omitzero"`

	// Relisted counts the consecutive passes, up to and including this one, that started
	// automatically because a key list needed by the previous pass was not available on any node, or
	// because its retry or the listing of one of its ranges may have missed objects.
	Relisted int `json:"relisted,omitempty"`

	// List holds the line counts of the job's key or URL list. It is absent if the job has no list
	// or the feature level is below 2.
	List *ListLines `json:"list,omitempty"`

	// The stores' clock offsets. Set only if one is off by 10 seconds or more.
	Clocks *Clocks `json:"clocks,omitempty"`

	StartedAt  *time.Time `json:"started_at"`
	FinishedAt *time.Time `json:"finished_at"`
	NextPassAt *time.Time `json:"next_pass_at"`
	// WaitsUntil is when the job's time window opens, if the job is waiting for it.
	WaitsUntil *time.Time `json:"waits_until,omitempty"`
	// InStepSince is the start time of the last pass. It is set only if the destination has
	// everything that the source had at that time. A watching job has Watch.InSync instead.
	InStepSince *time.Time `json:"in_step_since,omitempty"`
	// Whether passes have converged (stopped getting shorter), which ends the schedule.
	Settled bool `json:"settled,omitempty"`
	// NextPassSeconds estimates how long a pass would take if it started now, based on earlier
	// passes.
	NextPassSeconds *int64     `json:"next_pass_seconds,omitempty"`
	Retries         int        `json:"retries,omitempty"`       // Number of automatic retries of this pass.
	NextRetryAt     *time.Time `json:"next_retry_at,omitempty"` // Time of the next automatic retry.
	Freshness
}

// WorkDone returns j.Done, or derives it from the counts if it is absent.
func (j *Job) WorkDone() Done {
	if j.Done != nil {
		return *j.Done
	}
	return Done{Objects: j.Objects.Found, Bytes: j.Bytes.Found, OfBytes: max(j.Bytes.Listed, j.Bytes.Found)}
}

// Percent returns the job's progress through the listed objects, weighted by both bytes and object
// count. It returns 100 only if no work is left, because a running pass may still be retrying or
// deleting after it has counted every object.
func (j *Job) Percent() int {
	done := j.WorkDone()
	if j.ListingDone && done.Objects >= j.Objects.Listed && j.State != JobRunning {
		return 100
	}
	all := workUnits(j.Objects.Listed, done.OfBytes)
	if all == 0 {
		return 99
	}
	return min(99, int(100*(workUnits(done.Objects, done.Bytes)/all)))
}

// workUnits weighs objects and bytes as the scheduler does when it estimates the remaining time.
func workUnits(objects, bytes int64) float64 {
	const bytesPerObject = 100_000
	return float64(max(0, bytes)) + bytesPerObject*float64(max(0, objects))
}

// WorkerNames returns the names of the nodes that worked on the job's current pass. A node that was
// reinstalled during the pass has two IDs, but is named once.
func (j *Job) WorkerNames() (names []string) {
	for _, w := range j.WorkedBy {
		names = append(names, w.Name)
	}
	return slices.Compact(names)
}

// PlacementClass is the Class of a pending or running job that is waiting because of its placement,
// or because the node that has its directories is unavailable.
const PlacementClass = "placement"

// Objects holds object counts by outcome.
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
	Lossy     int64 `json:"lossy"` // Copied objects for which some metadata could not be preserved.
	// DeadLinks counts the URLs of a URL list that returned 404 or 410. Each is also counted in Vanished.
	DeadLinks int64 `json:"dead_links,omitempty"`
	// Conflicts counts the objects that were kept because they were written at the destination since a
	// cutover. Each is also counted in Filtered or Extra.
	Conflicts int64 `json:"conflicts,omitempty"`
	// Moved counts the copied and skipped objects that a move has deleted from the source.
	Moved int64 `json:"moved,omitempty"`
	// Unmoved counts the copied and skipped objects that a move had to leave at the source.
	Unmoved int64 `json:"unmoved,omitempty"`
}

// Bytes holds byte totals. Moved is the number of bytes sent to the destination, including failed
// attempts.
type Bytes struct {
	Listed  int64 `json:"listed"`
	Found   int64 `json:"found"`
	Copied  int64 `json:"copied"`
	Skipped int64 `json:"skipped"`
	Moved   int64 `json:"moved"`
	// Freed is the size of the objects that a move has deleted from the source.
	Freed int64 `json:"freed,omitempty"`
	// InFlight is the number of bytes already transferred for objects that are still in progress.
	InFlight int64 `json:"in_flight,omitempty"`
}

// Arrived returns the transferred byte count to show to users: the bytes that have reached the
// destination, each counted once. Moved is not suitable, because it includes failed attempts, and
// omits objects in flight, server-side copies, and data sent before an interruption.
func (b Bytes) Arrived() int64 { return b.Copied + b.InFlight }

// Lifetime holds the totals of all passes of a job, and of the changes that it has followed.
type Lifetime struct {
	StartedAt *time.Time `json:"started_at"` // Start of the first pass that is counted.
	Copied    int64      `json:"copied"`     // Number of objects copied. One that was copied twice counts twice.
	Bytes     int64      `json:"bytes"`      // Their size, and the transferred bytes of objects in flight.
}

// Done is the completed work. It includes processed objects and the transferred bytes of objects in
// flight. It also includes objects that interrupted tasks completed, which the job's counters
// include only once another task finds them at the destination. It excludes failed objects that are
// waiting for a retry.
type Done struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
	// Total bytes. This exceeds the listed bytes if the job's list has no sizes.
	OfBytes int64 `json:"of_bytes"`
	// Whether OfBytes is extrapolated from the average size of the completed objects.
	Guessed bool `json:"guessed,omitempty"`
}

// Rate is the recent throughput of a running job, or the average throughput of a finished one.
type Rate struct {
	BytesPerSecond   float64 `json:"bytes_per_second"`
	ObjectsPerSecond float64 `json:"objects_per_second"`
	// ReadBytesPerSecond is the read rate. It is set while little or nothing is being written, for
	// example when objects are read for comparison.
	ReadBytesPerSecond float64 `json:"read_bytes_per_second,omitempty"`
}

// Limits holds the rate limits currently in effect for a job across all nodes. The "of" fields give
// the origin of each limit: job, cluster, nodes, or the name of an endpoint.
type Limits struct {
	Bandwidth   int64  `json:"bandwidth"` // In bytes per second; 0 means no limit.
	BandwidthOf string `json:"bandwidth_of,omitempty"`
	Requests    int64  `json:"requests,omitempty"` // In requests per second; 0 means no limit.
	RequestsOf  string `json:"requests_of,omitempty"`
}

// Outage describes an endpoint that was reachable but has stopped responding. The job waits for it,
// and no objects fail in the meantime.
type Outage struct {
	Side string `json:"side,omitempty"` // Either source or destination.
	// For example s3://host:port. Empty if the outage was detected while opening the store.
	Endpoint string    `json:"endpoint,omitempty"`
	Since    time.Time `json:"since"`
	Reason   string    `json:"reason"`
	Nodes    []string  `json:"nodes"` // IDs of the nodes that cannot reach the endpoint.
	// For a job that copies all buckets, the source buckets that are waiting for the endpoint.
	Buckets []string `json:"buckets,omitempty"`
}

// Tasks holds the task counts of the current pass.
type Tasks struct {
	Pending int64 `json:"pending"`
	Running int64 `json:"running"`
	Failed  int64 `json:"failed"`
	Done    int64 `json:"done"`
}

// Node reports whether a node can work on a job and, if not, why.
type Node struct {
	ID     string `json:"id"`
	Name   string `json:"name,omitempty"` // The node's name, or a prefix of its ID if it has no name.
	Ready  bool   `json:"ready"`
	Side   string `json:"side,omitempty"`   // The store that the node cannot use: source or destination.
	Class  string `json:"class,omitempty"`  // The error class; empty if there was no error.
	Reason string `json:"reason,omitempty"` // Why the node is not ready.

	Message *Message `json:"message,omitempty"` // Reason as a code with arguments.
}

// Worker is a node that was assigned tasks of a job.
type Worker struct {
	ID   string `json:"id"`
	Name string `json:"name"` // The node's name, or a prefix of its ID if it has no name.
}

// Bottleneck describes what currently limits a running job's throughput, or what limited a finished
// pass for most of its duration.
type Bottleneck struct {
	Cause string `json:"cause"`           // One of source, destination, both_sides, disk, network, cpu, limit, node, object or checksum.
	Side  string `json:"side,omitempty"`  // For cause "disk", either source or destination.
	Limit string `json:"limit,omitempty"` // For cause "limit", either bandwidth or requests.
	// Origin of the limit: job, cluster, nodes, or the name of an endpoint.
	LimitOf   string `json:"limit_of,omitempty"`
	Throttled bool   `json:"throttled,omitempty"` // Whether the store is throttling requests.
	Capped    bool   `json:"capped,omitempty"`    // Whether the nodes have reached their maximum concurrency.
	// For the causes node, object and checksum, the node that the others are waiting for. Otherwise a node
	// that is much slower than the others, if there is one.
	Node string `json:"node,omitempty"`
}

// Failing describes nodes on which all recent objects of a running job failed.
type Failing struct {
	Side    string    `json:"side"`    // Either source or destination.
	Class   string    `json:"class"`   // The error class, such as auth.
	Reason  string    `json:"reason"`  // The latest error on one of the nodes.
	Since   time.Time `json:"since"`   // Time of the first failure.
	Objects int64     `json:"objects"` // Number of consecutive failures, summed over the nodes.
	Nodes   []string  `json:"nodes"`   // IDs of the nodes.
	Names   []string  `json:"names"`   // Names of the nodes, in the same order.
}

// ListLines counts the lines that the pass has read from a job's key list or URL list.
type ListLines struct {
	Lines    int64 `json:"lines"`    // Lines is the sum of the other fields.
	Keys     int64 `json:"keys"`     // Keys counts the lines that name an object.
	Comments int64 `json:"comments"` // Comments counts the lines that start with "#".
	Blanks   int64 `json:"blanks"`   // Blanks counts empty lines and empty rows.
	Headers  int64 `json:"headers"`  // Headers counts the lines that name a table's columns or separator.
	// Continued counts the continuation lines of table rows that have a line break in a quoted
	// cell.
	Continued int64 `json:"continued,omitempty"`
}

// Clocks holds how many seconds each store's clock was ahead of the cluster's when the pass
// started. A negative value means that it was behind.
type Clocks struct {
	SourceSeconds      int64 `json:"source_seconds"`
	DestinationSeconds int64 `json:"destination_seconds"`
}

// JobList is the response to GET /v1/jobs. Jobs are ordered by ID, and omit their errors and nodes.
type JobList struct {
	Jobs []Job  `json:"jobs"`
	Next string `json:"next,omitempty"` // The `after` value for the next page; empty on the last page.
	Freshness
}

// Created holds the ID of the resource that a request created or affected.
type Created struct {
	ID string `json:"id"`
}

// Removed is the response to DELETE /v1/jobs/ID.
type Removed struct {
	ID string `json:"id"`
	// Set if incomplete uploads may remain at the destination.
	Warning string `json:"warning,omitempty"`
	// Set if jobs that verified or repaired the job remain.
	Remaining *RemainingJobs `json:"remaining,omitempty"`
}

// RemainingJobs lists the jobs that a removed job leaves behind.
type RemainingJobs struct {
	IDs []string `json:"ids"`
}

// Derivative is a job that verifies or repairs another job.
type Derivative struct {
	ID       string `json:"id"`
	Instance string `json:"instance"` // See Job.Instance.
	// Disposable is true if the job has ended, and has neither moved objects nor been cut over.
	Disposable bool `json:"disposable"`
}

// Findings counts the differences that a verify job has found for the job that it was derived from.
type Findings struct {
	Check string `json:"check"` // The ID of the verify job.
	Wrong int64  `json:"wrong"` // Objects that are missing or different at the destination.
	// Objects that exist only at the destination. It is 0 after a cutover, because applications add them.
	Extra int64 `json:"extra"`
}

// Repair describes the successful repair of the objects that a verify job found missing or different.
type Repair struct {
	Job string `json:"job"` // The ID of the repair, which may have been removed since.
	// Complete is true if the verify job has found nothing else, such as objects only at the destination.
	Complete bool `json:"complete"`
}

// Reason is the optional body of POST /v1/jobs/ID/pause and POST /v1/jobs/ID/redo.
type Reason struct {
	Reason string `json:"reason,omitempty"` // For pause, the reason to show in the job's status.
	// For redo, whether to leave the job paused until it is resumed.
	Paused bool `json:"paused,omitempty"`
}

// Edited is the response to PUT /v1/jobs/ID/spec.
type Edited struct {
	ID      string   `json:"id"`
	State   JobState `json:"state"`
	Pass    uint64   `json:"pass"`
	Changed []string `json:"changed"` // Dotted paths of the changed keys; empty if nothing changed.
	// The new revision, which is also the ETag of GET /v1/jobs/ID/spec.
	Revision string `json:"revision"`
	Freshness
}

// Preview reports what a job would conflict with if it were submitted: an existing job with the
// same ID, or objects at its destination.
type Preview struct {
	ID string `json:"id"`
	// Whether a job with this ID exists. If so, the destination was not listed.
	Exists bool `json:"exists"`
	// Whether the existing job has an identical configuration, including credentials.
	Same  bool   `json:"same,omitempty"`
	State string `json:"state,omitempty"` // State of the existing job.
	// URL of the destination; empty if the job would write nothing.
	Destination string `json:"destination,omitempty"`
	// Number of objects at the destination; a lower bound if More is set.
	Objects int64       `json:"objects"`
	Bytes   int64       `json:"bytes"`
	More    bool        `json:"more,omitempty"`
	First   []ObjectKey `json:"first,omitempty"`
	// Number of destination buckets that are missing, and that the job would create.
	CreateBuckets int64 `json:"create_buckets,omitempty"`
	// Whether the source bucket does not exist. It is checked only with the parameter source.
	SourceMissing bool `json:"source_missing,omitempty"`
	// Whether the destination is a local path, which may differ between nodes.
	Local   bool   `json:"local,omitempty"`
	Problem string `json:"problem,omitempty"` // Why no node could list the destination.
	Class   string `json:"class,omitempty"`   // Error class of the problem, if it came from a store.
	Node    string `json:"node"`              // ID of the node that listed the destination.
	// Codes of the problem, such as wrong_secret, separated by spaces.
	ProblemCodes string `json:"problem_codes,omitempty"`
	ProblemSide  string `json:"problem_side,omitempty"` // The side that the codes concern: source or destination.
	// NodeName is the name of Node. It is set if the destination is a path on a node other than the
	// one that received the request.
	NodeName string `json:"node_name,omitempty"`
	// Owner is the name of the node whose directories the existing job uses. It is set only if Same
	// is true and the paths refer to different directories on the node that received the request.
	Owner string `json:"owner,omitempty"`
	// Ineligible is set if the node did not list the destination because the job's placement
	// excludes it.
	Ineligible bool `json:"ineligible,omitempty"`
	// MountDepth is the number of path elements in the mount point of a local destination.
	MountDepth int `json:"mount_depth,omitempty"`
	// Decisive is set if a job submitted on the node would write to the node's own directory.
	Decisive bool `json:"-"`
	// Runnable is set if the node has all paths of the job, or can create them.
	Runnable bool `json:"-"`
	// Candidate reports whether the job may write to the given node's directory. If it is nil,
	// every node is a candidate.
	Candidate func(ctx context.Context, node string) bool `json:"-"`
	// Eligible reports whether the job's placement allows a node. If it is nil, all nodes are eligible.
	Eligible func(Member) bool `json:"-"`
	Freshness
}

// Stored is the response to PUT /v1/segments.
type Stored struct {
	Name string `json:"name"` // The segment's SHA-256, in hexadecimal.
}

// Submit creates a job and returns its ID. Repeating the call with the same 16-byte nonce has no
// further effect.
func (c *Client) Submit(ctx context.Context, description, nonce []byte) (string, error) {
	var d Created
	header := http.Header{KeyHeader: {hex.EncodeToString(nonce)}}
	err := c.call(ctx, http.MethodPost, "/v1/jobs", header, description, &d)
	return d.ID, err
}

// Preview checks a job and its destination without submitting it.
func (c *Client) Preview(ctx context.Context, description []byte) (*Preview, error) {
	var d Preview
	return &d, c.call(ctx, http.MethodPost, "/v1/preview", http.Header{"Content-Type": {wire.MediaJSON}}, description, &d)
}

// PreviewSource is like Preview, but checks only whether the source bucket exists.
func (c *Client) PreviewSource(ctx context.Context, description []byte) (*Preview, error) {
	var d Preview
	return &d, c.call(ctx, http.MethodPost, "/v1/preview?source=true", http.Header{"Content-Type": {wire.MediaJSON}}, description, &d)
}

// PreviewEdit is like Preview, for the edited configuration of an existing job, which may have masked
// secrets.
func (c *Client) PreviewEdit(ctx context.Context, id string, description []byte) (*Preview, error) {
	var d Preview
	path := "/v1/preview?edit=" + url.QueryEscape(id)
	return &d, c.call(ctx, http.MethodPost, path, http.Header{"Content-Type": {wire.MediaJSON}}, description, &d)
}

// PutSegment uploads part of a list and returns the segment's name.
func (c *Client) PutSegment(ctx context.Context, data []byte) (name [32]byte, err error) {
	var d Stored
	header := http.Header{"Content-Type": {wire.MediaBytes}}
	if err := c.call(ctx, http.MethodPut, "/v1/segments", header, data, &d); err != nil {
		return name, err
	}
	if n, err := hex.Decode(name[:], []byte(d.Name[:min(len(d.Name), 64)])); err != nil || n != len(name) {
		return name, fmt.Errorf("the node returned an invalid segment name %q", d.Name)
	}
	return name, nil
}

// Jobs returns all jobs.
func (c *Client) Jobs(ctx context.Context) (*JobList, error) {
	all := &JobList{Jobs: []Job{}}
	for after := ""; ; {
		var page JobList
		if err := c.call(ctx, http.MethodGet, "/v1/jobs?after="+url.QueryEscape(after), nil, nil, &page); err != nil {
			return nil, err
		}
		all.Jobs, all.Freshness = append(all.Jobs, page.Jobs...), page.Freshness
		if after = page.Next; after == "" {
			return all, nil
		}
	}
}

// Job returns one job.
func (c *Client) Job(ctx context.Context, id string) (*Job, error) {
	return get[Job](ctx, c, jobPath(id))
}

// Remove removes a job that is not running. It does not delete any objects.
func (c *Client) Remove(ctx context.Context, id string) (*Removed, error) {
	return send[Removed](ctx, c, http.MethodDelete, jobPath(id), nil)
}

// Pause pauses a job. reason is optional.
func (c *Client) Pause(ctx context.Context, id, reason string) (*Job, error) {
	if reason == "" {
		return c.act(ctx, id, "pause", nil)
	}
	return c.act(ctx, id, "pause", Reason{Reason: reason})
}

// Continue resumes a paused job.
func (c *Client) Continue(ctx context.Context, id string) (*Job, error) {
	return c.act(ctx, id, "continue", nil)
}

// Redo restarts a job from scratch. If paused is true, the job does not start until it is resumed.
func (c *Client) Redo(ctx context.Context, id string, paused bool) (*Job, error) {
	if !paused {
		return c.act(ctx, id, "redo", nil)
	}
	return c.act(ctx, id, "redo", Reason{Paused: true})
}

// Retry retries a job's failed objects.
func (c *Client) Retry(ctx context.Context, id string) (*Job, error) {
	return c.act(ctx, id, "retry", nil)
}

// Run starts the next pass of a job that is waiting or finished. Objects that are already up to
// date at the destination are not copied again.
func (c *Client) Run(ctx context.Context, id string) (*Job, error) { return c.act(ctx, id, "run", nil) }

func (c *Client) act(ctx context.Context, id, verb string, request any) (*Job, error) {
	return send[Job](ctx, c, http.MethodPost, jobPath(id)+"/"+verb, request)
}

// Spec returns a job's configuration as JSON, with secrets masked.
func (c *Client) Spec(ctx context.Context, id string) (json.RawMessage, error) {
	var d json.RawMessage
	return d, c.call(ctx, http.MethodGet, jobPath(id)+"/spec", nil, nil, &d)
}

// Description is like Spec, but also returns the revision to pass to Edit.
func (c *Client) Description(ctx context.Context, id string) (description json.RawMessage, revision string, err error) {
	header, err := c.exchange(ctx, http.MethodGet, jobPath(id)+"/spec", nil, nil, &description)
	return description, header.Get("Etag"), err
}

// Edit replaces a job's configuration if it is still at the given revision. Masked secrets keep
// their current values.
func (c *Client) Edit(ctx context.Context, id, revision string, description []byte) (*Edited, error) {
	var d Edited
	header := http.Header{"If-Match": {revision}, "Content-Type": {wire.MediaJSON}}
	return &d, c.call(ctx, http.MethodPut, jobPath(id)+"/spec", header, description, &d)
}

func jobPath(id string) string { return "/v1/jobs/" + url.PathEscape(id) }
