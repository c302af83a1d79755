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
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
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

	Run      string // the ID of the client.PlanRun
	Optional bool   // see jobForm.plan

	ListWarnings []string // about the lines of the form's list

	Notice *notice // why the plan was made again; nil for a first plan
}

// planStep is the page that shows a plan.
type planStep struct {
	client.Plan
	From, To, File  string
	Deletes         bool // the job applies deletions
	DeletionLimits  string
	Moves           bool // the job deletes at its source
	Watches         bool
	Migrates        bool
	WaitsForCutover bool               // some bucket settings are installed only by a cutover
	Behind          []leftbehind.Group // what stays behind, in the form's terms
	Obstacles       []leftbehind.Group // what would keep a migration from finishing
}

// planRow is one row of a plan's table.
type planRow struct {
	Label string
	client.PlanAmount
}

// Readable returns a location for display.
func (*planStep) Readable(location string) string { return readableURL(location) }

// MoreUnreadable returns the number of unreadable objects that the plan does not name.
func (p *planStep) MoreUnreadable() int64 { return p.Unreadable - int64(len(p.FirstUnreadable)) }

// RefusesDeletions reports whether a guard would keep the first pass from deleting what it selects.
func (p *planStep) RefusesDeletions() bool { return p.Deletes && p.DeleteRefused != "" }

// BlocksSwitch reports whether a guard stops only the cutover, and lets the passes succeed.
func (*planStep) BlocksSwitch(guard client.Doubt) bool {
	return doubt.Of(guard.Code).Subject == doubt.Switch
}

// Failing returns the number of listed buckets that would fail.
func (p *planStep) Failing() (n int) {
	for _, b := range p.Buckets {
		if b.Problem != "" {
			n++
		}
	}
	return n
}

// Rows returns the outcomes that have objects. The first row is always present.
func (p *planStep) Rows() []planRow {
	label := map[string]string{fsm.TypeCopy: "To copy", fsm.TypeVerify: "Different, or to be read", fsm.TypeList: "To list"}[p.Type]
	rows := []planRow{{label, p.Copy}}
	for _, row := range []planRow{
		{"Of these, archived", p.Archived}, {"Skipped (already there)", p.Skip}, {"Filtered", p.Filtered},
		{"Rejected (cannot be stored)", p.Rejected}, {"Only at the destination", p.Extra}, {"Selected for deletion", p.Delete},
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
			if strings.HasPrefix(display.DecodeField(f.values[key]), r.Definition.Name+":") {
				revisions[r.Definition.Name] = r.Revision
			}
		}
	}
	return revisions, err
}

// plan starts the job's plan. If optional is set, it offers to start a job that cannot be planned,
// because other nodes may have paths and credentials that this one lacks.
func (f *jobForm) plan(optional bool) error {
	warnings, err := f.uploadList()
	if err != nil {
		return err
	}
	remotes, remotesErr := f.remoteRevisions()
	c, err := f.check()
	if err := errors.Join(err, remotesErr); err != nil {
		return err
	}
	var run client.PlanRun
	if err := f.call(http.MethodPost, "/v1/plans", client.PlanRequest{Job: c.Job, Prices: f.prices()}, &run); err != nil {
		return err
	}
	c.Job["id"] = run.Plan.ID
	return f.showPlan(&plannedJob{
		Job: c.Job, Key: wire.NewIdempotencyKey(), Remotes: remotes, Run: run.ID, Optional: optional,
		ListWarnings: warnings, Notice: f.notice,
	}, &run)
}

func planPath(id string) string { return "/v1/plans/" + url.PathEscape(id) }

// resumePlan shows a plan that was in progress. If stop is set, it does without an unfinished one.
func (f *jobForm) resumePlan(stop bool) error {
	var planned plannedJob
	if !f.openField(plannedField, &planned) {
		return f.plan(false)
	}
	var run client.PlanRun
	err := f.get(planPath(planned.Run), &run)
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status == http.StatusNotFound {
		f.notice = &notice{Text: f.t("The earlier plan had expired, so this is a new one.")}
		return f.plan(planned.Optional)
	}
	if err != nil {
		return err
	}
	if stop && !run.Done {
		f.cancelPlan()
		run.Done, run.Plan.Problem, planned.Optional = true, f.t("You stopped it before it was complete."), true
	} else if f.notice == nil {
		f.notice = planned.Notice
	}
	return f.showPlan(&planned, &run)
}

// cancelPlan stops the plan that the posted page showed, if there was one.
func (f *jobForm) cancelPlan() {
	var planned plannedJob
	if f.openField(plannedField, &planned) {
		_ = f.call(http.MethodDelete, planPath(planned.Run), nil, nil) // A run also expires automatically.
	}
}

// showPlanProgress serves the part of the page that the script refreshes while a plan is in progress.
func showPlanProgress(x *exchange) error {
	var run client.PlanRun
	if err := x.get(planPath(x.r.PathValue("id")), &run); err != nil {
		return err
	}
	return x.show("jobplan-progress", x.t("Making the plan"), &run)
}

// showPlan shows the progress or the result of a run.
func (f *jobForm) showPlan(planned *plannedJob, run *client.PlanRun) error {
	hidden := f.hidden()
	hidden[plannedField] = f.sealField(plannedField, planned)
	switch p := &run.Plan; {
	case !run.Done:
		return f.showStep("jobplan-running", hidden, run)
	case p.Exists:
		return &client.Problem{Status: http.StatusConflict, Field: "id", Detail: f.t("A job named %s already exists. Enter another name.", p.ID)}
	case p.Problem != "" && !planned.Optional:
		f.unplanned = true
		return &client.Problem{Status: http.StatusUnprocessableEntity, Field: p.Field, Detail: p.Problem}
	}
	file, fileErr := f.maskedFile()
	_, err := f.check()
	if err := errors.Join(err, fileErr); err != nil {
		return err
	}
	shown := f.masked(f.jobValues())
	blocking, behind := leftbehind.Blocking(run.Plan.Leftovers)
	betweenBuckets := !f.isDirectory("source") && !f.isDirectory("destination")
	step := &planStep{
		Plan: run.Plan, From: shown["source.url"], To: shown["destination.url"], File: file,
		Deletes: f.deletes(), Moves: f.moves(), Watches: f.watches(), Migrates: f.goal().Name == "migrate",
		DeletionLimits:  f.deletionLimits(),
		WaitsForCutover: f.value("buckets.late_settings") == fsm.LateAtCutover && betweenBuckets,
		Behind:          leftbehind.Rows(behind, f.lang),
		Obstacles:       leftbehind.Rows(blocking, f.lang),
	}
	for _, rows := range [][]leftbehind.Group{step.Behind, step.Obstacles} {
		for i := range rows {
			rows[i].Remedy = f.nameControls(rows[i].Remedy)
		}
	}
	if f.lang == chinese {
		step.Text = translatePlan(&step.Plan)
	}
	step.Warnings = append(step.Warnings, planned.ListWarnings...)
	f.explainWarnings(step)
	if err := f.warnOfOtherNode(step, planned.Job); err != nil {
		return err
	}
	return f.showStep("jobplan.html", hidden, step)
}

// explainWarnings rewords a plan's warnings for the page, and drops those that the table of buckets has.
func (f *jobForm) explainWarnings(step *planStep) {
	inTable := map[string]bool{}
	for _, b := range step.Buckets {
		inTable[b.Name+": "+b.Problem] = true
	}
	step.Warnings = slices.DeleteFunc(step.Warnings, func(text string) bool { return inTable[text] })
	for i, text := range step.Warnings {
		step.Warnings[i] = f.explain(text, step.Messages...)
	}
	step.DeleteRefused = f.explain(step.DeleteRefused)
	for i, g := range step.Guards {
		step.Guards[i].Text, step.Guards[i].Remedy = f.explain(g.Text, g.Message), f.explain(g.Remedy, g.RemedyMessage)
	}
}

// warnOfOtherNode adds a warning if the destination is a path, and the job may use another node's
// directory of that name.
func (f *jobForm) warnOfOtherNode(step *planStep, job map[string]any) error {
	if !isPath(display.DecodeField(step.To)) {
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
	if _, err := f.uploadList(); err != nil { // The plan may have been open for longer than its list is kept.
		return err
	}
	var created client.Created
	if _, err := f.p.call(f.r, f.who, http.MethodPost, "/v1/jobs", map[string]string{client.KeyHeader: planned.Key}, planned.Job, &created); err != nil {
		return err
	}
	return f.redirect("/jobs/"+url.PathEscape(created.ID), "")
}
