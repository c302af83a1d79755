package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// The maximum numbers of conflicts in the output. The report has all of them.
const (
	maxJSONConflicts  = 1000
	maxShownConflicts = 20
)

// CutoverResult is the JSON output of `ctl cutover`: the job's status and, once the cutover is done,
// its result.
type CutoverResult struct {
	client.Job
	// Conflicts holds up to 1,000 of the keys that Objects.Conflicts counts.
	Conflicts []client.ObjectKey `json:"conflicts,omitempty"`
	Report    *WrittenReport     `json:"report,omitempty"`
}

// reportResult lists the conflicts of a finished cutover and writes its signed report.
func (co *cutover) reportResult(ctx context.Context) error {
	o := co.job.Objects
	work := ", copied " + humanize.Comma(o.Copied) + " and deleted " + humanize.Comma(o.Deleted)
	if co.app.Terminals.Out && o.Copied+o.Deleted == 0 {
		work = " and changed nothing"
	}
	co.say("the cutover of job %s is complete; the final comparison checked %s%s", co.id, display.Plural(o.Found, "object", "objects"), work)
	if extra := o.Extra - o.Deleted; extra > 0 {
		co.say("%s only at the destination, either new or deleted at the source; see the report",
			display.Plural(extra, "object exists", "objects exist"))
	}
	if err := cmp.Or(co.listConflicts(ctx), co.writeReport(ctx)); err != nil {
		return fmt.Errorf("%w; run this command again to get the report", err)
	}
	if o.Conflicts > 0 {
		return exitcode.Reported(exitcode.Differs)
	}
	return nil
}

func (co *cutover) listConflicts(ctx context.Context) (err error) {
	total := co.job.Objects.Conflicts
	if total == 0 {
		co.say("no conflicts")
		return nil
	}
	co.say("%s (different at the destination, possibly written since the switch, and kept):", display.Plural(total, "conflict", "conflicts"))
	co.result.Conflicts, err = retryTransient(ctx, func() ([]client.ObjectKey, error) {
		return co.findConflicts(ctx, int(min(total, maxJSONConflicts)))
	})
	shown := co.result.Conflicts[:min(len(co.result.Conflicts), maxShownConflicts)]
	for _, key := range shown {
		co.say("  %s", display.Printable(key.Key))
	}
	if more := total - int64(len(shown)); more > 0 {
		co.say("  … and %s more in the report", humanize.Comma(more))
	}
	return err
}

// findConflicts reads the job's records until it has found limit conflicts.
func (co *cutover) findConflicts(ctx context.Context, limit int) (keys []client.ObjectKey, err error) {
	enough := errors.New("enough conflicts")
	_, err = eachRecord(ctx, co.client, co.id, func(r *record.Record) error {
		if r.IsConflict() {
			keys = append(keys, client.NewKey(r.Key))
		}
		if len(keys) == limit {
			return enough
		}
		return nil
	})
	if errors.Is(err, enough) {
		err = nil
	}
	return keys, err
}

func (co *cutover) writeReport(ctx context.Context) error {
	to := co.flags.report
	seal, err := retryTransient(ctx, func() (*report.Seal, error) { return co.app.writeClusterReport(ctx, co.client, co.id, to) })
	if err != nil {
		return err
	}
	done, _, err := describeWritten(to, seal)
	if err != nil {
		return err
	}
	co.result.Report = &done
	if s, err := seal.Open(); err == nil && s.Migration != nil && s.Migration.VerifiedKeys > 0 {
		co.say("%s", render.VerifiedKeysText(s.Migration.VerifiedKeys))
	}
	if s, err := seal.Open(); err == nil && s.LateCopiesText() != "" {
		co.say("%s", s.LateCopiesText())
	}
	co.say("wrote %s with %s, signed by %s", to.file, display.Plural(done.Records, "record", "records"), done.Fingerprint)
	return done.checkComplete()
}
