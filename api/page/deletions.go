package page

import (
	"crypto/rand"
	"net/http"
	"strconv"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

const deletionsPerPage = 200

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
	List                  client.DeletionList
	First, Last, Previous int64 // positions in the list
	Operates              bool
}

// readDeletions fails if the URL names another list than the job's current one.
func readDeletions(x *exchange) (*deletionPage, error) {
	j, err := x.job()
	if err != nil {
		return nil, err
	}
	query := x.r.URL.Query()
	after, _ := strconv.ParseInt(query.Get("after"), 10, 64) // the default is the first page
	d := &deletionPage{Job: j, First: after + 1, Previous: max(after-deletionsPerPage, 0), Operates: x.who.Operates()}
	path := jobPath(j.ID) + "/deletions?limit=" + strconv.Itoa(deletionsPerPage) + "&after=" + strconv.FormatInt(after, 10)
	if err := x.get(path, &d.List); err != nil {
		return nil, err
	}
	if query.Has("review") && query.Get("review") != d.List.Review {
		return nil, &client.Problem{Status: http.StatusConflict, Title: x.t("The list of deletions has changed. Review it again.")}
	}
	d.Last = after + int64(len(d.List.Objects))
	return d, nil
}

func showDeletions(x *exchange) error {
	d, err := readDeletions(x)
	if err != nil {
		return err
	}
	return x.showTab(d.Job, "deletions", "deletions.html", "Review deletions", d)
}

func askToApprove(x *exchange) error {
	d, err := readDeletions(x)
	if err != nil {
		return err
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
	return x.redirect(x.jobURL(""), "Deletions approved.")
}
