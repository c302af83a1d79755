package page

import (
	"cmp"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

const (
	rowsPerPage = 100
	maxSearch   = 200 // in bytes
)

// jobList is the data for the overview page.
type jobList struct {
	client.Freshness
	Overview    *overview
	Rows        []jobRow
	All, Found  int
	Groups      []group
	Search      string
	Group, Sort string
	First, Last int
	Before      string // URL of the previous page; empty on the first page
	After       string
	Lively      bool // a job is running, so the page should refresh often
	Watching    bool // a job follows changes, which has the same effect
	Operates    bool

	query url.Values
}

// group is a tab that filters jobs by state.
type group struct {
	Name  string
	Count int
	At    string
	Here  bool
}

// jobRow is a job with the derived values needed to display it.
type jobRow struct {
	*client.Job
	Status   jobStatus
	Percent  int         // -1 if unknown
	Expanded *bucketPage // the first buckets, if the user has expanded the row
}

func newRow(j *client.Job) jobRow { return jobRow{Job: j, Status: statusOf(j), Percent: percent(j)} }

// Repaired reports whether the job is a check whose differences have all been repaired.
func (r jobRow) Repaired() bool { return r.Status.Phase == jobstatus.Repaired }

// Lively reports whether the job's pages should refresh often.
func (r jobRow) Lively() bool {
	inPass := r.State == fsm.Running || r.State == fsm.Pending
	return inPass || r.Watching() || r.Status.Phase == jobstatus.CuttingOver // A cutover also advances between passes.
}

// Lag returns the lag of a watching job in seconds, rounded up.
func (r jobRow) Lag() int64 { return int64(math.Ceil(r.Watch.LagSeconds)) }

// Progress returns a bar of Percent.
func (r jobRow) Progress() bar { return meter(int64(r.Percent), 100) }

// TotalObjects formats the number of objects in the pass.
func (r jobRow) TotalObjects() string {
	return r.qualifyTotal(formatCount(max(r.Objects.Listed, r.Objects.Found)))
}

// TotalBytes formats the size of the objects in the pass.
func (r jobRow) TotalBytes() string {
	done := r.WorkDone()
	if done.Guessed {
		return "≈ " + formatBytes(done.OfBytes)
	}
	return r.qualifyTotal(formatBytes(done.OfBytes))
}

// qualifyTotal marks a total as unknown or as a lower bound, unless the listing is complete.
func (r jobRow) qualifyTotal(total string) string {
	switch {
	case r.Pass == 0:
		return "–"
	case !r.ListingDone:
		return "≥ " + total
	}
	return total
}

// percent returns the job's progress, or -1 if it is not known yet.
func percent(j *client.Job) int {
	if j.Pass == 0 || !j.ListingDone {
		return -1
	}
	return j.Percent()
}

// groupNames returns the groups in display order. The empty name means all jobs.
func groupNames() []string {
	return []string{"", attentionGroup, "running", "in sync", "waiting", "paused", "retrying", "failed", "done"}
}

// attentionGroup holds the jobs that need someone to act. Each is in another group as well.
const attentionGroup = "attention"

// standsStill reports whether a job cannot work, even if its pass has started.
func standsStill(j *client.Job, health jobstatus.Health) bool {
	if health == jobstatus.NeedsAttention {
		return conditionOf(j) != fsm.ConditionFailing && conditionOf(j) != fsm.ConditionOverdue
	}
	return j.Class == client.PlacementClass
}

// isFinal reports whether a job in the given phase belongs to the group "done".
func isFinal(p jobstatus.Phase) bool {
	return slices.Contains([]jobstatus.Phase{jobstatus.Finished, jobstatus.Repaired, jobstatus.CutOver, jobstatus.Canceled}, p)
}

// groupsOf returns all groups that list a job.
func groupsOf(j *client.Job) []string {
	s, group := statusOf(j), groupOf(j)
	groups := []string{"", group}
	if s.NeedsUser {
		groups = append(groups, attentionGroup)
	}
	if group == "failed" && isFinal(s.Phase) { // Its row says "finished", as the tab does.
		groups = append(groups, "done")
	}
	return groups
}

// groupOf returns a job's main group, which determines its place in the default order.
func groupOf(j *client.Job) string {
	switch s := jobstatus.StatusOf(j); {
	case s.Health == jobstatus.Retrying:
		return "retrying"
	case s.Phase == jobstatus.Repaired:
		return "done"
	case j.State == fsm.Paused, j.State == fsm.Failed:
		return string(j.State)
	case s.Phase == jobstatus.InSync, s.Phase == jobstatus.Ready && j.Watching() && j.Watch.InSync:
		return "in sync"
	case isFinal(s.Phase):
		return "done"
	case s.Phase == jobstatus.Waiting, s.Health == jobstatus.Halted, standsStill(j, s.Health):
		return "waiting"
	case j.State == fsm.Running, j.Watching() && s.Phase != jobstatus.Ready:
		return "running"
	}
	return "waiting"
}

// cachedJobs is the most recently fetched list of all jobs. It lets searches and filters share one
// fetch while it is fresh.
type cachedJobs struct {
	fragment
	all   []client.Job
	state client.Freshness
}

// jobs returns all jobs, from the cache if possible. Every role may see all jobs, so the cache is
// shared. The caller must not modify the result.
func (p *Page) jobs(r *http.Request, who *visitor) (all []client.Job, state client.Freshness, err error) {
	k := p.cache.allJobs()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.fresh(time.Now()) {
		return k.all, k.state, nil
	}
	began := time.Now()
	for after := ""; ; {
		var page client.JobList
		if err := p.get(r, who, "/v1/jobs?locations=true&after="+url.QueryEscape(after), &page); err != nil {
			return nil, state, err
		}
		all, state = append(all, page.Jobs...), page.Freshness
		if after = page.Next; after == "" {
			break
		}
	}
	k.all, k.state, k.at, k.renderTime, k.text = all, state, time.Now(), time.Since(began), []byte{}
	return all, state, nil
}

// readJobs returns the data for the overview page.
func readJobs(p *Page, r *http.Request, who *visitor) (any, error) {
	all, state, err := p.jobs(r, who)
	if err != nil {
		return nil, err
	}
	d := &jobList{query: r.URL.Query(), Freshness: state, Operates: who.Operates() && !state.Stale}
	d.Search, d.Group, d.Sort = strings.ToValidUTF8(d.query.Get("q"), ""), d.query.Get("state"), d.query.Get("sort")
	if len(d.Search) > maxSearch {
		d.Search = strings.ToValidUTF8(d.Search[:maxSearch], "")
	}
	if !slices.Contains(groupNames(), d.Group) {
		d.Group = ""
	}
	var expanded *bucketPage
	open := slices.IndexFunc(all, func(j client.Job) bool { return j.ID == d.query.Get("expand") })
	if open >= 0 { // Read the job again, so that its row agrees with its buckets.
		var j *client.Job
		if j, expanded, err = readJobAndBuckets(p, r, who, all[open].ID); err != nil {
			return nil, err
		}
		j.Source, j.Destination = all[open].Source, all[open].Destination
		all = slices.Clone(all)
		all[open] = *j
	}
	d.All, d.Overview = len(all), readOverview(p, r, who, all, state.Stale)
	d.filter(all)
	for i, row := range d.Rows {
		if row.ID == d.query.Get("expand") {
			d.Rows[i].Expanded = expanded
		}
	}
	return d, nil
}

// filter counts the jobs in each group, and selects, sorts and paginates the rows to show.
func (d *jobList) filter(all []client.Job) {
	counts, chosen := map[string]int{}, []*client.Job(nil)
	for i := range all {
		j := &all[i]
		d.Watching = d.Watching || j.Watching()
		d.Lively = d.Lively || j.State == fsm.Running
		if d.Search != "" && !containsLower(strings.ToLower(d.Search), j.ID, placeOf(j.Source), placeOf(j.Destination)) {
			continue
		}
		groups := groupsOf(j)
		for _, name := range groups {
			counts[name]++
		}
		if slices.Contains(groups, d.Group) {
			chosen = append(chosen, j)
		}
	}
	for _, name := range groupNames() {
		if name == "" || name == d.Group || counts[name] > 0 {
			d.Groups = append(d.Groups, group{name, counts[name], d.urlWith("state", name), name == d.Group})
		}
	}
	slices.SortStableFunc(chosen, orderOf(d.Sort))
	d.Found = len(chosen)
	from, err := strconv.Atoi(d.query.Get("from"))
	if err != nil || from < 0 || from >= d.Found {
		from = 0
	}
	until := min(from+rowsPerPage, d.Found)
	for _, j := range chosen[from:until] {
		d.Rows = append(d.Rows, newRow(j))
	}
	d.First, d.Last = min(from+1, until), until
	if from > 0 {
		d.Before = d.urlWith("from", strconv.Itoa(max(0, from-rowsPerPage)))
	}
	if until < d.Found {
		d.After = d.urlWith("from", strconv.Itoa(until))
	}
}

// urlWith returns the URL of the current page with one query parameter changed.
func (d *jobList) urlWith(name, value string) string {
	query := url.Values{}
	for _, kept := range []string{"q", "state", "sort", "from"} {
		if v := d.query.Get(kept); v != "" && (kept != "from" || name == "from" || name == "expand") {
			query.Set(kept, v)
		}
	}
	query.Set(name, value)
	if value == "" || name == "from" && value == "0" {
		query.Del(name)
	}
	if len(query) == 0 {
		return "/"
	}
	return "/?" + query.Encode()
}

// Toggle returns the link that shows or hides the buckets of a job.
func (d *jobList) Toggle(id string) string {
	if d.query.Get("expand") == id {
		return d.urlWith("expand", "") + "#job-" + id
	}
	return d.urlWith("expand", id) + "#job-" + id
}

// SortBy returns the link for a column heading, which sorts by that column or reverses the order.
func (d *jobList) SortBy(name string) string {
	if d.Sort == name {
		name = "-" + name
	}
	return d.urlWith("sort", name)
}

// Sorted returns a column's aria-sort value. The rate and failed columns sort in descending order
// first.
func (d *jobList) Sorted(name string) string {
	order := []string{"ascending", "descending"}
	if name == "rate" || name == "failed" {
		slices.Reverse(order)
	}
	switch d.Sort {
	case name:
		return order[0]
	case "-" + name:
		return order[1]
	}
	return "none"
}

// orderOf returns the comparison function for a sort parameter. By default, running jobs come
// first, then paused, failed, watching, waiting and finished ones, the most recently finished first.
// A leading hyphen reverses a column's order. Jobs with no value in the column always come last.
func orderOf(sort string) func(a, b *client.Job) int {
	column, reversed := strings.CutPrefix(sort, "-")
	sign := 1
	if reversed {
		sign = -1
	}
	if column == "name" {
		return func(a, b *client.Job) int { return sign * strings.Compare(a.ID, b.ID) }
	}
	value := map[string]func(j *client.Job) (n float64, known bool){
		"progress": func(j *client.Job) (float64, bool) { return float64(percent(j)), percent(j) >= 0 },
		"rate":     func(j *client.Job) (float64, bool) { return -j.Rate.BytesPerSecond, j.State == fsm.Running },
		"failed":   func(j *client.Job) (float64, bool) { return -float64(j.Objects.Failed), true },
		"left": func(j *client.Job) (float64, bool) {
			if showsLag(j) {
				return j.Watch.LagSeconds, true
			}
			if etaOf(j) == nil {
				return 0, false
			}
			return float64(*etaOf(j)), true
		},
	}[column]
	if value == nil {
		order := []string{"running", "paused", "retrying", "failed", "in sync", "waiting", "done"}
		return func(a, b *client.Job) int {
			return cmp.Or(cmp.Compare(slices.Index(order, groupOf(a)), slices.Index(order, groupOf(b))), finishedAt(b).Compare(finishedAt(a)), strings.Compare(a.ID, b.ID))
		}
	}
	return func(a, b *client.Job) int {
		m, knownA := value(a)
		n, knownB := value(b)
		if knownA != knownB {
			return map[bool]int{true: -1, false: 1}[knownA]
		}
		if !knownA {
			m, n = 0, 0
		}
		return cmp.Or(sign*cmp.Compare(m, n), strings.Compare(a.ID, b.ID))
	}
}

// Moving reports whether the job has a current rate.
func (r jobRow) Moving() bool { return r.State == fsm.Running && !r.Stale }

// Left returns the job's ETA in seconds, or nil if it is unknown or the job is idle.
func (r jobRow) Left() *int64 { return etaOf(r.Job) }

// ShowsLag reports whether the row shows the job's lag in place of an ETA.
func (r jobRow) ShowsLag() bool { return showsLag(r.Job) }

func showsLag(j *client.Job) bool { return knowsLag(j) && etaOf(j) == nil }

// KnowsLag reports whether the job's lag is meaningful.
func (r jobRow) KnowsLag() bool { return knowsLag(r.Job) }

// knowsLag is false while changes may be missed, when a lag of zero would suggest a complete copy.
func knowsLag(j *client.Job) bool {
	if j.Stale {
		return false
	}
	deaf := []string{client.WatchConnecting, client.WatchDown, client.WatchPolling}
	return j.Watching() && j.Watch.LastFullPass != nil && j.Watch.Gap == nil && !slices.Contains(deaf, j.Watch.State)
}

func etaOf(j *client.Job) *int64 {
	if j.Stale || isStalled(j) {
		return nil
	}
	return j.ETASeconds
}

// isStalled reports whether a job is running but making no progress.
func isStalled(j *client.Job) bool {
	return j.State == fsm.Running && j.Rate.BytesPerSecond < 1 && j.Rate.ObjectsPerSecond < 0.01
}

// finishedAt returns the zero time for a job that has not ended.
func finishedAt(j *client.Job) time.Time { return toTime(j.FinishedAt) }
