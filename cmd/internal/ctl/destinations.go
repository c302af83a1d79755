package ctl

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/display"
	"github.com/bucketbrigade/brigade/internal/exitcode"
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
		Short: "Show which jobs write where, and what a cutover protects",
		Long: `List the destinations that jobs write to. After a cutover, no job overwrites or
deletes newer objects at its destination, even if the job that was cut over has
been removed.`,
		Example: "  brigade ctl destinations",
		Args:    term.KnownCommand,
		RunE:    run(a.listDestinations),
	}
	var yes bool
	release := &cobra.Command{
		Use:   "release ID",
		Short: "End the protection of a destination",
		Long: `End the protection that a cutover gave a destination, and forget the jobs that
no longer write there. Other jobs may then overwrite or delete whatever
applications have written. Use it after a rehearsal.`,
		Example: "  brigade ctl destinations release 3f9a1c07b2e4",
		Args:    term.ArgCount(1, 1),
		RunE: run(func(ctx context.Context, cmd *cobra.Command, c Destinations, args []string) error {
			const risk = "Jobs may then overwrite or delete whatever applications have written there."
			if !yes && (!a.Interactive() || !a.Confirm(risk+" Release the destination?")) {
				return errors.New("the destination was not released; add --yes if it has no new writes that you need")
			}
			if err := c.ReleaseDestination(ctx, args[0]); err != nil {
				return err
			}
			return a.print(cmd, client.Created{ID: args[0]}, "released destination %s", args[0])
		}),
	}
	release.Flags().BoolVarP(&yes, "yes", "y", false, "never prompt")
	cmd.AddCommand(release)
	for _, c := range []*cobra.Command{cmd, release} {
		c.Flags().BoolVar(&l.local, "local", false, "use the records of this machine's local jobs, which exist while deletions are pending")
		c.Flags().StringVar(&l.stateDir, "state-dir", "", "use the records of the local jobs whose state is in `DIR`")
	}
	return cmd
}

func (a *app) listDestinations(ctx context.Context, cmd *cobra.Command, c Destinations, _ []string) error {
	list, err := c.Destinations(ctx)
	if err != nil {
		return err
	}
	a.warnIfNoLeader(list.Stale)
	if len(list.Destinations) == 0 {
		return a.print(cmd, list, "there are no records of destinations")
	}
	table := render.Table{Header: []string{"id", "server", "path", "protected since", "jobs"}, Wrap: []int{5}}
	for i := range list.Destinations {
		d := &list.Destinations[i]
		since, jobs := "-", make([]string, len(d.Writers))
		if d.ProtectedSince != nil {
			since = d.ProtectedSince.Format(time.RFC3339)
		}
		for k, w := range d.Writers {
			jobs[k] = w.Job
			if w.Uncounted > 0 {
				jobs[k] += " (deletions pending)"
			}
			if w.Differences {
				jobs[k] += " (found differences)"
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
