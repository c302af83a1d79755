package jobstatus

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/scheduler"
)

// authClass is the class of errors about invalid credentials and missing permissions.
const authClass = "auth"

// causeWords holds the description and the remedy of each cause.
var causeWords = map[fsm.CauseCode]struct{ text, remedy *message.Message }{
	fsm.CauseFailed: {message.New("cause.failed", "the last pass failed"),
		message.New("cause.failed.remedy", "fix the errors that ctl errors lists, then retry the job, or remove it")},
	fsm.CausePaused: {message.New("cause.paused", "the job has paused itself"),
		message.New("cause.paused.remedy", "fix the cause, then resume the job with ctl continue")},
	fsm.CauseOutage: {message.New("cause.outage", "a store is unavailable"),
		message.New("cause.outage.remedy", "check the store and the network path to it; the job resumes automatically")},
	fsm.CauseNoNodes: {message.New("cause.no_nodes", "no node accepts work"),
		message.New("cause.no_nodes.remedy", "start or undrain a node, or free its disk; brigade ctl status --machine shows the nodes")},
	fsm.CausePlacement: {message.New("cause.placement", "no node may run the job"),
		message.New("cause.placement.remedy", "start a suitable node, or change the job's placement")},
	fsm.CauseNodeDown: {message.New("cause.node_down", "the node with the job's directories is down or not accepting work"),
		message.New("cause.node_down.remedy", "bring that node back, undrain it or free its disk, or give the job to another node")},
	fsm.CausePreflight: {message.New("cause.preflight", "nodes have not finished opening the source and the destination"),
		message.New("cause.preflight.remedy", "check those nodes for a mount or a store that hangs")},
	fsm.CauseCannotOpen: {message.New("cause.cannot_open", "no node can open the job's stores"),
		message.New("cause.cannot_open.remedy", "fix the error on at least one node")},
	fsm.CauseBucketSetup: {message.New("cause.bucket_setup", "the settings of the source and destination buckets are being read or applied"),
		message.New("cause.bucket_setup.remedy", "check that both buckets respond, and the job's permissions for them")},
	fsm.CauseFeed: {message.New("cause.feed", "the subscription to the source's events is not working"),
		message.New("cause.feed.remedy", "check the source's event settings, and that the node that subscribes is up")},
	fsm.CauseLateWriter: {message.New("cause.late_writer", "a revoked task has not stopped yet"),
		message.New("cause.late_writer.remedy", "check that node for a mount that hangs, or restart it")},
	fsm.CauseLostSegment: {message.New("cause.lost_segment", "a task's list of keys may be on a node that is down"),
		message.New("cause.lost_segment.remedy", "bring that node back, or remove it with brigade node rm")},
	fsm.CauseFileCall: {message.New("cause.file_call", "a file system call or a request does not return"),
		message.New("cause.file_call.remedy", "check the job's mounts on those nodes, and its other store")},
	fsm.CauseNoResponse: {message.New("cause.no_response", "requests hang or fail"),
		message.New("cause.no_response.remedy", "check the source, the destination and the network paths to them")},
	fsm.CauseObjectsFail: {message.New("cause.objects_fail", "all recent objects have failed"),
		message.New("cause.objects_fail.remedy", "fix the error; ctl errors lists the failed objects")},
	fsm.CauseResending: {message.New("cause.resending", "the same data is being sent again without being committed"),
		message.New("cause.resending.remedy", "look in those nodes' logs for the error that interrupts the copies")},
	fsm.CauseBackoff: {message.New("cause.backoff", "failed tasks are waiting for their next attempt"),
		message.New("cause.backoff.remedy", "look in the leader's log for their errors")},
	fsm.CauseCutoverStep: {message.New("cause.cutover_step", "a step of the cutover keeps failing"),
		message.New("cause.cutover_step.remedy", "fix the error, and the step is repeated; or abort the cutover, and resume writes")},
	fsm.CauseUnknown: {message.New("cause.unknown", "the job makes no progress"),
		message.New("cause.unknown.remedy", "look in the logs of the leader and the nodes, or pause and resume the job")},

	fsm.CauseWindow: {message.New("cause.window", "the job's time window is closed"), nil},
	fsm.CauseMaxJobs: {message.New("cause.max_jobs", "the cluster is running as many jobs as max-master-num allows"),
		message.New("cause.max_jobs.remedy", "raise max-master-num, or pause one of those jobs")},
	fsm.CauseBusy: {message.New("cause.busy", "other jobs are using the task slots"),
		message.New("cause.busy.remedy", "raise this job's priority, or add nodes")},
	fsm.CauseRateLimit: {message.New("cause.rate_limit", "a rate limit is holding the job back"),
		message.New("cause.rate_limit.remedy", "raise the limit")},
	fsm.CauseArchive: {message.New("cause.archive", "archived objects are being restored"),
		message.New("cause.archive.remedy", "check the restores at the source")},
	fsm.CauseChanges: {message.New("cause.changes", "changes at the source have not been applied yet"),
		message.New("cause.changes.remedy", "fix any failing or held changes, or raise the job's limits or watch.max_lag")},
	fsm.CauseApproval: {message.New("cause.approval", "deletions are waiting for confirmation"),
		message.New("cause.approval.remedy", "answer the prompt")},
	fsm.CauseLongPass: {message.New("cause.long_pass", "the pass is taking much longer than its schedule allows"),
		message.New("cause.long_pass.remedy", "check the job's bottleneck and rate limits, or schedule it less often")},
}

// NewCause returns the API document for a cause, or nil for the zero value.
func NewCause(c fsm.Cause) *client.Cause {
	if c.Code == "" {
		return nil
	}
	remedy := causeWords[c.Code].remedy
	if c.Code == fsm.CauseFailed && c.Class == "" { // No object has failed, so there is nothing to list or retry.
		remedy = message.New("cause.failed.remedy_pass",
			"fix the cause, then start another pass with ctl run, or remove the job")
	}
	if c.Code == fsm.CauseFailed && c.Class == fsm.InvalidLineClass {
		remedy = message.New("cause.failed.remedy_lines",
			"correct the invalid lines, then add a new job with the corrected list")
	}
	if c.Code == fsm.CauseFailed && c.Class == fsm.DeadLinkClass {
		remedy = message.New("cause.failed.remedy_dead_links",
			"ctl errors lists the dead links, and ctl retry requests them again")
	}
	isDenied := c.Code == fsm.CauseCannotOpen && c.Class == authClass
	if isDenied {
		remedy = message.New("cause.denied.remedy",
			"correct the credentials in the remote or the job, or grant the missing permission")
	}
	d := &client.Cause{
		Code: c.Code, Remedy: remedy.String(), RemedyMessage: remedy,
		Side: c.Side, Endpoint: c.Endpoint, Class: c.Class, Buckets: c.Buckets, Jobs: c.Jobs,
	}
	var nodes []string
	for _, n := range c.Nodes {
		name := cmp.Or(n.Name, display.ShortID(n.ID))
		d.Nodes, nodes = append(d.Nodes, client.Worker{ID: n.ID, Name: name}), append(nodes, name)
	}
	text, detail := cmp.Or(causeWords[c.Code].text, &message.Message{Text: string(c.Code)}), fsm.DisplayReason(c.Detail)
	switch {
	case c.Code == fsm.CauseOutage && c.Side == "source":
		text = message.New("cause.source_outage", "the source is unavailable")
	case c.Code == fsm.CauseOutage && c.Side == "destination":
		text = message.New("cause.destination_outage", "the destination is unavailable")
	case c.Code == fsm.CauseNoResponse && c.Side == "source":
		text = message.New("cause.source_no_response", "requests to the source hang or fail")
	case c.Code == fsm.CauseNoResponse && c.Side == "destination":
		text = message.New("cause.destination_no_response", "requests to the destination hang or fail")
	case isDenied && c.Side == "source":
		text = message.New("cause.source_denied", "the source has denied access")
	case isDenied && c.Side == "destination":
		text = message.New("cause.destination_denied", "the destination has denied access")
	case detail == "":
	case c.Code == fsm.CausePlacement, c.Code == fsm.CauseNodeDown: // The detail names the nodes.
		text, detail, nodes = message.Stored(detail), "", nil
	case c.Code == fsm.CauseFailed, c.Code == fsm.CausePaused, c.Code == fsm.CauseUnknown:
		text, detail = message.Stored(detail), ""
	}
	buckets := strings.Join(c.Buckets, ", ")
	if c.MoreBuckets > 0 {
		buckets += fmt.Sprintf(" (+%d)", c.MoreBuckets)
	}
	class := ""
	if c.Code == fsm.CauseFailed {
		class = c.Class
	}
	for _, argument := range []*message.Message{
		message.New("cause.with_endpoint", "endpoint: %s", c.Endpoint),
		message.New("cause.with_buckets", "buckets: %s", buckets),
		message.New("cause.with_nodes", "nodes: %s", strings.Join(nodes, ", ")),
		message.New("cause.with_jobs", "jobs: %s", strings.Join(c.Jobs, ", ")),
		message.New("cause.with_class", "error class: %s", class),
		message.New("cause.with_error", "error: %s", message.Stored(detail)),
	} {
		if argument.Args[0].String() != "" {
			text = message.Join(text, argument)
		}
	}
	d.Text, d.Message = text.Text, text
	return d
}

// CannotOpen reports whether a job has work, but every node has failed to open its stores.
func CannotOpen(j *client.Job) bool { return waitCode(j) == fsm.CauseCannotOpen }

// passIsHeldUp reports whether a resting job has a pass that is due, and has yet to begin.
func passIsHeldUp(j *client.Job) bool { return waitCode(j) != "" && waitCode(j) != fsm.CauseWindow }

// waitCode returns the code of the cause in a job's health, or "" if there is none.
func waitCode(j *client.Job) fsm.CauseCode {
	if j.Health == nil || j.Health.Cause == nil {
		return ""
	}
	return j.Health.Cause.Code
}

// NewHealth returns the API document for a job's health, or nil for a child job, which has none.
func NewHealth(h scheduler.Health) *client.JobHealth {
	if h.Condition == "" {
		return nil
	}
	return &client.JobHealth{
		Condition: h.Condition, Cause: NewCause(h.Cause), Since: TimeOf(h.Since),
		LastSuccessAt: TimeOf(h.Succeeded), LastProgressAt: TimeOf(h.Progressed), DueAt: TimeOf(h.Due),
	}
}
