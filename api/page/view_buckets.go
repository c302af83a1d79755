package page

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// bucketsPerPage is the number of rows in the table of a job's buckets.
const bucketsPerPage = 50

// bucketPage is one page of a job's buckets.
//
// The API has only committed counts for a bucket, but live ones for its job. The table therefore
// counts only the buckets that have finished, and has one row for the rest of the job's total.
type bucketPage struct {
	client.BucketList
	After string       // the name of the bucket before this page; empty on the first page
	Rest  *bucketCount // nil if the rows add up to the job's total
	// Outdated is set if the page was read in an earlier pass than the job. It then has no counts.
	Outdated bool
}

// bucketCount is the part of a job's total that belongs to some of its buckets.
type bucketCount struct{ Objects, Bytes, Failed int64 }

// readBuckets returns the page of a job's buckets that the request's query selects.
func readBuckets(p *Page, r *http.Request, who *visitor, id string) (*bucketPage, error) {
	page := &bucketPage{After: r.URL.Query().Get("after")}
	query := url.Values{"after": {page.After}, "limit": {strconv.Itoa(bucketsPerPage)}}
	return page, p.get(r, who, jobPath(id)+"/buckets?"+query.Encode(), &page.BucketList)
}

// Counted reports whether the table shows the counts of b.
func (page *bucketPage) Counted(b client.Bucket) bool {
	return !page.Outdated && b.State != fsm.BucketRunning && b.State != fsm.BucketQueued && b.State != fsm.BucketVanished
}

// Held reports whether b failed only because a limit holds its deletions.
func (*bucketPage) Held(b client.Bucket) bool { return exceedsDeleteLimit(b.Reason) }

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
	if !page.Outdated && rest != (bucketCount{}) {
		page.Rest = &rest
	}
	for state, n := range states {
		if j.Buckets != nil && n > j.Buckets.States[state] {
			return false
		}
	}
	return !page.Outdated
}
