package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlToken(a *app, f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Create, list and remove API tokens",
		Long: `Manage API tokens. A token gives a person or program access to the cluster from
any machine. Its role determines what it can do:

  viewer    view jobs, nodes and settings
  operator  also submit, control and remove jobs, drain nodes and view the
            history
  admin     also change settings, create and remove tokens, and stop and
            remove nodes
  events    only submit events and changed keys for one job

The cluster stores only a hash of each token. The token in a node's data
directory has the admin role and is not listed.`,
		Example: `  brigade ctl token add alice --role operator --expires 30d --out alice.token
  brigade ctl token list
  brigade ctl token rm alice`,
		Args: term.KnownCommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },

		SuggestionsMinimumDistance: 2,
	}
	cmd.AddCommand(newTokenAdd(a, f), newTokenList(a, f), newTokenRemove(a, f))
	return cmd
}

func newTokenAdd(a *app, f *clientFlags) *cobra.Command {
	var role, expires, out, jobID string
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Create an API token",
		Long: `Create a token and print it, or write it with --out to a new file that only its
owner can read. The token cannot be displayed again later.

The token file is all you need to connect from another machine:

  brigade ctl --addr HOST:7460 --token-file FILE status

The token identifies the cluster's certificate authority (CA), so clients never
send it to a server outside the cluster. This does not apply to a token created
on a node that listens on loopback without TLS.`,
		Example: `  brigade ctl token add alice --role operator --expires 30d --out alice.token
  brigade ctl token add grafana --role viewer > grafana.token
  brigade ctl token add photos-events --role events --job photos`,
		Args: term.ArgCount(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			wanted, err := parseJobToken(args[0], role, expires, jobID)
			if err != nil {
				return err
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				return a.addToken(ctx, cmd, c, wanted, out)
			})
		},
	}
	cmd.Flags().StringVar(&role, "role", "", "the token's `ROLE`: viewer, operator, admin or events")
	cmd.Flags().StringVar(&jobID, "job", "", "with --role events, the `ID` of the job that the token is for")
	term.CompleteFlag(cmd, "job", a.completeJobFlag(f))
	term.CompleteFlag(cmd, "role", term.OneOf(string(fsm.Viewer), string(fsm.Operator), string(fsm.Admin), string(fsm.EventSender)))
	cmd.Flags().StringVar(&expires, "expires", "", "expire the token after `DURATION`, such as 12h or 30d (default: never)")
	cmd.Flags().StringVar(&out, "out", "", "write the token to a new `FILE` with mode 0600 instead of printing it")
	return cmd
}

// addToken creates a token and prints it, or writes it to the given file.
func (a *app) addToken(ctx context.Context, cmd *cobra.Command, c *client.Client, wanted client.NewToken, out string) error {
	if out != "" {
		return a.addTokenFile(ctx, cmd, c, wanted, out)
	}
	made, err := c.AddToken(ctx, wanted)
	if err != nil {
		return err
	}
	return a.print(cmd, made, "%s", made.Token)
}

// addTokenFile creates a token and writes it to a new file. It creates the file first, so that a
// bad path does not leave an unusable token behind.
func (a *app) addTokenFile(ctx context.Context, cmd *cobra.Command, c *client.Client, wanted client.NewToken, out string) error {
	file, err := os.OpenFile(out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s already exists; choose a different file name", out)
	}
	if err != nil {
		return fmt.Errorf("create token file: %w", err)
	}
	made, err := c.AddToken(ctx, wanted)
	if err != nil {
		return errors.Join(err, file.Close(), os.Remove(out))
	}
	_, err = io.WriteString(file, made.Token+"\n")
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("write token file: %w; remove the token with %s", err, a.command("token rm", wanted.Name))
	}
	if term.WantsJSON(cmd) {
		return a.PrintJSON(struct {
			client.TokenInfo
			File string `json:"file"`
		}{made.TokenInfo, out})
	}
	_, err = fmt.Fprintf(a.Out, "wrote %s: token %s, role %s, valid %s\n", out, made.Name, made.Role, validUntil(&made.TokenInfo))
	return err
}

func validUntil(t *client.TokenInfo) string {
	switch {
	case t.ExpiresAt == nil:
		return "until revoked"
	case t.Expired:
		return "until " + t.ExpiresAt.Format(time.RFC3339) + " (expired)"
	}
	return "until " + t.ExpiresAt.Format(time.RFC3339)
}

// parseJobToken is like parseToken, but also accepts the role events with the value of --job.
func parseJobToken(name, role, expires, jobID string) (client.NewToken, error) {
	if (fsm.Role(role) == fsm.EventSender) != (jobID != "") {
		return client.NewToken{}, exitcode.UsageError(errors.New("flags --role events and --job must be used together"))
	}
	if jobID == "" {
		return parseToken(name, role, expires, true)
	}
	wanted, err := parseToken(name, "", expires, false)
	wanted.Role, wanted.Job = fsm.EventSender, jobID
	return wanted, err
}

// parseToken builds a token request from the values of --role and --expires.
func parseToken(name, role, expires string, needsRole bool) (client.NewToken, error) {
	if (needsRole || role != "") && !fsm.Role(role).Valid() {
		return client.NewToken{}, exitcode.UsageError(fmt.Errorf("flag --role: unknown role %q; allowed: viewer, operator, admin", role))
	}
	lifetime, err := parseLifetime(expires)
	if err != nil {
		return client.NewToken{}, exitcode.UsageError(fmt.Errorf("flag --expires: %w", err))
	}
	return client.NewToken{Name: name, Role: fsm.Role(role), ExpiresIn: int64(lifetime / time.Second)}, nil
}

// parseLifetime parses a duration such as 30d or 2w, or any format that time.ParseDuration accepts.
// For "" it returns 0, which means no expiry.
func parseLifetime(text string) (time.Duration, error) {
	const day = 24 * time.Hour
	if text == "" {
		return 0, nil
	}
	bad := fmt.Errorf("invalid duration %q; expected a value from 1s to 5000w, such as 12h, 30d or 52w", text)
	d, err := time.ParseDuration(text)
	for suffix, unit := range map[string]time.Duration{"d": day, "w": 7 * day} {
		number, ok := strings.CutSuffix(text, suffix)
		if !ok {
			continue
		}
		n, nerr := strconv.Atoi(number)
		if nerr != nil || n < 1 || n > int(5000*7*day/unit) {
			return 0, bad
		}
		d, err = time.Duration(n)*unit, nil
	}
	if err != nil || d < time.Second || d > 5000*7*day {
		return 0, bad
	}
	return d, nil
}

func newTokenList(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List API tokens",
		Long: `List the name, role, creation date and expiry time of each token that was
created with "brigade ctl token add". The tokens themselves cannot be shown,
because the cluster does not store them.`,
		Example: "  brigade ctl token list",
		Args:    term.ArgCount(0, 0),
		RunE: a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, _ []string) error {
			list, err := c.Tokens(ctx)
			if err != nil {
				return err
			}
			a.warnIfNoLeader(list.Freshness)
			if len(list.Tokens) == 0 {
				return a.print(cmd, list, "no tokens have been created; create one with brigade ctl token add")
			}
			return a.print(cmd, list, "%s", tokenTable(list.Tokens))
		}),
	}
}

func tokenTable(tokens []client.TokenInfo) string {
	g := render.Table{Header: []string{"name", "role", "created", "valid"}, Shrink: []int{1}}
	for i := range tokens {
		t := &tokens[i]
		role := string(t.Role)
		if t.Job != "" {
			role += " of " + t.Job
		}
		g.Add(t.Name, role, t.CreatedAt.Format(time.DateOnly), validUntil(t))
	}
	return g.String()
}

func newTokenRemove(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "rm NAME...",
		Short: "Revoke API tokens",
		Long: `Revoke tokens so that they can no longer be used. A node that is disconnected
from the leader continues to accept them until it reconnects.`,
		ValidArgsFunction: a.completeTokens(f),
		Example:           "  brigade ctl token rm alice",
		Args:              term.ArgCount(1, maxIDs),
		RunE: a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, names []string) error {
			return each(names, func(name string) error {
				if err := c.RemoveToken(ctx, name); err != nil {
					return err
				}
				return a.print(cmd, map[string]string{"name": name}, "%s removed", name)
			})
		}),
	}
}

func newCtlCA(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "ca",
		Short: "Print the cluster's CA certificate",
		Long: `Print the certificate of the cluster's certificate authority (CA) in PEM format.
Give it to curl, browsers or monitoring tools so that they trust the API of
every node. The nodes' certificates are issued for the name brigade-api. The CA
certificate is not secret.

"brigade ctl" does not need this certificate, because it verifies nodes against
the CA that the token file identifies.`,
		Example: `  brigade ctl --addr 10.0.0.1:7460 --token-file alice.token ca > brigade.pem
  curl --cacert brigade.pem --connect-to brigade-api:7460:10.0.0.1:7460 https://brigade-api:7460/healthz`,
		Args: term.ArgCount(0, 0),
		RunE: a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, _ []string) error {
			text, err := c.Authority(ctx)
			if errors.Is(err, client.ErrNoAuthority) {
				return fmt.Errorf("%w; by default, a node uses TLS only if remote access to its API is enabled", err)
			}
			if err != nil {
				return err
			}
			if term.WantsJSON(cmd) {
				return a.PrintJSON(map[string]string{"certificate": string(text)})
			}
			_, err = a.Out.Write(text)
			return err
		}),
	}
}
