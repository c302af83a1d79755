package localcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// configureWatch checks the flags of a watching job, and turns --every into its schedule. The
// leader starts the passes of such a job, because the subscription must outlive each of them.
func (f *importFlags) configureWatch(j *conf.Job) error {
	switch {
	case !j.Watch.Enabled() || f.command != importCommand && !f.isFrontEnd():
		return nil
	case f.repair:
		return errors.New("flag --repair cannot be used with watch; repair first, then run brigade copy --watch")
	case f.settle:
		return errors.New("flag --settle cannot be used with watch, which stays in sync without repeated passes")
	case j.Watch.Source == fsm.WatchWebhook && !f.dryRun:
		return j.Fail("watch.source", "webhook requires a node to receive the events; submit the job with brigade ctl add", "")
	case f.every > 0:
		return j.SetFlag("every", "schedule.every", f.every.String())
	}
	return nil
}

// confirmWatch asks once whether sync may delete objects for as long as it watches. It must be
// called before the job's state is opened, which may hold deletions from an earlier run.
func (a *app) confirmWatch(ctx context.Context, f *importFlags, j *conf.Job, rn *localrun.Runner) error {
	if !j.Watch.Enabled() || f.command != syncCommand || f.yes || j.Delete.Mode != conf.DeleteApply {
		return nil
	}
	if f.unmuted != nil {
		a = f.unmuted
	}
	needsYes := exitcode.UsageError(errors.New("sync --watch deletes objects without showing them first; " +
		"preview the first pass with --dry-run, then use --yes"))
	if !a.Terminals.Err {
		return needsYes
	}
	in, err := a.Keyboard()
	if err != nil {
		return needsYes
	}
	defer in.Close()
	action, scope := "delete them", ""
	if j.Delete.Trash != "" {
		action = "move them to " + display.Printable(j.Delete.Trash)
	}
	if j.Buckets.All {
		scope = ", for each bucket"
	}
	which := "that the source does not have"
	if j.Delete.Excluded {
		which += " or that the filters exclude"
	}
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	if err := rn.CheckKeys(stop.Soft); err != nil {
		return exitcode.FatalError(err)
	}
	yes, err := a.Ask(stop.Soft, in, fmt.Sprintf("Whenever sync --watch finds destination objects %s,\nit will %s without asking again.\n"+
		"%s in 24 hours%s. Start?", which, action, limitsText(j.Delete), scope))
	switch {
	case err != nil:
		return exitcode.Reported(exitcode.Interrupted)
	case !yes:
		return exitcode.FatalError(errors.New("nothing was copied or deleted; brigade copy --watch follows changes without deleting"))
	}
	return nil
}

// limitsText describes the deletion limits, as the start of a sentence.
func limitsText(d fsm.DeleteSpec) string {
	switch counted := d.Max < conf.MaxDeletions; {
	case d.Allowance > 0:
		text := fmt.Sprintf("The limit is the larger of %s and %s of the destination", display.Plural(d.Allowance, "object", "objects"), d.MaxShare)
		if counted {
			text += fmt.Sprintf(", but at most %d,", d.Max)
		}
		return text
	case counted:
		return fmt.Sprintf("The limits are %s and %s of the destination", display.Plural(d.Max, "object", "objects"), d.MaxShare)
	}
	return fmt.Sprintf("The limit is %s of the destination", d.MaxShare)
}
