package ctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlRemote(a *app, f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remote",
		Short: "Manage the cluster's named remotes",
		Long: `A remote gives a name to a store's endpoint, options and credentials. The cluster
stores its remotes encrypted, and jobs refer to them as NAME:bucket/prefix.
Replacing a remote's key updates every job that uses it.

Changing remotes requires the admin role. Operators can list, show, test and use
them, but cannot read their secrets or send them to another server.`,
		Example: `  brigade ctl remote add nas --endpoint https://nas.example.com:9000 --access-key backup
  brigade ctl add /srv/photos nas:archive/photos/`,
		Args: term.KnownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newRemoteAdd(a, f), newRemoteList(a, f), newRemoteShow(a, f), newRemoteEdit(a, f), newRemoteRemove(a, f),
		newRemoteTest(a, f), newRemoteImport(a, f))
	return cmd
}

// withRemotes is like withClient, but treats an invalid remote as a usage error.
func (a *app) withRemotes(cmd *cobra.Command, f *clientFlags, do func(context.Context, *client.Client) error) error {
	return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
		err := do(ctx, c)
		if hasCode(err, client.CodeInvalidRemote) {
			return exitcode.UsageError(err)
		}
		return err
	})
}

// remoteName returns the name in an argument, which may end with a colon as it does in a location.
func remoteName(arg string) (string, error) {
	name := strings.TrimSuffix(arg, ":")
	if err := remote.CheckName(name); err != nil {
		return "", exitcode.UsageError(err)
	}
	return name, nil
}

func viewOf(r *client.RemoteInfo) remote.View { return remote.View(*job.RemoteOf(r.Definition)) }

func newRemoteAdd(a *app, f *clientFlags) *cobra.Command {
	var flags cli.RemoteFlags
	var replace bool
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Add a remote to the cluster",
		Long: `Add a remote to the cluster. On a terminal, also try the connection from the
leader, and warn if it fails.

Secrets are never given on the command line. With --access-key on a terminal,
you are asked for the secret key. The value - reads a secret from standard
input. References (env:NAME, file:PATH) and certificate files are read once, on
this machine. Without an access key, each node uses its own credentials.`,
		Example: `  brigade ctl remote add nas --endpoint https://nas.example.com:9000 --access-key backup
  brigade ctl remote add hz --provider oss --region cn-hangzhou --access-key env:OSS_ID --secret-key env:OSS_SECRET`,
		Args: term.ArgCount(1, 1), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := remoteName(args[0])
			if err != nil {
				return err
			}
			def, err := a.applyRemoteFlags(&flags, remote.View{Name: name})
			if err != nil {
				return err
			}
			return a.withRemotes(cmd, f, func(ctx context.Context, c *client.Client) error {
				added, err := putRemote(ctx, c, def, replace)
				if err != nil {
					return err
				}
				err = a.print(cmd, added, "added remote %s to the cluster%s", name, a.AddedSuffix(name))
				a.tryConnection(ctx, c, name)
				return err
			})
		},
	}
	flags.Register(cmd, false)
	cmd.Flags().BoolVar(&replace, "replace", false, "replace a remote that has the same name")
	return cmd
}

// applyRemoteFlags returns the definition that results from applying the flags to a remote.
func (a *app) applyRemoteFlags(flags *cli.RemoteFlags, view remote.View) (*remote.Definition, error) {
	def, err := view.Edit(func(def *remote.Definition) error { return flags.Apply(a.Env, def) })
	if _, hasCode := errors.AsType[*exitcode.Error](err); err != nil && !hasCode {
		return nil, exitcode.UsageError(err)
	}
	return def, err
}

// putRemote adds a remote or, if replace is set, overwrites the one that has its name.
func putRemote(ctx context.Context, c *client.Client, def *remote.Definition, replace bool) (*client.Remote, error) {
	added, err := c.AddRemote(ctx, job.RemoteDocument(*def))
	if replace && hasCode(err, client.CodeRemoteExists) {
		return c.EditRemote(ctx, "*", job.RemoteDocument(*def))
	}
	return added, err
}

func newRemoteEdit(a *app, f *clientFlags) *cobra.Command {
	var flags cli.RemoteFlags
	cmd := &cobra.Command{
		Use:   "edit NAME",
		Short: "Change a remote of the cluster, and the jobs that use it",
		Long: `Change the settings that you give, and keep the others. Running jobs use new
credentials within seconds, and new certificates, proxies and roles from their
next tasks. Other options apply only to new jobs.

If a change sends the stored secrets to another server or through another proxy,
you must give them again. The server cannot be changed while an unfinished job
uses the remote.`,
		Example: `  brigade ctl remote edit nas --access-key backup2
  brigade ctl remote edit nas --ca-file ca.pem --unset fingerprint`,
		Args: term.ArgCount(1, 1), ValidArgsFunction: a.completeRemotes(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := remoteName(args[0])
			if err == nil {
				err = flags.Read(a.Env)
			}
			if err != nil {
				return err
			}
			return a.withRemotes(cmd, f, func(ctx context.Context, c *client.Client) error {
				edited, err := a.editRemote(ctx, c, name, &flags)
				if err != nil {
					return err
				}
				err = a.printEditedRemote(cmd, edited)
				a.tryConnection(ctx, c, name)
				return err
			})
		},
	}
	flags.Register(cmd, true)
	return cmd
}

// editRemote applies the flags to a remote's current settings, retrying if it is modified
// concurrently.
func (a *app) editRemote(ctx context.Context, c *client.Client, name string, flags *cli.RemoteFlags) (*client.Remote, error) {
	for attempt := 1; ; attempt++ {
		before, err := c.Remote(ctx, name)
		if err != nil {
			return nil, err
		}
		if before.Problem != "" {
			a.Warnf("the stored settings are not kept: %s", before.Problem)
		}
		def, err := a.applyRemoteFlags(flags, viewOf(&before.RemoteInfo))
		if err != nil {
			return nil, err
		}
		edited, err := c.EditRemote(ctx, before.Revision, job.RemoteDocument(*def))
		if err == nil {
			a.warnOfStrandedJobs(before, edited)
		}
		if !hasCode(err, client.CodeOutdated) || attempt == editAttempts {
			return edited, err
		}
	}
}

// warnOfStrandedJobs names the finished jobs that an edit has left without their remote.
func (a *app) warnOfStrandedJobs(before, edited *client.Remote) {
	if len(before.Jobs) == 0 || len(edited.Jobs) > 0 {
		return
	}
	ids := make([]string, len(before.Jobs))
	for i, j := range before.Jobs {
		ids[i] = display.Printable(j.ID)
	}
	a.Warnf("these finished jobs keep the former address, so only new jobs can repeat their work: %s", strings.Join(ids, ", "))
}

// printEditedRemote prints which settings changed, followed by hints about the remote's jobs.
func (a *app) printEditedRemote(cmd *cobra.Command, r *client.Remote) error {
	if len(r.Changed) == 0 {
		return a.print(cmd, r, "remote %s is unchanged", r.Definition.Name)
	}
	if err := a.print(cmd, r, "remote %s updated: %s", r.Definition.Name, strings.Join(r.Changed, ", ")); err != nil {
		return err
	}
	if len(r.Jobs) > 0 && (slices.Contains(r.Changed, "region") || slices.Contains(r.Changed, "options")) {
		fmt.Fprintln(a.Err, "existing jobs keep the region and options that they were submitted with")
	}
	var paused []string
	for _, j := range r.Jobs {
		if j.State == fsm.Paused {
			paused = append(paused, j.ID)
		}
		if j.State == fsm.Failed {
			fmt.Fprintf(a.Err, "job %s has failed; to retry it now, run %s\n", j.ID, a.command("retry", j.ID))
		}
	}
	if len(paused) > 0 {
		fmt.Fprintf(a.Err, "to resume the paused jobs that use it, run %s\n", a.command("continue", paused...))
	}
	return nil
}

func newRemoteList(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"},
		Short:   "List the cluster's remotes",
		Long:    "List the remotes with their providers, endpoints and sources of credentials.",
		Example: "  brigade ctl remote list",
		Args:    term.ArgCount(0, 0), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withRemotes(cmd, f, func(ctx context.Context, c *client.Client) error {
				list, err := c.Remotes(ctx)
				if err != nil {
					return err
				}
				if term.WantsJSON(cmd) || len(list.Remotes) == 0 {
					return a.print(cmd, list, "the cluster has no remotes; add one with brigade ctl remote add")
				}
				var views []remote.View
				for i := range list.Remotes {
					a.warnOfUnreadable(&list.Remotes[i])
					views = append(views, viewOf(&list.Remotes[i]))
				}
				return render.Remotes(a.Out, views, render.ServerOnNodes)
			})
		},
	}
}

func (a *app) warnOfUnreadable(r *client.RemoteInfo) {
	if r.Problem != "" {
		a.Warnf("%s", r.Problem)
	}
}

func newRemoteShow(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:     "show NAME",
		Short:   "Show a remote of the cluster, and the jobs that use it",
		Long:    "Show a remote's settings. Stored secrets appear as ***.",
		Example: "  brigade ctl remote show nas",
		Args:    term.ArgCount(1, 1), ValidArgsFunction: a.completeRemotes(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := remoteName(args[0])
			if err != nil {
				return err
			}
			return a.withRemotes(cmd, f, func(ctx context.Context, c *client.Client) error {
				r, err := c.Remote(ctx, name)
				if err != nil {
					return err
				}
				if term.WantsJSON(cmd) {
					return a.PrintJSON(r)
				}
				a.warnOfUnreadable(&r.RemoteInfo)
				out := &render.Printer{W: a.Out, Err: render.Remote(a.Out, viewOf(&r.RemoteInfo))}
				for _, j := range r.Jobs {
					out.Line("%-18s %s (%s)", "job", display.Printable(j.ID), display.Printable(string(j.State)))
				}
				return out.Err
			})
		},
	}
}

func newRemoteRemove(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use: "rm NAME...", Aliases: []string{"remove", "delete"},
		Short: "Remove remotes from the cluster",
		Long: `Remove remotes and their stored secrets. No objects are deleted. A remote cannot
be removed while an unfinished job uses it. Finished jobs keep their reports,
but cannot run again without it.`,
		Example: "  brigade ctl remote rm nas",
		Args:    term.ArgCount(1, fsm.MaxRemotes), ValidArgsFunction: a.completeRemotes(f, fsm.MaxRemotes),
		RunE: func(cmd *cobra.Command, args []string) error {
			names := make([]string, len(args))
			for i, arg := range args {
				var err error
				if names[i], err = remoteName(arg); err != nil {
					return err
				}
			}
			return a.withRemotes(cmd, f, func(ctx context.Context, c *client.Client) error {
				for i, name := range names {
					if err := c.RemoveRemote(ctx, name); err != nil {
						return afterPartial(err, "removed", names[:i])
					}
				}
				return a.print(cmd, map[string]any{"removed": names}, "removed %s", strings.Join(names, ", "))
			})
		},
	}
}

// afterPartial adds to an error the remotes for which a command had already succeeded.
func afterPartial(err error, verb string, done []string) error {
	if len(done) == 0 {
		return err
	}
	return fmt.Errorf("%w; already %s: %s", err, verb, strings.Join(done, ", "))
}

// completeRemotes returns a function that completes up to maxArgs distinct names of remotes.
func (a *app) completeRemotes(f *clientFlags, maxArgs int) cobra.CompletionFunc {
	names := func(ctx context.Context, c *client.Client) (words []cobra.Completion, err error) {
		list, err := c.Remotes(ctx)
		for i := range list.Remotes {
			words = append(words, list.Remotes[i].Definition.Name)
		}
		return words, err
	}
	return func(cmd *cobra.Command, given []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(given) >= maxArgs {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return term.FilterPrefix(word, without(a.queryCompletions(cmd, f, names), given)), cobra.ShellCompDirectiveNoFileComp
	}
}
