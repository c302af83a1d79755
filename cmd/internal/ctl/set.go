package ctl

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/render"
)

// maxCAFile is the maximum size of a certificate file that ctl reads, in bytes. The node enforces a
// lower limit on the setting.
const maxCAFile = 64 << 10

// setFlags holds the flags of `ctl set`, which exist for compatibility with the old tools.
type setFlags struct {
	maxJobs, maxTasks string
	from, to          string
}

func newCtlSet(a *app, f *clientFlags) *cobra.Command {
	s := &setFlags{}
	cmd := &cobra.Command{
		Use:   "set [KEY=VALUE...]",
		Short: "Show or change cluster settings",
		Long: `Change cluster settings. Changes take effect on all nodes without a restart, and
require the admin role. An empty value (KEY=) resets a setting to its default.
Without arguments, list every setting with its value, origin and description.

Secrets (mail.password, mail.oauth.client_secret, mail.oauth.refresh_token,
webhook.NAME.url and webhook.NAME.secret) cannot be given directly on the command
line. Use KEY=env:NAME or KEY=file:PATH, or give KEY alone to be prompted for the
value. Secrets are encrypted with the cluster key and shown as ***.

mail.ca_file=PATH uploads the contents of the file.`,
		Example: `  brigade ctl set
  brigade ctl set max-worker-num=16 log.level=debug
  brigade ctl set --max-master-num 2
  brigade ctl set mail.from=brigade@example.com mail.user=brigade@example.com mail.to=ops@example.com mail.password
  brigade ctl set webhook.chat.kind=slack webhook.chat.url=file:/root/slack.url`,
		Args: term.ArgCount(0, maxIDs), ValidArgsFunction: a.completeSettings(f),
		RunE: func(cmd *cobra.Command, args []string) error {
			change, err := a.settingsOf(cmd, s, args)
			if err != nil {
				return err
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				return a.set(ctx, cmd, c, change)
			})
		},
	}
	cmd.Flags().StringVar(&s.maxJobs, settings.MaxJobs, "", "run at most `N` jobs concurrently")
	cmd.Flags().StringVar(&s.maxTasks, settings.MaxTasks, "", "run at most `N` tasks concurrently on each node")
	cmd.Flags().StringVar(&s.from, "msg_from", "", "email sender as `ADDR:PASSWORD`, for old scripts (prefer mail.from, mail.user and mail.password)")
	cmd.Flags().StringVar(&s.to, "msg_to", "", "email recipient `ADDR`, for old scripts (prefer mail.to)")
	return cmd
}

// settingsOf returns the settings given on the command line, prompting for secrets if necessary.
// Its errors never contain a secret.
func (a *app) settingsOf(cmd *cobra.Command, s *setFlags, args []string) (map[string]string, error) {
	change := map[string]string{}
	var ask []string
	for i, arg := range args {
		key, value, ok := strings.Cut(arg, "=")
		if !ok && settings.IsSecret(key) {
			ask = append(ask, key)
			continue
		}
		switch name := conf.LeadingName(key); {
		case i > 0 && settings.IsSecret(args[i-1]) && mayBeSecret(arg):
			return nil, exitcode.UsageError(fmt.Errorf("the argument after %s is not KEY=VALUE; see %s --help", args[i-1], cmd.CommandPath()))
		case name != key:
			return nil, exitcode.UsageError(fmt.Errorf("the argument starting with %q is not KEY=VALUE; see %s --help", name, cmd.CommandPath()))
		case !ok || key == "":
			return nil, exitcode.UsageError(fmt.Errorf("%q is not KEY=VALUE; see %s --help", arg, cmd.CommandPath()))
		}
		value, err := settingOf(key, value)
		if err != nil {
			return nil, err
		}
		change[key] = value
	}
	for key, value := range map[string]string{settings.MaxJobs: s.maxJobs, settings.MaxTasks: s.maxTasks} {
		if cmd.Flag(key).Changed {
			change[key] = value
		}
	}
	if err := a.legacyMail(cmd, s, change); err != nil {
		return nil, err
	}
	if len(ask) == 0 {
		return change, nil
	}
	slices.Sort(ask)
	answers, err := a.AskSecrets(slices.Compact(ask))
	maps.Copy(change, answers)
	return change, err
}

// padded matches base64 text that ends in "=". It cannot match "KEY=", because every key that
// contains a capital letter also contains a dot.
var padded = lazyre.New(`^[A-Za-z0-9+/]*[A-Z][A-Za-z0-9+/]*==?$`)

// mayBeSecret reports whether an argument that follows the bare name of a secret may be the
// secret's value rather than an assignment.
func mayBeSecret(arg string) bool { return !strings.Contains(arg, "=") || padded.MatchString(arg) }

// settingOf resolves a setting's command-line value. It reads the certificate file for
// mail.ca_file, and resolves references for secrets.
func settingOf(key, value string) (string, error) {
	switch {
	case value == "":
		return "", nil
	case key == settings.MailCA:
		return readCertificates(value)
	case !settings.IsSecret(key):
		return value, nil
	}
	ref, ok := conf.Reference(value)
	if !ok {
		return "", exitcode.UsageError(fmt.Errorf("%[1]s: a secret cannot be given on the command line, where other users can see it; "+
			"use %[1]s=env:NAME or %[1]s=file:PATH, or give just %[1]s to be prompted for it", key))
	}
	secret, err := ref.Reveal()
	if err != nil {
		return "", exitcode.UsageError(fmt.Errorf("%s: %w", key, err))
	}
	return secret, nil
}

// readCertificates reads the certificate file for mail.ca_file.
func readCertificates(path string) (string, error) {
	text, err := fsutil.ReadLimited(path, maxCAFile)
	if err != nil {
		return "", exitcode.UsageError(fmt.Errorf("%s: %w", settings.MailCA, err))
	}
	return string(text), nil
}

// legacyMail adds the settings that correspond to --msg_from and --msg_to to change.
func (a *app) legacyMail(cmd *cobra.Command, s *setFlags, change map[string]string) error {
	from, to, swapped, err := conf.OldMail(s.from, s.to)
	if err != nil {
		return exitcode.UsageError(fmt.Errorf("--msg_from, --msg_to: %w", err))
	}
	hasFrom, hasTo := cmd.Flag("msg_from").Changed, cmd.Flag("msg_to").Changed
	if swapped {
		fmt.Fprintln(a.Err, "note: --msg_to contains a password, so it is used as the sender and --msg_from as the recipient")
		hasFrom, hasTo = true, hasFrom
	}
	if hasTo {
		change[settings.MailTo] = to
	}
	if hasFrom {
		a.legacySender(from, change)
	}
	return nil
}

// legacySender parses a sender in the old tools' ADDR:PASSWORD format and adds it to change.
func (a *app) legacySender(text string, change map[string]string) {
	addr, password, ok := strings.Cut(text, ":")
	change[settings.MailFrom] = addr
	if ok {
		fmt.Fprintln(a.Err, "warning: the password in --msg_from is visible to other users of this machine; "+
			"use mail.from=ADDR mail.user=ADDR mail.password=file:PATH instead")
		change[settings.MailUser], change[settings.MailPassword] = addr, password
	}
}

// set applies the given changes and prints their effect. If there are none, it prints all settings.
func (a *app) set(ctx context.Context, cmd *cobra.Command, c *client.Client, change map[string]string) error {
	before, err := c.Settings(ctx)
	if err != nil {
		return err
	}
	now := before
	if len(change) > 0 {
		if now, err = c.Set(ctx, change); err != nil {
			return err
		}
	}
	a.warnIfNoLeader(now.Freshness)
	text := settingTable(now.Settings)
	if len(change) > 0 {
		text = changesOf(change, before.Settings, now.Settings)
	}
	return a.print(cmd, now, "%s", text)
}

// changesOf describes the effect on each setting in change, and on any other settings that changed
// as a result.
func changesOf(change map[string]string, before, now []client.Setting) string {
	was := map[string]client.Setting{}
	for _, s := range before {
		was[s.Name] = s
	}
	var lines []string
	for _, s := range now {
		_, given := change[s.Name]
		delete(change, s.Name)
		old, is := displayValue(was[s.Name]), displayValue(s)
		if s.Origin == "guessed" {
			is += ", guessed"
		}
		switch {
		case given && settings.IsSecret(s.Name) && s.Value == settings.Masked:
			lines = append(lines, s.Name+" is set")
		case given && old == is:
			lines = append(lines, fmt.Sprintf("%s is %s (unchanged)", s.Name, is))
		case given || s.Value != was[s.Name].Value && old != is:
			lines = append(lines, fmt.Sprintf("%s is now %s (previously %s)", s.Name, is, old))
		}
	}
	// the settings of a removed webhook are no longer listed
	for _, name := range slices.Sorted(maps.Keys(change)) {
		lines = append(lines, name+" is no longer set")
	}
	return strings.Join(lines, "\n")
}

// displayValue formats a setting's value for display.
func displayValue(s client.Setting) string {
	if s.Name == settings.MailCA && s.Origin == "set" {
		return display.Plural(int64(strings.Count(s.Value, "-----BEGIN CERTIFICATE-----")), "certificate", "certificates")
	}
	if s.Value == "" {
		return "not set"
	}
	return display.Printable(s.Value)
}

func settingTable(settings []client.Setting) string {
	g := render.Table{Header: []string{"setting", "value", "origin", "description"}, Shrink: []int{2, 4}, Wrap: []int{4}}
	for _, s := range settings {
		value := ""
		if s.Value != "" {
			value = displayValue(s)
		}
		g.Add(s.Name, value, s.Origin, s.Meaning)
	}
	return g.String()
}
