package ctl

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

// NewNodeInvite returns the `brigade node invite` command with its subcommands.
func NewNodeInvite(env *cli.Env) *cobra.Command {
	a := &app{Env: env}
	f := &clientFlags{}
	var uses int
	var ttl string
	var worker bool
	cmd := &cobra.Command{
		Use: "invite", Short: "Invite another machine to join the cluster",
		Long: `Create an invitation, and print its token and the command to run on the new
machine. That command asks for the token and exchanges it for the cluster key,
so keep the token secret. You need the admin role.

Only the token is written to stdout. It cannot be shown again, because the
cluster stores only its hash.`,
		Example: `  brigade node invite
  brigade node invite --uses 20 --ttl 1d > invitation
  brigade node invite --worker --ttl 30d > invitation`,
		Args: term.KnownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			lifetime, err := parseLifetime(ttl)
			switch {
			case err != nil || lifetime == 0:
				return exitcode.BadFlag("ttl", "invalid duration %q; expected a value from 1s to 365d, such as 30m or 7d", ttl)
			case uses < 1 || uses > fsm.MaxInvitationUses:
				return exitcode.BadFlag("uses", "%d is out of range; allowed: 1 to %d", uses, fsm.MaxInvitationUses)
			}
			wanted := client.NewInvitation{Uses: uses, TTL: int64(lifetime / time.Second), Worker: worker}
			if worker && !cmd.Flags().Changed("uses") {
				wanted.Uses = 0
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				return a.invite(ctx, cmd, c, wanted)
			})
		},

		SuggestionsMinimumDistance: 2,
	}
	f.register(cmd.PersistentFlags())
	cmd.Flags().IntVar(&uses, "uses", 1, "let `N` machines join with this invitation")
	cmd.Flags().StringVar(&ttl, "ttl", "1h", "expire the invitation after `DURATION`, from 1s to 365d")
	cmd.Flags().BoolVar(&worker, "worker", false, "admit only temporary workers, and by default any number of them")
	cmd.AddCommand(newInviteList(a, f), newInviteRevoke(a, f))
	return cmd
}

// invite creates an invitation. It prints the token to stdout, and the instructions to stderr.
func (a *app) invite(ctx context.Context, cmd *cobra.Command, c *client.Client, wanted client.NewInvitation) error {
	made, err := c.Invite(ctx, wanted)
	if err != nil {
		return err
	}
	if !term.WantsJSON(cmd) {
		fmt.Fprintf(a.Err, "On the new machine, run:\n\n  %s\n\nIt asks for this token, which admits %s until %s:\n\n",
			display.Printable(made.Command), admitted(made.Uses, wanted.Worker), made.ExpiresAt.Format(time.RFC3339))
	}
	return a.print(cmd, made, "%s", made.Token)
}

// admitted describes the machines that an invitation admits.
func admitted(uses int, worker bool) string {
	switch {
	case !worker:
		return display.Plural(int64(uses), "machine", "machines")
	case uses == 0:
		return "any number of temporary workers"
	}
	return display.Plural(int64(uses), "temporary worker", "temporary workers")
}

func newInviteList(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List invitations",
		Long:    `List the ID, state, number of uses and expiry time of each invitation.`,
		Example: "  brigade node invite list",
		Args:    term.ArgCount(0, 0),
		RunE: a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, _ []string) error {
			list, err := c.Invitations(ctx)
			if err != nil {
				return err
			}
			a.warnIfNoLeader(list.Freshness)
			if len(list.Invitations) == 0 {
				return a.print(cmd, list, "there are no invitations; create one with brigade node invite")
			}
			table := render.Table{Header: []string{"id", "state", "used", "expires"}}
			for _, v := range list.Invitations {
				used := fmt.Sprintf("%d of %d", v.Used, v.Uses)
				if v.Worker {
					used = fmt.Sprintf("%d of %s", v.Used, admitted(v.Uses, true))
				}
				table.Add(v.ID, v.State, used, v.ExpiresAt.Format(time.RFC3339))
			}
			return a.print(cmd, list, "%s", table.String())
		}),
	}
}

func newInviteRevoke(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use: "revoke ID...", Short: "Revoke invitations",
		Long: `Revoke invitations, so that no further machine can join with them. The nodes
that have already joined are not affected.`,
		Example: "  brigade node invite revoke 0123456789abcdef",
		Args:    term.ArgCount(1, maxIDs), ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, ids []string) error {
			return each(ids, func(id string) error {
				if err := c.RevokeInvitation(ctx, id); err != nil {
					return err
				}
				return a.print(cmd, map[string]string{"id": id}, "invitation %s revoked", id)
			})
		}),
	}
}
