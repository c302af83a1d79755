package localcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// This file handles the deletions that the limits or an empty source prevent.

// onlyRaisesLimits reports whether a remedy consists of a higher limit on deletions.
func onlyRaisesLimits(r *migration.Remedy) bool {
	return r.MaxDelete > 0 && len(r.Set) == 0 && !r.Release
}

// emptySourceRemedy gives no command, because a script with that key would have no protection left.
const emptySourceRemedy = "check the source and the filters; to delete everything on purpose, set delete.allow_empty for one run"

// noteHeldDeletions states the problem and its remedy in one line, for the runs that print no report.
func (c *console) noteHeldDeletions(e *ending, result *localrun.Result) {
	f, why := c.flags, result.HeldDeletions()
	reasonHasRemedy := len(result.Job.GoneDirs) > 0
	if why == "" || result.Job.Watching() || reasonHasRemedy {
		return
	}
	if result.Remedy == nil { // Only an empty source has none.
		e.remedy = emptySourceRemedy
	}
	line := display.Printable(why) + "; " + strings.ReplaceAll(e.remedy, "\n  ", " ")
	switch {
	case f.json && !f.migration.final: // printResult prints the remedy of a last pass.
		e.warnings = append(e.warnings, line)
	case f.quiet && !f.json:
		e.withheld = line
	}
}

// mustSettleDeletions reports whether the user is about to be asked to stop writes, although the plan
// shows deletions that would hold up the last pass.
func (a *app) mustSettleDeletions(f *importFlags, j *conf.Job, p *localrun.Migration) bool {
	m := &f.migration
	beforePause := m.final && !m.stopped && !m.settled
	asks := a.Interactive() && !f.yes && !f.dryRun
	_, excess, refused := p.Delete.ByVerdict()
	held := j.Delete.Mode == conf.DeleteApply && excess+refused > 0
	return beforePause && asks && held
}

// settleDeletions runs an ordinary pass while applications still write. That pass asks for approval of
// the deletions, or fails with their remedy.
func (a *app) settleDeletions(ctx context.Context, f *importFlags, j *conf.Job, p *localrun.Migration) error {
	_, _ = fmt.Fprintln(a.Err, "do not stop writes yet: some deletions need a decision, so an ordinary pass comes first")
	step := *f
	step.migration.final, step.json = false, false
	if f.json { // Standard output holds only the result of the last pass.
		a = &app{a.With(func(t *term.App) { t.Out = t.Err })}
	}
	if err := a.proposeMigration(ctx, &step, j, p); err != nil {
		return err
	}
	rn, err := a.newRunner(ctx, &step, j)
	if err != nil {
		return err
	}
	if err := rn.MakeStateDir(); err != nil {
		return err
	}
	f.migration.settled, f.restart = true, false
	_, err = rn.Run(ctx, &console{a, &step})
	return err
}
