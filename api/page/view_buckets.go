package page

import (
	"net/http"
	"net/url"
	"strconv"

	"github.com/bucketbrigade/brigade/api/client"
)

// bucketsPerPage is the number of rows in the table of a job's buckets.
const bucketsPerPage = 50

// bucketPage is one page of a job's buckets.
type bucketPage struct {
	client.BucketList
	After string // the name of the bucket before this page; empty on the first page
}

// readBuckets returns the page of buckets that the request's query selects, or nil if the job has
// no buckets to show.
func readBuckets(p *Page, r *http.Request, who *visitor, j *client.Job) (*bucketPage, error) {
	if j.Buckets == nil && j.Bucket == nil {
		return nil, nil
	}
	page := &bucketPage{After: r.URL.Query().Get("after")}
	query := url.Values{"after": {page.After}, "limit": {strconv.Itoa(bucketsPerPage)}}
	return page, p.get(r, who, jobPath(j.ID)+"/buckets?"+query.Encode(), &page.BucketList)
}
