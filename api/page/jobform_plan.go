package page

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/fieldtext"
)

const (
	plannedField = "planned" // holds a sealed plannedJob
	pricePrefix  = "price."  // followed by the key of a price file
)

// plannedJob is the job that a plan describes. Starting submits it instead of the form's values.
type plannedJob struct {
	Job     map[string]any
	Key     string            // the idempotency key, which makes a second submission harmless
	Remotes map[string]string // revisions of the job's remotes, by name
}

// planStep is the page that shows a plan.
type planStep struct {
	client.Plan
	From, To, File string
	Deletes        bool // the job applies deletions
	Moves          bool // the job deletes at its source
}

// planRow is one row of a plan's table.
type planRow struct {
	Label string
	client.PlanAmount
}

// Readable returns a location for display.
func (*planStep) Readable(location string) string { return readableURL(location) }

// Rows returns the outcomes that have objects. The first row is always present.
func (p *planStep) Rows() []planRow {
	label := map[string]string{fsm.TypeCopy: "To copy", fsm.TypeVerify: "To compare", fsm.TypeList: "To list"}[p.Type]
	rows := []planRow{{label, p.Copy}}
	for _, row := range []planRow{
		{"Of these, in archive storage", p.Archived}, {"Already up to date", p.Skip}, {"Left out by filters", p.Filtered},
		{"Cannot be stored at the destination", p.Rejected}, {"Only at the destination", p.Extra}, {"Selected for deletion", p.Delete},
	} {
		if row.Objects > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

func (f *jobForm) priceSection() *formSection {
	return &formSection{
		Title: f.t("Prices for the cost estimate"), Folded: true,
		Help: f.t("Enter your providers' prices. Empty prices count as zero. They are not saved with the job."),
		Fields: []*formField{
			{Name: pricePrefix + "currency", Label: f.t("Currency"), Example: "USD"},
			{Name: pricePrefix + "traffic", Label: f.t("Traffic, per GiB")},
			{Name: pricePrefix + "storage", Label: f.t("Storage, per GiB and month")},
			{Name: pricePrefix + "list", Label: f.t("1,000 list requests")},
			{Name: pricePrefix + "read", Label: f.t("1,000 read requests")},
			{Name: pricePrefix + "write", Label: f.t("1,000 write requests")},
			{Name: pricePrefix + "retrieval", Label: f.t("Retrieval, per GiB")},
			{Name: pricePrefix + "restore", Label: f.t("Archive restore, per GiB")},
		},
	}
}

func (f *jobForm) prices() map[string]string {
	prices := map[string]string{}
	for _, field := range f.priceSection().Fields {
		if text := f.input(field.Name); text != "" {
			prices[strings.TrimPrefix(field.Name, pricePrefix)] = text
		}
	}
	return prices
}

// remoteRevisions returns the current revisions of the remotes that the job names.
func (f *jobForm) remoteRevisions() (map[string]string, error) {
	var list client.RemoteList
	err := f.get("/v1/remotes", &list)
	revisions := map[string]string{}
	for _, r := range list.Remotes {
		for _, key := range []string{"source.url", "destination.url"} {
			if strings.HasPrefix(fieldtext.Decode(f.values[key]), r.Definition.Name+":") {
				revisions[r.Definition.Name] = r.Revision
			}
		}
	}
	return revisions, err
}

// plan shows the job's plan. If optional is set, it offers to start a job that cannot be planned,
// because other nodes may have paths and credentials that this one lacks.
func (f *jobForm) plan(optional bool) error {
	shown, _ := f.holdSecrets(f.values, f.isSecret)
	masked, maskedErr := f.convert(client.Draft{Fields: shown})
	remotes, remotesErr := f.remoteRevisions()
	c, err := f.convert(client.Draft{Fields: f.values})
	if err := errors.Join(err, maskedErr, remotesErr); err != nil {
		return err
	}
	step := &planStep{From: shown["source.url"], To: shown["destination.url"], File: masked.File, Deletes: f.deletes(), Moves: f.moves()}
	if err := f.call(http.MethodPost, "/v1/plan", client.PlanRequest{Job: c.Job, Prices: f.prices()}, &step.Plan); err != nil {
		return err
	}
	switch {
	case step.Exists:
		return &client.Problem{Status: http.StatusConflict, Field: "id", Detail: f.t("A job named %s already exists.", step.ID)}
	case step.Problem != "" && !optional:
		f.unplanned = true
		return &client.Problem{Status: http.StatusUnprocessableEntity, Field: step.Field, Detail: step.Problem}
	}
	if err := f.warnOfOtherNode(step, c.Job); err != nil {
		return err
	}
	c.Job["id"] = step.ID
	hidden := f.hidden()
	hidden[plannedField] = f.sealField(plannedField, plannedJob{c.Job, wire.NewIdempotencyKey(), remotes})
	return f.showStep("jobplan.html", hidden, step)
}

// warnOfOtherNode adds a warning if the destination is a path, and the job may use another node's
// directory of that name.
func (f *jobForm) warnOfOtherNode(step *planStep, job map[string]any) error {
	if to := fieldtext.Decode(step.To); !strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "file:") {
		return nil
	}
	var p client.Preview
	err := f.call(http.MethodPost, "/v1/preview", job, &p)
	if p.NodeName != "" && p.NodeName != step.Node && p.Objects > 0 {
		step.Warnings = append(step.Warnings, f.t("The job may run on node %s instead, whose destination directory has at least %s objects. This plan does not cover them.",
			p.NodeName, formatCount(p.Objects)))
	}
	return err
}

// deletes reports whether the job applies deletions, which its preset may ask for.
func (f *jobForm) deletes() bool {
	value := func(key string) string { return fieldtext.Decode(f.values[key]) }
	if value("delete.mode") == "" && value("preset") == "migrate" {
		return value("type") == "" || value("type") == "copy"
	}
	return value("delete.mode") == "apply"
}

// moves reports whether the job in the form deletes at its source.
func (f *jobForm) moves() bool {
	return !slices.Contains([]string{"", "false"}, fieldtext.Decode(f.values["move.enabled"]))
}

// start submits the planned job.
func (f *jobForm) start() error {
	remotes, err := f.remoteRevisions()
	if err != nil {
		return err
	}
	var planned plannedJob
	if !f.openField(plannedField, &planned) || !maps.Equal(remotes, planned.Remotes) {
		f.notice = &notice{Bad: true, Text: f.t("The plan was out of date, so the job was not started. Review this new plan.")}
		return f.plan(false)
	}
	var created client.Created
	if _, err := f.p.call(f.r, f.who, http.MethodPost, "/v1/jobs", map[string]string{client.KeyHeader: planned.Key}, planned.Job, &created); err != nil {
		return err
	}
	return f.redirect("/jobs/"+url.PathEscape(created.ID), "Job started.")
}
