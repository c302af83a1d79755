package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// The values of --format, which reproduce the old tools' output for existing scripts.
const (
	formatOssimport   = "ossimport"
	formatOsstransfer = "osstransfer"
)

// withLegacyFormats adds the --format flag to the status command.
func withLegacyFormats(a *app, f *clientFlags, status *cobra.Command) *cobra.Command {
	format := ""
	plain := status.RunE
	status.Flags().StringVar(&format, "format", "", "print the status in an older tool's `FORMAT`, for existing scripts: ossimport or osstransfer")
	term.CompleteFlag(status, "format", term.OneOf(formatOssimport, formatOsstransfer))
	status.RunE = func(cmd *cobra.Command, args []string) error {
		switch format {
		case "":
			return plain(cmd, args)
		case formatOssimport, formatOsstransfer:
		default:
			return exitcode.UsageError(fmt.Errorf("flag --format: unknown format %q; allowed: %s, %s", format, formatOssimport, formatOsstransfer))
		}
		for _, other := range []string{"watch", "json", "mail", "ip"} {
			if cmd.Flag(other).Changed {
				return exitcode.UsageError(fmt.Errorf("flag --format cannot be used with --%s", other))
			}
		}
		return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
			return a.legacyStatus(ctx, cmd, c, format, args)
		})
	}
	return status
}

// legacyStatus prints the status of jobs or nodes in an old tool's format.
func (a *app) legacyStatus(ctx context.Context, cmd *cobra.Command, c *client.Client, format string, ids []string) error {
	if cmd.Flag("machine").Changed {
		if format != formatOsstransfer {
			return exitcode.UsageError(errors.New("--format ossimport has no node listing; use --format osstransfer with --machine"))
		}
		machines, err := c.Machines(ctx)
		if err != nil {
			return err
		}
		a.warnIfNoLeader(machines.Freshness)
		_, err = io.WriteString(a.Out, osstransferMachines(machines))
		return err
	}
	jobs, err := a.requestedJobs(ctx, cmd, c, ids)
	if err != nil {
		return err
	}
	var text string
	incremental := map[string]bool{}
	for i := range jobs {
		incremental[jobs[i].ID] = isIncremental(ctx, c, &jobs[i])
	}
	if format == formatOsstransfer {
		for i := range jobs {
			text += osstransferLine(&jobs[i], incremental[jobs[i].ID], time.Now())
		}
	} else {
		for i := range jobs {
			countTasks(ctx, c, &jobs[i])
		}
		text = ossimportStat(jobs, incremental, runningTasks(ctx, c, jobs))
	}
	_, err = io.WriteString(a.Out, text)
	return err
}

// requestedJobs fetches the jobs named on the command line, or all jobs if none are named.
func (a *app) requestedJobs(ctx context.Context, cmd *cobra.Command, c *client.Client, ids []string) (jobs []client.Job, err error) {
	if id := cmd.Flag("jobID"); id.Changed {
		ids = append(ids, id.Value.String())
	}
	for _, id := range ids {
		if err := checkID(id); err != nil {
			return nil, err
		}
		job, err := c.Job(ctx, id)
		if err != nil {
			return nil, err
		}
		if len(jobs) == 0 {
			a.warnIfNoLeader(job.Freshness)
		}
		jobs = append(jobs, *job)
	}
	if len(ids) > 0 {
		return jobs, nil
	}
	list, err := c.Jobs(ctx)
	if err != nil {
		return nil, err
	}
	a.warnIfNoLeader(list.Freshness)
	return list.Jobs, nil
}

// isIncremental reports whether a job repeats its passes. The status shows that only while a pass
// is planned, so the other states need the job's configuration. A job that has just been removed
// counts as not incremental.
func isIncremental(ctx context.Context, c *client.Client, j *client.Job) bool {
	if j.Watch != nil {
		return true
	}
	spec, err := fetchSpecHeader(ctx, c, j.ID)
	if err != nil {
		return j.NextPassAt != nil
	}
	return spec.Schedule.Every != "" || spec.Schedule.Cron != ""
}

// ossimportStat formats jobs as ossimport's `console.sh stat` does. Both maps are keyed by job ID.
func ossimportStat(jobs []client.Job, incremental map[string]bool, running map[string][]client.HeldTask) string {
	if len(jobs) == 0 {
		return "no jobs is running or finished.\n"
	}
	var b strings.Builder
	b.WriteString("-------------- job stats ---------------\n")
	for i := range jobs {
		j := &jobs[i]
		state := ossimportState(j)
		failed := j.Tasks.Failed
		if state == "Failed" || j.State == fsm.Failed && j.NextRetryAt == nil {
			failed = max(failed, 1) // scripts also check this count to detect failures
		}
		// The scan of an incremental job never finishes.
		scanned := j.ListingDone && (!incremental[j.ID] || j.State == fsm.Succeeded)
		b.WriteString("---------------- job stat ------------------\n")
		fmt.Fprintf(&b, "JobName:%s\nJobState:%s\nPendingTasks:%d\nDispatchedTasks:%d\nRunningTasks:%d\nSucceedTasks:%d\nFailedTasks:%d\nScanFinished:%t\n",
			j.ID, state, j.Tasks.Pending, j.Tasks.Running, j.Tasks.Running, j.Tasks.Done, failed, scanned)
		if tasks := running[j.ID]; len(tasks) > 0 {
			b.WriteString("RunningTasks Progress:\n")
			for k := range tasks {
				b.WriteString(progressLine(j, &tasks[k]))
			}
		}
		b.WriteString("----------------------------------------\n")
	}
	return b.String()
}

// ossimportState returns ossimport's name for a job's state, which scripts poll for. A job that
// will continue automatically counts as running.
func ossimportState(j *client.Job) string {
	switch {
	case j.State == fsm.Succeeded:
		return "Succeed"
	case j.State == fsm.Failed && j.NextRetryAt == nil && j.NextPassAt == nil, halted(j):
		return "Failed"
	case j.State == fsm.Paused, j.State == fsm.Canceled:
		return "Abort"
	}
	return "Running"
}

// halted reports whether a job was paused by an error, rather than by an operator or a stop_after
// limit.
func halted(j *client.Job) bool {
	return j.State == fsm.Paused && j.Class != "" && j.Class != fsm.OperatorClass && j.Class != fsm.StopAfterClass
}

// osstransferLine formats a job as osstransfer's `ts.py status` does, using the time zone of now.
func osstransferLine(j *client.Job, incremental bool, now time.Time) string {
	state, mode := export.Status(j), ""
	if incremental {
		mode = fmt.Sprintf("enable-increment-sync\t%dth", j.Pass)
	}
	switch {
	case state != "running" && !incremental:
		return fmt.Sprintf("\t%s\t%s\tdisable-increment-sync\n", j.ID, state)
	case state != "running":
		if j.NextPassAt != nil && (j.State == fsm.Waiting || j.State == fsm.Failed && j.NextRetryAt == nil) {
			mode += " start in " + legacyDuration(max(0, j.NextPassAt.Sub(now)))
		}
		return fmt.Sprintf("\t%s\t%s\t%s\n", j.ID, state, mode)
	case j.StartedAt == nil:
		return fmt.Sprintf("\t%s\trunning\tthe job is just to start to execute\n", j.ID)
	case j.Tasks.Running == 0 && j.Tasks.Done == 0 && j.Objects.Listed == 0:
		return fmt.Sprintf("\t%s\trunning\tthe job is not dispatched, please wait...\n", j.ID)
	case incremental:
		mode += "\t"
	}
	phase := "transfer"
	if j.Type == fsm.TypeVerify {
		phase = "check"
	}
	bytes, objects := max(j.Bytes.Found, j.Bytes.Listed), max(j.Objects.Found, j.Objects.Listed)
	percent := int64(0)
	if objects > 0 {
		percent = j.Objects.Found * 100 / objects
	}
	left := legacyTimeLeft(j)
	// The column for the master's port shows "-", because any node can serve requests.
	return fmt.Sprintf("\t%s\trunning\t%s-\t%s\t%d/%d\t%d/%d\t%s\t%d%%\t%d KB/s\t%s left\n", j.ID, mode, phase, j.Objects.Found, objects, j.Bytes.Found, bytes,
		j.StartedAt.In(now.Location()).Format(time.DateTime), percent, int64(j.Rate.BytesPerSecond)/1024, legacyDuration(left))
}

// maxLegacyTimeLeft caps an estimate from a rate that is close to zero.
const maxLegacyTimeLeft = 365 * 24 * time.Hour

// legacyTimeLeft returns a running job's time left. osstransfer's format cannot say that it is unknown,
// so until the node has a reliable estimate, it is derived from the work listed so far and the current
// rate. It is 0 if the job is making no progress.
func legacyTimeLeft(j *client.Job) time.Duration {
	done := j.WorkDone()
	var seconds float64
	switch {
	case j.ETASeconds != nil:
		return time.Duration(*j.ETASeconds) * time.Second
	case j.Stale:
	case done.OfBytes > done.Bytes && j.Rate.BytesPerSecond > 0:
		seconds = float64(done.OfBytes-done.Bytes) / j.Rate.BytesPerSecond
	case j.Objects.Listed > done.Objects && j.Rate.ObjectsPerSecond > 0:
		seconds = float64(j.Objects.Listed-done.Objects) / j.Rate.ObjectsPerSecond
	}
	return time.Duration(math.Ceil(min(seconds, maxLegacyTimeLeft.Seconds()))) * time.Second
}

// legacyDuration formats a duration as osstransfer does.
func legacyDuration(d time.Duration) string {
	return fmt.Sprintf("%dh %dm %ds", int(d.Hours()), int(d.Minutes())%60, int(d.Seconds())%60)
}

// osstransferMachines formats nodes as `ts.py status --machine` does. The leader gets the asterisk
// that marks osstransfer's main machine. Without a leader no node can work, so all count as closed,
// which is the only other state that old scripts know.
func osstransferMachines(m *client.Machines) string {
	var b strings.Builder
	for _, n := range m.Nodes {
		host, _, err := net.SplitHostPort(n.Address)
		if err != nil {
			host = n.Address
		}
		star := ""
		if n.ID == m.Leader {
			star = "*"
		}
		if n.State != client.Alive && n.State != client.Draining {
			fmt.Fprintf(&b, "%s%s, s3transfer is closed\n", star, display.Printable(host))
			continue
		}
		if m.Leader == "" || m.Stale {
			fmt.Fprintf(&b, "%s, s3transfer is closed\n\tthe node runs, but the cluster has no leader\n", display.Printable(host))
			continue
		}
		fmt.Fprintf(&b, "%s%s, s3transfer is ok\n\tmax-worker-num:%d\tactive:%d\tbusy:%d\tready:%d\n", star, display.Printable(host), n.Slots, n.Slots, n.Busy, max(0, n.Slots-n.Busy))
	}
	return b.String()
}

// maxCountedObjects is the size of the largest job whose records countTasks reads on every status
// request. For larger jobs it estimates.
const maxCountedObjects = 100_000

// countTasks adjusts a job's task counts to match ossimport's semantics. In Brigade, a task
// finishes even if some of its objects fail, and a retry creates new tasks. In ossimport, one
// failed object fails its task, and a retry reuses the task.
func countTasks(ctx context.Context, c *client.Client, j *client.Job) {
	if j.Objects.Failed == 0 && j.Retries == 0 && !job.FoundNothing(j) {
		return
	}
	if j.Objects.Found <= maxCountedObjects {
		well, bad, missing, err := export.Tasks(j, func(visit func(*record.Record) error) (int64, error) {
			unread, err := eachRecord(ctx, c, j.ID, visit)
			return unread.Records, err
		})
		if err == nil && missing == 0 {
			j.Tasks.Done, j.Tasks.Failed = well, j.Tasks.Failed+bad
			return
		}
	}
	shareTasks(j)
}

// shareTasks estimates the number of failed tasks from the fraction of objects that failed. If any
// object failed, at least one task counts as failed.
func shareTasks(j *client.Job) {
	failed, found := j.Objects.Failed, j.Objects.Found
	if job.FoundNothing(j) {
		failed = found
	}
	if failed == 0 || j.Tasks.Done == 0 {
		return
	}
	bad := min(max(int64(float64(j.Tasks.Done)*float64(failed)/float64(found)), 1), j.Tasks.Done)
	j.Tasks.Done, j.Tasks.Failed = j.Tasks.Done-bad, j.Tasks.Failed+bad
}

// runningTasks returns the tasks that nodes are running, by job ID. It skips nodes that cannot be
// queried, because a partial status is more useful than an error.
func runningTasks(ctx context.Context, c *client.Client, jobs []client.Job) map[string][]client.HeldTask {
	byJob := map[string][]client.HeldTask{}
	if !slices.ContainsFunc(jobs, func(j client.Job) bool { return j.Tasks.Running > 0 }) {
		return byJob
	}
	m, err := c.Machines(ctx)
	if err != nil {
		return byJob
	}
	for i := range m.Nodes {
		if m.Nodes[i].Busy == 0 {
			continue
		}
		held, err := c.MachineTasks(ctx, m.Nodes[i].ID)
		if err != nil {
			continue
		}
		for _, t := range held.Tasks {
			byJob[t.Job] = append(byJob[t.Job], t)
		}
	}
	return byJob
}

// progressLine formats a running task as `console.sh stat` does: completed and total bytes, then
// completed and total files.
func progressLine(j *client.Job, t *client.HeldTask) string {
	var began time.Time
	if j.StartedAt != nil {
		began = *j.StartedAt
	}
	return fmt.Sprintf("%s:%d/%d %d/%d\n", export.TaskID(j.ID, j.Pass, t.ID, began), t.Bytes, max(t.Bytes, t.AllBytes), t.Objects, max(t.Objects, t.AllObjects))
}
