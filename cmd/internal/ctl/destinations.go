package ctl

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlDestinations(a *app, f *clientFlags) *cobra.Command {
	var l localFlags
	run := func(do func(context.Context, *cobra.Command, Destinations, []string) error) func(*cobra.Command, []string) error {
		inCluster := a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, args []string) error {
			return do(ctx, cmd, c, args)
		})
		return func(cmd *cobra.Command, args []string) error {
			if l == (localFlags{}) {
				return inCluster(cmd, args)
			}
			records, err := a.local.Destinations(a.Jobs(), l.stateDir)
			if err != nil {
				return err
			}
			return exitcode.FatalOrNil(do(cmd.Context(), cmd, records, args))
		}
	}
	cmd := &cobra.Command{
		Use:   "destinations",
		Short: "Show which jobs write where, and what is protected",
		Long: `List the destinations that jobs write to. A destination that has been switched
belongs to the applications, and an object that has been moved is the only copy.`,
		Example: "  brigade ctl destinations",
		Args:    term.KnownCommand,
		RunE:    run(a.listDestinations),
	}
	var yes bool
	var scope client.ReleaseScope
	release := &cobra.Command{
		Use:   "release ID...",
		Short: "End the protection of a destination",
		Long: `End the protection that a cutover gave a destination, and forget the jobs that
no longer write there. Use it after a rehearsal. With --moved, give up the
objects that were moved there instead. The command says what it gives up.`,
		Example: `  brigade ctl destinations release 3f9a1c07b2e4
  brigade ctl destinations release 3f9a1c07b2e4 --moved --path logs/`,
		Args: term.ArgCount(1, fsm.MaxBuckets),
		RunE: run(func(ctx context.Context, cmd *cobra.Command, c Destinations, args []string) error {
			list, err := c.Destinations(ctx)
			if err != nil {
				return err
			}
			for _, id := range args {
				risk := ""
				if i := slices.IndexFunc(list.Destinations, func(d client.Destination) bool { return d.ID == id }); i >= 0 {
					risk = releaseRisk(&list.Destinations[i], scope)
					if !yes {
						question := "After a release, " + risk + ". Release the destination?"
						refusal := fmt.Errorf("the destination was not released; add --yes to accept that %s", risk)
						if err := a.RequireYes(question, refusal); err != nil {
							return err
						}
					}
				}
				if err := c.Release(ctx, id, scope); err != nil {
					return err
				}
				if err := a.print(cmd, client.Created{ID: id}, "released destination %s: %s", id, risk); err != nil {
					return err
				}
			}
			return nil
		}),
	}
	release.Flags().BoolVarP(&yes, "yes", "y", false, "never prompt")
	release.Flags().BoolVar(&scope.Moved, "moved", false, "give up the objects that were moved there, instead of the protection of a cutover")
	release.Flags().Var(term.NonEmpty(&scope.Path), "path", "release only the key `PATH` below the destination, or all keys below a PATH that ends in /")
	release.Flags().Var(term.NonEmpty(&scope.Job), "job", "release only the job `ID`, which wrote there from another source before the switch")
	release.MarkFlagsMutuallyExclusive("job", "moved")
	release.MarkFlagsMutuallyExclusive("job", "path")
	cmd.AddCommand(release)
	for _, c := range []*cobra.Command{cmd, release} {
		c.Flags().BoolVar(&l.local, "local", false, "use the records of this machine's local jobs")
		c.Flags().StringVar(&l.stateDir, "state-dir", "", "use the records of the local jobs whose state is in `DIR`")
	}
	return cmd
}

// releaseRisk describes what a release gives up.
func releaseRisk(d *client.Destination, scope client.ReleaseScope) string {
	path := display.Printable(d.Path + scope.Path)
	moved := slices.ContainsFunc(d.Writers, func(w client.Writer) bool { return w.Moved })
	switch {
	case scope.Job != "":
		return "job " + display.Printable(scope.Job) + " may overwrite or delete what others have written to " + path +
			", also under another ID, unless it is a migration or reads the old source"
	case scope.Moved:
		return "jobs may overwrite or delete the objects that were moved to " + path + ", which have no other copy"
	case moved:
		return "jobs may overwrite or delete what applications have written to " + path + "; the moved objects stay protected"
	}
	return "jobs may overwrite or delete what applications have written to " + path
}

func (a *app) listDestinations(ctx context.Context, cmd *cobra.Command, c Destinations, _ []string) error {
	list, err := c.Destinations(ctx)
	if err != nil {
		return err
	}
	a.warnIfNoLeader(list.Freshness)
	if len(list.Destinations) == 0 {
		return a.print(cmd, list, "there are no records of destinations")
	}
	table := render.Table{Header: []string{"id", "server", "path", "protected since", "jobs"}, Wrap: []int{5}}
	for i := range list.Destinations {
		d := &list.Destinations[i]
		since, jobs := "-", make([]string, len(d.Writers))
		if d.ProtectedSince != nil {
			since = d.ProtectedSince.Format(time.RFC3339) + display.Printable(except(slices.Concat(d.Released, d.ReleasedJobs)))
		}
		for k, w := range d.Writers {
			jobs[k] = w.Job
			if w.Uncounted > 0 {
				jobs[k] += " (deletions pending)"
			}
			if w.Differences {
				jobs[k] += " (found differences)"
			}
			if w.Moved {
				jobs[k] += " (moved objects here" + except(d.ReleasedMoves) + ")"
			}
			if w.Only != "" {
				jobs[k] += " (protects only " + w.Only + ")"
			}
			if w.Attempted {
				jobs[k] += " (tried to finish a migration)"
			}
			if w.Former {
				jobs[k] += " (former)"
			}
		}
		server := d.Server
		if d.Machine != "" {
			server = fmt.Sprintf("%s on machine %.8s", server, d.Machine)
		}
		table.Add(d.ID, display.Printable(server), display.Printable(d.Path), since, display.Printable(strings.Join(jobs, ", ")))
	}
	return a.print(cmd, list, "%s", table.String())
}

// except describes the released paths or jobs of a destination, and returns "" if there are none.
func except(paths []string) string {
	if len(paths) == 0 {
		return ""
	}
	return ", except " + strings.Join(paths, " ")
}
