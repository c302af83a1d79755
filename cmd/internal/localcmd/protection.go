package localcmd

import (
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// noteProtected prepares the one line with which --quiet reports that a switch or a move has withheld work. If
// anything else went wrong too, the whole report is printed instead.
func (c *console) noteProtected(e *ending, result *localrun.Result) {
	j, f := result.Job, c.flags
	if f.migration.final || j.Watching() { // They end with verdicts of their own.
		return
	}
	var line string
	if n := result.OnlyCopies(); n > 0 {
		remedy := "to save and replace them, add --backup-dir " + conf.ReplacedDir
		if releases := result.MovedReleases(); releases != nil {
			remedy = "to give them up, run " + display.Printable(strings.Join(releases, " && "))
		}
		line = display.Plural(n, "object was", "objects were") +
			" not replaced, because objects that were moved to the destination have no other copy; " + remedy
		e.remedy = strings.TrimSpace(e.remedy + "\n" + line)
		if n < j.Counts.Failed+j.TasksLost {
			return
		}
	} else {
		line = c.keptLine(result, e.remedy)
	}
	switch {
	case line == "":
	case f.json:
		e.warnings = append(e.warnings, line)
	case f.quiet:
		e.withheld = line
	}
}

// keptLine describes the objects that an otherwise successful pass has had to keep, or returns "".
func (c *console) keptLine(result *localrun.Result, remedy string) string {
	d := doubt.First(jobstatus.Verdict(result.Job), doubt.Kind.IsWithheld)
	if d == nil || result.Job.State != fsm.Succeeded {
		return ""
	}
	if d.Code != fsm.DoubtConflicts || remedy == "" {
		return d.Text + "; " + d.Remedy
	}
	kept := display.Plural(result.Job.Counts.Conflicts, "object differs", "objects differ") + " from the source: "
	if release := c.releaseRemedy(result.Remedy); release != nil {
		return kept + display.Printable(release.Text+", run "+strings.Join(release.Commands, " && "))
	}
	return kept + strings.ReplaceAll(remedy, "\n ", "")
}
