package localcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file deals with runs that find or copy less than the user may expect.

// noteMisses names the broken links of a run, and suggests another source if foundNothing is set.
func (a *app) noteMisses(ctx context.Context, f *importFlags, rn *localrun.Runner, foundNothing bool) {
	if f.quiet || f.json {
		return
	}
	for _, key := range rn.BrokenLinks() {
		fmt.Fprintf(a.Err, "skipped the symbolic link %q, which is broken or loops\n", key)
	}
	if foundNothing {
		a.suggestSource(ctx, f, rn.Source())
	}
}

// suggestSource prints the name that was probably meant by a source without objects, if there is one.
func (a *app) suggestSource(ctx context.Context, f *importFlags, source *job.Side) {
	if f.quiet || f.json {
		return
	}
	if nearest := browse.Nearest(ctx, a.Jobs(), source); nearest != "" {
		fmt.Fprintf(a.Err, "nothing was found at the source; did you mean %q?\n", source.At.Bucket+"/"+nearest)
	}
}

// mayBeMistyped reports whether the run that has ended with err suggests a typo in its source. For a move
// or a repeating job, an empty source is normal after the first pass.
func (f *importFlags) mayBeMistyped(err error) bool {
	if failure, ok := errors.AsType[*scheduler.PreflightError](err); ok {
		return f.renames && failure.Class == string(store.Misconfigured)
	}
	j := f.ended
	if j == nil || j.Counts.Found() > 0 || f.emptyList {
		return false
	}
	return j.Pass == 1 || !j.Limits.Move && !f.repeats()
}

// looksMistaken reports whether a successful pass suggests a mistyped source, pattern or list, so that
// --quiet prints its report.
func (f *importFlags) looksMistaken() bool {
	switch j := f.ended; {
	case f.last.unmatchedWildcard != "": // The report is one line.
		return true
	case j == nil, f.tool != "": // The other tools are silent.
		return false
	case j.Counts.Vanished > 0:
		return true
	case j.Limits.Move: // An earlier run may have moved every object that the filters select.
		return false
	case f.emptyList, j.HasRetiredSource():
		return false
	default:
		return j.Counts.Found() == 0 || f.last.noneIncluded
	}
}

// noteUnmatchedWildcard replaces the report with one line if a wildcard in the source has no match. The
// report would describe filters that the user has not typed.
func (c *console) noteUnmatchedWildcard(e *ending, j *fsm.Job) {
	selectedNothing := j.Counts.Found() == 0 || e.noneIncluded
	uneventful := e.code == exitcode.OK && e.fatal == nil
	wantsText := !c.flags.json && j.Type != fsm.TypeList
	if selectedNothing && uneventful && wantsText {
		e.unmatchedWildcard = c.Wildcard
	}
}

// noMatchText returns the message for a location with a wildcard that has no match.
func noMatchText(wildcard string) string {
	return "nothing matches " + display.Printable(store.RedactURLs(wildcard))
}

// checkTransferred implements --error-on-no-transfer for a successful run.
func (f *importFlags) checkTransferred(copied int64) error {
	if !f.needsTransfer || copied > 0 {
		return nil
	}
	return exitcode.Reported(exitcode.NoTransfer)
}
