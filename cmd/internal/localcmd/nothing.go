package localcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/browse"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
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
	if j == nil || j.Counts.Found() > 0 {
		return false
	}
	return j.Pass == 1 || !j.Limits.Move && !f.repeats()
}

// checkTransferred implements --error-on-no-transfer for a successful run.
func (f *importFlags) checkTransferred(copied int64) error {
	if !f.needsTransfer || copied > 0 {
		return nil
	}
	return exitcode.Reported(exitcode.NoTransfer)
}
