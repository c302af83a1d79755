package page

import (
	"cmp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

// problem is something that stops a job or keeps its verdict negative.
type problem struct {
	Title   phrase
	Subject string            // the affected endpoint, nodes or bucket; optional
	Side    string            // "source" or "destination"; precedes Subject if the endpoint is unknown
	Cause   string            // a message from the server; may have several lines
	Keys    []client.KeyError // examples; optional
	Remedy  phrase
	Advice  string    // a remedy from the server, used if Remedy is empty
	Link    string    // key in jobLinks of the action that helps; optional
	Other   string    // like Link, for an alternative
	Note    *phrase   // explains Cause; optional
	Doubt   fsm.Doubt // the reason or note of the verdict that the problem shows; optional
	Names   []string  // the keys of the affected objects; optional
	Unnamed int64     // the number of affected objects that Names omits

	Message, AdviceMessage *client.Message // Cause and Advice as codes; optional
}

// Tag returns what the problem concerns. side is Side in the page's language.
func (p problem) Tag(side string) string { return commaList(side, p.Subject) }

// ActionsFor returns the actions that help with a problem, as far as the visitor can take them now.
func (h jobHead) ActionsFor(p problem) (links []*jobLink) {
	var names []string
	for _, name := range mentionedActions(p.Cause + "; " + p.Advice) {
		if name == "continue-cutover" || h.Offered(name) {
			names = append(names, name)
		}
	}
	names = append(names, p.Link, p.Other)
	for i, name := range names {
		if l := h.Link(name); l != nil && slices.Index(names, name) == i {
			links = append(links, l)
		}
	}
	return links
}

// commaList joins the items that are not empty.
func commaList(items ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(items), func(item string) bool { return item == "" }), ", ")
}

// problemsOf returns a job's problems, except for the failed objects of its pass; see failureList.
func problemsOf(j *client.Job) (all []problem) {
	if j.Stale { // Their remedies need a leader.
		return nil
	}
	for _, o := range j.Outages {
		p := problem{
			Title: say("A store is not responding"), Cause: o.Reason, Subject: commaList(o.Endpoint, commaList(o.Buckets...)),
			Remedy: say("Check the store and the network. The job continues when the store responds."),
		}
		if o.Endpoint == "" {
			p.Side = o.Side
		}
		all = append(all, p)
	}
	for _, f := range j.Failing {
		title := say("All recent objects failed at the destination")
		if f.Side == "source" {
			title = say("All recent objects failed at the source")
		}
		all = append(all, problem{Title: title, Subject: strings.Join(f.Names, ", "), Cause: f.Reason, Remedy: remedyFor(f.Class)})
	}
	all = append(all, stopProblems(j)...)
	all = append(all, watchProblems(j)...)
	if held, cause := heldDeletions(j); held > 0 {
		p := problem{
			Title: counted(held, "%s deletion is held by a limit", "%s deletions are held by a limit"), Cause: cause,
			Remedy: say("If the source is correct, approve the deletions or raise the job's deletion limits. Both delete.max and delete.max_share must allow them."),
			Link:   "deletions", Other: "limits",
		}
		if reasoncode.OfJob("", cause).Has(reasoncode.DeleteWindow) {
			p.Note = new(say("That number adds the held deletions to those already carried out in the last 24 hours."))
		}
		all = append(all, p)
	} else if j.PendingDeletions > 0 && j.State != fsm.Running {
		all = append(all, problem{
			Title:  counted(j.PendingDeletions, "%s deletion has not been carried out", "%s deletions have not been carried out"),
			Remedy: say("Review the list, and approve it if the source is correct."), Link: "deletions",
		})
	}
	all = append(all, verdictProblems(j)...)
	all = append(all, findingProblems(j)...)
	all = append(all, lateWriteProblems(j)...)
	all = append(all, obstacleProblems(j)...)
	if h := j.Health; hasHealthProblem(j) {
		all = append(all, problem{
			Title: say("The job is not getting its work done"), Cause: h.Cause.Text, Advice: h.Cause.Remedy,
			Message: h.Cause.Message, AdviceMessage: h.Cause.RemedyMessage,
		})
	}
	return all
}

// verdictProblems returns the first lasting reason for a negative verdict, unless the page shows it as
// failures, and the notes about weak evidence.
func verdictProblems(j *client.Job) (all []problem) {
	add := func(title phrase, d *client.Doubt) {
		p := problem{
			Title: title, Doubt: d.Code, Cause: d.Text, Advice: d.Remedy, Message: d.Message, AdviceMessage: d.RemedyMessage,
		}
		if d.Code == fsm.DoubtDifferences {
			p.Link = "check"
		}
		all = append(all, p)
	}
	if d := doubt.Lasting(j); d != nil && j.Objects.Failed == 0 {
		if d.Code != fsm.DoubtStuck && d.Code != fsm.DoubtFailed {
			add(say("Not proven"), d)
		}
	}
	for _, d := range doubt.WeakEvidence(j.Verdict) {
		if doubt.Of(d.Code).Subject == doubt.Patterns {
			add(say("Check the patterns"), &d)
		} else {
			add(say("Weaker evidence"), &d)
		}
	}
	return all
}

// obstacleProblems returns the obstacles of a migration. The job's remedy covers all of them, so only the
// last one shows it.
func obstacleProblems(j *client.Job) (all []problem) {
	for _, o := range migration.Beyond(j.Verdict, migration.ObstaclesOf(j)) {
		all = append(all, problem{
			Title: say("Obstacle to the switch"), Cause: o.Text, Message: o.Message, Link: "edit",
			Remedy: say("Remove the cause and run another pass before you stop writes."),
		})
	}
	if r := j.Remedy; r != nil && all != nil {
		last := &all[len(all)-1]
		last.AdviceMessage = adviceOf(r)
		last.Advice = last.AdviceMessage.String()
	}
	return all
}

// adviceOf returns a remedy as one sentence, which ends with its commands.
func adviceOf(r *client.Remedy) *message.Message {
	advice := message.Stored(r.Text)
	for i, command := range r.Commands {
		if i == 0 {
			advice = message.New("remedy.commands", "%s, run %s", advice, command)
		} else {
			advice = message.New("remedy.then_run", "%s, then run %s", advice, command)
		}
	}
	return advice
}

// hasHealthProblem reports whether the cause in a job's health is shown as a problem.
func hasHealthProblem(j *client.Job) bool {
	if h := j.Health; h.Sick() && h.Cause != nil {
		return !hasOwnProblem(j, h.Cause.Code)
	}
	return jobstatus.CannotOpen(j) // Waiting does not help.
}

// hasOwnProblem reports whether the job's page shows a cause in more detail than its health has.
func hasOwnProblem(j *client.Job, code fsm.CauseCode) bool {
	switch code {
	case fsm.CauseOutage, fsm.CauseObjectsFail, fsm.CausePaused:
		return true
	case fsm.CauseFailed:
		return j.State == fsm.Failed
	case fsm.CausePlacement, fsm.CauseNodeDown:
		return j.Class == client.PlacementClass
	}
	return false
}

func remedyFor(class string) phrase { return phraseOf(failure.Remedy(class)) }

// stopProblems returns the reasons why a job is not running.
func stopProblems(j *client.Job) (all []problem) {
	switch {
	case j.State == fsm.Paused && j.Class != fsm.OperatorClass:
		all = append(all, problem{
			Title: say("The job has paused itself"), Cause: j.Reason, Link: "edit",
			Remedy: say("Fix the cause at the store, in the remote or in the job, then resume the job."),
		})
	case j.Class == client.PlacementClass:
		all = append(all, problem{
			Title: say("No node can run this job"), Cause: j.Reason, Link: "edit",
			Remedy: say("Start or undrain a suitable node, or change the job's placement."),
		})
	case j.State == fsm.Failed && j.Buckets != nil && len(j.Buckets.FirstFailed) > 0:
	case j.State == fsm.Failed && j.PendingDeletions > 0 && exceedsDeleteLimit(j.ReasonCodes, j.Reason): // See heldDeletions.
	case j.Class == "" && j.Objects.DeadLinks > 0 && j.Objects.Failed+j.Tasks.Failed == 0: // They have their own group.
	case j.State == fsm.Failed && !onlyCountsObjects(j):
		all = append(all, problem{Title: say("The pass failed"), Cause: j.Reason, Remedy: remedyFor(j.Class)})
	}
	if n := j.Objects.Unmoved; n > 0 && j.State == fsm.Failed {
		all = append(all, problem{
			Title:  counted(n, "%s object was not moved", "%s objects were not moved"),
			Remedy: say("Resolve the causes, and run another pass."), Link: "unmoved", Other: "run",
		})
	}
	return append(all, bucketProblems(j)...)
}

// bucketProblems returns one problem for each error with which buckets have failed.
func bucketProblems(j *client.Job) (all []problem) {
	var failures []client.KeyError
	for _, b := range failedBuckets(j) {
		// Failed objects and held deletions are problems of their own.
		heldByLimit := j.PendingDeletions > 0 && exceedsDeleteLimit(b.ReasonCodes, b.Reason)
		if b.Failed == 0 && !heldByLimit {
			failures = append(failures, client.KeyError{Key: b.Name, Class: b.Class, Reason: b.Reason})
		}
	}
	for _, c := range groupByCause(failures, bucketPlaceholder) {
		var names []string
		for _, bucket := range c.Keys {
			names = append(names, bucket.Key)
		}
		p := problem{Title: say("A bucket failed"), Subject: commaList(names...), Cause: c.Reason, Remedy: remedyFor(c.Keys[0].Class)}
		if len(names) > 1 {
			p.Title = say("%s buckets failed", formatCount(len(names)))
		}
		all = append(all, p)
	}
	return all
}

// onlyCountsObjects reports whether a job's reason only counts its failed or its unmoved objects.
func onlyCountsObjects(j *client.Job) bool {
	return j.Objects.Failed+j.Objects.Unmoved > 0 && j.Tasks.Failed == 0 && reasoncode.HasOneClause(j.Reason)
}

func watchProblems(j *client.Job) (all []problem) {
	if !j.Watching() {
		return nil
	}
	w := j.Watch
	if w.State == client.WatchDown {
		all = append(all, problem{
			Title: say("The subscription to events is down"), Cause: w.Detail,
			Remedy: say("Check the source and its event settings. The job subscribes again automatically."),
		})
	}
	if w.Failing > 0 {
		p := problem{
			Title: counted(w.Failing, "%s changed key keeps failing", "%s changed keys keep failing"),
			Keys:  w.Errors[:min(len(w.Errors), keysPerGroup)], Link: "edit",
			Remedy: say("Fix the cause, or exclude such keys from the job. The job retries automatically."),
		}
		if g := (failureGroup{Keys: p.Keys}); g.allHave(reasoncode.NewerEntry) {
			p.Remedy = g.Fix()
		}
		all = append(all, p)
	}
	if w.Held == 0 && w.Problem != "" && len(w.Errors) == 0 {
		all = append(all, problem{
			Title: say("Some changes cannot be applied"), Cause: w.Problem, Remedy: say("Fix the cause. The job retries automatically."),
		})
	}
	return all
}

// slowdown is something that limits the speed of a running job. Text is a translatable label, Of
// names the affected nodes or endpoint, and Detail is a message from the server or a rate.
type slowdown struct {
	Text, Of, Detail string
	Message          *client.Message // Detail as a code; optional
}

// WaitsFor returns what a healthy job waits for, unless its page shows that elsewhere.
func (r jobRow) WaitsFor() string {
	h := r.Health
	switch {
	case h == nil, h.Cause == nil, h.Sick():
		return ""
	case hasHealthProblem(r.Job), hasOwnProblem(r.Job, h.Cause.Code), h.Cause.Code == fsm.CauseWindow:
		return ""
	}
	return h.Cause.Text
}

// slowdownsOf returns the conditions that slow a running job.
func slowdownsOf(j *client.Job) []slowdown {
	if j.State != fsm.Running || j.Stale {
		return nil
	}
	all := bottleneckSlowdowns(j.Bottleneck, j.Limits)
	for _, g := range jobstatus.IdleNodes(j.Nodes) {
		if cmp.Or(g.Message, &client.Message{}).Code != "node.preflight" { // That wait is brief.
			all = append(all, slowdown{"Nodes that cannot run this job:", strings.Join(g.Names, ", "), g.Reason, g.Message})
		}
	}
	if len(j.Failing) > 0 {
		return all
	}
	listed := j.Bottleneck != nil && j.Bottleneck.Limit == "bandwidth"
	if !listed && j.Limits != nil && j.Limits.Bandwidth > 0 && j.Rate.BytesPerSecond > 0.85*float64(j.Limits.Bandwidth) {
		all = append(all, slowdown{"Running at the bandwidth limit:", formatBytes(j.Limits.Bandwidth) + "/s", "", nil})
	}
	return all
}

// bottleneckNames returns the label for each bottleneck. The labels are whole phrases so that they
// can be translated. Each key is the cause, followed by the side or the limit.
func bottleneckNames() map[string]string {
	return map[string]string{
		"source":                   "Source, or the network path to it",
		"destination":              "Destination, or the network path to it",
		"both_sides":               "Both source and destination",
		"disk source":              "Source disk",
		"disk destination":         "Destination disk",
		"network":                  "Network (an interface is saturated)",
		"cpu":                      "CPU",
		"node":                     "Much slower than the other nodes:",
		"object":                   "Other nodes cannot share the last objects of",
		"checksum":                 "Other nodes cannot help to compute the checksum of a whole object on",
		"limit bandwidth job":      "Job bandwidth limit",
		"limit bandwidth cluster":  "Cluster bandwidth limit",
		"limit bandwidth nodes":    "Per-node bandwidth limit",
		"limit bandwidth endpoint": "Bandwidth limit of endpoint",
		"limit host job":           "Job limit on each host",
		"limit requests job":       "Job request rate limit",
		"limit requests cluster":   "Cluster request rate limit",
		"limit requests nodes":     "Per-node request rate limit",
		"limit requests endpoint":  "Request rate limit of endpoint",
	}
}

// bottleneckSlowdowns describes a job's bottleneck, if one is known. limits may be nil.
func bottleneckSlowdowns(b *client.Bottleneck, limits *client.Limits) []slowdown {
	if b == nil {
		return nil
	}
	key, endpoint := []string{b.Cause}, ""
	switch {
	case b.Cause == "disk":
		key = append(key, b.Side)
	case b.Cause == "node", b.Cause == "object", b.Cause == "checksum":
		endpoint = b.Node
	case b.Cause != "limit":
	case b.LimitOf == "job", b.LimitOf == "cluster", b.LimitOf == "nodes":
		key = append(key, b.Limit, b.LimitOf)
	default:
		key, endpoint = append(key, b.Limit, "endpoint"), b.LimitOf
	}
	// a newer node may report other causes
	all := []slowdown{{cmp.Or(bottleneckNames()[strings.Join(key, " ")], b.Cause), endpoint, "", nil}}
	if b.Limit == "bandwidth" && limits != nil && limits.Bandwidth > 0 {
		all[0].Detail = formatBytes(limits.Bandwidth) + "/s"
	}
	if b.Node != "" && endpoint != b.Node {
		all = append(all, slowdown{bottleneckNames()["node"], b.Node, "", nil})
	}
	if b.Throttled {
		all = append(all, slowdown{"The store is throttling requests", "", "", nil})
	}
	if b.Capped {
		all = append(all, slowdown{"The --concurrency limit has been reached", "", "", nil})
	}
	return all
}
