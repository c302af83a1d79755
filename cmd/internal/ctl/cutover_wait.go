package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

const cutoverPoll = 200 * time.Millisecond // the shortest interval; it grows to watchEvery

// withTimeout applies --timeout to one wait.
func (co *cutover) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if co.flags.timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, co.flags.timeout)
}

// take sends one step to the cluster.
func (co *cutover) take(ctx context.Context, step string) error {
	ctx, cancel := co.withTimeout(ctx)
	defer cancel()
	j, err := retryTransient(ctx, func() (*client.Job, error) {
		return co.client.Cutover(ctx, co.id, client.CutoverStep{Step: step, Strict: co.flags.strict})
	})
	if err != nil {
		return err
	}
	return co.setStatus(j)
}

// setStatus stores the job's latest status, unless the job cannot be cut over.
func (co *cutover) setStatus(j *client.Job) error {
	switch {
	case j.Parent != "":
		return fmt.Errorf("job %s is one bucket of job %s; cut over that job instead", j.ID, j.Parent)
	case j.Watch == nil && j.Final == nil:
		return co.unwatchedError()
	case j.State == fsm.Canceled:
		return fmt.Errorf("job %s has been canceled", j.ID)
	}
	co.job, co.unwatched = j, j.Watch == nil
	j.Watch = migration.WatchOf(j)
	return nil
}

func (co *cutover) unwatchedError() error {
	return fmt.Errorf("job %s does not follow changes; enable that with %s", co.id, co.app.command("edit", co.id).With("--set", "watch=true"))
}

// advance takes a step and waits until the cutover has reached its goal. A comparison that had
// failed before is repeated at once, and one that fails now ends the wait.
func (co *cutover) advance(ctx context.Context, step string, reached func(*client.Cutover) bool) error {
	before := co.job
	if err := co.take(ctx, step); err != nil {
		return err
	}
	if c := co.job.Watch.Cutover; c != nil && !reached(c) && before.State == fsm.Failed && !co.unwatched {
		// The job repeats the pass automatically too, and may just have started it.
		if _, err := co.client.Run(ctx, co.id); err != nil && !hasCode(err, client.CodeJobState) && !isTransient(err) {
			return err
		}
	}
	failures := failedPasses(before)
	return co.await(ctx, func() (string, error) {
		j := co.job
		failures = min(failures, failedPasses(j))
		switch c, g := j.Watch.Cutover, co.guidance(); {
		case c == nil:
			return "", errors.New("the cutover was aborted, or the job was restarted; do not switch")
		case reached(c):
			return "", nil
		case co.comparisonFailed(before, failures):
			return "", comparisonError(j)
		case g.Blocked:
			return "", blockedError(j)
		case co.unwatched && g.Delay == migration.DelayQuiet:
			return "the next step is about to start", nil
		case co.unwatched:
			return cutoverObstacle(j), nil
		}
		if err := differencesError(j); err != nil {
			return "", err
		}
		return cutoverObstacle(j), nil
	})
}

// comparisonFailed reports whether a watching job's comparison has failed since the status before, or
// since it had the given number of failed passes. Any other job becomes blocked if its last pass fails.
// Its state alone would also show the failure of a pass that was running when writes stopped.
func (co *cutover) comparisonFailed(before *client.Job, failures int) bool {
	if co.unwatched || co.job.Watch.Stage() != client.CutoverComparing {
		return false
	}
	return failedPasses(co.job) > failures || failedSince(co.job, before)
}

func (co *cutover) guidance() migration.Guidance { return migration.Guide(co.job, co.flags.maxLag) }

// blockedError returns the error for an attempt that cannot succeed without help.
func blockedError(j *client.Job) error {
	code, lines := exitcode.Differs, render.VerdictLines(j)
	switch {
	case j.State == fsm.Paused && lines == nil:
		return errors.New("it is not safe to switch: the job " + render.StateSentence(j.State, j.Reason))
	case j.State == fsm.Failed || lines == nil:
		return comparisonError(j)
	case doubt.ExitCode(j) == exitcode.Failed:
		code = exitcode.Failed
	}
	text, _, _ := strings.Cut(lines[0], "; ") // The job's remedy follows.
	isAboutCheck := func(k doubt.Kind) bool { return k.Subject == doubt.Check }
	if doubt.First(j.Verdict, isAboutCheck) != nil && j.Final.Check != "" {
		text += "; see " + cmdline.New("ctl report", j.Final.Check).String()
	}
	return &exitcode.Error{Code: code, Err: errors.New("it is not safe to switch: " + text)}
}

// differencesError returns an error if only differences that the job may not correct prevent the switch.
func differencesError(j *client.Job) error {
	c := j.Watch.Cutover
	d := doubt.First(j.Verdict, doubt.Kind.KeepsDifferences)
	mayChange := j.State != fsm.Waiting || j.NextPassAt != nil || c.Strict && c.Stage == client.CutoverDraining
	if d == nil || d != &j.Verdict.Reasons[0] || mayChange || c.SwitchedAt != nil {
		return nil
	}
	return &exitcode.Error{Code: exitcode.Differs, Err: errors.New("it is not safe to switch: " + render.DoubtText(d))}
}

func failedPasses(j *client.Job) int {
	if j.Watch.Gap == nil {
		return 0
	}
	return j.Watch.Gap.Failures
}

// failedSince reports whether j shows a failure that an earlier status did not. Unlike failedPasses,
// it includes a pass that could not start.
func failedSince(j, before *client.Job) bool {
	if j.State != fsm.Failed || before.State != fsm.Failed {
		return j.State == fsm.Failed
	}
	return j.FinishedAt != nil && before.FinishedAt != nil && j.FinishedAt.After(*before.FinishedAt)
}

func comparisonError(j *client.Job) error {
	text := "the final comparison failed"
	if j.Reason != "" {
		text += ": " + display.Printable(j.Reason)
	}
	if c := j.Watch.Cutover; c == nil || c.ReadyAt == nil {
		text += "; do not switch yet"
	}
	err := fmt.Errorf("%s; see %s, fix the cause and run this command again", text, failureCommand(j))
	return &exitcode.Error{Code: exitcode.Failed, Err: err}
}

// await polls the job until obstacle returns "" or an error, and prints the other results. It calls
// obstacle only with a status from the leader in co.job.
func (co *cutover) await(ctx context.Context, obstacle func() (string, error)) error {
	ctx, cancel := co.withTimeout(ctx)
	defer cancel()
	log := waitLog{app: co.app, current: "the node has not responded"}
	poller := co.client.PollJob(co.id)
	for began := time.Now(); ; {
		interval := min(max(time.Since(began)/50, cutoverPoll), watchEvery)
		text, err := co.poll(ctx, &log, func() (*client.Job, error) { return poller.Next(ctx, interval) }, obstacle)
		if err == nil && text == "" || err != nil && ctx.Err() == nil {
			return err
		}
		if err == nil {
			log.show(text)
			co.advise()
		}
		if ctx.Err() != nil {
			return fmt.Errorf("timed out after %v: %s; run this command again to keep waiting", co.flags.timeout, log.current)
		}
	}
}

func (co *cutover) poll(ctx context.Context, log *waitLog, next func() (*client.Job, error),
	obstacle func() (string, error),
) (string, error) {
	j, err := retryTransient(ctx, func() (*client.Job, error) {
		j, err := next()
		if isTransient(err) && ctx.Err() == nil {
			log.show("the cluster is unavailable: " + display.OneLine(err.Error()))
		}
		return j, err
	})
	if err != nil {
		return "", err
	}
	if j.Stale {
		return "the node cannot reach a leader" + remedyAfter(": ", j.Freshness), nil
	}
	if err := co.setStatus(j); err != nil {
		return "", err
	}
	return obstacle()
}

// waitLog prints what a command is waiting for. A text has the form "topic: details", and a topic is
// printed at most once in term.ProgressEvery.
type waitLog struct {
	app     *app
	current string
	printed map[string]time.Time // by topic
}

func (l *waitLog) show(text string) {
	l.current = text
	topic, _, _ := strings.Cut(text, ": ")
	if time.Since(l.printed[topic]) < term.ProgressEvery {
		return
	}
	if l.printed == nil {
		l.printed = map[string]time.Time{}
	}
	l.printed[topic] = time.Now()
	fmt.Fprintln(l.app.Err, "waiting: "+l.app.onNode(text))
}

// lagObstacle says why writes should not be stopped yet, or returns "" if they can be. Anything that
// would prolong the draining counts.
func lagObstacle(j *client.Job, maxLag time.Duration) string {
	if j.Watch.Cutover != nil {
		return ""
	}
	return delayText(j, maxLag)
}

// cutoverObstacle says why a cutover has not reached its next stage.
func cutoverObstacle(j *client.Job) string {
	text := cmp.Or(delayText(j, 0), "the next step is about to start")
	if g := migration.Guide(j, 0); g.LateWrite > 0 {
		return g.LateWriteText() + "; " + text
	}
	return text
}

// delayText describes the result of migration.DelayOf. It returns "" if there is no delay.
func delayText(j *client.Job, maxLag time.Duration) string {
	w := j.Watch
	switch migration.DelayOf(j, maxLag) {
	case migration.DelayPaused:
		return "the job " + render.StateSentence(j.State, j.Reason) + "; resume it with " + cmdline.New("ctl continue", j.ID).String()
	case migration.DelayWindow:
		return "the job is " + display.Printable(j.Reason) + "; change the window with " + cmdline.New("ctl edit", j.ID).String()
	case migration.DelayPlacement:
		return "no node can run the job: " + display.Printable(j.Reason)
	case migration.DelayOutage:
		return "a store is unavailable: " + waitsFor(j)
	case migration.DelayRepair:
		return "a repair has not finished: let job " + j.AwaitedRepair + " finish, or cancel or remove it"
	case migration.DelayWriter:
		return "another job is writing to the destination: let job " + j.AwaitedWriter + " finish, or pause it"
	case migration.DelayStuck:
		return "some changes cannot be applied: " + strings.Join(render.WatchProblems(w, j.ID), "; ")
	case migration.DelayStep:
		return display.Printable(j.Health.Cause.Text + "; " + j.Health.Cause.Remedy)
	case migration.DelayFailedPass, migration.DelayPass:
		return passObstacle(j)
	case migration.DelayCheck:
		return "the check is running: see " + cmdline.New("ctl status", j.Final.Check).String()
	case migration.DelayFeed:
		return "the job has no subscription to events: " + cmp.Or(strings.Join(render.FeedAdvice(w), " "), "connecting")
	case migration.DelayGap:
		if w.Stage() == client.CutoverComparing {
			return "the final comparison is about to start"
		}
		return "a full pass is needed: " + render.GapText(w)
	case migration.DelayDifferences:
		return "objects differ: " + render.DoubtText(migration.Differences(j))
	case migration.DelayBacklog:
		if w.Cutover != nil {
			return "applying the last changes: " + render.BacklogText(w)
		}
		return fmt.Sprintf("the lag is above %v: %s", maxLag, render.BacklogText(w))
	case migration.DelayQuiet:
		return "checking that no more changes arrive"
	}
	return ""
}

// obstaclesError returns the error for a migration whose obstacles mean that writes should not be stopped.
func obstaclesError(obstacles []client.Obstacle) error {
	var texts []string
	for _, o := range obstacles {
		texts = append(texts, display.Printable(o.Text))
	}
	return &exitcode.Error{Code: exitcode.Differs, Err: errors.New("do not stop writes yet: " + strings.Join(texts, "; "))}
}

// passObstacle describes a pass that has not succeeded, or returns "" if there is none.
func passObstacle(j *client.Job) string {
	name := "a full pass"
	if j.Watch.Stage() == client.CutoverComparing {
		name = "the final comparison"
	}
	switch j.State {
	case fsm.Pending:
		return name + " is about to start"
	case fsm.Running:
		if j.Objects.Listed == 0 {
			return name + " is running"
		}
		return name + " is running: pass " + passText(j)
	case fsm.Failed:
		return name + " failed and will be repeated: " + display.Printable(j.Reason) + "; see " + failureCommand(j)
	}
	return ""
}

// failureCommand returns the command that explains a failed pass. A pass can fail without a failed
// object, for example at a delete limit.
func failureCommand(j *client.Job) string {
	if j.Objects.Failed+j.Objects.Changed > 0 {
		return cmdline.New("ctl errors", j.ID).String()
	}
	return cmdline.New("ctl status", j.ID).String()
}
