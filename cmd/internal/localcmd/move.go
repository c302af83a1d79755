package localcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// NewMove returns the `brigade move` command.
func NewMove(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "move SRC DST | JOBFILE",
		Short: "Copy objects, and delete each from the source once its copy is proven",
		Long: `Copy like "brigade copy", and delete each object from SRC once its content is
proven to be in DST. Objects that are already in DST are verified first.

An object stays in SRC if it changes, or if its copy lacks a property and
--accept-loss does not name it. A different object with the same name in DST is
saved in .brigade-replaced/ under DST, unless --overwrite is given.

On a terminal, move asks before it starts. --yes skips the question. You can
interrupt the command at any time and run it again to resume.

Exit codes:
  0    success
  1    the job could not start, was paused, or you declined
  2    usage error
  3    some objects failed, or had to stay in SRC
  130  interrupted`,
		Example: `  brigade move ./outbox s3://archive/outbox --dry-run
  brigade move ./outbox s3://archive/outbox --prune-dirs
  brigade move /srv/uploads s3://archive/uploads --watch --exclude '*.part'
  brigade move s3://logs /mnt/cold/logs --min-age 90d --every 24h --yes`,
	}
	f := &importFlags{command: moveCommand}
	(&app{env}).runsJob(cmd, f, "type", "settle", "max-delete", "delete-excluded", "trash")
	f.RegisterMove(cmd)
	acceptRecursive(cmd)
	cmd.Flag("prune-dirs").Usage = "remove the directories in SRC that moving has emptied"
	cmd.Flag("dry-run").Usage = "show what would be moved, without changing anything"
	for _, name := range []string{"delete", "at", "versions", "verify", "copy-links"} {
		cmd.Flag(name).Hidden = true // The error for such a flag explains why a move cannot have it.
	}
	return cmd
}

// NewMoveTo returns the `brigade moveto` command.
func NewMoveTo(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "moveto SRC DST",
		Short: "Move one object to a new name",
		Long: `Move the object SRC to the name DST, in the same directory or anywhere else. The
checks, locations and exit codes are those of "brigade move".`,
		Example: `  brigade moveto dump.sql.gz s3://archive/db/2026-01-31.sql.gz
  brigade moveto s3://archive/db/new.sql.gz s3://archive/db/latest.sql.gz`,
	}
	f := &importFlags{command: moveCommand}
	(&app{env}).runsRename(cmd, f, "at")
	f.RegisterMove(cmd)
	cmd.Flag("dry-run").Usage = "show what would be moved, without changing anything"
	cmd.Flag("verify").Hidden = true
	return cmd
}

// setMoveDefaults turns on moving, unless the job file sets that key.
func setMoveDefaults(j *conf.Job) error {
	if j.Written("move.enabled") {
		return nil
	}
	return j.SetFlag(moveCommand, "move.enabled", "true")
}

// checkMoves rejects a job that the move command would only copy.
func checkMoves(j *conf.Job) error {
	if !j.Move.Enabled {
		return j.Fail("move.enabled", "is false, so nothing would be moved; remove the key, or use brigade copy", "")
	}
	return nil
}

// confirmMove asks on a terminal whether a job may delete its source objects. A command that repeats
// its passes asks only once.
func (a *app) confirmMove(ctx context.Context, f *importFlags, j *conf.Job, rn *localrun.Runner) error {
	if f.unmuted != nil {
		a = f.unmuted
	}
	if !j.Move.Enabled || f.yes || f.dryRun || f.moveConfirmed || !a.Terminals.Err {
		return nil
	}
	in, err := a.Keyboard()
	if err != nil {
		return exitcode.FatalError(fmt.Errorf("%w; nothing was moved, use --yes to move without confirmation", err))
	}
	defer in.Close()
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	if err := rn.CheckKeys(stop.Soft); err != nil {
		return exitcode.FatalError(err)
	}
	f.moveConfirmed, err = a.Ask(stop.Soft, in, cli.MoveQuestion(j, f.repeats()))
	switch {
	case err != nil:
		return exitcode.Reported(exitcode.Interrupted)
	case !f.moveConfirmed:
		return exitcode.FatalError(errors.New("nothing was copied or deleted; --dry-run shows what would be moved"))
	}
	return nil
}

// warnReserved warns about the objects that a move has left in a directory with the name of its backup
// directory, if --quiet hides the report.
func (c *console) warnReserved(result *localrun.Result) {
	if n := result.Summary.Filtered[filter.ReservedKey]; n > 0 && c.flags.quiet && result.Job.Limits.Move {
		c.Warnf("%s not moved, because the source has a directory with the name of the backup directory; "+
			"choose another backup directory", display.Plural(n, "object was", "objects were"))
	}
}
