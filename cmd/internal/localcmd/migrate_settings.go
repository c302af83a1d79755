package localcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/render"
)

// decideSettings asks the first open question about the bucket settings in a plan's leftovers, and stores
// the answer in j. It reports whether it did, in which case the plan is out of date. Without a terminal, it
// rejects a last pass that could not finish without the answer.
func (a *app) decideSettings(ctx context.Context, f *importFlags, j *conf.Job, leftovers []client.Leftover) (bool, error) {
	for _, open := range []struct {
		leftbehind.Question
		due bool
	}{
		{leftbehind.MissingQuestion(), j.Buckets.Existing == fsm.Ask},
		{leftbehind.FreezeQuestion(), j.Buckets.ChangedRules == fsm.Ask && f.migration.final},
	} {
		concerned := slices.DeleteFunc(slices.Clone(leftovers), func(e client.Leftover) bool { return !open.Concerns(e) })
		policy := slices.IndexFunc(concerned, func(e client.Leftover) bool { return e.Code == "bucket."+fsm.SettingPolicy })
		switch {
		case !open.due || len(concerned) == 0 || f.dryRun:
		case a.Interactive() && !f.yes:
			return true, a.askAboutSettings(ctx, j, &open.Question, concerned)
		case f.migration.final && policy >= 0:
			fmt.Fprintf(a.Err, "nothing was written, so do not switch yet\n%s, run %s\n",
				display.Printable(open.Text(concerned[policy].Bucket)), a.CommandWith("--set", open.Yes))
			return false, exitcode.Reported(exitcode.Usage)
		}
	}
	return false, nil
}

func (a *app) askAboutSettings(ctx context.Context, j *conf.Job, q *leftbehind.Question, concerned []client.Leftover) error {
	render.PrintLeftovers(&render.Printer{W: a.Err}, concerned)
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	yes, err := a.Ask(stop.Soft, a.In, fmt.Sprintf("Should Brigade %s? If not, it will %s.", q.Accepted, q.Declined))
	switch {
	case err != nil:
		return exitcode.Reported(exitcode.Interrupted)
	case yes:
		return j.Assign(q.Yes)
	}
	return j.Assign(q.No)
}
