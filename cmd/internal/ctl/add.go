package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlAdd(a *app, f *clientFlags) *cobra.Command {
	var yes, dryRun, plan, quiet bool
	var own cli.JobFlags
	cmd := &cobra.Command{
		Use: "add [job] JOBFILE... | SRC DST", Aliases: []string{"submit"},
		Short: "Submit jobs to the cluster and start them",
		Long: `Submit one or more job files to the cluster. The jobs start immediately. A
job.cfg from ossimport or osstransfer is accepted without conversion. Instead of
a job file, you can give SRC and DST as paths or URLs, and set any other job
keys with --set.

--dry-run validates the job and checks the destination without submitting it.
--plan does the same and also prints the estimate of "brigade plan". This
machine lists the stores, or a node if only the cluster has the job's remote.

With --every, or a schedule in the job file, the cluster starts further passes
automatically.

Secret references (env:NAME, file:PATH) are resolved on this machine, and the
cluster stores the credentials encrypted. File system paths must exist on the
nodes that run the job. A key list or URL list in a local file is uploaded
before the job is submitted; a list given as a URL is read by the nodes.

NAME:bucket/prefix refers to one of the cluster's remotes (see "brigade ctl
remote"). If only this machine has a remote of that name, the job gets a copy of
its URL and credentials.

If the destination of a copy job is not empty, the command shows how many
objects it contains and asks for confirmation, because objects that differ from
the source will be overwritten. A node performs this check, using the job's
credentials or its own. --yes skips the prompt, and is required in this case if
there is no terminal. Verify and list jobs write nothing, so they never prompt.

Submitting the same job twice has no effect. A different job with the same ID is
rejected. An identical job is also rejected if its paths refer to different
directories on this node than the existing job uses.

Exit codes:
  0  the job was submitted, or an identical job already exists
  1  the job was rejected, or you declined the prompt
  2  the job file is invalid`,
		Example: `  brigade ctl add photos.yaml
  brigade ctl add photos.yaml --yes
  brigade ctl add s3://photos/2019/ /mnt/archive/2019 --bandwidth 10M
  brigade ctl add photos.yaml --every 24h
  brigade ctl add photos.yaml --dry-run
  brigade ctl add photos.yaml --plan --prices prices.yaml
  brigade ctl submit conf/job.cfg
  brigade ctl add photos.yaml --id photos-again --set compare=size`,
		Args: term.ArgCount(1, maxIDs),
		RunE: func(cmd *cobra.Command, args []string) error {
			files := sourcesNamed(args)
			if err := checkPlanFlags(cmd.Flags().Changed, plan); err != nil {
				return err
			}
			a := a.muted(quiet, dryRun || plan || term.WantsJSON(cmd))
			var all []*preparedJob
			since, _, err := cli.ParseSince(own.Since, time.Now())
			if err != nil {
				return err
			}
			own.Since = since
			jobs, err := a.jobsOf(files)
			if err != nil {
				return err
			}
			forecasts := make([]Plan, len(jobs))
			for i, j := range jobs {
				notes, err := own.Apply(j)
				if err != nil {
					return exitcode.UsageError(err)
				}
				a.Warn(notes)
				own.RequireNames(j)
				if err := a.ConfirmLock(j, yes || dryRun || plan); err != nil {
					return err
				}
				d, err := a.prepareJob(cmd.Context(), f, j)
				if err != nil {
					return a.errorOnNode(err)
				}
				if len(jobs) == len(files) { // otherwise the arguments are SRC and DST
					d.file = files[i]
				}
				all = append(all, d)
				if plan {
					if forecasts[i], err = a.plan(cmd.Context(), f, d, term.WantsJSON(cmd)); err != nil {
						return err
					}
				}
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				for i, d := range all {
					if dryRun || plan {
						if err := a.printPreview(ctx, cmd, c, d, forecasts[i]); err != nil {
							return err
						}
						continue
					}
					if err := d.list.Upload(ctx, c.PutSegment); err != nil {
						return err
					}
					if err := a.add(ctx, cmd, c, d, yes); err != nil {
						return err
					}
				}
				if plan && slices.ContainsFunc(forecasts, func(p Plan) bool { return p != nil && p.FailingBuckets() > 0 }) {
					return exitcode.Reported(exitcode.Fatal)
				}
				return nil
			})
		},
	}
	cmd.Flags().BoolVarP(&quiet, "quiet", "q", false, "print only warnings and errors")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, "do not prompt if the destination already contains objects")
	cmd.Flags().BoolVarP(&dryRun, "dry-run", "n", false, "validate the job and check the destination without submitting it")
	cmd.Flags().BoolVar(&plan, "plan", false, "like --dry-run, but also estimate the job's size, duration and cost")
	a.local.PlanFlags(cmd)
	cmd.Flags().Var(term.NonEmpty(&own.ID), "id", "job `ID` (default: from the job file, or derived from the type, SRC and DST)")
	cmd.Flags().Var(term.NonEmpty(&own.Bandwidth), "bandwidth", "limit the job to `RATE` bytes per second across all nodes, such as 10M")
	cmd.Flags().Var(term.NonEmpty(&own.Every), "every", "start a new pass `INTERVAL` after each pass ends, such as 24h")
	own.Register(cmd)
	own.RegisterDestinationOptions(cmd)
	cmd.Flags().Bool("move", false, "delete each object in SRC once its copy is proven; requires the setting allow_move")
	own.RegisterMove(cmd)
	return cmd
}

// checkPlanFlags checks the flags that only affect the estimate of --plan.
func checkPlanFlags(given func(flag string) bool, plan bool) error {
	switch {
	case plan:
	case given("prices") || given("rate") || given("concurrency"):
		return exitcode.UsageError(errors.New("flags --prices, --rate and --concurrency require --plan; to limit a job's speed, use --bandwidth"))
	case given("transfers"):
		return exitcode.UsageError(errors.New("flag --transfers requires --plan, because each node sets its own concurrency; to limit a job's speed, use --bwlimit"))
	}
	return cli.CheckTransfers(given)
}

// muted returns the environment for --quiet, which prints only warnings and errors and never
// prompts. If keepOut is set, it still prints to standard output. muted returns a if quiet is false.
func (a *app) muted(quiet, keepOut bool) *app {
	if !quiet {
		return a
	}
	muted := *a
	muted.Env = a.With(func(t *term.App) {
		t.Err, t.Terminals = io.Discard, term.Terminals{}
		if !keepOut {
			t.Out = io.Discard
		}
	})
	muted.Warnings = a.Err
	return &muted
}

// jobsOf reads the job files in args, or builds one job if args is SRC and DST.
func (a *app) jobsOf(args []string) (jobs []*conf.Job, err error) {
	if len(args) == 2 && (job.IsLocation(args[0]) || job.IsLocation(args[1])) {
		if !job.IsLocation(args[0]) {
			if _, err := job.ReadJobFile(args[0]); err == nil {
				return nil, exitcode.UsageError(fmt.Errorf("%s is a job file and already specifies a destination; omit "+
					"%s, or override the destination with --set %s",
					args[0], args[1], cmdline.Join("destination.url="+args[1])))
			}
		}
		j := conf.New("command line")
		j.Source.URL, j.Destination.URL = args[0], args[1]
		return []*conf.Job{j}, nil
	}
	for _, file := range args {
		j, err := a.readJob(file)
		if errors.Is(err, fs.ErrNotExist) && len(args) == 2 && len(jobs) == 0 {
			return nil, exitcode.UsageError(fmt.Errorf("%s is not a job file or a directory on this machine; for a "+
				"directory that exists only on the nodes, use file:///PATH", file))
		}
		if err != nil {
			return nil, err
		}
		jobs = append(jobs, j)
	}
	return jobs, nil
}

func (a *app) readJob(file string) (*conf.Job, error) {
	j, err := job.ReadJobFile(file)
	if err != nil {
		return nil, exitcode.UsageError(err)
	}
	a.PrintNotes(file, j.Notes)
	return j, nil
}

// printPreview prints what would happen if the job were submitted, followed by its plan if plan is
// not nil.
func (a *app) printPreview(ctx context.Context, cmd *cobra.Command, c *client.Client, d *preparedJob, plan Plan) error {
	p, err := d.preview(ctx, c)
	if err != nil {
		return err
	}
	if term.WantsJSON(cmd) {
		return a.PrintJSON(struct {
			*client.Preview
			Plan Plan `json:"plan,omitempty"`
		}{p, plan})
	}
	message := p.ID + " would be submitted"
	switch place := destinationOf(p); {
	case p.Owner != "":
		message = p.ID + " would be rejected: " + ownedElsewhere(p)
	case p.Same:
		message = fmt.Sprintf("%s was added before, with the same configuration, and %s", p.ID, render.StateSentence(fsm.JobState(p.State), ""))
	case p.Exists:
		message = fmt.Sprintf("%s would be rejected: a job with this ID already exists with a different configuration; to change it, run %s", p.ID, a.editCommand(d, p.ID))
	case p.Objects > 0:
		message += fmt.Sprintf("; %s already contains %s", place, existingObjects(p))
	case p.Ineligible:
		message += "; it would wait for an eligible node, and its destination was not checked"
	case p.Problem != "":
		message += "; its destination could not be checked: " + display.Printable(p.Problem)
	case p.Destination != "" && p.CreateBuckets == 0:
		message += fmt.Sprintf("; %s is empty", place)
	}
	out := a.printer(cmd)
	out.Line("%s", message)
	if p.Objects > 0 && p.Problem != "" {
		out.Line("part of its destination could not be checked: %s", display.Printable(p.Problem))
	}
	if p.CreateBuckets > 0 && plan == nil {
		out.Line("%s would be created", display.Plural(p.CreateBuckets, "bucket", "buckets"))
	}
	if d.deletes && plan == nil {
		out.Line("the job deletes objects that are not at the source; use --plan to list them")
	}
	if d.moveQuestion != "" && plan == nil {
		out.Line("the job deletes each source object once its copy is proven")
	}
	if plan != nil && plan.Print(out) == nil {
		out.Line("this estimate does not account for additional nodes, other jobs or cluster-wide limits")
	}
	return out.Err
}

// add submits one job. Unless yes is set, it first checks the destination for existing objects.
func (a *app) add(ctx context.Context, cmd *cobra.Command, c *client.Client, d *preparedJob, yes bool) error {
	if !yes {
		p, err := d.preview(ctx, c)
		if err != nil {
			return err
		}
		if p.Same {
			return a.printAlreadyAdded(cmd, p)
		}
		if p.Ineligible {
			a.Warnf("no live node matches the placement of %s, so the job will wait for one; its destination was not "+
				"checked for existing objects", p.ID)
		}
		if err := a.confirmDirectories(cmd, d); err != nil {
			return err
		}
		if err := a.confirmSource(ctx, cmd, c, d); err != nil {
			return err
		}
		if err := a.confirmExisting(cmd, p, submitVerb); err != nil {
			if p.Objects == 0 { // The destination could not be checked.
				err = cmp.Or(a.wrongKey(d, p.Problem, p.ProblemCodes, p.ProblemSide), err)
			}
			return err
		}
		if d.moveQuestion != "" && !p.Exists && a.Interactive() {
			refusal := exitcode.FatalError(errors.New(p.ID + " was not submitted"))
			if err := a.RequireYes(d.moveQuestion, refusal); err != nil {
				return err
			}
		}
	}
	nonce, err := job.NewNonce()
	if err != nil {
		return err
	}
	id, err := c.Submit(ctx, d.text, nonce)
	if hasCode(err, client.CodeJobExists) {
		p, perr := d.preview(ctx, c)
		switch {
		case perr != nil:
			return err
		case p.Same:
			return a.printAlreadyAdded(cmd, p)
		}
		return fmt.Errorf("%w; to change it, run %s", err, a.editCommand(d, p.ID))
	}
	if err != nil {
		return err
	}
	err = a.print(cmd, client.Created{ID: id}, "%s submitted", id)
	a.warnOfWrongKey(ctx, c, d, id)
	if p := a.printer(cmd); p.Brief && !term.WantsJSON(cmd) {
		p.Line("to follow it, run %s", a.command("status", id).With("--watch"))
	}
	return err
}

// editCommand returns the command line that would update the existing job with this ID.
func (a *app) editCommand(d *preparedJob, id string) string {
	if d.file == "" {
		return a.command("edit", id).With("--set", "KEY=VALUE").String()
	}
	return a.command("edit", id).With("-f", d.file).String()
}

// destinationOf returns a preview's destination for display. It includes the node's name if the
// destination was checked by a node other than the one that received the request.
func destinationOf(p *client.Preview) string {
	place := job.PlainURL(p.Destination)
	if p.NodeName != "" {
		place += " on " + p.NodeName
	}
	return display.Printable(place)
}

// ownedElsewhere returns the message for an existing job that has the same configuration but uses
// another node's directories.
func ownedElsewhere(p *client.Preview) string {
	return fmt.Sprintf("a job with this ID and configuration already exists, but it uses the directories on %s, which differ from "+
		"those on this node; use --id to submit a separate job", display.Printable(p.Owner))
}

// printAlreadyAdded reports that the job already exists. It returns an error if the existing job
// uses another node's directories.
func (a *app) printAlreadyAdded(cmd *cobra.Command, p *client.Preview) error {
	if p.Owner != "" {
		return exitcode.FatalError(fmt.Errorf("%s was not submitted: %s", p.ID, ownedElsewhere(p)))
	}
	return a.print(cmd, client.Created{ID: p.ID}, "%s was added before, with the same configuration, and %s; nothing was changed",
		p.ID, render.StateSentence(fsm.JobState(p.State), ""))
}

// authClass is the error class for rejected credentials or a missing permission (store.Auth).
const authClass = "auth"

// verb holds the forms of a verb that confirmExisting needs.
type verb struct{ question, past, override string }

var (
	submitVerb = verb{"Submit", "submitted", "use --yes to submit it anyway"}
	editVerb   = verb{"Edit", "edited", "use --yes to edit it anyway"}
)

// confirmExisting asks for confirmation if the job's destination already contains objects, or fails
// if it cannot ask. If the destination could not be checked, it fails without prompting: the
// cause is usually a wrong credential or bucket name, so the job would only fail later.
func (a *app) confirmExisting(cmd *cobra.Command, p *client.Preview, v verb) error {
	rejected := p.ID + " was not " + v.past
	switch {
	case p.Exists || p.Destination == "" || p.Objects == 0 && p.Problem == "":
		return nil
	case p.Objects == 0 && p.Class == authClass:
		return exitcode.FatalError(fmt.Errorf("%w; %s; check the destination's credentials and their permissions", previewError(p), rejected))
	case p.Objects == 0:
		return exitcode.FatalError(fmt.Errorf("%w; %s, because its destination could not be checked; %s",
			previewError(p), rejected, v.override))
	}
	what := fmt.Sprintf("%s already contains %s", destinationOf(p), existingObjects(p))
	if !a.Interactive() || term.WantsJSON(cmd) {
		return exitcode.FatalError(fmt.Errorf("%s: %s; %s", rejected, what, v.override))
	}
	question := what + ".\nObjects that also exist at the source may be overwritten. " + v.question + " " + p.ID + "?"
	return a.RequireYes(question, exitcode.FatalError(errors.New(rejected)))
}

// previewError returns the error for a destination that could not be checked. It adds the
// destination's URL unless the message already contains it.
func previewError(p *client.Preview) error {
	place, why := display.Printable(job.PlainURL(p.Destination)), display.Printable(p.Problem)
	if !strings.Contains(why, place) {
		why = place + ": " + why
	}
	return job.PreflightError(p.Class, why)
}

// existingObjects describes the objects at a destination: their number, total size and first few
// keys.
func existingObjects(p *client.Preview) string {
	atLeast := ""
	if p.More {
		atLeast = "at least "
	}
	names := make([]string, len(p.First))
	for i, k := range p.First {
		names[i] = display.Printable(k.Exact())
	}
	if p.More || p.Objects > int64(len(names)) {
		names = append(names, "…")
	}
	return fmt.Sprintf("%s%s (%s): %s", atLeast, display.Plural(p.Objects, "object", "objects"), display.Bytes(p.Bytes), strings.Join(names, ", "))
}

// prepareJob validates a job and encodes it for a node, with secrets resolved and paths made
// absolute. A local list file is referenced by its content hash, and must be uploaded before the
// job is submitted.
func (a *app) prepareJob(ctx context.Context, f *clientFlags, j *conf.Job) (*preparedJob, error) {
	if err := j.Validate(); err != nil {
		return nil, exitcode.UsageError(err)
	}
	a.Warn(j.Warnings())
	env, remotes, err := a.remotesFor(a.connectTo(ctx, f), j)
	if err != nil {
		return nil, err
	}
	ends, err := env.ResolveSides(ctx, j)
	if err != nil {
		return nil, err
	}
	needsNode, err := remotes.NeedsClusterCredentials(j)
	if err != nil {
		return nil, err
	}
	if err := remotes.Expand(j, ends); err != nil {
		return nil, err
	}
	a.noteMissingSource(ends.Source)
	list, err := a.Jobs().ReadList(ctx, j, ends)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(job.DescribeForNode(a.Stores, j, ends))
	if err != nil {
		return nil, exitcode.FatalError(fmt.Errorf("encode job: %w", err))
	}
	d := &preparedJob{job: j, text: text, sides: ends, env: env, list: list, deletes: j.Delete.Mode == conf.DeleteApply}
	d.needsNode, d.directoryQuestions = needsNode, directoryQuestions(env, j, ends)
	if j.Move.Enabled {
		d.moveQuestion = cli.MoveQuestion(j, false)
	}
	return d, nil
}

// noteMissingSource prints a note if the source directory does not exist on this machine. The path
// may be mistyped or may exist only on the nodes, so this is not an error.
func (a *app) noteMissingSource(source *job.Side) {
	if source.At.Scheme != "file" {
		return
	}
	if !source.Responds(2 * time.Second) {
		fmt.Fprintf(a.Err, "note: %s does not respond on this machine; check for a hung mount\n", display.Printable(source.At.Path))
	} else if _, err := os.Stat(source.At.Path); errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(a.Err, "note: %s does not exist on this machine; it must exist on the nodes that run the job\n", display.Printable(source.At.Path))
	}
}
