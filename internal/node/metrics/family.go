package metrics

import "github.com/prometheus/client_golang/prometheus"

// Type is a Prometheus metric type.
type Type string

// Metric types.
const (
	Gauge     Type = "gauge"
	Counter   Type = "counter"
	Histogram Type = "histogram"
)

// Family describes all metrics that share a name.
type Family struct {
	Name   string
	Type   Type
	Labels []string
	Help   string
}

// The metric families. A test checks that the manual lists each one.
var (
	buildInfo = Family{"brigade_build_info", Gauge, []string{"version", "goversion"}, "Always 1. The labels give the Brigade and Go versions."}

	stateAvailable = Family{"brigade_state_available", Gauge, nil,
		"1 if this node holds the cluster state and has caught up since it started. While it is 0, the node exports " +
			"no job, task, lease or notification queue metrics."}

	jobs         = Family{"brigade_jobs", Gauge, []string{"state"}, "Number of jobs in the cluster, by state."}
	jobState     = Family{"brigade_job_state", Gauge, []string{"job_id", "state"}, "Always 1. The state label gives the job's current state."}
	jobCondition = Family{"brigade_job_condition", Gauge, []string{"job_id", "condition"},
		"Always 1. The condition label gives the job's health: ok, failing, stalled, blocked or overdue."}
	jobCause = Family{"brigade_job_cause", Gauge, []string{"job_id", "cause"},
		"Always 1. The cause label gives the code of a job's failure or lasting wait. Absent if there is none."}
	jobSucceeded = Family{"brigade_job_last_success_timestamp_seconds", Gauge, []string{"job_id"},
		"End time of the job's most recent successful pass, in Unix seconds."}
	jobProgressed = Family{"brigade_job_last_progress_timestamp_seconds", Gauge, []string{"job_id"},
		"Time at which the job last committed a result other than a failure, in Unix seconds."}
	jobDue = Family{"brigade_job_due_timestamp_seconds", Gauge, []string{"job_id"},
		"Time at which the job's next success is or was expected, in Unix seconds. Absent if there is no such time."}
	jobStarted       = Family{"brigade_job_start_timestamp_seconds", Gauge, []string{"job_id"}, "Start time of the job's current pass, in Unix seconds."}
	jobFinished      = Family{"brigade_job_end_timestamp_seconds", Gauge, []string{"job_id"}, "End time of the job's current pass, in Unix seconds."}
	jobObjects       = Family{"brigade_job_objects_total", Counter, []string{"job_id", "outcome"}, "Objects processed in the job's current pass, by outcome."}
	jobListed        = Family{"brigade_job_listed_objects_total", Counter, []string{"job_id"}, "Source objects listed in the job's current pass."}
	jobVerified      = Family{"brigade_job_verified_objects_total", Counter, []string{"job_id"}, "Objects verified in the job's current pass."}
	jobSourceObjects = Family{"brigade_job_move_objects_total", Counter, []string{"job_id", "outcome"},
		"Copied and skipped objects that a move has deleted from the source (moved) or could not move (unmoved) in its current pass."}
	jobFreed = Family{"brigade_job_freed_bytes_total", Counter, []string{"job_id"},
		"Total size of the objects that a move has deleted from the source in its current pass."}
	jobBytes = Family{"brigade_job_bytes_total", Counter, []string{"job_id", "outcome"},
		"Total size of the objects copied or skipped in the job's current pass, by outcome."}
	jobMoved      = Family{"brigade_job_sent_bytes_total", Counter, []string{"job_id"}, "Bytes sent to the destination in the job's current pass, including failed attempts."}
	jobListedSize = Family{"brigade_job_listed_bytes_total", Counter, []string{"job_id"}, "Total size of the source objects listed in the job's current pass."}
	jobFailures   = Family{"brigade_job_failures_total", Counter, []string{"job_id", "class"}, "Objects that failed in the job's current pass, by error class."}
	jobByteRate   = Family{"brigade_job_sent_bytes_per_second", Gauge, []string{"job_id"},
		"Recent transfer rate of a running job, in bytes per second. Exported only by the leader."}
	jobObjectRate = Family{"brigade_job_settled_objects_per_second", Gauge, []string{"job_id"},
		"Recent processing rate of a running job, in objects per second. Exported only by the leader."}
	jobLeft = Family{"brigade_job_remaining_seconds", Gauge, []string{"job_id"},
		"Estimated time until a running job finishes, if an estimate is available. Exported only by the leader."}
	otherJobs = Family{"brigade_other_jobs", Gauge, nil, "Number of jobs that have no per-job metrics, because " +
		"they succeeded, were canceled or exceed the limit of 200 jobs."}
	otherObjects = Family{"brigade_other_jobs_objects", Gauge, []string{"outcome"}, "Objects processed by the jobs that have no per-job metrics, by outcome."}
	otherBytes   = Family{"brigade_other_jobs_bytes", Gauge, []string{"outcome"}, "Total size of the objects copied or skipped by the jobs that have no per-job metrics, by outcome."}

	watchInSync = Family{"brigade_watch_in_sync", Gauge, []string{"job_id"},
		"1 if a watching job has a working subscription, no gap and no pending change, otherwise 0."}
	watchLag = Family{"brigade_watch_lag_seconds", Gauge, []string{"job_id"},
		"Age of the job's oldest pending change, or 0 if there is none."}
	watchMaxLag = Family{"brigade_watch_max_lag_seconds", Gauge, []string{"job_id"},
		"Value of the job key watch.max_lag."}
	watchDown = Family{"brigade_watch_down_seconds", Gauge, []string{"job_id"},
		"How long the job's subscription has been down or connecting, or 0."}
	watchGap = Family{"brigade_watch_gap_seconds", Gauge, []string{"job_id"},
		"Age of the oldest change that the job may have missed, or 0 if no gap is open."}
	watchBacklog = Family{"brigade_watch_backlog_keys", Gauge, []string{"job_id"},
		"Number of keys with a pending change."}
	watchBlocked = Family{"brigade_watch_blocked_keys", Gauge, []string{"job_id", "cause"},
		"Pending keys that cannot be applied, by cause: failing, or held by a delete limit."}
	watchLastPass = Family{"brigade_watch_last_full_pass_timestamp_seconds", Gauge, []string{"job_id"},
		"End time of the job's last successful pass, in Unix seconds."}
	watchReceived = Family{"brigade_watch_changes_total", Counter, []string{"job_id"},
		"Changes that the job has queued."}
	watchDropped = Family{"brigade_watch_dropped_events_total", Counter, []string{"job_id"},
		"Events that the job could not use, such as malformed, oversized or foreign ones."}
	watchObjects = Family{"brigade_watch_objects_total", Counter, []string{"job_id", "outcome"},
		"Attempts to apply a change, by outcome. Passes are not included."}
	watchBytes = Family{"brigade_watch_copied_bytes_total", Counter, []string{"job_id"},
		"Total size of the objects copied for changes. Passes are not included."}

	tasks  = Family{"brigade_tasks", Gauge, []string{"kind", "state"}, "Number of unfinished tasks in the cluster, by kind and state."}
	leases = Family{"brigade_leases", Gauge, []string{"node"}, "Number of tasks leased to each node."}

	noticesWaiting = Family{"brigade_notices_waiting", Gauge, []string{"kind"}, "Number of queued notifications that have not yet been delivered to all recipients."}
	noticesOldest  = Family{"brigade_notices_oldest_timestamp_seconds", Gauge, nil,
		"Time at which the oldest undelivered notification was queued, in Unix seconds. Absent if the queue is empty."}
	noticesDropped = Family{"brigade_notices_dropped_total", Counter, nil, "Notifications dropped because the queue was full."}
	deliveries     = Family{"brigade_notice_deliveries_total", Counter, []string{"receiver", "outcome"},
		"Delivery attempts by this node as leader, by recipient type and outcome: told (delivered), failed (will be " +
			"retried) or refused (rejected permanently)."}

	requestTime = Family{"brigade_store_request_duration_seconds", Histogram, []string{"endpoint", "operation"},
		"Latency of requests to stores. For downloads, this is the time until the response body starts."}
	requests = Family{"brigade_store_requests_total", Counter, []string{"endpoint", "operation", "outcome"}, "Requests to stores, by outcome: ok, or the error class."}
	retries  = Family{"brigade_store_retries_total", Counter, []string{"class"}, "Retries, by the class of the error that caused them."}
	outages  = Family{"brigade_endpoint_outage_seconds", Gauge, []string{"endpoint"},
		"How long an endpoint has been unreachable from this node while jobs wait for it. Absent if the endpoint is reachable."}
	bytesRead    = Family{"brigade_store_read_bytes_total", Counter, []string{"endpoint"}, "Bytes of object data read, including failed attempts."}
	bytesWritten = Family{"brigade_store_written_bytes_total", Counter, []string{"endpoint"}, "Bytes of object data written, including failed attempts."}

	memory     = Family{"brigade_memory_budget_bytes", Gauge, nil, "Memory limit for transfer buffers."}
	memoryUsed = Family{"brigade_memory_used_bytes", Gauge, nil, "Memory currently used by transfer buffers."}
	slots      = Family{"brigade_slots", Gauge, nil, "Maximum number of objects and parts in flight."}
	slotsUsed  = Family{"brigade_slots_used", Gauge, nil, "Number of objects and parts currently in flight."}

	raftTerm      = Family{"brigade_raft_term", Gauge, nil, "Current Raft term."}
	raftLeads     = Family{"brigade_raft_is_leader", Gauge, nil, "1 if this node is the leader, otherwise 0."}
	raftHasLeader = Family{"brigade_raft_has_leader", Gauge, nil, "1 if this node knows the current leader, otherwise 0."}
	raftLast      = Family{"brigade_raft_last_index", Gauge, nil, "Index of the last entry in the Raft log."}
	raftCommitted = Family{"brigade_raft_commit_index", Gauge, nil, "Index of the last Raft log entry known to be committed."}
	raftApplied   = Family{"brigade_raft_applied_index", Gauge, nil, "Index of the last Raft log entry applied to the state."}
	raftSnapshot  = Family{"brigade_raft_snapshot_index", Gauge, nil, "Raft log index of the latest snapshot."}
	raftContact   = Family{"brigade_raft_leader_contact_seconds", Gauge, nil,
		"Time since this node last heard from the leader. 0 on the leader; absent if there has been no contact."}
	raftVoters     = Family{"brigade_raft_voters", Gauge, nil, "Number of voters in the cluster."}
	raftTolerance  = Family{"brigade_raft_failure_tolerance", Gauge, nil, "Number of additional voters that can fail without the cluster losing its quorum."}
	commitTime     = Family{"brigade_raft_commit_duration_seconds", Histogram, nil, "Time from proposing a Raft log entry on this node until it is applied locally."}
	commitFailures = Family{"brigade_raft_commit_failures_total", Counter, nil, "Raft log entries proposed by this node that failed or have an unknown outcome."}

	members  = Family{"brigade_members", Gauge, []string{"state"}, "Number of nodes in the cluster as seen by this node, by state."}
	peerTime = Family{"brigade_peer_request_duration_seconds", Histogram, []string{"call"},
		"Time until the response starts for requests to other nodes. Some calls are long polls and are slow by design."}
	peerCalls = Family{"brigade_peer_requests_total", Counter, []string{"call", "outcome"},
		"Requests to other nodes, by outcome: ok, refused (the peer returned an error) or error (no response)."}

	spoolSegments = Family{"brigade_spool_segments", Gauge, nil, "Number of spool segments stored on this node."}
	spoolBytes    = Family{"brigade_spool_bytes", Gauge, nil, "Total size of the spool segments stored on this node."}
	spoolSingles  = Family{"brigade_spool_single_copies", Gauge, nil, "Number of spool segments written by this node since it started that have not yet been replicated."}
	diskFree      = Family{"brigade_disk_free_bytes", Gauge, nil, "Free space on the disk that holds the data directory."}
	diskSize      = Family{"brigade_disk_size_bytes", Gauge, nil, "Total size of the disk that holds the data directory."}
	diskLow       = Family{"brigade_disk_low", Gauge, nil, "1 if the disk that holds the data directory is so full that the node releases its tasks, otherwise 0."}
)

// Families returns all Brigade-specific metric families. A node also exports the standard process
// and Go runtime metrics.
func Families() []Family {
	return []Family{
		buildInfo, stateAvailable,
		jobs, jobState, jobCondition, jobCause, jobSucceeded, jobProgressed, jobDue,
		jobStarted, jobFinished, jobObjects, jobListed, jobVerified, jobBytes, jobMoved, jobListedSize, jobFailures,
		jobSourceObjects, jobFreed, jobByteRate, jobObjectRate, jobLeft, otherJobs, otherObjects, otherBytes, tasks, leases,
		watchInSync, watchLag, watchMaxLag, watchDown, watchGap, watchBacklog, watchBlocked,
		watchLastPass, watchReceived, watchDropped, watchObjects, watchBytes,
		noticesWaiting, noticesOldest, noticesDropped, deliveries,
		requestTime, requests, retries, outages, bytesRead, bytesWritten, memory, memoryUsed, slots, slotsUsed,
		raftTerm, raftLeads, raftHasLeader, raftLast, raftCommitted, raftApplied, raftSnapshot, raftContact, raftVoters, raftTolerance,
		commitTime, commitFailures, members, peerTime, peerCalls,
		spoolSegments, spoolBytes, spoolSingles, diskFree, diskSize, diskLow,
	}
}

func (f *Family) desc() *prometheus.Desc { return prometheus.NewDesc(f.Name, f.Help, f.Labels, nil) }

func (f *Family) counter() *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Name: f.Name, Help: f.Help}, f.Labels)
}

func (f *Family) histogram(buckets []float64) *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: f.Name, Help: f.Help, Buckets: buckets}, f.Labels)
}
