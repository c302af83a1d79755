package localcmd

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

// stateCommand implements `brigade state` and `brigade state prune`.
type stateCommand struct {
	*cli.Env
	stateDir  string
	olderThan string
	dryRun    bool
}

// NewState returns the `brigade state` command.
func NewState(env *cli.Env) *cobra.Command {
	c := &stateCommand{Env: env}
	cmd := &cobra.Command{
		Use:   "state",
		Short: "List or prune the saved state of local jobs",
		Long: `List the jobs that commands such as "brigade copy" have saved on this machine,
starting with the most recent, and the reason why "brigade state prune" would
keep each.`,
		Example: "  brigade state\n  brigade state prune",
		Args:    term.KnownCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return exitcode.FatalOrNil(c.list(cmd)) },
	}
	cmd.PersistentFlags().StringVar(&c.stateDir, "state-dir", "", "use the local jobs whose state is in `DIR`")
	prune := &cobra.Command{
		Use:   "prune [JOB...]",
		Short: "Remove the state of old local jobs, unless it protects data",
		Long: `Remove the saved state of the given jobs, or of all that have not run for 30
days. A job's records go with its state, so write any report that you need first.
No object is touched, and moved objects and switched destinations stay protected.`,
		Example: "  brigade state prune\n  brigade state prune --older-than 7d --dry-run",
		RunE:    func(cmd *cobra.Command, args []string) error { return exitcode.FatalOrNil(c.prune(cmd, args)) },
	}
	prune.Flags().StringVar(&c.olderThan, "older-than", "30d", "remove only jobs whose last run started at least `AGE` ago, or before a date")
	prune.Flags().BoolVarP(&c.dryRun, "dry-run", "n", false, "list the jobs that would be removed")
	cmd.AddCommand(prune)
	return cmd
}

// describe describes the jobs with the given IDs, or all jobs if there are none.
func (c *stateCommand) describe(ctx context.Context, ids []string) (states *localrun.States, jobs []localrun.Saved, err error) {
	named, jobs := len(ids) > 0, []localrun.Saved{}
	states, err = localrun.OpenStates(c.Jobs(), c.stateDir)
	if err == nil && !named {
		ids, err = localrun.SavedIDs(c.Jobs(), c.stateDir)
	}
	if err != nil {
		return nil, nil, err
	}
	for _, id := range ids {
		switch saved, err := states.Describe(ctx, id); {
		case err == nil:
			jobs = append(jobs, saved)
		case named || !errors.Is(err, job.ErrNoState): // Another process may have removed it.
			return nil, nil, err
		}
	}
	return states, jobs, nil
}

func (c *stateCommand) list(cmd *cobra.Command) error {
	_, jobs, err := c.describe(cmd.Context(), nil)
	if err != nil {
		return err
	}
	if term.WantsJSON(cmd) {
		return c.PrintJSON(map[string]any{"jobs": jobs})
	}
	p := &render.Printer{W: c.Out}
	printSaved(p, jobs)
	p.Line("%s", savedTotal(jobs))
	return p.Err
}

func (c *stateCommand) prune(cmd *cobra.Command, ids []string) error {
	age, err := conf.ParseAge(c.olderThan, time.Local)
	if err != nil {
		return exitcode.BadFlag("older-than", "%w", err)
	}
	before := time.Now().Add(-time.Duration(age.Nanos))
	if age.At != 0 {
		before = time.Unix(0, age.At)
	}
	states, jobs, err := c.describe(cmd.Context(), ids)
	if err != nil {
		return err
	}
	removed, kept := []localrun.Saved{}, []localrun.Saved{}
	for _, saved := range jobs {
		if saved.LastRun.After(before) && (len(ids) == 0 || cmd.Flags().Changed("older-than")) {
			continue
		}
		if saved.Needed == "" && !c.dryRun {
			if err := states.Remove(cmd.Context(), &saved); err != nil {
				saved.Needed = "it cannot be removed: " + err.Error()
			}
		}
		if saved.Needed == "" {
			removed = append(removed, saved)
		} else {
			kept = append(kept, saved)
		}
	}
	p := &render.Printer{W: c.Out}
	if term.WantsJSON(cmd) {
		p.Err = c.PrintJSON(map[string]any{"removed": removed, "kept": kept, "dry_run": c.dryRun})
	} else {
		c.printPruned(p, removed, kept)
	}
	if p.Err == nil && len(ids) > 0 && len(kept) > 0 {
		return exitcode.Reported(exitcode.Fatal)
	}
	return p.Err
}

func (c *stateCommand) printPruned(p *render.Printer, removed, kept []localrun.Saved) {
	verb := "removed"
	if c.dryRun {
		verb = "would remove"
	}
	p.Line("%s %s", verb, savedTotal(removed))
	printSaved(p, removed)
	if len(kept) > 0 {
		p.Line("\nkept %s", savedTotal(kept))
		printSaved(p, kept)
	}
}

// printSaved prints a table of jobs, or nothing if there are none.
func printSaved(p *render.Printer, jobs []localrun.Saved) {
	if len(jobs) == 0 {
		return
	}
	table := render.Table{
		Header: []string{"job", "last run", "size", "source", "destination", "kept because"},
		Right:  []int{3}, Shrink: []int{4, 5, 6}, Wrap: []int{6},
	}
	table.Width, _ = term.Size(p.W)
	if !slices.ContainsFunc(jobs, func(j localrun.Saved) bool { return j.Needed != "" }) {
		table.Header[len(table.Header)-1] = ""
	}
	for _, j := range jobs {
		table.Add(display.Printable(j.ID), j.LastRun.Local().Format(time.DateOnly), display.Bytes(j.Bytes),
			display.Printable(j.Source), display.Printable(j.Destination), display.Printable(j.Needed))
	}
	p.Line("%s", table.String())
}

// savedTotal returns the number of jobs and the size of their states.
func savedTotal(jobs []localrun.Saved) string {
	var size int64
	for _, j := range jobs {
		size += j.Bytes
	}
	return display.Plural(int64(len(jobs)), "job", "jobs") + ", " + display.Bytes(size)
}
