package ctl

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/jedib0t/go-pretty/v6/text"
	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/render"
)

// statusFlags holds the flags of `ctl status`.
type statusFlags struct {
	jobs, machines, watch bool
	mail                  bool
	history               bool // also show the job's throughput history
	undelivered           bool // also warn of notifications that cannot be delivered
	id, ip                string
}

const maxShownErrors = 10

func newCtlStatus(a *app, f *clientFlags) *cobra.Command {
	s := &statusFlags{}
	cmd := &cobra.Command{
		Use: "status [JOB]", Aliases: []string{"stat"},
		Short: "Show the status of jobs, nodes or notifications",
		Long: `List all jobs, with the reason for each one that is paused, waiting or failing.
With JOB (or --jobID), show that job in detail, including its recent throughput.

--machine lists the nodes with their load, their jobs, the stores that they
cannot reach and their recent warnings. With a node's name, or with --ip, it
shows that node and its tasks.
--mail shows the notification settings, the queue and the last delivery errors.

--watch keeps updating the status until interrupted. On a terminal, it refreshes
the screen every two seconds. Otherwise it prints a line every ten seconds, or a
JSON document with --json. It exits if the node does not respond for 30 seconds.

When watching a single job, the command exits once the job finishes or is
paused. A job that will be retried automatically does not count as finished, and
a job that follows changes finishes only with its cutover.

Exit codes when watching a single job (the same as for "brigade import"):
  0  the job succeeded
  1  the job was paused or canceled
  3  some objects failed
  4  differences were found`,
		Example: `  brigade ctl status
  brigade ctl status photos
  brigade ctl status --jobID photos --json
  brigade ctl status --machine
  brigade ctl status --ip 10.0.0.7
  brigade ctl status --mail
  brigade ctl status --watch
  brigade ctl add photos.yaml && brigade ctl status --watch --jobID photos`,
		Args: term.ArgCount(0, 1), ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := s.choose(args, cmd.Flag("jobID").Changed); err != nil {
				return err
			}
			s.undelivered = !term.WantsJSON(cmd) && !s.mail
			s.history = !term.WantsJSON(cmd) && (!s.watch || a.Terminals.Out)
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				if !s.watch {
					return a.status(ctx, cmd, c, s)
				}
				return a.watch(ctx, cmd, c, s)
			})
		},
	}
	addListFlag(cmd, "job", listFlag{&s.jobs, &s.id}, "list jobs (the default)")
	addListFlag(cmd, "machine", listFlag{&s.machines, &s.ip}, "list nodes")
	cmd.Flags().BoolVar(&s.mail, "mail", false, "show the status of email and webhook notifications")
	cmd.Flags().StringVar(&s.id, "jobID", "", "show the job with this `ID` in detail")
	cmd.Flags().StringVar(&s.ip, "ip", "", "show the node at `ADDR` and its tasks")
	term.CompleteFlag(cmd, "jobID", a.completeJobFlag(f))
	term.CompleteFlag(cmd, "ip", a.completeMachines(f))
	cmd.Flags().BoolVar(&s.watch, "watch", false, "keep updating the status until interrupted")
	return cmd
}

// choose applies the optional argument, which names a node after --machine and otherwise a job, and
// rejects flags that contradict each other.
func (s *statusFlags) choose(args []string, hasJobID bool) error {
	name, flag := &s.id, "--jobID"
	if s.machines {
		name, flag = &s.ip, "--ip"
	}
	if len(args) == 1 {
		if *name != "" && *name != args[0] {
			return exitcode.UsageError(fmt.Errorf("the argument (%s) and %s (%s) differ; specify only one", args[0], flag, *name))
		}
		*name = args[0]
	}
	hasJobArgument := len(args) == 1 && !s.machines // It may be empty, which checkID rejects.
	oneJob := hasJobID || hasJobArgument || s.id != ""
	oneNode := s.ip != ""
	if oneJob {
		if err := checkID(s.id); err != nil {
			return err
		}
	}
	s.jobs, s.machines = s.jobs && !oneJob, s.machines && len(args) == 0
	hasOverview := s.jobs || s.machines || s.mail
	switch {
	case oneJob && oneNode:
		return exitcode.UsageError(errors.New("status shows either one job or one node, not both"))
	case oneJob && hasOverview:
		return exitcode.UsageError(errors.New("the status of one job cannot be used with --machine or --mail"))
	case oneNode && hasOverview:
		return exitcode.UsageError(errors.New("the status of one node (--ip) cannot be used with --job, --mail or the list of nodes"))
	}
	return nil
}

// status prints the requested status once.
func (a *app) status(ctx context.Context, cmd *cobra.Command, c *client.Client, s *statusFlags) error {
	views, err := a.fetchStatus(ctx, c, s, c.PollJob(s.id))
	if err != nil {
		return err
	}
	if term.WantsJSON(cmd) {
		for _, v := range views {
			if err := a.PrintJSON(v.document); err != nil {
				return err
			}
		}
		return nil
	}
	_, err = fmt.Fprintln(a.Out, textOf(views))
	return err
}

// statusView is one status response in three forms: a JSON document, full text and a one-line
// summary.
type statusView struct {
	document   any
	text, line string
	job        *client.Job // set only when showing a single job
}

// textOf joins the full text of the views.
func textOf(views []statusView) string {
	parts := make([]string, len(views))
	for i, v := range views {
		parts[i] = v.text
	}
	return strings.Join(parts, "\n\n")
}

// fetchStatus fetches the views that the flags select.
func (a *app) fetchStatus(
	ctx context.Context, c *client.Client, s *statusFlags, poller *client.JobPoller,
) (views []statusView, err error) {
	show := func(v statusView, f client.Freshness) {
		if f.Stale {
			markHalted(&v, f, a.Terminals.Out)
		}
		v.text, v.line = a.onNode(v.text), a.onNode(v.line)
		views = append(views, v)
	}
	if s.id != "" {
		job, err := poller.Next(ctx, watchEvery)
		if err != nil {
			return nil, err
		}
		v := statusView{document: job, line: jobLine(job), job: job}
		if a.Terminals.Out && job.Stale {
			v.text = haltedJobText(job)
		} else {
			v.text = jobText(job, a.Terminals.Out, a.pastRates(ctx, c, s)...)
		}
		show(v, job.Freshness)
	}
	if s.machines {
		machines, err := c.Machines(ctx)
		if err != nil {
			return nil, err
		}
		v := statusView{machines, machineTable(machines, a.painter()) + leaveLines(machines.Nodes), machineLine(machines.Nodes), nil}
		if a.Terminals.Out && machines.Halt != nil {
			v.text = haltedMachineTable(machines.Nodes, a.painter()) + keptOutLines(machines) + leaveLines(machines.Nodes)
		} else if machines.StateUnavailable {
			const note = "the cluster's state is unavailable on this node, so it cannot show which nodes are busy"
			v.text, v.line = v.text+"\n"+note, v.line+" ("+note+")"
		}
		v.text += faultLines(machines.Nodes) + unreachableLines(machines.Nodes) + warningLines(machines.Nodes, a.Terminals.Out)
		show(v, machines.Freshness)
	}
	if s.ip != "" {
		at, err := machinesAt(ctx, c, s.ip)
		if err != nil {
			return nil, err
		}
		v := statusView{at, machineText(at, a.painter()), machineLine(at.machines()), nil}
		if a.Terminals.Out && at.Stale {
			v.text = haltedMachineTable(at.machines(), a.painter()) + warningLines(at.machines(), true)
		}
		show(v, at.Freshness)
	}
	if s.mail {
		d, err := c.Notices(ctx)
		if err != nil {
			return nil, err
		}
		show(statusView{d, noticesText(d), noticesLine(d), nil}, d.Freshness)
	}
	if s.jobs || s.id == "" && s.ip == "" && !s.machines && !s.mail {
		list, err := c.Jobs(ctx)
		if err != nil {
			return nil, err
		}
		table := jobTable
		if a.Terminals.Out && len(list.Jobs) > 0 {
			table = terminalJobTable
		}
		v := statusView{list, table(list, a.painter()), jobsLine(list.Jobs), nil}
		if a.Terminals.Out && list.Stale && len(list.Jobs) == 0 {
			v.text = "no jobs"
		}
		if s.undelivered && !list.Stale { // Only the leader delivers.
			addUndelivered(ctx, c, &v)
		}
		show(v, list.Freshness)
	}
	return views, nil
}

// pastRates returns the lines that chart a job's throughput. It returns nil if the history is not
// wanted or not available.
func (a *app) pastRates(ctx context.Context, c *client.Client, s *statusFlags) []string {
	if !s.history {
		return nil
	}
	rates, err := c.JobRates(ctx, s.id, time.Time{}, 0)
	if err != nil {
		return nil // the history is optional
	}
	return historyText(rates, a.sparkLevels())
}

// painter colors a state name. If color is disabled, it returns the name unchanged.
type painter func(word string) string

// as returns a text in the color of the given state.
func (paint painter) as(state, text string) string {
	return strings.Replace(paint(state), state, text, 1)
}

// painter returns the painter for standard output.
func (a *app) painter() painter {
	if !a.Colored() {
		return func(word string) string { return word }
	}
	return func(word string) string {
		state, _, _ := strings.Cut(word, ",")
		for _, c := range []struct {
			color  text.Color
			states []string
		}{
			{text.FgGreen, []string{jobstatus.ToneDone, jobstatus.ToneRunning, string(fsm.Succeeded), client.Alive}},
			{text.FgYellow, []string{jobstatus.TonePaused, jobstatus.ToneHeld, client.Draining, client.Suspect, client.Stopped}},
			{text.FgRed, []string{jobstatus.ToneFailed, client.Dead}},
		} {
			if slices.Contains(c.states, state) {
				return c.color.EscapeSeq() + word + text.EscapeReset
			}
		}
		return word
	}
}

// jobTable lists jobs for scripts, which rely on its columns and its states.
func jobTable(list *client.JobList, paint painter) string {
	if len(list.Jobs) == 0 {
		return "no jobs; submit one with brigade ctl add JOBFILE"
	}
	g := render.Table{Header: []string{"job", "state", "pass", "progress", "failed", "copied", "rate", "eta"}, Right: []int{3, 4, 5, 6, 7, 8}, Shrink: []int{1}}
	for i := range list.Jobs {
		j := &list.Jobs[i]
		copied := "-"
		if j.Type == "" {
			copied = display.Bytes(j.Bytes.Arrived())
		}
		g.Add(j.ID, paint(string(j.State)), fmt.Sprint(j.Pass), settledText(j), humanize.Comma(j.Objects.Failed), copied, rateNow(j), remaining(j))
	}
	return strings.Join(append([]string{g.String()}, waitReasons(list.Jobs)...), "\n")
}

// waitReasons returns a line for each job that is waiting, paused or failing, with the reason or
// the time of its next pass.
func waitReasons(jobs []client.Job) (lines []string) {
	for i := range jobs {
		switch j := &jobs[i]; {
		case j.Health.Sick() && j.State != fsm.Paused:
			lines = append(lines, j.ID+" is "+render.HealthText(j.Health))
		case len(j.Outages) > 0:
			lines = append(lines, j.ID+" is waiting: "+waitsFor(j))
		case len(j.Failing) > 0:
			lines = append(lines, j.ID+" is failing: "+render.FailingText(j.Failing, true))
		case j.WaitsUntil != nil, j.Class == client.PlacementClass:
			lines = append(lines, j.ID+" is waiting: "+display.Printable(j.Reason))
		case j.State == fsm.Paused && j.Reason != "":
			lines = append(lines, j.ID+" "+render.StateSentence(j.State, j.Reason))
		case render.WaitText(j) != "":
			lines = append(lines, j.ID+" is waiting: "+render.WaitText(j))
		case j.Watching():
			lines = append(lines, j.ID+": "+watchSummary(j.Watch))
		case j.Settled && j.State != fsm.Running:
			for _, line := range settledLines(j) {
				separator := ": "
				if strings.HasPrefix(line[1], "since ") {
					separator = " "
				}
				lines = append(lines, j.ID+": "+line[0]+separator+line[1])
			}
		case j.NextPassAt != nil && j.State != fsm.Paused:
			lines = append(lines, fmt.Sprintf("%s will start pass %d at %s", j.ID, j.Pass+1, j.NextPassAt.Format(time.RFC3339)))
		}
	}
	return lines
}

// settledLines returns the status rows that help to plan a cutover: how current the destination is,
// and how long the next pass would take. Each row is a label and a text.
func settledLines(j *client.Job) (lines [][2]string) {
	if j.InStepSince != nil {
		text := "since " + j.InStepSince.Format(time.RFC3339) + ": the destination has everything that was at the source at that time"
		var exceptions []string
		if j.Objects.Filtered > 0 { // filtered objects may be missing or different
			exceptions = append(exceptions, "filtered objects")
		}
		if j.Objects.DeadLinks > 0 {
			exceptions = append(exceptions, "dead links")
		}
		if len(exceptions) > 0 {
			text += ", except " + strings.Join(exceptions, " and ")
		}
		lines = append(lines, [2]string{"in sync", text})
	}
	if j.NextPassSeconds == nil {
		return lines
	}
	takes := "a pass started now would take about " + shortTime(time.Duration(*j.NextPassSeconds)*time.Second)
	switch {
	case j.Settled && j.State == fsm.Failed:
		// a failure can shorten a pass, so the estimate is unreliable
		return append(lines, [2]string{"converged", takes + ". The last pass failed; fix that first with: " + cmdline.New("ctl retry", j.ID).String()})
	case j.Settled:
		return append(lines, [2]string{"converged", takes + ". For the final pass, stop writing to the source, then run: " + cmdline.New("ctl run", j.ID).String()})
	}
	return append(lines, [2]string{"forecast", takes})
}

// settledText returns the percentage of the work that is complete or, while the listing is in
// progress, the number of objects processed.
func settledText(j *client.Job) string {
	switch {
	case j.Pass == 0:
		return "-"
	case !j.ListingDone:
		return strings.TrimSpace(humanize.SIWithDigits(float64(j.WorkDone().Objects), 1, "")) + "…"
	}
	return fmt.Sprintf("%d%%", j.Percent())
}

// passText returns the number of a job's current pass and its progress.
func passText(j *client.Job) string {
	if !j.ListingDone && j.FinishedAt == nil {
		return fmt.Sprintf("%d, %s of at least %s processed", j.Pass, humanize.Comma(j.WorkDone().Objects), humanize.Comma(j.Objects.Listed))
	}
	return fmt.Sprintf("%d, %s processed", j.Pass, settledText(j))
}

// rateNow formats a job's current rate, or its average rate if the pass has finished. It returns
// "-" for a paused or pending job.
func rateNow(j *client.Job) string {
	if j.State == fsm.Paused || j.State == fsm.Pending {
		return "-"
	}
	if j.Type != "" && j.Rate.ReadBytesPerSecond < 1 { // The job sends no data, and is not reading any.
		return strings.ReplaceAll(humanize.SIWithDigits(math.Round(j.Rate.ObjectsPerSecond), 1, ""), " ", "") + " obj/s"
	}
	return render.SpeedText(j.Rate.BytesPerSecond, j.Rate.ReadBytesPerSecond)
}

func remaining(j *client.Job) string {
	if j.ETASeconds == nil {
		return "-"
	}
	return shortTime(time.Duration(*j.ETASeconds) * time.Second)
}

// shortTime formats a duration in at most six characters, such as 45s, 1m35s, 12m, 3h20m or 12d.
func shortTime(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%ds", d/time.Second)
	case d < 10*time.Minute && d%time.Minute >= time.Second:
		return fmt.Sprintf("%dm%02ds", d/time.Minute, d%time.Minute/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%dm", d/time.Minute)
	case d < 48*time.Hour:
		return fmt.Sprintf("%dh%02dm", d/time.Hour, d%time.Hour/time.Minute)
	}
	return fmt.Sprintf("%dd", d/(24*time.Hour))
}

// jobText formats the detailed status of a job. history holds the lines of its throughput chart.
// For a terminal, it shows the phase and the health, and omits counts of zero.
func jobText(j *client.Job, terminal bool, history ...string) string {
	var b strings.Builder
	row := func(name, format string, args ...any) {
		fmt.Fprintf(&b, "%-10s %s\n", name, fmt.Sprintf(format, args...))
	}
	optional := func(name, value string) {
		if value != "" {
			row(name, "%s", value)
		}
	}
	p, summary := &render.Printer{Brief: terminal}, jobstatus.Summarize(j)
	row("job", "%s", j.ID)
	if j.Parent != "" {
		row("parent", "%s", j.Parent)
	}
	if terminal {
		row("phase", "%s", summary.Phase)
		row("health", "%s", healthWord(j, summary.Status))
		if j.Repair != nil {
			row("repair", "job %s has copied the missing and different objects", j.Repair.Job)
		}
		if !slices.ContainsFunc(migration.ObstaclesOf(j), func(o client.Obstacle) bool { return o.Text == summary.Cause }) {
			optional("cause", display.Printable(summary.Cause)) // An obstacle has its own row.
		}
	} else {
		row("state", "%s", render.JobStateText(j))
	}
	for _, line := range render.HealthRows(j) {
		repeatsCause := line[0] == "health" || line[1] == display.Printable(summary.Cause)
		if !terminal || !repeatsCause {
			row(line[0], "%s", line[1])
		}
	}
	for _, line := range p.WatchRows(j.Watch, j.ID) {
		row(line[0], "%s", line[1])
	}
	for _, line := range render.VerdictLines(j) {
		row("not proven", "%s", line)
	}
	for _, line := range reviewRows(j) {
		row(line[0], "%s", line[1])
	}
	for _, d := range doubt.WeakEvidence(j.Verdict) {
		row("note", "%s", render.DoubtText(&d))
	}
	for _, o := range migration.Beyond(j.Verdict, migration.ObstaclesOf(j)) {
		row("obstacle", "%s", display.Printable(o.Text))
	}
	if r := j.Remedy; r != nil && !hasWatchAdvice(j) {
		row("remedy", "%s", display.Printable(r.Text+", run "+strings.Join(r.Commands, ", then run ")))
	}
	if f := j.Final; f != nil && f.PauseSeconds > 0 {
		row("cutover", "%s", render.PauseText(f))
	}
	if text := render.OtherWritersText(j); text != "" {
		row("shared", "%s", text)
	}
	if len(j.Outages) > 0 {
		row("waiting", "%s", waitsFor(j))
	}
	for i := range j.Failing {
		row("failing", "%s", render.FailingText(j.Failing[i:i+1], true))
	}
	if len(j.Failing) > 0 {
		// Omit the throughput history, because it would include the bytes of failed attempts.
		history = nil
	}
	if all := summary.Total; terminal && all.Copied > j.Objects.Copied {
		row("total", "%s (%s) copied since %s", display.Plural(all.Copied, "object", "objects"), display.Bytes(all.Bytes),
			all.StartedAt.Format(time.RFC3339))
	}
	if j.Pass == 0 {
		row("pass", "not started")
	} else {
		row("pass", "%s", passText(j))
	}
	n := humanize.Comma
	o := j.Objects
	objects, sizes, toGo := o.Found, p.Sizes(j, j.Bytes.Found, false), []render.Count(nil)
	done := j.WorkDone()
	// Found counts only processed objects, so show the listed total while the pass is unfinished.
	if j.FinishedAt == nil && o.Listed > min(o.Found, done.Objects) {
		objects, sizes = o.Listed, p.Sizes(j, done.OfBytes, done.Guessed)
		toGo = []render.Count{{N: o.Listed - done.Objects, What: "remaining"}}
	}
	switch outcomes := render.NonZero(append(render.OutcomeCounts(j), toGo...)...); {
	case !terminal:
		first, second := render.OutcomeLines(j)
		if toGo != nil {
			second += ", " + p.Counts(toGo...)
		}
		row("objects", "%s found: %s,", n(objects), first)
		row("", "%s", second)
	case outcomes != "":
		row("objects", "%s found: %s", n(objects), outcomes)
	case j.ListingDone:
		row("objects", "%s found", n(objects))
	}
	if done.Objects > o.Found {
		row("", "%s processed before an interruption and will be counted later", display.Plural(done.Objects-o.Found, "more was", "more were"))
	}
	if o.Moved+o.Unmoved > 0 {
		moved := render.Count{N: o.Moved, What: "deleted from the source (" + display.Bytes(j.Bytes.Freed) + ")"}
		optional("moved", p.Counts(moved, render.Count{N: o.Unmoved, What: "not moved"}))
	}
	if o.Conflicts > 0 {
		row("conflicts", "%s possibly written or deleted at the destination since the cutover, and kept", n(o.Conflicts))
	}
	if o.Lossy > 0 {
		row("", "%s copied with some metadata not preserved", n(o.Lossy))
	}
	for _, line := range skippedLines(j) {
		row(line[0], "%s", line[1])
	}
	if j.Versions != nil {
		row("versions", "%s", render.VersionsText(j.Versions, j.Type))
	}
	name := "buckets"
	for _, line := range render.BucketLines(j, cmdline.New("ctl buckets", j.ID).String()) {
		row(name, "%s", line)
		name = ""
	}
	name = "behind"
	switch {
	case !terminal, len(j.Leftovers) == 0: // Scripts rely on the short name.
	case leftbehind.HasPending(j.Leftovers):
		name = "not copied"
	default:
		b.WriteString("stays behind\n") // It is too wide for the column of names.
		name = ""
	}
	for _, line := range render.LeftoverLines(j.Leftovers) {
		row(name, "%s", line)
		name = ""
	}
	if j.List != nil {
		row("list", "%s", render.ListLinesText(j.List))
	}
	optional("bytes", sizes)
	rate := p.Rate(j)
	if rate != "" && j.State != fsm.Running && j.Pass > 0 {
		rate += " (average while running)"
	}
	optional("rate", rate)
	for i, line := range history {
		name := ""
		if i == 0 {
			name = "history"
		}
		row(name, "%s", line)
	}
	if j.Limits != nil {
		for _, limit := range limitLines(j.Limits) {
			row("limit", "%s", limit)
		}
	}
	if j.Bottleneck != nil && j.State == fsm.Running { // The report shows that of a finished pass.
		row("bottleneck", "%s", render.BottleneckText(j.Bottleneck))
	}
	if !terminal || j.State == fsm.Running || j.Tasks.Failed > 0 {
		optional("tasks", p.Tasks(j.Tasks))
	}
	if len(j.WorkedBy) > 0 {
		row("nodes", "%s", display.Printable(strings.Join(j.WorkerNames(), ", ")))
	}
	if j.ETASeconds != nil {
		row("eta", "%s", remaining(j))
	}
	for _, at := range []struct {
		name string
		t    *time.Time
	}{{"started", j.StartedAt}, {"finished", j.FinishedAt}, {"next retry", j.NextRetryAt}, {"next pass", j.NextPassAt}} {
		if at.t != nil {
			row(at.name, "%s", at.t.Format(time.RFC3339))
		}
	}
	for _, side := range j.Unordered {
		row("warning", "the %s lists keys out of order; switched to list_order=none", display.Printable(side))
	}
	if name := display.Printable(j.Snapshots); name != "" {
		row("warning", "%s", job.SnapshotsText(name+"/", name))
	}
	if text := render.ClocksText(j.Clocks); text != "" {
		row("clocks", "%s", text)
	}
	for _, line := range settledLines(j) {
		if !terminal || line[0] != "forecast" || *j.NextPassSeconds > 0 {
			row(line[0], "%s", line[1])
		}
	}
	for _, idle := range idleNodes(j.Nodes) {
		row("idle nodes", "%s", idle)
	}
	if n := j.Objects.DeadLinks; n > 0 {
		row("dead links", "%s of %s; %s requests them again", humanize.Comma(n), display.Plural(j.Objects.Found, "URL", "URLs"),
			cmdline.New("ctl retry", j.ID))
	}
	for i, e := range j.Errors {
		if i == maxShownErrors {
			row("", "… run %s for the full list", cmdline.New("ctl errors", j.ID))
			break
		}
		row("error", "%s  %s  %s", failure.Name(e.Class), display.Printable(e.Key), audit.ReasonText(&e))
	}
	return strings.TrimRight(b.String(), "\n")
}

// skippedLines returns the status rows for what a job has left out without a rule of the user's. Each
// row is a label and a text.
func skippedLines(j *client.Job) (lines [][2]string) {
	if n := j.SkippedEntries; n > 0 {
		text := ", although the job has no filter: usually symbolic links or special files"
		lines = append(lines, [2]string{"", display.Plural(n, "entry", "entries") + text})
	}
	if j.SkippedEmptyDirs {
		lines = append(lines, [2]string{"", "empty directories"})
	}
	if len(lines) == 0 {
		return nil
	}
	lines[0][0] = "left out"
	return append(lines, [2]string{"", fmt.Sprintf("run %s to see which kinds, and what to do", cmdline.New("ctl report", j.ID))})
}

// idleNodes lists the nodes that receive no tasks from a job, grouped by reason.
func idleNodes(nodes []client.Node) (lines []string) {
	for _, g := range jobstatus.IdleNodes(nodes) {
		who := display.Printable(strings.Join(g.Names, ", "))
		// A node that is down is not among nodes, and may have the directory.
		if n := len(g.Names); n > 1 && n == len(nodes) && !reasoncode.IsMissingDirectory(g.Reason) {
			who = fmt.Sprintf("all %d nodes", n)
		}
		lines = append(lines, who+"  "+display.Printable(g.Reason))
	}
	return lines
}

// waitsFor describes the store outages that a job is waiting on. If an outage affects only some
// nodes, it says how many.
func waitsFor(j *client.Job) string {
	texts := make([]string, len(j.Outages))
	for i, o := range j.Outages {
		texts[i] = job.UnavailableText(o.Side, o.Since, o.Reason)
		if n := len(o.Nodes); n < len(j.Nodes) { // j.Nodes is empty in a job list
			texts[i] += fmt.Sprintf(" on %d of %d nodes", n, len(j.Nodes))
		}
		texts[i] += job.BucketsText(o.Buckets)
	}
	return strings.Join(texts, ", ")
}

// limitLines describes the rate limits that currently apply to a job, and names the source of each
// limit that is not the job's own.
func limitLines(l *client.Limits) (lines []string) {
	whose := func(of string) string {
		switch of {
		case "", "job":
			return ""
		case "cluster":
			return " (cluster limit)"
		case "nodes":
			return " (from the per-node limit)"
		}
		return " (limit for " + display.Printable(of) + ")"
	}
	if l.Bandwidth > 0 {
		lines = append(lines, render.LimitText(l.Bandwidth)+" across all nodes"+whose(l.BandwidthOf))
	}
	if l.Requests > 0 {
		lines = append(lines, fmt.Sprintf("%d requests/s across all nodes%s", l.Requests, whose(l.RequestsOf)))
	}
	return lines
}

// hasWatchAdvice reports whether a job's remedy would only repeat the rows about its watch.
func hasWatchAdvice(j *client.Job) bool {
	return j.Watch != nil && j.Final == nil && j.Verdict.Find(fsm.DoubtConflicts) == nil
}
