package page

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

func cutoverScreens() []screen {
	return []screen{
		{pattern: "/jobs/{id}/cutover", get: showCutover},
		{pattern: "/jobs/{id}/conflicts", get: showEvidence("conflicts.html", "Conflicts")},
		{pattern: "/jobs/{id}/unmoved", get: showEvidence("unmoved.html", "Not moved")},
		{pattern: "/jobs/{id}/cutover/{step}", role: fsm.Operator, get: askForStep, post: takeStep},
	}
}

// cutoverPage is the data for the page that guides a cutover.
type cutoverPage struct {
	jobRow
	Cutover          client.Cutover // zero until the cutover begins
	Obstacle, Detail string         // the result of cutoverObstacle
	Guidance         migration.Guidance
	LateCopies       string         // the text of Guidance.LateCopies, or ""
	LateKeys         []string       // examples of those copies
	Findings         *checkFindings // nil unless the check has found differences
	Operates         bool
	Unsurveyed       bool // the job copies bucket settings, and no pass has found out yet which ones wait
}

// SettingsWait reports whether bucket settings are waiting, or may wait, for the final comparison. A
// migration installs them before the switch in any case.
func (d *cutoverPage) SettingsWait() bool {
	return d.Final == nil && (d.Unsurveyed || leftbehind.HasPending(d.Leftovers))
}

// Checks reports whether the job's cutover includes a check, which makes it strict.
func (d *cutoverPage) Checks() bool { return d.Final != nil && d.Final.Check != "" }

// Pause returns the expected downtime of a strict cutover, or "" if it is unknown.
func (d *cutoverPage) Pause() string {
	if d.Final == nil || d.Final.PauseSeconds == 0 {
		return ""
	}
	return (time.Duration(d.Final.PauseSeconds) * time.Second).String()
}

// LateWriteAt returns migration.Guidance.LateWriteAt.
func (r jobRow) LateWriteAt() *time.Time { return migration.Guide(r.Job, 0).LateWriteAt }

// Waiting returns the settings that only wait for the last pass.
func (r jobRow) Waiting() []client.Leftover {
	return slices.DeleteFunc(slices.Clone(r.Leftovers), func(l client.Leftover) bool { return l.Cause != leftbehind.CausePending })
}

// Behind returns the job's leftovers without the obstacles, the settings that wait, and the held deletions.
func (r jobRow) Behind() []client.Leftover {
	_, others := leftbehind.Blocking(r.Leftovers)
	return slices.DeleteFunc(others, func(l client.Leftover) bool {
		held := exceedsDeleteLimit(r.ReasonCodes, r.Reason) || slices.ContainsFunc(failedBuckets(r.Job), func(b client.Bucket) bool {
			return b.Name == l.Bucket && exceedsDeleteLimit(b.ReasonCodes, b.Reason)
		})
		return l.Cause == leftbehind.CausePending || l.Code == leftbehind.CodeExtra && held
	})
}

// LeavesBehind reports whether Behind has more than what was not checked.
func (r jobRow) LeavesBehind() bool {
	_, known := leftbehind.Unchecked(r.Behind())
	return len(known) > 0
}

func showCutover(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	d := &cutoverPage{jobRow: newRow(j), Operates: x.who.Operates() && j.State != fsm.Canceled && j.Parent == ""}
	d.Operates = d.Operates && !j.Stale // Every step needs a leader.
	if w := j.Watch; w != nil {
		head, err := x.p.readHead(x.r, x.who, j)
		if err != nil {
			return err
		}
		d.Unsurveyed = w.LastFullPass == nil && len(head.Spec.Buckets.Settings) > 0
	}
	if j.Watch != nil || j.Final != nil {
		d.Guidance = migration.Guide(j, migration.DefaultMaxLag)
		d.Cutover = *cmp.Or(migration.WatchOf(j).Cutover, &client.Cutover{})
		d.Obstacle, d.Detail = cutoverObstacle(x, j, d.Guidance)
	}
	if late := d.Guidance.LateCopies; late != nil {
		d.LateCopies, d.LateKeys = doubtText(x.lang, late), readLateCopies(x, j)
	}
	d.Findings = readCheckFindings(x, j)
	x.live = true
	return x.showTab(j, "cutover", "cutover.html", "Cutover", d)
}

// cutoverObstacle describes what a cutover is waiting for. It returns "" if the
// next step is the operator's. detail is a message from the API.
func cutoverObstacle(x *exchange, j *client.Job, g migration.Guidance) (text, detail string) {
	switch g.Delay {
	case migration.DelayPaused, migration.DelayWindow, migration.DelayPlacement:
		return x.t("The job is not running."), j.Reason
	case migration.DelayOutage:
		return x.t("A store is not responding."), j.Outages[0].Reason
	case migration.DelayRepair:
		return x.t("Waiting for the repair %s. Let it finish, or cancel or remove it.", j.AwaitedRepair), ""
	case migration.DelayWriter:
		return x.t("Waiting for job %s, which writes to the same destination. Let it finish, or pause it.", j.AwaitedWriter), ""
	case migration.DelayStuck:
		return x.t("Some changes cannot be applied."), j.Watch.Problem
	case migration.DelayFailedPass:
		return x.t("The last pass failed. Fix the cause, then retry on the job's page."), j.Reason
	case migration.DelayPass:
		return x.t("Waiting for a full pass to finish. Objects so far: %s.", formatCount(j.Objects.Found)), ""
	case migration.NoDelay:
		if migration.WatchOf(j).Cutover != nil {
			return "", ""
		}
	}
	if d := doubt.First(j.Verdict, doubt.Kind.KeepsDifferences); d != nil {
		return x.t("Some objects differ from the source, and were kept."), doubtText(x.lang, d)
	}
	if cause := blockingCause(x.lang, j, g); cause != "" {
		return x.t("The cutover cannot continue. Fix the cause, then try again."), cause
	}
	return waitText(x, j, g.Delay)
}

// blockingCause describes why a cutover needs the operator's help, or returns "".
func blockingCause(lang string, j *client.Job, g migration.Guidance) string {
	lasting := doubt.Lasting(j)
	switch {
	case g.Delay == migration.DelayStep:
		return TranslateMessage(lang, j.Health.Cause.Text, j.Health.Cause.Message)
	case g.Delay == migration.DelayDifferences:
		return doubtText(lang, migration.Differences(j))
	case g.Delay == migration.DelayGap: // The next pass may remove the cause.
	case lasting != nil && migration.WatchOf(j).Cutover != nil:
		return doubtText(lang, lasting)
	case g.Obstacles != nil:
		return TranslateMessage(lang, g.Obstacles[0].Text, g.Obstacles[0].Message)
	}
	return ""
}

func doubtText(lang string, d *client.Doubt) string {
	return TranslateMessage(lang, d.Text+"; "+d.Remedy, message.Join(d.Message, d.RemedyMessage))
}

// waitText describes the delays that are a normal part of a cutover.
func waitText(x *exchange, j *client.Job, delay migration.Delay) (text, detail string) {
	switch w := j.Watch; delay {
	case migration.DelayCheck:
		return x.t("Waiting for job %s, which checks all objects.", j.Final.Check), ""
	case migration.DelayFeed:
		return x.t("Waiting for the subscription to events."), w.Detail
	case migration.DelayGap:
		return x.t("Waiting for a full pass to start."), w.Gap.Reason
	case migration.DelayBacklog:
		return x.t("Waiting for pending changes: %s.", formatCount(w.Backlog)), ""
	case migration.DelayQuiet:
		return x.t("Checking that no more changes arrive."), ""
	}
	return "", ""
}

func askForStep(x *exchange) error {
	j, err := x.job()
	if err != nil {
		return err
	}
	c := &confirmation{Subject: j.ID, Fields: boundTo(j), Back: x.jobURL("/cutover")}
	switch x.r.PathValue("step") {
	case client.StepStopped:
		c.Title, c.Button = x.t("Have all writes to the source stopped?"), x.t("Writes have stopped")
		c.Lines = []string{x.t("The job applies the last changes and then stops following the source. Later writes to the source may be lost.")}
	case client.StepSwitched:
		c.Title, c.Button = x.t("Do all applications use the destination now?"), x.t("Applications have switched")
		c.Lines, c.Danger = []string{x.t("After this step the cutover cannot be aborted.")}, true
	case client.StepAbort:
		c.Title, c.Button, c.Danger = x.t("Abort the cutover?"), x.t("Abort the cutover"), true
		c.Lines = []string{x.t("The job follows the source again. Anything that applications have written to the destination may be overwritten or deleted.")}
	default:
		return &client.Problem{Title: "unknown step", Status: http.StatusNotFound}
	}
	return x.confirm(c)
}

func takeStep(x *exchange) error {
	step := client.CutoverStep{Step: x.r.PathValue("step"), Strict: x.r.URL.Query().Has("strict")}
	if err := x.callOnce(http.MethodPost, x.instancePath("/cutover"), step, nil); err != nil {
		return err
	}
	return x.redirect(x.jobURL("/cutover"), "")
}

// showEvidence returns a handler that shows one page of a job's report with the named template.
func showEvidence(name, title string) func(*exchange) error {
	return func(x *exchange) error {
		j, err := x.job()
		if err != nil {
			return err
		}
		var totals client.Totals
		query := url.Values{"continue": {x.r.URL.Query().Get("continue")}}
		if err := x.get(jobPath(j.ID)+"/report?"+query.Encode(), &totals); err != nil {
			return err
		}
		return x.showTab(j, strings.TrimSuffix(name, ".html"), name, title, &totals)
	}
}
