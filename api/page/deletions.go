package page

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
)

const (
	deletionsPerPage = 200
	listingReload    = 3 * time.Second // how often the page reloads while a pass makes its list
)

func deletionScreens() []screen {
	return []screen{
		{pattern: "/jobs/{id}/deletions", get: showDeletions},
		{pattern: "/jobs/{id}/deletions/approve", role: fsm.Operator, get: askToApprove, post: approveDeletions},
	}
}

// deletionPage is the data for one page of a job's pending deletions. The script does not refresh
// it, so the list cannot change while it is being reviewed.
type deletionPage struct {
	*client.Job
	Root                  jobRow // the job's parent, or the job itself
	List                  client.DeletionList
	First, Last, Previous int64 // positions in the list
	Operates              bool
	Outdated              bool              // the URL names another list than the job's current one
	Listing               bool              // a watching job is making a new list
	PerBucket             []bucketDeletions // set for a parent
	Fields                map[string]string // the hidden fields of the form that starts a pass
}

// bucketDeletions is a bucket with pending deletions.
type bucketDeletions struct {
	Name, Job string
	Total     int64
}

func readDeletions(x *exchange) (*deletionPage, error) {
	j, err := x.job()
	if err != nil {
		return nil, err
	}
	query := x.r.URL.Query()
	after, _ := strconv.ParseInt(query.Get("after"), 10, 64) // the default is the first page
	d := &deletionPage{Job: j, Operates: x.who.Operates(), Fields: boundTo(j)}
	path := jobPath(j.ID) + "/deletions?limit=" + strconv.Itoa(deletionsPerPage)
	if err := x.get(path+"&after="+strconv.FormatInt(after, 10), &d.List); err != nil {
		return nil, err
	}
	d.Outdated = query.Has("review") && query.Get("review") != d.List.Review
	if d.Outdated { // The review starts again on the first page.
		after, d.List = 0, client.DeletionList{}
		err = x.get(path, &d.List)
	}
	d.First, d.Last, d.Previous = after+1, after+int64(len(d.List.Objects)), max(after-deletionsPerPage, 0)
	return d, err
}

// findBuckets sets d.PerBucket. It searches the failed buckets and the API's first page of all buckets.
func (d *deletionPage) findBuckets(x *exchange) error {
	var all client.BucketList
	if err := x.get(jobPath(d.ID)+"/buckets", &all); err != nil {
		return err
	}
	left, seen := d.List.Total, map[string]bool{}
	for _, b := range slices.Concat(d.Buckets.FirstFailed, all.Buckets) {
		if left <= 0 || seen[b.Job] {
			continue
		}
		seen[b.Job] = true
		var list client.DeletionList
		if err := x.get(jobPath(b.Job)+"/deletions?limit=1", &list); err != nil {
			return err
		}
		if list.Total > 0 {
			left -= list.Total
			d.PerBucket = append(d.PerBucket, bucketDeletions{b.Name, b.Job, list.Total})
		}
	}
	return nil
}

func showDeletions(x *exchange) error {
	d, err := readDeletions(x)
	if err != nil {
		return err
	}
	return d.show(x)
}

func (d *deletionPage) show(x *exchange) error {
	root := d.Job
	if d.Parent != "" {
		root = &client.Job{}
		if err := x.get(jobPath(d.Parent), root); err != nil {
			return err
		}
	}
	d.Root = newRow(root)
	due := d.List.Total == 0 && root.State != fsm.Paused && root.NextPassAt != nil &&
		root.NextPassAt.Sub(x.p.cfg.Now()) < listingReload
	d.Listing = root.Watching() && (root.State == fsm.Running || root.State == fsm.Pending || due)
	if d.Outdated {
		x.status, x.notice = http.StatusConflict, &notice{Bad: true, Text: x.t("The list of deletions has changed. Review it again.")}
	}
	switch {
	case d.Listing:
		x.w.Header().Set("Refresh", fmt.Sprintf("%.0f; url=%s", listingReload.Seconds(), x.jobURL("/deletions")))
	case d.Buckets != nil && d.List.Total > 0:
		if err := d.findBuckets(x); err != nil {
			return err
		}
		if len(d.PerBucket) == 1 {
			return x.redirect("/jobs/"+url.PathEscape(d.PerBucket[0].Job)+"/deletions", "")
		}
	}
	return x.showTab(d.Job, "deletions", "deletions.html", "Review deletions", d)
}

func askToApprove(x *exchange) error {
	d, err := readDeletions(x)
	if err != nil {
		return err
	}
	if d.Outdated {
		return d.show(x)
	}
	var spec struct {
		Destination struct{ URL string }
		Delete      fsm.DeleteSpec
	}
	if err := x.get(jobPath(d.ID)+"/spec", &spec); err != nil {
		return err
	}
	count := formatCount(d.List.Total)
	loss := x.t("The listed objects (%s) will be deleted from the destination. Brigade cannot restore them.", count)
	if spec.Delete.Trash != "" {
		loss = x.t("The listed objects (%s) will be moved to %s at the destination.", count, spec.Delete.Trash)
	}
	return x.confirm(&confirmation{
		Title: x.t("Delete these objects?"), Subject: spec.Destination.URL, Button: x.t("Delete the objects"), Danger: true,
		Lines: []string{
			loss,
			x.t("The approval covers only this list. The job's deletion mode and limits do not change. A paused job is resumed."),
		},
		Fields: map[string]string{"review": x.r.URL.Query().Get("review"), onceField: rand.Text()}, Back: x.jobURL("/deletions"),
	})
}

func approveDeletions(x *exchange) error {
	approval := client.Approval{Review: x.form.Get("review")}
	if err := x.callOnce(http.MethodPost, jobPath(x.r.PathValue("id"))+"/deletions", approval, nil); err != nil {
		return err
	}
	root, _, _ := strings.Cut(x.r.PathValue("id"), fsm.ChildSeparator)
	return x.redirect("/jobs/"+url.PathEscape(root), "Deletions approved.")
}

// exceedsDeleteLimit reports whether a reason is that of a pass that failed only because of a deletion
// limit.
func exceedsDeleteLimit(codes, reason string) bool {
	return reasoncode.OfJob(codes, reason).Has(reasoncode.DeleteLimit)
}

// heldDeletions returns the number of deletions that a limit holds, and the message that names the
// limit. A watching job and its last pass hold the same objects, so their numbers are not added.
func heldDeletions(j *client.Job) (n int64, cause string) {
	if j.State == fsm.Failed && exceedsDeleteLimit(j.ReasonCodes, j.Reason) {
		n, cause = j.PendingDeletions, j.Reason
	}
	for _, b := range failedBuckets(j) {
		if exceedsDeleteLimit(b.ReasonCodes, b.Reason) {
			n, cause = j.PendingDeletions, b.Name+": "+b.Reason
		}
	}
	if j.Watching() && j.Watch.Held > 0 && j.Watch.Held >= n {
		return j.Watch.Held, j.Watch.Problem
	}
	return n, cause
}

// failedBuckets returns the first failed buckets of a parent.
func failedBuckets(j *client.Job) []client.Bucket {
	if j.Buckets == nil {
		return nil
	}
	return j.Buckets.FirstFailed
}

// HeldDeletions returns the number of deletions that a limit holds.
func (r jobRow) HeldDeletions() int64 {
	n, _ := heldDeletions(r.Job)
	return n
}

// RemainingExtra returns the number of objects that the pass has found only at the destination, and
// has not deleted.
func (r jobRow) RemainingExtra() int64 { return max(r.Objects.Extra-r.Objects.Deleted, 0) }
