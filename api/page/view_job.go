package page

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// jobDetail is the data for a job's page.
type jobDetail struct {
	jobHead
	Stages     []stage // nil unless the job is a migration
	Problems   []problem
	Failures   *failureList
	Slowdowns  []slowdown
	BucketPage *bucketPage // nil if the job has no buckets to show
	Curve      *curve
	Map        *keyMap
	Timeline   *timeline // nil if there is none
	Lasted     time.Duration
	LimitsForm limitsForm

	Key    string // the key being looked up, escaped for display
	Exact  string // the key in base64, if escaping changed it
	Why    *client.Trace
	Trail  []recordLine
	WhyNot string
}

func jobPath(id string) string { return "/v1/jobs/" + url.PathEscape(id) }

// maxJobReads limits how often a job and its buckets are read to find them at the same moment.
const maxJobReads = 3

// readJobAndBuckets returns a job and a page of its buckets that add up to the job's totals.
func readJobAndBuckets(p *Page, r *http.Request, who *visitor, id string) (j *client.Job, page *bucketPage, err error) {
	for range maxJobReads {
		// The job is read last, so that its totals include everything that the buckets count.
		if page, err = readBuckets(p, r, who, id); err != nil {
			return nil, nil, err
		}
		j = &client.Job{}
		if err = p.get(r, who, jobPath(id), j); err != nil || len(page.Buckets) == 0 && (j.Buckets == nil || j.Buckets.Total == 0) {
			return j, nil, err
		}
		if page.reconcile(j) {
			break
		}
	}
	return j, page, nil
}

func readJob(p *Page, r *http.Request, who *visitor) (any, error) {
	j, buckets, err := readJobAndBuckets(p, r, who, r.PathValue("id"))
	if err != nil {
		return nil, err
	}
	head, err := p.readHead(r, who, j)
	if err != nil {
		return nil, err
	}
	d := newDetail(head)
	d.BucketPage, d.Failures = buckets, readFailures(p, r, who, j)
	d.addCheckProblems(p, r, who)
	d.LimitsForm = newLimitsForm(&head.Spec, r.PostForm)
	var rates client.JobRates
	if err := p.get(r, who, jobPath(j.ID)+"/rates", &rates); err == nil { // the chart is optional
		d.Curve = drawRates(&rates)
	}
	if d.Curve != nil {
		d.Curve.Follows = j.Watch != nil
	}
	var space client.KeySpace
	if j.Buckets == nil && p.get(r, who, jobPath(j.ID)+"/ranges", &space) == nil {
		d.Map = drawKeys(&space, j, namesOf(p.machines(r, who)))
	}
	d.Timeline = readTimeline(p, r, who, j)
	d.setDuration(p.cfg.Now())
	return d, d.traceKey(p, r, who)
}

// newDetail returns the parts of a job's page that need no further request.
func newDetail(head jobHead) *jobDetail {
	d := &jobDetail{jobHead: head, Problems: problemsOf(head.Job), Slowdowns: slowdownsOf(head.Job), Failures: &failureList{}}
	if head.Repaired() {
		d.Problems = nil
	}
	if head.IsMigration() {
		d.Stages = stagesOf(head.Job)
	}
	return d
}

// Outcomes returns a bar of the pass's objects by outcome.
func (d *jobDetail) Outcomes() bar { return outcomes(d.Job) }

// Volume returns a bar of the bytes that the pass has processed.
func (d *jobDetail) Volume() bar { return meter(d.WorkDone().Bytes, d.WorkDone().OfBytes) }

// Remaining returns the number of listed objects that have no outcome yet.
func (d *jobDetail) Remaining() int64 { return max(0, d.Objects.Listed-d.Objects.Found) }

// setDuration sets the elapsed time of the pass. It is never negative, even if the leader's clock
// is ahead of this node's.
func (d *jobDetail) setDuration(now time.Time) {
	if d.StartedAt == nil {
		return
	}
	if d.FinishedAt != nil {
		now = *d.FinishedAt
	}
	d.Lasted = max(0, now.Sub(*d.StartedAt))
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

// recordLine holds the fields of an object record that the page shows.
type recordLine struct {
	Outcome, Class, Reason string
	Size                   int64
	At                     *time.Time
	Attempts               int
	Node                   string
	Sums                   map[string]string
	Entry                  struct{ Marker bool }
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
