package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/remote"
)

func newCtlEdit(a *app, f *clientFlags) *cobra.Command {
	var set []string
	var file string
	cmd := &cobra.Command{
		Use:   "edit JOB [--set KEY=VALUE... | -f FILE]",
		Short: "Change a job's configuration",
		Long: `Open a job's configuration in $VISUAL, $EDITOR or vi. Secrets are shown as ***.
Leave *** in place to keep a secret, or replace it with a new value or with a
reference (env:NAME, file:PATH), which is resolved on this machine.

To change individual keys without an editor, use --set KEY=VALUE. An empty value
(KEY=) resets the key to its default. For a secret, --set KEY prompts for the
value. To replace the whole configuration, pass a job file with -f. The job ID
cannot be changed.

While a job is running, you can change limits, window, stop_after, max_failures,
retries, priority and credentials. These changes take effect immediately on all
nodes. For any other change, pause the job first.

Changes to what is copied, such as filter and compare, invalidate the job's
results until a whole pass has run with them. An unfinished pass is followed by
such a pass automatically.

The source, destination and type can be changed only before the first pass or
after "brigade ctl redo --paused". The same applies to a key list that the
current pass is using. A new destination is checked as by "brigade ctl add".

If a change would send a secret to a different server, you must enter the secret
again. If your edit is rejected, or someone else changed the job in the
meantime, your text is saved to a file and its path is printed.`,
		Example: `  brigade ctl edit photos
  brigade ctl edit photos --set limits.bandwidth=10M
  brigade ctl edit photos --set source.access_key=env:AK --set source.secret_key=file:/run/secrets/sk --set source.session_token
  brigade ctl edit photos -f photos.yaml`,
		Args: jobIDs(1, 1), ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case file != "" && len(set) > 0:
				return exitcode.UsageError(errors.New("--set and -f cannot be used together"))
			case file != "":
				return a.editFromFile(cmd, f, args[0], file)
			case len(set) > 0:
				return a.editKeys(cmd, f, args[0], set)
			}
			return a.editText(cmd, f, args[0])
		},
	}
	cmd.Flags().StringArrayVar(&set, "set", nil, "set a job key, as `KEY=VALUE` (can be repeated)")
	term.CompleteFlag(cmd, "set", cli.CompleteJobKeys)
	cmd.Flags().BoolP("yes", "y", false, "do not prompt if the destination already contains objects")
	cmd.Flags().StringVarP(&file, "file", "f", "", "replace the configuration with this job `FILE`")
	return cmd
}

// editAttempts is the maximum number of attempts to apply --set when the job is modified
// concurrently.
const editAttempts = 5

// editKeys applies the --set assignments to the job's current configuration, retrying if it is
// modified concurrently.
func (a *app) editKeys(cmd *cobra.Command, f *clientFlags, id string, set []string) error {
	asked, err := a.promptSecrets(set)
	if err != nil {
		return err
	}
	return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
		for attempt := 1; ; attempt++ {
			before, revision, err := c.Description(ctx, id)
			if err != nil {
				return err
			}
			edited, err := a.withKeys(ctx, c, before, set, asked)
			if err != nil {
				return err
			}
			done, err := a.sendEdit(ctx, cmd, c, edited, id, revision)
			if hasCode(err, client.CodeOutdated) && attempt < editAttempts {
				continue
			}
			if err != nil {
				return err
			}
			return a.printEdited(cmd, done)
		}
	})
}

// promptSecrets prompts for each secret that a --set argument names without a value, and returns
// the secrets by key.
func (a *app) promptSecrets(set []string) (map[string]string, error) {
	var keys []string
	for i, key := range set {
		if i > 0 && conf.IsSecret(set[i-1]) && !conf.IsSecret(key) && mayBeSecret(key) {
			return nil, exitcode.UsageError(fmt.Errorf("flag --set: the value after %s is not key=value; pass a secret as key=env:NAME or key=file:PATH", set[i-1]))
		}
		if strings.Contains(key, "=") {
			continue
		}
		if !conf.IsSecret(key) {
			return nil, exitcode.UsageError(fmt.Errorf("flag --set: %q has no \"=\"; expected key=value, such as compare=size, "+
				"or just the name of a secret to be prompted for it", conf.LeadingName(key)))
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, nil
	}
	return a.AskSecrets(keys)
}

// withKeys applies the --set assignments to a job's current configuration, was, and returns the
// result. An empty value resets a key to its default. The map asked holds the secrets that were
// entered at a prompt.
func (a *app) withKeys(ctx context.Context, c *client.Client, was json.RawMessage, set []string, asked map[string]string) (*editedJob, error) {
	before := was
	for _, assignment := range set {
		key, value, given := strings.Cut(assignment, "=")
		if !given || value != "" {
			continue
		}
		if err := conf.CheckKey(key); err != nil {
			return nil, exitcode.UsageError(err)
		}
		var err error
		if before, err = withoutKey(before, key); err != nil {
			return nil, err
		}
	}
	j, err := job.ParseEdited("the job", before, was)
	if err != nil {
		return nil, exitcode.UsageError(err)
	}
	for _, assignment := range set {
		_, value, given := strings.Cut(assignment, "=")
		switch {
		case !given:
			err = j.SetSecret(assignment, asked[assignment])
		case value != "":
			err = j.Assign(assignment)
		}
		if err != nil {
			return nil, exitcode.UsageError(err)
		}
	}
	if job.NamesList(set) {
		j.List = "" // reread the list file, even if its name is unchanged
	}
	return a.describeEdited(ctx, connected(ctx, c), j, was, job.ExplicitCredentials)
}

// withoutKey removes the key with the given dotted path from a JSON document.
func withoutKey(doc json.RawMessage, path string) (json.RawMessage, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(doc, &fields); err != nil {
		return nil, fmt.Errorf("read job: %w", err)
	}
	name, rest, nested := strings.Cut(path, ".")
	if inner, there := fields[name]; nested && there {
		inner, err := withoutKey(inner, rest)
		if err != nil {
			return nil, err
		}
		fields[name] = inner
	} else {
		delete(fields, name)
	}
	return json.Marshal(fields)
}

// editFromFile replaces a job's configuration with the contents of a job file.
func (a *app) editFromFile(cmd *cobra.Command, f *clientFlags, id, file string) error {
	j, err := a.readJob(file)
	if err != nil {
		return err
	}
	if err := j.Validate(); err != nil {
		return exitcode.UsageError(err)
	}
	return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
		before, revision, err := c.Description(ctx, id)
		if err != nil {
			return err
		}
		var stored struct {
			Source struct{ URL string }
			Filter struct {
				KeysRequired bool `json:"keys_required"`
			}
		}
		if err := json.Unmarshal(before, &stored); err != nil {
			return fmt.Errorf("read job: %w", err)
		}
		j.KeepAcceptingDeadLinks(stored.Source.URL, stored.Filter.KeysRequired)
		edited, err := a.describeEdited(ctx, connected(ctx, c), j, before, a.Jobs().CredentialsOf)
		if err != nil {
			return err
		}
		if err := checkKeepsCredentials(file, before, edited.text); err != nil {
			return err
		}
		done, err := a.sendEdit(ctx, cmd, c, edited, id, revision)
		if hasCode(err, client.CodeOutdated) {
			return fmt.Errorf("%w; the file %s was not modified", err, file)
		}
		if err != nil {
			return err
		}
		return a.printEdited(cmd, done)
	})
}

// checkKeepsCredentials rejects a job file that would silently remove the job's credentials. They
// probably came from the environment, and the job may hold the only copy.
func checkKeepsCredentials(file string, before, now []byte) error {
	var was, is map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(before, &was), json.Unmarshal(now, &is)); err != nil {
		return fmt.Errorf("read job: %w", err)
	}
	for _, side := range []string{"source", "destination"} {
		var a, b struct {
			URL         string `json:"url"`
			AccessKey   string `json:"access_key"`
			CustomerKey string `json:"sse_c_key"`
		}
		if was[side] == nil || is[side] == nil {
			continue
		}
		if err := errors.Join(json.Unmarshal(was[side], &a), json.Unmarshal(is[side], &b)); err != nil {
			return fmt.Errorf("read job: %w", err)
		}
		if a.CustomerKey != "" && b.CustomerKey == "" {
			return exitcode.UsageError(fmt.Errorf("%s: the job has a customer key for the %s, but the file has none; "+
				"set %[2]s.sse_c_key to %[3]q to keep it, or remove it first with --set %[2]s.sse_c_key=", file, side, job.MaskedSecret))
		}
		if _, hasRemote := remote.ParseRef(b.URL); a.AccessKey != "" && b.AccessKey == "" && !hasRemote {
			return exitcode.UsageError(fmt.Errorf("%s: the job has credentials for the %s, but the file and the environment have none; "+
				"set %s.access_key and secret_key to %q to keep them, or remove them first with --set %s.access_key= --set %s.secret_key=",
				file, side, side, job.MaskedSecret, side, side))
		}
	}
	return nil
}

// editedJob is an edited configuration, encoded for a node, together with the local list file to
// upload, if any.
type editedJob struct {
	text []byte
	list *job.LocalList
	// redirects is set if the edit may move the job to other storage.
	redirects bool
	// newSource is set if the edit needs a job that has not begun a pass, because it replaces the source.
	newSource bool
	// locking is the job if the edit changes its lock or the objects that get it, and nil otherwise.
	locking *conf.Job
}

// sendEdit applies an edit. One that moves the job to other storage gets the same check as in `ctl add`.
func (a *app) sendEdit(
	ctx context.Context, cmd *cobra.Command, c *client.Client, e *editedJob, id, revision string,
) (*client.Edited, error) {
	yes, _ := cmd.Flags().GetBool("yes") // The flag exists.
	if e.locking != nil {
		if err := a.ConfirmLock(e.locking, yes); err != nil {
			return nil, err
		}
	}
	if err := e.list.Upload(ctx, c.PutSegment); err != nil {
		return nil, err
	}
	if e.newSource && !yes {
		status, err := c.Job(ctx, id)
		if err != nil {
			return nil, err
		}
		if status.Pass > 0 { // The node rejects the edit, so there is nothing to confirm.
			return c.Edit(ctx, id, revision, e.text)
		}
	}
	if e.redirects && !yes {
		p, err := c.PreviewEdit(ctx, id, e.text)
		switch {
		case hasCode(err, client.CodeInvalidJob): // The edit fails for the same reason.
		case err != nil:
			return nil, err
		case p.Exists || p.Ineligible:
			a.Warnf("the new destination was not checked; the job may overwrite existing objects there")
		default:
			if err := a.confirmExisting(cmd, p, editVerb); err != nil {
				return nil, err
			}
		}
	}
	return c.Edit(ctx, id, revision, e.text)
}

// describeEdited validates the edited job j and encodes it for a node. before is the job's previous
// configuration.
func (a *app) describeEdited(
	ctx context.Context, connect connector, j *conf.Job, before json.RawMessage, credentials job.CredentialSource,
) (*editedJob, error) {
	was, err := job.ParseEdited("the job", before, before)
	if err != nil {
		return nil, exitcode.FatalError(err)
	}
	job.DropReplacedList(j, was.List, was.Source.URL, was.Filter.KeysFrom)
	if err := cmp.Or(j.ReadCustomerKeys(), j.Validate()); err != nil {
		return nil, exitcode.UsageError(err)
	}
	if was.Migration == (fsm.MigrationSpec{}) { // The job may be older than those keys.
		j.Migration = j.WithoutPresetMigration()
		j.DropPresetQuestions(&j.Buckets)
	}
	a.Warn(j.Warnings())
	env, remotes, err := a.remotesFor(connect, j, job.RemoteNames(was)...)
	if err != nil {
		return nil, err
	}
	ends, err := env.ResolveUserSides(ctx, j, credentials, was.Source.URL, was.Destination.URL)
	if err == nil {
		err = remotes.Expand(j, ends)
	}
	if err == nil {
		j, ends, err = job.KeepDescribedPreset(j, ends, before)
	}
	if err != nil {
		return nil, err
	}
	list, err := a.Jobs().ReadList(ctx, j, ends)
	if err != nil {
		return nil, err
	}
	if list != nil && j.List == was.List && j.Filter.KeysFrom != "" {
		// The list's contents are unchanged, so a new file name does not count as a change.
		j.Filter.KeysFrom = was.Filter.KeysFrom
	}
	text, err := json.Marshal(job.DescribeForNode(a.Stores, j, ends))
	if err != nil {
		return nil, exitcode.FatalError(fmt.Errorf("encode job: %w", err))
	}
	redirects := slices.ContainsFunc(job.Diff(before, text), func(d job.Difference) bool {
		return d.Key == "type" || d.Key == "destination.url" && d.ChangesIdentity(a.Stores)
	})
	hasPath := ends.Source.At.Scheme == "file" || ends.Destination != nil && ends.Destination.At.Scheme == "file"
	relocates := j.Source.URL != was.Source.URL || hasPath && !j.Placement.Equal(was.Placement)
	edited := &editedJob{text: text, list: list, redirects: (redirects || relocates) && j.Type == fsm.TypeCopy}
	edited.newSource = slices.ContainsFunc(job.Diff(before, text), func(d job.Difference) bool {
		return d.Key == "source.url" && d.ChangesIdentity(a.Stores)
	})
	if redirects || j.ObjectLock != was.ObjectLock {
		edited.locking = j
	}
	return edited, nil
}

// printEdited prints which keys changed, followed by hints about what to do next.
func (a *app) printEdited(cmd *cobra.Command, done *client.Edited) error {
	if slices.ContainsFunc(done.Changed, func(key string) bool { return key == "type" || key == "source.url" || key == "destination.url" }) {
		fmt.Fprintln(a.Err, "note: later reports will not carry evidence of any copies that the job made before this change")
	}
	if term.WantsJSON(cmd) {
		return a.PrintJSON(done)
	}
	if len(done.Changed) == 0 {
		_, err := fmt.Fprintf(a.Out, "%s is unchanged\n", done.ID)
		return err
	}
	if _, err := fmt.Fprintf(a.Out, "%s updated: %s\n", done.ID, strings.Join(done.Changed, ", ")); err != nil {
		return err
	}
	var hints []string
	if done.State == fsm.Paused {
		hints = append(hints, "the job is paused; run "+a.command("continue", done.ID).String()+" to resume it")
	}
	invalidates := slices.ContainsFunc(done.Changed, func(key string) bool { return !conf.IsHarmless(key) && !strings.HasSuffix(key, ".remote") })
	if done.Pass > 0 && invalidates {
		hints = append(hints, "objects that were already processed need another pass, which follows an unfinished one automatically; "+
			"otherwise start it with "+a.command("run", done.ID).String())
	}
	if done.Pass > 0 && slices.Contains(done.Changed, "delete.mode") {
		hints = append(hints, "with delete.mode apply, that pass also carries out the deletions that were only planned so far")
	}
	for _, hint := range hints {
		if _, err := fmt.Fprintln(a.Err, hint); err != nil {
			return err
		}
	}
	return nil
}
