package localcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// NewSync returns the `brigade sync` command.
func NewSync(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "sync SRC DST | JOBFILE",
		Short: "Make the destination match the source, deleting extra objects",
		Long: `Copy like "brigade copy", then delete the objects in DST that are not in SRC.
Directories that this empties are removed, unless --prune-dirs=false is given.

On a terminal, sync shows every object that it is about to delete and asks for
confirmation, after the copying has finished. --yes skips the question.

Nothing is deleted if an object failed, if SRC is empty, or if the deletions
exceed delete.max (1000 objects) or delete.max_share (1% of DST). To go beyond
these limits, confirm the list on a terminal, or set --max-delete. Objects that
the filters exclude are kept.

With --patterns rclone, aws or mc, and no limit of your own, these limits are
lifted: only deleting over 1000 objects and over 50% needs confirmation.

Exit codes:
  0    success, even if you declined the deletions
  1    the job could not start, or was paused
  2    usage error
  3    some objects failed, or a safety check prevented the deletions
  130  interrupted`,
		Example: `  brigade sync ./photos s3://archive/photos --dry-run
  brigade sync ./photos s3://archive/photos
  brigade sync ./site s3://www --yes --max-delete 500
  brigade sync /data /mnt/backup --trash .trash`,
	}
	(&app{env}).runsJob(cmd, &importFlags{command: syncCommand}, "type")
	cmd.Flag("prune-dirs").DefValue = "true"
	cmd.Flag("files-from").Hidden = true // The error for it explains why a sync cannot have it.
	return cmd
}

// setSyncDefaults turns on deletion and pruning, unless the job file sets these keys.
func setSyncDefaults(j *conf.Job) (notes []conf.Note, err error) {
	if j.Written("delete.mode") && j.Delete.Mode != conf.DeleteApply {
		notes = append(notes, conf.Note{Key: "delete.mode", Text: "the job file turns deletion off, so sync deletes objects only with --delete"})
	}
	for _, d := range [][3]string{{"delete", "delete.mode", conf.DeleteApply}, {"prune-dirs", "delete.prune_dirs", "true"}} {
		if !j.Written(d[1]) {
			err = errors.Join(err, j.SetFlag(d[0], d[1], d[2]))
		}
	}
	return notes, err
}

// checkSyncable rejects a job that sync cannot run, in terms of the command that the user typed.
func checkSyncable(j *conf.Job) error {
	if j.Delete.Mode != "" && (j.Filter.KeysFrom != "" || strings.HasPrefix(j.Source.URL, store.ListScheme+":")) {
		return errors.New("sync cannot be used with a key list or URL list, because it must see the whole source to " +
			"know what to delete; use brigade copy")
	}
	return nil
}

// confirmDeletions lists the objects that a pass is about to delete, and asks whether to go ahead.
func (a *app) confirmDeletions(ctx context.Context, d *localrun.Deletions) (bool, error) {
	return a.askToDelete(ctx, d, " at the destination", " from the destination")
}

// excessPrompt returns the function that asks about deletions beyond the limits, or nil if the user
// cannot approve them.
func (a *app) excessPrompt(f *importFlags, j *conf.Job) func(context.Context, *localrun.Deletions) (bool, error) {
	switch {
	case j.Watch.Enabled() || !cmp.Or(f.unmuted, a).mayExceedLimits(j):
		return nil
	case f.command == migrateCommand && (&console{a, f}).canAsk():
		return a.confirmDeletions
	}
	return f.confirm
}

// mayExceedLimits reports whether the user can approve deletions that exceed the limits. A limit that
// the user has chosen is final.
func (a *app) mayExceedLimits(j *conf.Job) bool {
	if j.HasOwnDeleteLimits() || !a.Terminals.Err {
		return false
	}
	in, err := a.Keyboard()
	return err == nil && in.Close() == nil
}

// askToDelete lists objects, and asks whether to delete them. The phrases at and from say where they
// are, and may be empty.
func (a *app) askToDelete(ctx context.Context, d *localrun.Deletions, at, from string) (bool, error) {
	in, err := a.Keyboard()
	if err != nil {
		return false, fmt.Errorf("%w; nothing was deleted, use --yes to delete without confirmation", err)
	}
	defer in.Close()
	out := bufio.NewWriter(a.Err)
	p := &render.Printer{W: out}
	p.Line("selected for deletion%s:", at)
	var bytes int64
	err = d.Each(func(key string, size int64) error {
		bytes += size
		p.Line("  %s", display.Printable(key))
		return p.Err
	})
	if d.Exceeds != "" {
		p.Line("this exceeds the default limits: %s", d.Exceeds)
	}
	if err := term.Flush(out, err); err != nil {
		return false, err
	}
	objects := fmt.Sprintf("%s (%s)", display.Plural(d.Objects, "object", "objects"), display.Bytes(bytes))
	question := "Delete " + objects + from + "?"
	if d.Spec.Trash != "" {
		question = "Move " + objects + " to " + display.Printable(d.Spec.Trash) + "?"
	}
	yes, err := a.Ask(ctx, in, question)
	if err == nil && !yes {
		_, _ = fmt.Fprintln(a.Err, "nothing was deleted")
	}
	return yes, err
}
