package page

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// bucketsPerPage is the number of rows in the table of a job's buckets.
const bucketsPerPage = 50

// maxLiveBuckets is the number of running buckets whose progress a page requests.
const maxLiveBuckets = 16

// bucketPage is one page of a job's buckets.
//
// The list of buckets has only committed counts, so those of a running bucket come from its own job.
// One row has the rest of the job's total.
type bucketPage struct {
	client.BucketList
	After string             // the name of the bucket before this page; empty on the first page
	Rest  *bucketCount       // nil if the rows add up to the job's total
	Live  map[string]*jobRow // the jobs of the running buckets, by ID
	// Outdated is set if the page was read in an earlier pass than the job. It then has no counts.
	Outdated bool
}

// bucketCount is the part of a job's total that belongs to some of its buckets.
type bucketCount struct{ Objects, Bytes, Failed int64 }

// readBuckets returns the page of a job's buckets that the request's query selects.
func readBuckets(p *Page, r *http.Request, who *visitor, id string) (*bucketPage, error) {
	page := &bucketPage{After: r.URL.Query().Get("after"), Live: map[string]*jobRow{}}
	query := url.Values{"after": {page.After}, "limit": {strconv.Itoa(bucketsPerPage)}}
	err := p.get(r, who, jobPath(id)+"/buckets?"+query.Encode(), &page.BucketList)
	for i := range page.Buckets {
		b, j := &page.Buckets[i], &client.Job{}
		// Until a bucket's job runs, it has the counts of the previous pass.
		if b.State == fsm.BucketRunning && len(page.Live) < maxLiveBuckets && p.get(r, who, jobPath(b.Job), j) == nil &&
			(j.State == fsm.Running || j.State == fsm.Paused) {
			page.Live[b.Job] = new(newRow(j))
			b.Found, b.Bytes, b.Failed = j.Objects.Found, j.WorkDone().Bytes, j.Objects.Failed
		}
	}
	return page, err
}

// HasSettings reports whether any bucket on the page has the outcome of a setting.
func (page *bucketPage) HasSettings() bool {
	return slices.ContainsFunc(page.Buckets, func(b client.Bucket) bool { return len(b.Settings) > 0 })
}

// Counted reports whether the table shows the counts of b.
func (page *bucketPage) Counted(b client.Bucket) bool {
	current := b.State != fsm.BucketRunning || page.Live[b.Job] != nil
	return !page.Outdated && current && b.State != fsm.BucketQueued && b.State != fsm.BucketVanished
}

// Held reports whether b failed only because a limit holds its deletions.
func (*bucketPage) Held(b client.Bucket) bool { return exceedsDeleteLimit(b.ReasonCodes, b.Reason) }

// reconcile makes the page add up to the totals of j. It reports whether both were read while the
// buckets had the same states, as far as that can be known.
func (page *bucketPage) reconcile(j *client.Job) bool {
	rest := bucketCount{j.Objects.Found, j.WorkDone().Bytes, j.Objects.Failed}
	states := map[string]int64{}
	for _, b := range page.Buckets {
		states[string(b.State)]++
		if page.Counted(b) {
			rest = bucketCount{rest.Objects - b.Found, rest.Bytes - b.Bytes, rest.Failed - b.Failed}
		}
	}
	page.Outdated = min(rest.Objects, rest.Failed) < 0
	rest.Bytes = max(0, rest.Bytes)
	partial := page.After != "" || page.Next != "" || states[string(fsm.BucketRunning)] > int64(len(page.Live))
	// With live counts for every running bucket, the rest is only their progress between two requests.
	if !page.Outdated && (partial || len(page.Live) == 0) && rest != (bucketCount{}) {
		page.Rest = &rest
	}
	for state, n := range states {
		if j.Buckets != nil && n > j.Buckets.States[state] {
			return false
		}
	}
	return !page.Outdated
}
