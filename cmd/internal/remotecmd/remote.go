// Package remotecmd implements `brigade remote`, which manages the named remotes of this machine.
package remotecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/suggest"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// maxNames is the maximum number of remotes that one command takes.
const maxNames = 1000

// New returns the `brigade remote` command.
func New(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remote",
		Short: "Manage named remotes on this machine",
		Long: `A remote gives a name to a store's endpoint, options and credentials. Once it
exists, NAME:bucket/prefix is a location in commands and job files.

Remotes are kept in ~/.config/brigade/remotes.json, or in the file named by
BRIGADE_REMOTES_FILE. Their secrets are encrypted and never shown.`,
		Example: `  brigade remote add nas --endpoint https://nas.example.com:9000 --access-key backup
  brigade import ./photos nas:archive/photos/`,
		Args: term.KnownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newAdd(env), newList(env), newShow(env), newEdit(env), newRemove(env), newImport(env), newTest(env))
	return cmd
}

func newAdd(env *cli.Env) *cobra.Command {
	var flags cli.RemoteFlags
	var replace bool
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Add a remote",
		Long: `Add a remote. On a terminal, also try the connection, and warn if it fails.

Secrets are never given on the command line. With --access-key on a terminal,
you are asked for the secret key. The value - reads a secret from standard
input, and env:NAME or file:PATH reads it whenever the remote is used. Without
an access key, the provider's default credentials are used.`,
		Example: `  brigade remote add nas --endpoint https://nas.example.com:9000 --access-key backup
  brigade remote add aws --region eu-west-1 --profile archive
  brigade remote add hz --provider oss --region cn-hangzhou --access-key env:OSS_ID --secret-key env:OSS_SECRET`,
		Args:              term.ArgCount(1, 1),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			def := &remote.Definition{Name: nameOf(args[0])}
			if err := remote.CheckName(def.Name); err != nil {
				return exitcode.UsageError(err)
			}
			// Fail before the user types a secret. Add repeats the check under the lock.
			if names, _ := env.Remotes().Names(); !replace && slices.Contains(names, def.Name) {
				return explain(fmt.Errorf("remote %s %w", def.Name, remote.ErrExists))
			}
			if err := flags.Apply(env, def); err != nil {
				return err
			}
			noteAddresses(cmd.Context(), env, def.Name)
			if err := env.Remotes().Add(cmd.Context(), replace, def); err != nil {
				return explain(err)
			}
			warnOfIgnored(cmd.Context(), env, def.View())
			err := confirm(env, cmd, def.View(), "added remote %s%s", def.Name, env.AddedSuffix(def.Name))
			tryConnection(cmd.Context(), env, def.Name)
			return err
		},
	}
	flags.Register(cmd, false)
	cmd.Flags().BoolVar(&replace, "replace", false, "replace a remote that has the same name")
	return cmd
}

func newEdit(env *cli.Env) *cobra.Command {
	var flags cli.RemoteFlags
	var keep bool
	cmd := &cobra.Command{
		Use:   "edit NAME",
		Short: "Change a remote's settings or credentials",
		Long: `Change the settings that you give, and keep the others. Jobs use the new
credentials from their next run or pass.

If a change sends the stored credentials to another server, give them again or
add --keep-credentials. Jobs that used the old server are not resumed on the new
one.`,
		Example: `  brigade remote edit nas --access-key backup2
  brigade remote edit nas --option path_style=true --unset proxy`,
		Args:              term.ArgCount(1, 1),
		ValidArgsFunction: completeNames(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			if n := cmd.Flags().NFlag(); n == 0 || n == 1 && cmd.Flags().Changed("json") {
				return exitcode.UsageError(errors.New("nothing to change; see brigade remote edit --help"))
			}
			view, err := find(env, args[0])
			if err != nil {
				return err
			}
			if err := flags.Read(env); err != nil {
				return err
			}
			noteAddresses(cmd.Context(), env, view.Name)
			err = env.Remotes().Edit(cmd.Context(), view.Name, func(def *remote.Definition) error {
				before := def.Location("", "")
				if err := flags.Apply(env, def); err != nil {
					return err
				}
				before.Options.Set("path_style", def.Options["path_style"]) // either style addresses the same server
				if def.SecretKey != "" && !keep && !flags.SetsCredentials() && !def.Reaches(env.Stores, before) {
					return exitcode.UsageError(errors.New("this change would send the remote's credentials to another server; " +
						"give them again, or add --keep-credentials"))
				}
				view = def.View()
				return nil
			})
			if err != nil {
				return explain(err)
			}
			err = confirm(env, cmd, view, "changed remote %s", view.Name)
			tryConnection(cmd.Context(), env, view.Name)
			return err
		},
	}
	flags.Register(cmd, true)
	cmd.Flags().BoolVar(&keep, "keep-credentials", false, "keep the credentials although the server changes")
	return cmd
}

func newList(env *cli.Env) *cobra.Command {
	var onlyNames bool
	cmd := &cobra.Command{
		Use:               "list",
		Aliases:           []string{"ls"},
		Short:             "List the remotes",
		Long:              "List the remotes with their providers, endpoints and sources of credentials.",
		Example:           "  brigade remote list",
		Args:              term.ArgCount(0, 0),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			views, err := env.UserRemotes().Views(func(err error) { env.Warnf("%v", err) })
			warnOfIgnored(cmd.Context(), env, views...)
			switch {
			case err != nil:
				return exitcode.FatalError(err)
			case onlyNames:
				out := &render.Printer{W: env.Out}
				for _, view := range views {
					out.Line("%s:", view.Name)
				}
				return out.Err
			case term.WantsJSON(cmd):
				return env.PrintJSON(map[string]any{"remotes": views})
			case len(views) == 0:
				if len(env.ClusterRemotes()) > 0 {
					fmt.Fprintln(env.Err, "note: the cluster has remotes of its own; see brigade ctl remote list")
				}
				_, err := fmt.Fprintln(env.Out, "no remotes; add one with brigade remote add")
				return err
			}
			return render.Remotes(env.Out, views, func(v remote.View) string { return endpointOf(cmd.Context(), env, v) })
		},
	}
	cmd.Flags().BoolVar(&onlyNames, "names", false, "print only the names, as rclone's listremotes does")
	cmd.Flag("names").Hidden = true
	return cmd
}

// configOf returns the configuration with which this machine opens a remote's stores. It lacks the
// credentials if they cannot be read.
func configOf(env *cli.Env, v remote.View) store.Config {
	if def, _ := env.UserRemotes().Lookup(v.Name); def != nil {
		if cfg, err := def.Resolve("bucket", ""); err == nil {
			return cfg
		}
	}
	def := remote.Definition(v)
	return store.Config{Location: def.Location("bucket", ""), SelfContained: def.SelfContained()}
}

// endpointOf returns the server that an s3 remote without an endpoint uses on this machine.
func endpointOf(ctx context.Context, env *cli.Env, v remote.View) string {
	cfg := configOf(env, v)
	endpoint, err := s3.Endpoint(ctx, cfg)
	switch {
	case err != nil:
		return "unknown: the AWS configuration cannot be read"
	case cfg.SelfContained && endpoint == s3.AmazonEndpoint(v.Region):
		return endpoint
	}
	return store.RedactURLs(endpoint) + " (AWS configuration)"
}

// warnOfIgnored warns about the remotes that use Amazon S3 although the machine names another server.
func warnOfIgnored(ctx context.Context, env *cli.Env, views ...remote.View) {
	for _, v := range views {
		if v.Provider != "s3" || v.Endpoint != "" {
			continue
		}
		if ignored := s3.Ignored(ctx, configOf(env, v)); ignored != "" {
			env.Warnf("%s: %s", v.Name, ignored)
		}
	}
}

func newShow(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "show NAME",
		Short:             "Show a remote's settings",
		Long:              "Show a remote's settings. Stored secrets appear as ***.",
		Example:           "  brigade remote show nas",
		Args:              term.ArgCount(1, 1),
		ValidArgsFunction: completeNames(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			view, err := findUsable(env, args[0])
			warnOfIgnored(cmd.Context(), env, view)
			switch {
			case err != nil:
				return err
			case term.WantsJSON(cmd):
				return env.PrintJSON(view)
			}
			return render.Remote(env.Out, view)
		},
	}
}

func newRemove(env *cli.Env) *cobra.Command {
	return &cobra.Command{
		Use:               "rm NAME...",
		Aliases:           []string{"remove", "delete"},
		Short:             "Remove remotes",
		Long:              "Remove remotes and their stored secrets. No objects are deleted.",
		Example:           "  brigade remote rm nas",
		Args:              term.ArgCount(1, maxNames),
		ValidArgsFunction: completeNames(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			var names []string
			for _, arg := range args {
				names = append(names, nameOf(arg))
			}
			noteAddresses(cmd.Context(), env, names...)
			err := env.Remotes().Remove(cmd.Context(), names...)
			if errors.Is(err, remote.ErrNotFound) {
				err = cmp.Or(explainMissing(env, names), err)
			}
			if err != nil {
				return explain(err)
			}
			return confirm(env, cmd, map[string]any{"removed": names}, "removed %s", strings.Join(names, ", "))
		},
	}
}

// explainMissing returns an error for the first of the names that only the cluster has, or nil.
func explainMissing(env *cli.Env, names []string) error {
	own, _ := env.Remotes().Names() // The caller has just read the file.
	inCluster := env.ClusterRemotes()
	for _, name := range names {
		if !slices.Contains(own, name) && slices.Contains(inCluster, name) {
			return onlyInCluster(name)
		}
	}
	return nil
}

// nameOf returns the name in an argument, which may end with a colon as it does in a location.
func nameOf(arg string) string { return strings.TrimSuffix(arg, ":") }

// find returns the settings of the remote that an argument names.
func find(env *cli.Env, arg string) (remote.View, error) {
	name := nameOf(arg)
	if err := remote.CheckName(name); err != nil {
		return remote.View{}, exitcode.UsageError(err)
	}
	views, err := env.Remotes().Views()
	if err != nil {
		return remote.View{}, exitcode.FatalError(err)
	}
	var names []string
	for _, view := range views {
		if view.Name == name {
			return view, nil
		}
		names = append(names, view.Name)
	}
	if slices.Contains(env.ClusterRemotes(), name) {
		return remote.View{}, onlyInCluster(name)
	}
	if near := suggest.Nearest(name, names); near != "" {
		return remote.View{}, exitcode.FatalError(fmt.Errorf("remote %s does not exist; did you mean %s?", name, near))
	}
	return remote.View{}, explain(fmt.Errorf("remote %s %w", name, remote.ErrNotFound))
}

// onlyInCluster returns the error for a remote that this machine lacks and its node's cluster has.
func onlyInCluster(name string) error {
	return exitcode.FatalError(fmt.Errorf("remote %s %w on this machine, but the cluster has one; see brigade ctl remote list",
		name, remote.ErrNotFound))
}

// findUsable is like find, but also accepts a remote that the environment defines.
func findUsable(env *cli.Env, arg string) (remote.View, error) {
	view, err := find(env, arg)
	if def, _ := env.UserRemotes().Lookup(nameOf(arg)); err != nil && def != nil {
		return def.View(), nil
	}
	return view, err
}

// explain adds an exit code and a remedy to an error from the file of remotes.
func explain(err error) error {
	if _, hasCode := errors.AsType[*exitcode.Error](err); hasCode {
		return err
	}
	switch {
	case errors.Is(err, remote.ErrExists):
		err = fmt.Errorf("%w; choose another name, or add --replace", err)
	case errors.Is(err, remote.ErrNotFound):
		err = fmt.Errorf("%w; see brigade remote list", err)
	}
	return exitcode.FatalError(err)
}

// confirm prints the result of a command: the document with --json, and otherwise the message.
func confirm(env *cli.Env, cmd *cobra.Command, document any, format string, args ...any) error {
	if term.WantsJSON(cmd) {
		return env.PrintJSON(document)
	}
	_, err := fmt.Fprintf(env.Out, format+"\n", args...)
	return err
}

// completeNames completes the names of the remotes that are not yet on the command line.
func completeNames(env *cli.Env) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]cobra.Completion, cobra.ShellCompDirective) {
		names, err := env.Remotes().Names()
		if err != nil || cmd.ValidateArgs(append(slices.Clone(args), word)) != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		names = slices.DeleteFunc(names, func(name string) bool { return slices.Contains(args, name) })
		return term.FilterPrefix(word, names), cobra.ShellCompDirectiveNoFileComp
	}
}
