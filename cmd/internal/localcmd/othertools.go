package localcmd

import (
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
)

// This file holds the effects of --patterns that depend on the complete job. Package compat has the
// ones that the command line alone decides.

// otherTool returns the dialect of the tool that the command line was written for, or "" if --patterns
// and its variable name no other tool. A job file is always Brigade's own.
func (f *importFlags) otherTool(j *conf.Job, args []string) string {
	hasCounterpart := f.browses || len(args) == 2 && f.command != migrateCommand && f.isFrontEnd()
	if !hasCounterpart || !strings.EqualFold(strings.TrimSpace(f.Dialect()), j.Filter.Patterns) {
		return ""
	}
	return j.Filter.Patterns
}

// liftLimits replaces the default deletion limits for a line of another tool, which has none. Only a
// deletion of more than 1000 objects and more than half of all objects still needs approval. The keys
// do not count as written, so the user can give that approval on a terminal.
func liftLimits(j *conf.Job) {
	if !j.HasOwnDeleteLimits() {
		j.Delete.Max, j.Delete.Allowance = conf.MaxDeletions, fsm.WideDeleteAllowance
		j.Delete.MaxShare = fmt.Sprint(fsm.WideDeletePercent, "%")
	}
}

// noteLiftedLimits says that liftLimits has changed the limits in j. The dialect may come from a
// variable that the user has forgotten.
func (a *app) noteLiftedLimits(f *importFlags, j *conf.Job) {
	lifted := f.tool != "" && j.Delete.Max == conf.MaxDeletions && !j.HasOwnDeleteLimits()
	if lifted && !f.json && !f.quiet {
		_, _ = fmt.Fprintf(a.Err, "the default deletion limits are lifted, because the dialect is %s (--patterns or BRIGADE_PATTERNS)\n", f.tool)
	}
}

// warnUnlikeTool warns about the ways in which a job's result can differ from that of the tool that its
// command line was written for, although the content of the objects is right.
func (a *app) warnUnlikeTool(tool string, spec *fsm.Spec) {
	if tool == "" || spec.Type != fsm.TypeCopy {
		return
	}
	fromDisk, toDisk := strings.HasPrefix(spec.Source.URL, "file:"), strings.HasPrefix(spec.Destination.URL, "file:")
	switch {
	case tool != conf.DialectRclone:
		if !toDisk {
			a.Jobs().Remarkf("unlike %s, Brigade may add the metadata mtime to a copy, to record the modification time", tool)
		}
	case toDisk:
		if spec.Delete.PruneDirs {
			a.Jobs().Remarkf("unlike rclone, sync may remove an emptied directory that SRC has too, and keeps one that was " +
				"already empty; --prune-dirs=false keeps all directories")
		}
	case spec.Compare != "rclone":
	case fromDisk:
		a.Jobs().Remarkf("unlike rclone, Brigade may skip an object with equal content without updating its mtime metadata")
	default:
		a.Jobs().Remarkf("unlike rclone, Brigade skips an object with equal content without updating its mtime metadata, " +
			"and replaces one of equal size and time if its checksum differs")
	}
}
