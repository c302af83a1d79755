package page

import (
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
)

// derivedField holds the ID and the instance, separated by a space, of each derived job to remove.
const derivedField = "derived"

// removal is the data for the page that asks before a job is removed.
type removal struct {
	*confirmation
	Disposable, Kept []client.Derivative
}

// askToRemove shows c, and offers to remove the job's checks and repairs too.
func askToRemove(x *exchange, j *client.Job, c *confirmation) error {
	d := removal{confirmation: c}
	for _, derived := range j.DerivedJobs {
		if derived.Disposable {
			d.Disposable = append(d.Disposable, derived)
		} else {
			d.Kept = append(d.Kept, derived)
		}
	}
	return x.show("remove.html", c.Title, d)
}

func removeJob(x *exchange, done string) error {
	var before client.Job
	if err := x.get(jobPath(x.r.PathValue("id")), &before); err != nil && !isJobGone(err) { // The form may be a repeat.
		return err
	}
	var removed client.Removed
	if err := x.callOnce(http.MethodDelete, x.instancePath(""), nil, &removed); err != nil {
		return err
	}
	leftUploads, leftJobs := removed.Warning != "", false
	for _, derived := range before.DerivedJobs {
		if !isSelected(x.form, derived) {
			continue
		}
		path := jobPath(derived.ID) + "?instance=" + url.QueryEscape(derived.Instance)
		var result client.Removed
		if !derived.Disposable { // It has been started again since the form was shown.
			leftJobs = true
		} else if err := x.call(http.MethodDelete, path, nil, &result); err != nil && !isJobGone(err) {
			leftJobs = true
		}
		leftUploads = leftUploads || result.Warning != ""
	}
	switch {
	case leftUploads:
		done = "Job removed. Incomplete multipart uploads may remain at the destination; abort them manually."
	case leftJobs:
		done = "Job removed. Some of its checks or repairs could not be removed, and are still listed."
	}
	return x.redirect("/", done)
}

// isSelected reports whether the form asks to remove this instance of a derived job.
func isSelected(form url.Values, derived client.Derivative) bool {
	return slices.Contains(form[derivedField], derived.ID+" "+derived.Instance)
}

func isJobGone(err error) bool {
	problem, ok := errors.AsType[*client.Problem](err)
	return ok && problem.Status == http.StatusNotFound
}
