package page

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

// jobDetail is the data for a job's page.
type jobDetail struct {
	jobRow
	Kind                string
	Bandwidth, Requests string
	MaxFailures         int64
	Priority            int
	Revision            string            // revision of the configuration shown in the limits form
	Typed               map[string]string // the user's input, if the limits form was rejected
	Curve               *curve
	Map                 *keyMap
	Holds               []blocker
	Failures            *failureList
	BucketPage          *bucketPage // nil if the job has no buckets to show
	Lasted              int64       // in seconds
	Limited             bool
	Key                 string // the key being looked up, escaped for display
	Exact               string // the key in base64, if escaping changed it
	Why                 *client.Trace
	Trail               []recordLine
	WhyNot              string

	Operates         bool
	Can              map[string]bool
	Stale, Lively    bool
	Unlisted, Unmade int64
}

// blocker is something that stops or slows a job. Text is a translatable label, Of names the
// affected nodes or endpoint, and Said gives the details.
type blocker struct{ Text, Of, Said string }

// description holds the parts of a job's configuration that the page shows.
type description struct {
	Type        string
	Source      struct{ URL string }
	Destination struct{ URL string }
	Limits      struct{ Bandwidth, Requests string }
	MaxFailures int64 `json:"max_failures"`
	Priority    int
}

func jobPath(id string) string { return "/v1/jobs/" + url.PathEscape(id) }

func readJob(p *Page, r *http.Request, who *visitor) (any, error) {
	path := jobPath(r.PathValue("id"))
	var j client.Job
	if err := p.get(r, who, path, &j); err != nil {
		return nil, err
	}
	d := &jobDetail{jobRow: newRow(&j), Operates: who.Operates(), Stale: j.Stale, Lively: j.State == fsm.Running || j.State == fsm.Pending}
	var spec description
	header, err := p.call(r, who, http.MethodGet, path+"/spec", nil, nil, &spec)
	if err != nil {
		return nil, err
	}
	d.Revision, d.Kind, d.Source, d.Destination = header.Get("Etag"), spec.Type, spec.Source.URL, spec.Destination.URL
	d.Bar = d.Bar.withLabels(spec.Type)
	d.Bandwidth, d.Requests, d.MaxFailures, d.Priority = spec.Limits.Bandwidth, spec.Limits.Requests, spec.MaxFailures, spec.Priority
	// Keep the user's input if the form was rejected, unless the job has changed in the meantime.
	// Resubmitting would then undo that change.
	if r.Method == http.MethodPost && r.PostForm.Get("do") == "limits" && r.PostForm.Get("revision") == d.Revision {
		d.Typed = map[string]string{}
		for _, name := range []string{"bandwidth", "requests", "max_failures", "priority"} {
			d.Typed[name] = r.PostForm.Get(name)
		}
	}
	var rates client.JobRates
	if err := p.get(r, who, path+"/rates", &rates); err == nil { // the chart is optional
		d.Curve = drawRates(&rates)
	}
	names := namesOf(p.machines(r, who))
	var space client.KeySpace
	if err := p.get(r, who, path+"/ranges", &space); err == nil && j.Buckets == nil {
		d.Map = drawKeys(&space, &j, names)
	}
	d.Holds, d.Failures = blockersOf(&j), readFailures(p, r, who, &j)
	if d.BucketPage, err = readBuckets(p, r, who, &j); err != nil {
		return nil, err
	}
	if j.Parent == "" { // A child is controlled through its parent.
		d.Can = jobstatus.Actions(&j)
	}
	d.Unmade = max(0, j.Objects.Listed-j.Objects.Found)
	d.setDuration(p.cfg.Now())
	return d, d.traceKey(p, r, who)
}

// setDuration sets the elapsed time of the pass. It is never negative, even if the leader's clock
// is ahead of this node's.
func (d *jobDetail) setDuration(now time.Time) {
	if d.StartedAt == nil {
		return
	}
	if d.FinishedAt != nil {
		now = *d.FinishedAt
	}
	d.Lasted = max(0, int64(now.Sub(*d.StartedAt)/time.Second))
}

// namesOf returns a function that maps a node ID to its display name.
func namesOf(all []client.Machine) func(id string) string {
	return func(id string) string {
		for _, m := range all {
			if m.ID == id {
				return displayName(all, m)
			}
		}
		return id[:min(8, len(id))]
	}
}

// blockersOf returns the conditions that stop or slow a job.
func blockersOf(j *client.Job) (all []blocker) {
	for _, o := range j.Outages {
		all = append(all, blocker{"No response from", cmp.Or(o.Endpoint, o.Side), o.Reason})
	}
	for _, f := range j.Failing {
		text := "All recent objects failed at the destination on"
		if f.Side == "source" {
			text = "All recent objects failed at the source on"
		}
		all = append(all, blocker{text, strings.Join(f.Names, ", "), f.Reason})
	}
	if j.State == fsm.Paused || j.State == fsm.Failed || j.State == fsm.Canceled || j.WaitsUntil != nil ||
		j.Class == client.PlacementClass {
		all = append(all, blocker{stoppedLabel(j.State), "", j.Reason})
	}
	if d := unprovenBy(j); d != nil {
		all = append(all, blocker{"not proven", "", d.Text + "; " + d.Remedy})
	}
	if j.State != fsm.Running {
		return all
	}
	all = append(all, bottleneckBlockers(j.Bottleneck, j.Limits)...)
	for _, g := range jobstatus.IdleNodes(j.Nodes) {
		all = append(all, blocker{"Nodes that cannot run this job:", strings.Join(g.Names, ", "), g.Reason})
	}
	if len(j.Failing) > 0 {
		return all
	}
	listed := j.Bottleneck != nil && j.Bottleneck.Limit == "bandwidth"
	if !listed && j.Limits != nil && j.Limits.Bandwidth > 0 && j.Rate.BytesPerSecond > 0.85*float64(j.Limits.Bandwidth) {
		all = append(all, blocker{"Running at the bandwidth limit:", formatBytes(j.Limits.Bandwidth) + "/s", ""})
	}
	if isStalled(j) && j.Tasks.Running > 0 && len(j.Outages) == 0 {
		all = append(all, blocker{"No data is being transferred: objects in progress are waiting for the source or destination", "", ""})
	}
	if j.Tasks.Running == 0 && j.Tasks.Pending > 0 {
		all = append(all, blocker{"Waiting for a node with free capacity", "", ""})
	}
	return all
}

// unprovenBy returns why a job's state promises more than the job has proven, or nil.
func unprovenBy(j *client.Job) *client.Doubt {
	if j.State != fsm.Succeeded && j.State != fsm.Waiting {
		return nil
	}
	return j.Verdict.Find(fsm.DoubtDifferences, fsm.DoubtOutdated, fsm.DoubtStuck, fsm.DoubtConflicts, fsm.DoubtKeptByOption, fsm.DoubtNotCompared)
}

// stoppedLabel returns the heading for the reason why a job in the given state is not running.
func stoppedLabel(state fsm.JobState) string {
	switch state {
	case fsm.Failed:
		return "Finished with errors"
	case fsm.Paused:
		return "The job is paused"
	}
	return "The job is not running"
}

// recordLine holds the fields of an object record that the page shows.
type recordLine struct {
	Outcome, Class, Reason string
	Size                   int64
	At                     *time.Time
	Attempts               int
	Node                   string
	Sums                   map[string]string
}

// queryKey returns the key to look up. The form holds both the escaped key and its exact bytes, and
// the exact bytes are used unless the user has edited the text.
func queryKey(query url.Values) string {
	key := query.Get("key")
	exact, err := base64.StdEncoding.DecodeString(query.Get("key_base64"))
	if err == nil && len(exact) > 0 && (key == "" || key == escapeUnprintable(string(exact))) {
		return string(exact)
	}
	return key
}

// traceKey looks up the key in the request's query, if there is one.
func (d *jobDetail) traceKey(p *Page, r *http.Request, who *visitor) error {
	key := queryKey(r.URL.Query())
	if key == "" {
		return nil
	}
	if d.Key = escapeUnprintable(key); d.Key != key {
		d.Exact = base64.StdEncoding.EncodeToString([]byte(key))
	}
	ask := url.Values{"key_base64": {base64.StdEncoding.EncodeToString([]byte(key))}}
	var records []json.RawMessage
	for range maxTracePages {
		d.Why = &client.Trace{}
		if err := p.get(r, who, jobPath(d.ID)+"/why?"+ask.Encode(), d.Why); err != nil {
			problem, ok := errors.AsType[*client.Problem](err)
			if !ok {
				return err
			}
			d.Why, d.WhyNot = nil, problem.Error()
			return nil
		}
		records = append(records, d.Why.Records...)
		if d.Why.Continue == "" {
			break
		}
		ask.Set("continue", d.Why.Continue)
	}
	names := namesOf(p.machines(r, who))
	for _, text := range records {
		var line recordLine
		if err := json.Unmarshal(text, &line); err != nil {
			return err
		}
		if line.Node != "" {
			line.Node = names(line.Node)
		}
		d.Trail = append(d.Trail, line)
	}
	return nil
}

// maxTracePages limits the API requests made for one key lookup. Each takes at most four seconds.
const maxTracePages = 5

// changeJob handles the forms on a job's page.
func changeJob(p *Page, r *http.Request, who *visitor) (*notice, error) {
	path, do := jobPath(r.PathValue("id")), r.PostForm.Get("do")
	switch do {
	case "pause", "continue", "retry":
		var body any
		if do == "pause" {
			body = client.Reason{Reason: cmp.Or(strings.TrimSpace(r.PostForm.Get("reason")), "paused by "+who.Name)}
		}
		_, err := p.call(r, who, http.MethodPost, path+"/"+do, nil, body, nil)
		return &notice{Text: do}, err
	case "limits":
		return changeLimits(p, r, who, path+"/spec")
	}
	return nil, &client.Problem{Title: "unknown form", Status: http.StatusBadRequest}
}

// changeLimits updates a job's limits, provided that its configuration has not changed since the
// form was rendered.
func changeLimits(p *Page, r *http.Request, who *visitor, path string) (*notice, error) {
	spec := map[string]any{}
	if err := p.get(r, who, path, &spec); err != nil {
		return nil, err
	}
	limits, _ := spec["limits"].(map[string]any)
	if limits == nil {
		limits = map[string]any{}
	}
	for _, name := range []string{"bandwidth", "requests"} {
		if limits[name] = strings.TrimSpace(r.PostForm.Get(name)); limits[name] == "" {
			delete(limits, name)
		}
	}
	if spec["limits"] = limits; len(limits) == 0 {
		delete(spec, "limits")
	}
	for _, name := range []string{"max_failures", "priority"} {
		text := strings.TrimSpace(r.PostForm.Get(name))
		n, err := strconv.ParseInt(text, 10, 64)
		switch {
		case text == "" || text == "0":
			delete(spec, name)
		case err != nil:
			spec[name] = text // let the API report the error
		default:
			spec[name] = n
		}
	}
	var done client.Edited
	_, err := p.call(r, who, http.MethodPut, path, map[string]string{"If-Match": r.PostForm.Get("revision")}, spec, &done)
	if err == nil && len(done.Changed) == 0 {
		return &notice{Text: "same"}, nil
	}
	return &notice{Text: "limits"}, err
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
		"limit requests job":       "Job request rate limit",
		"limit requests cluster":   "Cluster request rate limit",
		"limit requests nodes":     "Per-node request rate limit",
		"limit requests endpoint":  "Request rate limit of endpoint",
	}
}

// bottleneckBlockers describes a job's bottleneck, if one is known. limits may be nil.
func bottleneckBlockers(b *client.Bottleneck, limits *client.Limits) []blocker {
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
	all := []blocker{{cmp.Or(bottleneckNames()[strings.Join(key, " ")], b.Cause), endpoint, ""}}
	if b.Limit == "bandwidth" && limits != nil && limits.Bandwidth > 0 {
		all[0].Said = formatBytes(limits.Bandwidth) + "/s"
	}
	if b.Node != "" && endpoint != b.Node {
		all = append(all, blocker{bottleneckNames()["node"], b.Node, ""})
	}
	if b.Throttled {
		all = append(all, blocker{"The store is throttling requests", "", ""})
	}
	if b.Capped {
		all = append(all, blocker{"The --concurrency limit has been reached", "", ""})
	}
	return all
}
