package jobstatus

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/scheduler"
)

// causeWords holds the description and the remedy of each cause.
var causeWords = map[fsm.CauseCode]struct{ text, remedy string }{
	fsm.CauseFailed: {"the last pass failed", "fix the errors that ctl errors lists, then retry the job, or remove it"},
	fsm.CausePaused: {"the job has paused itself", "fix the cause, then resume the job with ctl continue"},
	fsm.CauseOutage: {"a store is unavailable", "check the store and the network path to it; the job resumes automatically"},
	fsm.CauseNoNodes: {"no node accepts work",
		"start or undrain a node, or free its disk; brigade ctl status --machine shows the nodes"},
	fsm.CausePlacement: {"no node may run the job", "start a suitable node, or change the job's placement"},
	fsm.CauseNodeDown: {"the node with the job's directories is down or not accepting work",
		"bring that node back or undrain it, or give the job to another node"},
	fsm.CausePreflight: {"nodes have not finished opening the source and the destination",
		"check those nodes for a mount or a store that hangs"},
	fsm.CauseCannotOpen:  {"no node can open the job's stores", "fix the error on at least one node"},
	fsm.CauseBucketSetup: {"the settings of the source and destination buckets are being read or applied", "check that both buckets respond, and the job's permissions for them"},
	fsm.CauseFeed: {"the subscription to the source's events is not working",
		"check the source's event settings, and that the node that subscribes is up"},
	fsm.CauseLateWriter: {"a revoked task has not stopped yet", "check that node for a mount that hangs, or restart it"},
	fsm.CauseLostSegment: {"a task's list of keys may be on a node that is down",
		"bring that node back, or remove it with brigade node rm"},
	fsm.CauseFileCall: {"a file system call or a request does not return",
		"check the job's mounts on those nodes, and its other store"},
	fsm.CauseNoResponse:  {"requests hang or fail", "check the source, the destination and the network paths to them"},
	fsm.CauseObjectsFail: {"all recent objects have failed", "fix the error; ctl errors lists the failed objects"},
	fsm.CauseResending: {"the same data is being sent again without being committed",
		"look in those nodes' logs for the error that interrupts the copies"},
	fsm.CauseBackoff: {"failed tasks are waiting for their next attempt", "look in the leader's log for their errors"},
	fsm.CauseUnknown: {"the job makes no progress", "look in the logs of the leader and the nodes, or pause and resume the job"},

	fsm.CauseWindow:    {"the job's time window is closed", ""},
	fsm.CauseMaxJobs:   {"the cluster is running as many jobs as max-master-num allows", "raise max-master-num, or pause one of those jobs"},
	fsm.CauseBusy:      {"other jobs are using the task slots", "raise this job's priority, or add nodes"},
	fsm.CauseRateLimit: {"a rate limit is holding the job back", "raise the limit"},
	fsm.CauseArchive:   {"archived objects are being restored", "check the restores at the source"},
	fsm.CauseChanges: {"changes at the source have not been applied yet",
		"fix any failing or held changes, or raise the job's limits or watch.max_lag"},
	fsm.CauseApproval: {"deletions are waiting for confirmation", "answer the prompt"},
	fsm.CauseLongPass: {"the pass is taking much longer than its schedule allows",
		"check the job's bottleneck and rate limits, or schedule it less often"},
}

// NewCause returns the API document for a cause, or nil for the zero value.
func NewCause(c fsm.Cause) *client.Cause {
	if c.Code == "" {
		return nil
	}
	d := &client.Cause{
		Code: c.Code, Remedy: causeWords[c.Code].remedy,
		Side: c.Side, Endpoint: c.Endpoint, Class: c.Class, Buckets: c.Buckets, Jobs: c.Jobs,
	}
	var nodes []string
	for _, n := range c.Nodes {
		name := cmp.Or(n.Name, display.ShortID(n.ID))
		d.Nodes, nodes = append(d.Nodes, client.Worker{ID: n.ID, Name: name}), append(nodes, name)
	}
	text, detail := cmp.Or(causeWords[c.Code].text, string(c.Code)), fsm.DisplayReason(c.Detail)
	switch {
	case c.Code == fsm.CauseOutage && c.Side == "source":
		text = "the source is unavailable"
	case c.Code == fsm.CauseOutage && c.Side == "destination":
		text = "the destination is unavailable"
	case c.Code == fsm.CauseNoResponse && c.Side == "source":
		text = "requests to the source hang or fail"
	case c.Code == fsm.CauseNoResponse && c.Side == "destination":
		text = "requests to the destination hang or fail"
	case detail == "":
	case c.Code == fsm.CausePlacement, c.Code == fsm.CauseNodeDown: // The detail names the nodes.
		text, detail, nodes = detail, "", nil
	case c.Code == fsm.CauseFailed, c.Code == fsm.CausePaused, c.Code == fsm.CauseUnknown:
		text, detail = detail, ""
	}
	buckets := strings.Join(c.Buckets, ", ")
	if c.MoreBuckets > 0 {
		buckets += fmt.Sprintf(" (+%d)", c.MoreBuckets)
	}
	class := ""
	if c.Code == fsm.CauseFailed {
		class = c.Class
	}
	for _, argument := range [][2]string{
		{"endpoint", c.Endpoint}, {"buckets", buckets}, {"nodes", strings.Join(nodes, ", ")}, {"jobs", strings.Join(c.Jobs, ", ")},
		{"error class", class}, {"error", detail},
	} {
		if argument[1] != "" {
			text += "; " + argument[0] + ": " + argument[1]
		}
	}
	d.Text = text
	return d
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
