package ctl

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlMail(a *app, f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "mail",
		Short: "Test email notifications",
		Long: `Test the email settings that were made with "brigade ctl set mail.KEY=VALUE".

To see the settings, the notification queue and the last delivery error, run
"brigade ctl status --mail".`,
		Example: "  brigade ctl mail test",
		Args:    term.KnownCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(&cobra.Command{
		Use:   "test [ADDR]",
		Short: "Send a test email to all recipients, or to one address",
		Long: `Send a test email from the leader and print the mail server's response for each
recipient. Without ADDR, the email goes to every address in mail.to.

Requires the admin role.`,
		Example: "  brigade ctl mail test\n  brigade ctl mail test ops@example.com",
		Args:    term.ArgCount(0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var test client.NoticeTest
			if len(args) == 1 {
				test.To = args[0]
			}
			return a.testNotices(cmd, f, test)
		},
	})
	return cmd
}

func newCtlWebhook(a *app, f *clientFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "webhook",
		Short: "Test webhook notifications",
		Long: `Test a webhook that was configured with
"brigade ctl set webhook.NAME.KEY=VALUE".`,
		Example: "  brigade ctl webhook test chat",
		Args:    term.KnownCommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(&cobra.Command{
		Use:   "test NAME",
		Short: "Send a test message to a webhook",
		Long: `Send a test message from the leader to the webhook NAME, and print the result.

Requires the admin role.`,
		Example: "  brigade ctl webhook test chat",
		Args:    term.ArgCount(1, 1), ValidArgsFunction: a.completeWebhooks(f),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.testNotices(cmd, f, client.NoticeTest{Webhook: args[0]})
		},
	})
	return cmd
}

func (a *app) testNotices(cmd *cobra.Command, f *clientFlags, test client.NoticeTest) error {
	return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
		done, err := c.TestNotices(ctx, test)
		if err != nil {
			return err
		}
		failed := 0
		for _, r := range done.Results {
			if !r.OK {
				failed++
			}
		}
		if term.WantsJSON(cmd) {
			err = a.PrintJSON(done)
		} else {
			err = a.printTests(done.Results)
		}
		if err == nil && failed > 0 {
			return exitcode.FatalError(fmt.Errorf("%d of %s could not be delivered", failed,
				display.Plural(int64(len(done.Results)), "test message", "test messages")))
		}
		return err
	})
}

func (a *app) printTests(results []client.NoticeTested) error {
	for _, r := range results {
		text := display.Printable(r.Name) + ": accepted"
		if !r.OK {
			text = display.Printable(r.Name) + ": not accepted"
		}
		if r.Server != "" {
			text += " by " + strings.Replace(display.Printable(r.Server), " (none)", " (not encrypted)", 1)
		}
		if !r.OK {
			text += ": " + display.Printable(r.Problem)
		}
		if _, err := fmt.Fprintln(a.Out, text); err != nil {
			return err
		}
	}
	return nil
}

// noticesText formats the notification settings, the queue and the recipients.
func noticesText(d *client.NoticeStatus) string {
	var b strings.Builder
	b.WriteString(settingTable(d.Settings))
	fmt.Fprintf(&b, "\n\n%s\n", noticesLine(d))
	if len(d.Receivers) == 0 {
		b.WriteString("notifications are not configured; set mail.from and mail.to, or webhook.NAME.url")
		return b.String()
	}
	g := render.Table{Header: []string{"recipient", "scope", "last error"}, Shrink: []int{3}, Wrap: []int{3}}
	for _, r := range d.Receivers {
		about, problem := "cluster", "none"
		if !r.Cluster {
			about = "job"
		}
		if r.Problem != "" {
			problem = display.Printable(r.Problem)
		}
		if r.ProblemAt != nil {
			problem = r.ProblemAt.Format(time.RFC3339) + " " + problem
		}
		g.Add(display.Printable(r.Name), about, problem)
	}
	b.WriteString(g.String())
	return b.String()
}

func noticesLine(d *client.NoticeStatus) string {
	return fmt.Sprintf("notifications: %s queued, %s dropped", humanize.Comma(int64(d.Waiting)), humanize.Comma(int64(d.Dropped)))
}
