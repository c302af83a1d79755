package ctl

import (
	"cmp"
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
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote"
)

func newRemoteImport(a *app, f *clientFlags) *cobra.Command {
	var from cli.RemoteImport
	var local, replace bool
	cmd := &cobra.Command{
		Use:   "import NAME...",
		Short: "Import remotes into the cluster from this machine or another tool",
		Long: `Import the named remotes from another tool's configuration file or, with
--local, from the remotes of this machine. Write OLD=NEW to give a remote
another name. References (env:NAME, file:PATH) are read once, on this machine.`,
		Example: `  brigade ctl remote import --local nas
  brigade ctl remote import --rclone ~/.config/rclone/rclone.conf nas aws`,
		Args: term.ArgCount(0, fsm.MaxRemotes), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			read := from.Read
			switch {
			case local == from.Given():
				return exitcode.UsageError(errors.New("give either --local, or one of --rclone, --mc, --ossutil and --coscli with its file"))
			case local:
				read = readLocalRemotes
			}
			defs, err := read(a.Env, args)
			if err != nil {
				return err
			}
			for _, def := range defs {
				if err := def.Inline(); err != nil {
					return exitcode.UsageError(err)
				}
			}
			return a.withRemotes(cmd, f, func(ctx context.Context, c *client.Client) error {
				return a.importRemotes(ctx, cmd, c, defs, replace)
			})
		},
	}
	from.Register(cmd)
	cmd.Flags().BoolVar(&local, "local", false, "import from the remotes of this machine")
	cmd.Flags().BoolVar(&replace, "replace", false, "replace a remote that has the same name")
	return cmd
}

// readLocalRemotes returns the named remotes of this machine. A name may have the form OLD=NEW.
func readLocalRemotes(env *cli.Env, names []string) (defs []*remote.Definition, err error) {
	if len(names) == 0 {
		return nil, exitcode.UsageError(errors.New("name the remotes to import; see brigade remote list"))
	}
	for _, arg := range names {
		old, renamed, _ := strings.Cut(arg, "=")
		if old, err = remoteName(old); err != nil {
			return nil, err
		}
		def, err := env.UserRemotes().Lookup(old)
		switch {
		case err != nil:
			return nil, exitcode.FatalError(err)
		case def == nil:
			return nil, exitcode.FatalError(fmt.Errorf("this machine has no remote named %s; see brigade remote list", old))
		}
		if def.Name, err = remoteName(cmp.Or(renamed, old)); err != nil {
			return nil, err
		}
		defs = append(defs, def)
	}
	return defs, nil
}

// importRemotes adds remotes to the cluster. Unless replace is set, it adds none if a name is taken.
func (a *app) importRemotes(ctx context.Context, cmd *cobra.Command, c *client.Client, defs []*remote.Definition, replace bool) error {
	existing, err := c.Remotes(ctx)
	if err != nil {
		return err
	}
	for _, def := range defs {
		if !replace && slices.ContainsFunc(existing.Remotes, func(r client.RemoteInfo) bool { return r.Definition.Name == def.Name }) {
			return fmt.Errorf("the cluster already has a remote named %s; choose another name, or add --replace; nothing was imported", def.Name)
		}
	}
	var names []string
	imported := &client.RemoteList{}
	for _, def := range defs {
		added, err := putRemote(ctx, c, def, replace)
		if err != nil {
			return afterPartial(fmt.Errorf("remote %s: %w", def.Name, err), "imported", names)
		}
		names, imported.Remotes, imported.Freshness = append(names, def.Name), append(imported.Remotes, added.RemoteInfo), added.Freshness
	}
	return a.print(cmd, imported, "imported %s", strings.Join(names, ", "))
}
