package page

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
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

// derivedPrefix returns the prefix of the IDs of a job's derived jobs. kind is "check" or "repair".
func derivedPrefix(id, kind string) string {
	const maxPrefix = 36 // leaves room for the suffix in a job ID
	return id[:min(len(id), maxPrefix)] + "-" + kind + "-"
}

// derivedFields returns the hidden fields of a form that derives a job from j.
func derivedFields(x *exchange, j *client.Job, kind string) map[string]string {
	fields := boundTo(j)
	fields["job"] = derivedPrefix(j.ID, kind) + x.p.cfg.Now().UTC().Format("060102-150405-") + strings.ToLower(fields[onceField][:3])
	return fields
}

// maxOtherDerived limits the derived jobs that the Verify tab lists although it has not named them.
const maxOtherDerived = 20

// isCutoverCheck reports whether j is the verify job that a migration's cutover has started.
func isCutoverCheck(j *client.Job) bool {
	return j.DerivedFrom != "" && j.ID == fsm.CheckID(j.DerivedFrom)
}

// IsCutoverCheck is isCutoverCheck for templates.
func (r jobRow) IsCutoverCheck() bool { return isCutoverCheck(r.Job) }

// derivedRows returns the verifications of j, followed by its repairs and by the derived jobs that its cutover
// or a client of the API has named.
func derivedRows(x *exchange, j *client.Job) (rows []jobRow, err error) {
	others := slices.Clone(j.DerivedJobs)
	for _, kind := range []string{"check", "repair"} {
		jobs, err := x.p.derivedJobs(x.r, x.who, j, kind)
		if err != nil {
			return nil, err
		}
		for _, d := range jobs {
			rows = append(rows, newRow(d))
		}
		prefix := derivedPrefix(j.ID, kind)
		others = slices.DeleteFunc(others, func(d client.Derivative) bool { return strings.HasPrefix(d.ID, prefix) })
	}
	for _, other := range others[:min(len(others), maxOtherDerived)] {
		d := &client.Job{}
		if err := x.get(jobPath(other.ID), d); err != nil && !isJobGone(err) {
			return nil, err
		}
		if d.DerivedFrom == j.ID {
			rows = append(rows, newRow(d))
		}
	}
	return rows, nil
}

// derivedJobs returns the jobs of one kind that the Verify tab has derived from j.
func (p *Page) derivedJobs(r *http.Request, who *visitor, j *client.Job, kind string) (jobs []*client.Job, err error) {
	prefix := derivedPrefix(j.ID, kind)
	var all client.JobList
	if err := p.get(r, who, "/v1/jobs?limit=200&after="+url.QueryEscape(prefix), &all); err != nil {
		return nil, err
	}
	for i := range all.Jobs {
		if d := &all.Jobs[i]; d.DerivedFrom == j.ID && strings.HasPrefix(d.ID, prefix) {
			jobs = append(jobs, d)
		}
	}
	return jobs, nil
}

func showChecks(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	o, err := x.jobOptions(j)
	if err != nil {
		return err
	}
	rows, err := derivedRows(x, j)
	if err != nil {
		return err
	}
	x.live = true
	noRepair := o.whyNoRepair(j)
	repairable := noRepair.text == ""
	offersPass := !repairable && j.DerivedFrom == "" && jobHead{jobRow: newRow(j), Operates: true}.Offered("run")
	return x.showTab(j, "verify", "verify.html", "Verify", struct {
		*client.Job
		Rows       []jobRow
		Mode       string
		Fields     map[string]string
		Repairable bool
		NoRepair   phrase // the reason if Repairable is false
		OffersPass bool   // another pass takes the place of a repair
	}{j, rows, cmp.Or(x.form.Get("verify"), "checksum"), derivedFields(x, j, "check"), repairable, noRepair, offersPass})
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
	o, err := x.jobOptions(j)
	if err != nil {
		return err
	}
	effect := x.t("A new job copies them from the source and overwrites the different ones. It deletes nothing.")
	if o.Update {
		effect += " " + x.t("This job has update: true, so objects that are newer at the destination are kept.")
	}
	fields := derivedFields(x, j, "repair")
	fields["repair"] = check.ID
	return x.confirm(&confirmation{
		Title: x.t("Repair the differences?"), Subject: j.ID, Button: x.t("Repair"), Danger: true,
		Lines: []string{
			x.t("Missing objects: %s. Different objects: %s.", formatCount(check.FailedBy["missing"]), formatCount(check.FailedBy["differs"])),
			effect,
		},
		Fields: fields, Back: x.jobURL("/verify"),
	})
}

func deriveJob(x *exchange) error {
	wanted := client.DerivedJob{ID: x.form.Get("job"), Verify: x.form.Get("verify"), Repair: x.form.Get("repair")}
	if err := x.callOnce(http.MethodPost, x.instancePath("/derive"), wanted, nil); err != nil {
		return err
	}
	return x.redirect(x.jobURL("/verify"), "")
}
