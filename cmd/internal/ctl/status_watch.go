package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

const (
	watchEvery   = 2 * time.Second
	watchTimeout = 30 * time.Second // how long to keep trying after the node stops responding
)

// ANSI escape sequences for redrawing the screen.
const (
	clearScreen = "\x1b[H\x1b[2J"
	cursorHome  = "\x1b[H"
	clearLine   = "\x1b[K"
	clearBelow  = "\x1b[J"
)

// watcher implements `ctl status --watch`.
type watcher struct {
	app          *app
	client       *client.Client
	flags        *statusFlags
	poller       *client.JobPoller // used only when watching a single job
	json         bool
	screen       bool      // redraw the screen instead of appending lines
	printed      time.Time // time of the last output
	states       string    // the result of statesOf for the last output
	lastResponse time.Time // time of the node's last response
	// awaited is the pass that was about to start when the watch began, or 0 if none was.
	awaited uint64
}

// watch shows the status until it is interrupted. When watching a single job, it returns once the
// job is over, with the job's exit code.
func (a *app) watch(ctx context.Context, cmd *cobra.Command, c *client.Client, s *statusFlags) error {
	w := &watcher{app: a, client: c, flags: s, json: term.WantsJSON(cmd), screen: a.Terminals.Out && !term.WantsJSON(cmd)}
	w.poller = c.PollJob(s.id)
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	for {
		code, over, err := w.poll(ctx)
		switch {
		case ctx.Err() != nil && s.id == "":
			return nil // an interrupt is the normal way to stop watching
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			return err
		case over:
			return exitcode.Reported(code)
		case s.id != "":
			continue // The poller waits.
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
}

// poll fetches the status once, shows it if output is due, and reports whether the watched job is
// over.
func (w *watcher) poll(ctx context.Context) (code int, over bool, err error) {
	views, err := w.app.fetchStatus(ctx, w.client, w.flags, w.poller)
	now := time.Now()
	if err != nil {
		if !isTransient(err) || w.lastResponse.IsZero() || now.Sub(w.lastResponse) > watchTimeout {
			return 0, false, err
		}
		return 0, false, w.note(unavailableText(err))
	}
	views = w.hidePreviousPass(views)
	w.lastResponse = now
	for _, v := range views {
		if v.job != nil && jobstatus.IsOver(v.job) {
			code, over = jobstatus.ExitCode(v.job), true
		}
	}
	return code, over, w.show(now, views, over)
}

// hidePreviousPass replaces the status of a job that was about to start a pass when the watch began,
// as after `ctl run`, until that pass starts. The status would describe the pass before it. JSON
// output has no form for the replacement, so it omits the status.
func (w *watcher) hidePreviousPass(views []statusView) []statusView {
	if len(views) != 1 || views[0].job == nil || views[0].job.Stale || !jobstatus.BeginsNow(views[0].job) {
		return views
	}
	j := views[0].job
	if w.lastResponse.IsZero() {
		w.awaited = j.Pass + 1
	}
	switch {
	case j.Pass >= w.awaited:
		return views
	case w.json:
		return nil
	}
	text := fmt.Sprintf("%s is about to start pass %d", j.ID, w.awaited)
	return []statusView{{document: j, text: text, line: text}}
}

// isTransient reports whether an error may go away once the node has restarted or a leader has been
// elected.
func isTransient(err error) bool {
	return errors.Is(err, client.ErrUnreachable) || hasCode(err, client.CodeNoLeader, client.CodeNotReady)
}

// show redraws the screen on a terminal. Otherwise it prints every ten seconds and whenever a state
// changes.
func (w *watcher) show(now time.Time, views []statusView, last bool) error {
	if w.screen {
		return w.draw(textOf(views))
	}
	states := statesOf(views)
	if !last && states == w.states && now.Sub(w.printed) < term.ProgressEvery {
		return nil
	}
	w.printed, w.states = now, states
	for _, v := range views {
		if w.json {
			if err := w.app.PrintJSON(v.document); err != nil {
				return err
			}
		} else if _, err := fmt.Fprintln(w.app.Out, v.line); err != nil {
			return err
		}
	}
	return nil
}

// note shows a message in place of the status. It does so only on a terminal, to keep redirected
// output parseable.
func (w *watcher) note(text string) error {
	if !w.screen {
		return nil
	}
	return w.draw(text)
}

// draw overwrites the screen without clearing it first, to avoid flicker.
func (w *watcher) draw(shown string) error {
	lines := strings.Split(shown, "\n")
	if _, rows := term.Size(w.app.Out); rows > 2 && len(lines) > rows-1 {
		hidden := len(lines) - (rows - 2)
		lines = append(lines[:rows-2], fmt.Sprintf("… and %s", display.Plural(int64(hidden), "line", "lines")))
	}
	start := cursorHome
	if w.printed.IsZero() {
		start = clearScreen
	}
	w.printed = time.Now()
	_, err := io.WriteString(w.app.Out, start+strings.Join(lines, clearLine+"\n")+clearLine+"\n"+clearBelow)
	return err
}

// jobLine summarizes a job's status in one line.
func jobLine(j *client.Job) string {
	line := workLine(j)
	switch {
	case j.Health.Sick() && !jobstatus.IsOver(j):
		line += "; " + render.HealthText(j.Health)
	case render.WaitText(j) != "":
		line += "; waiting: " + render.WaitText(j)
	}
	return line + withheldText(j)
}

// withheldText returns the end of the line of a finished job from which a guard has withheld work, or "".
func withheldText(j *client.Job) string {
	d := doubt.First(j.Verdict, doubt.Kind.IsWithheld)
	if d == nil || !jobstatus.IsOver(j) {
		return ""
	}
	remedy := d.Remedy
	if r := j.Remedy; r != nil && d.Code == fsm.DoubtConflicts {
		remedy = r.Text + ", run " + strings.Join(r.Commands, ", then run ")
	}
	return display.Printable("; not proven: " + d.Text + "; " + remedy)
}

// workLine summarizes a job's pass and its watch in one line.
func workLine(j *client.Job) string {
	switch {
	case !j.Watching():
		return passLine(j)
	case j.State == fsm.Waiting && j.Reason == "":
		return j.ID + ": " + watchSummary(j.Watch) + "; " + render.ChangesText(j.Watch)
	}
	return passLine(j) + "; " + watchSummary(j.Watch)
}

// watchSummary describes a job's watch and its cutover in one line.
func watchSummary(w *client.Watch) string {
	text := render.WatchText(w)
	if w.Problem != "" {
		text += "; " + display.Printable(w.Problem)
	}
	if w.Cutover != nil {
		text += "; cutover: " + render.CutoverText(w.Cutover)
	}
	return text
}

// passLine summarizes a job's state and its current pass in one line.
func passLine(j *client.Job) string {
	line := j.ID + " " + render.StateSentence(j.State, j.Reason)
	switch {
	case j.Pass == 0 && len(j.Outages) == 0:
		return line + ", first pass not started"
	case j.State == fsm.Running && !j.ListingDone && j.Objects.Listed == 0 && len(j.Outages) == 0:
		return fmt.Sprintf("%s, pass %d, listing", line, j.Pass)
	}
	line += fmt.Sprintf(", pass %s, %s", passText(j), render.BriefOutcomes(j))
	if j.Buckets != nil {
		line += " (" + render.BucketStatesText(j.Buckets) + ")"
	}
	if rate := rateNow(j); rate != "-" {
		line += ", " + rate
	}
	switch {
	case len(j.Outages) > 0:
		line += ", " + waitsFor(j)
	case len(j.Failing) > 0:
		line += ", " + render.FailingText(j.Failing, true)
	case j.ETASeconds != nil:
		line += ", ETA " + remaining(j)
	}
	return line
}

// jobsLine summarizes a list of jobs in one line.
func jobsLine(jobs []client.Job) string {
	states := map[string]int{}
	rate, failed := 0.0, int64(0)
	for i := range jobs {
		state := string(jobs[i].State)
		switch h := jobs[i].Health; {
		case h.Sick() && jobs[i].State != fsm.Failed && jobs[i].State != fsm.Paused:
			state += " but " + string(h.Condition)
		case len(jobs[i].Failing) > 0:
			state += " but failing"
		}
		states[state]++
		failed += jobs[i].Objects.Failed
		if jobs[i].State == fsm.Running {
			rate += jobs[i].Rate.BytesPerSecond
		}
	}
	return fmt.Sprintf("%s%s; %s failed; %s/s", display.Plural(int64(len(jobs)), "job", "jobs"), stateCounts(states),
		display.Plural(failed, "object", "objects"), display.Bytes(int64(rate)))
}

// machineLine summarizes a list of nodes in one line.
func machineLine(machines []client.Machine) string {
	states := map[string]int{}
	rate, busy, slots := 0.0, 0, 0
	for _, m := range machines {
		states[m.State]++
		rate, busy, slots = rate+m.BytesPerSecond, busy+m.Busy, slots+m.Slots
	}
	return fmt.Sprintf("%s%s; %d of %d slots busy; %s/s", display.Plural(int64(len(machines)), "node", "nodes"), stateCounts(states), busy, slots, display.Bytes(int64(rate)))
}

// stateCounts formats counts by state, such as ": 1 paused, 2 running". It returns "" if there are
// none.
func stateCounts(states map[string]int) string {
	var parts []string
	for _, state := range slices.Sorted(maps.Keys(states)) {
		parts = append(parts, fmt.Sprintf("%d %s", states[state], state))
	}
	if len(parts) == 0 {
		return ""
	}
	return ": " + strings.Join(parts, ", ")
}

// statesOf returns a fingerprint of the states in views. The watcher prints a line whenever it
// changes.
func statesOf(views []statusView) string {
	var b strings.Builder
	for _, v := range views {
		switch d := v.document.(type) {
		case *client.Job:
			fmt.Fprintf(&b, "%s %s %d %d %t;", d.ID, d.State, d.Pass, len(d.Failing), d.Stale)
			if w := d.Watch; w != nil {
				// A busy job alternates between in_sync and applying, which is not worth a line.
				fmt.Fprintln(&b, strings.Replace(w.State, client.WatchApplying, client.WatchInSync, 1), w.Stage(), w.Problem != "")
			}
		case *client.JobList:
			fmt.Fprint(&b, d.Stale)
			for i := range d.Jobs {
				fmt.Fprintf(&b, "%s %s %d;", d.Jobs[i].ID, d.Jobs[i].State, d.Jobs[i].Pass)
			}
		case *client.Machines:
			for _, m := range d.Nodes {
				fmt.Fprintf(&b, "%s %s %s;", m.ID, m.State, m.Role)
			}
		}
	}
	return b.String()
}
