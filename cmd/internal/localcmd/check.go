package localcmd

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

// NewCheck returns the `brigade check` command.
func NewCheck(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check SRC DST | JOBFILE",
		Short: "Compare the source and destination, and optionally repair differences",
		Long: `Report the objects that are missing at DST, that differ, or that exist only at
DST. Nothing is written unless --repair is given. JOBFILE can be the file of a
copy job.

By default, check trusts the checksums that the stores have saved, and reads
content only if they have none in common. Use --verify reread to compare every
byte, which also finds objects that were corrupted after they were stored.

--repair then copies exactly the missing and different objects again, and checks
them once more. It never deletes anything.

Exit codes:
  0    no differences, or all of them were repaired
  1    the job could not start, or was paused
  2    usage error
  3    some objects could not be checked
  4    differences remain, which includes objects that exist only at DST
  130  interrupted`,
		Example: `  brigade check ./photos s3://archive/photos
  brigade check ./photos s3://archive/photos --verify reread --repair
  brigade check photos.yaml`,
	}
	f := &importFlags{command: checkCommand}
	(&app{env}).runsJob(cmd, f, "type", "compare", "delete", "max-delete", "delete-excluded", "prune-dirs", "trash", "settle", "create-bucket", "watch")
	cmd.Flags().BoolVar(&f.repair, "repair", false, "copy the missing and different objects again, and verify them")
	cmd.Flags().BoolVar(&f.oneWay, "one-way", false, "succeed even if some objects exist only at DST")
	for _, name := range []string{"update", "backup-dir"} {
		cmd.Flag(name).Usage = "with --repair, " + cmd.Flag(name).Usage
	}
	cmd.Flag("dry-run").Usage = "show what would be checked, without reading any content"
	cmd.Flag("verify").Usage = "`MODE` of comparison: size, checksum (default), sample:1%, reread or headers"
	cmd.Flag("checksum").Usage = "same as --verify checksum"
	return cmd
}

// setCheckDefaults makes j a verify job. The ID of a copy job is dropped, because the check must
// not replace that job's state.
func setCheckDefaults(j *conf.Job) {
	if j.Type != fsm.TypeVerify {
		j.ID, j.Type, j.Watch = "", fsm.TypeVerify, fsm.WatchSpec{}
	}
}

// adviseRepair prints how to resolve the differences that a check found.
func (c *console) adviseRepair(p *render.Printer, j *fsm.Job, afterMove bool) {
	if c.flags.command != checkCommand || j.State == fsm.Paused {
		return
	}
	spec, err := job.DecodeSpec(j)
	if j.Counts.Extra > 0 && !c.flags.oneWay && spec.Versions != fsm.VersionsAll {
		p.Line("")
		p.Line("a repair keeps the objects that exist only at the destination; brigade sync deletes them")
		p.Line("(give it the same filters), except for symbolic links and other protected objects")
	}
	if err != nil || !canRepair(&spec) {
		return
	}
	if n := job.Repairable(j); n > 0 && !c.flags.repair {
		p.Line("")
		if afterMove {
			p.Line("a repair cannot restore the objects that were moved, because the source no longer has them")
			return
		}
		p.Line("to copy the %s again, run %s", display.Plural(n, "missing or different object", "missing or different objects"), c.CommandWith("--repair"))
	}
}

// repair runs the jobs that repair the differences found by the check in f.ended. The returned
// error carries the exit code for the differences and failures that remain.
func (a *app) repair(ctx context.Context, f *importFlags, r *localrun.Repair) (err error) {
	if r.List != "" {
		defer func() { _ = os.Remove(r.List) }() // The next repair overwrites a list that is left behind.
	}
	if err := a.confirmLock(f, r.Copy); err != nil {
		return err
	}
	checked := f.ended
	objects := display.Plural(job.Repairable(checked), "object", "objects")
	step := *f
	step.command, step.repair, step.restart, step.yes, step.relativeSince = importCommand, false, true, true, false
	step.repairStep = true
	a.announce(f, "repairing "+objects)
	copyErr := a.runJob(ctx, &step, r.Copy)
	if !ranToEnd(copyErr) {
		return copyErr
	}
	a.announce(f, "checking the repaired objects")
	err = a.runJob(ctx, &step, r.Verify)
	if !ranToEnd(err) {
		return err
	}
	err = cmp.Or(exitcode.Reported(f.unrepairedExitCode(checked)), err, copyErr)
	if err == nil {
		a.announce(f, "no differences remain")
	}
	if p := a.printer(f); p.Brief && err != nil {
		p.Line("the repair has not resolved everything that is listed above")
	}
	return err
}

// announce prints a heading between two reports.
func (a *app) announce(f *importFlags, text string) {
	if !f.json {
		a.printer(f).Line("\n%s", text) // The next report returns any write error.
	}
}

// errNotVerify is returned if --set changes the type of a check.
var errNotVerify = errors.New("check always runs a job of type verify; use brigade import for other types")

// canRepair reports whether a job's differences can be repaired by copying a list of keys.
func canRepair(spec *fsm.Spec) bool { return !spec.Buckets.All && spec.Versions != fsm.VersionsAll }

// errNoRepair is returned for --repair with a job for which canRepair is false.
var errNoRepair = errors.New("--repair cannot be used with --all-buckets or --versions all; " +
	"run the copy again, or repair the current versions of one bucket at a time")
