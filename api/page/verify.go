package page

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func verifyScreens() []screen {
	return []screen{
		{pattern: "/jobs/{id}/verify", role: fsm.Operator, get: showChecks, post: deriveJob},
		{pattern: "/jobs/{id}/repair", role: fsm.Operator, get: askToRepair, post: deriveJob},
	}
}

// checkPrefix returns the prefix of the IDs of the jobs that verify and repair the given job.
func checkPrefix(id string) string {
	const maxPrefix = 36 // leaves room for the suffix in a job ID
	return id[:min(len(id), maxPrefix)] + "-check-"
}

// derivedFields returns the hidden fields of a form that derives a job from j.
func derivedFields(x *exchange, j *client.Job) map[string]string {
	fields := boundTo(j)
	fields["job"] = checkPrefix(j.ID) + x.p.cfg.Now().UTC().Format("060102-150405-") + strings.ToLower(fields[onceField][:3])
	return fields
}

func showChecks(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	var all client.JobList
	if err := x.get("/v1/jobs?limit=200&after="+url.QueryEscape(checkPrefix(j.ID)), &all); err != nil {
		return err
	}
	var rows []jobRow
	for i := range all.Jobs {
		if strings.HasPrefix(all.Jobs[i].ID, checkPrefix(j.ID)) {
			rows = append(rows, newRow(&all.Jobs[i]))
		}
	}
	x.live = true
	return x.show("verify.html", "Verify and repair", struct {
		*client.Job
		Rows   []jobRow
		Mode   string
		Fields map[string]string
	}{j, rows, cmp.Or(x.form.Get("verify"), "checksum"), derivedFields(x, j)})
}

func askToRepair(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	var check client.Job
	if err := x.get(jobPath(x.r.URL.Query().Get("check")), &check); err != nil {
		return err
	}
	fields := derivedFields(x, j)
	fields["repair"] = check.ID
	return x.confirm(&confirmation{
		Title: x.t("Repair the differences?"), Subject: j.ID, Button: x.t("Repair"), Danger: true,
		Lines: []string{
			x.t("Missing objects: %s. Different objects: %s.", formatCount(check.FailedBy["missing"]), formatCount(check.FailedBy["differs"])),
			x.t("A new job copies them from the source and overwrites the different ones. It deletes nothing. Verify again when it has finished."),
		},
		Fields: fields, Back: x.jobURL("/verify"),
	})
}

func deriveJob(x *exchange) error {
	wanted := client.DerivedJob{ID: x.form.Get("job"), Verify: x.form.Get("verify"), Repair: x.form.Get("repair")}
	if err := x.callOnce(http.MethodPost, x.instancePath("/derive"), wanted, nil); err != nil {
		return err
	}
	return x.redirect(x.jobURL("/verify"), "Job started.")
}
