package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// NewVerifyReport returns the `brigade verify-report` command.
func NewVerifyReport(env *cli.Env) *cobra.Command {
	a := &app{Env: env}
	var key, against string
	var reread bool
	cmd := &cobra.Command{
		Use:   "verify-report FILE",
		Short: "Verify a signed report",
		Long: `Verify the signature and contents of a report written by
"brigade ctl report --output", and list any records that were modified, removed,
duplicated or forged. This needs neither the cluster nor a network connection.

The report includes its own public key, and anyone can create a key. To confirm
who signed it, pass --key with the fingerprint that was printed when the report
was written.

With --against, also check that a destination still matches the records. This
check writes nothing and does not need the source. It trusts the checksums that
the store reports, unless you pass --reread.

Exit codes:
  0  the report is intact and covers every object
  1  the report cannot be read
  3  the report is intact but does not cover every object, or --against could
     not verify some objects
  4  the report does not match its signature, or --against found missing or
     changed objects`,
		Example: `  brigade verify-report photos.csv
  brigade verify-report photos.csv --key 0123456789abcdef0123456789abcdef
  brigade verify-report photos.csv --against s3://archive/photos/`,
		Args: term.ArgCount(1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			key = strings.ToLower(strings.NewReplacer(" ", "", ":", "").Replace(key))
			if cmd.Flags().Changed("key") && strings.Trim(key, "0123456789abcdef") != "" || key != "" && len(key) != 32 || cmd.Flags().Changed("key") && key == "" {
				return exitcode.UsageError(fmt.Errorf("flag --key: invalid key fingerprint %q; expected 32 hex digits", key))
			}
			if against == "" && (reread || cmd.Flags().Changed("against")) {
				return exitcode.UsageError(errors.New("flag --against: no destination given; expected a URL, a directory or a job file"))
			}
			v, err := report.Verify(args[0], key)
			if err != nil {
				return exitcode.FatalError(err)
			}
			if v.OK && against != "" {
				if v.Destination, err = a.recheck(cmd.Context(), v, against, reread); err != nil {
					return err
				}
			}
			return a.reportVerdict(a.printer(cmd), v, key != "", term.WantsJSON(cmd))
		},
	}
	cmd.Flags().StringVar(&key, "key", "", "require the report to be signed by the key with this `FINGERPRINT`")
	cmd.Flags().StringVar(&against, "against", "", "also check `DST` against the records: a URL, a directory or a job file")
	cmd.Flags().BoolVar(&reread, "reread", false, "with --against, read every object instead of trusting the store's checksums")
	addVerbose(cmd)
	return cmd
}

// reportVerdict prints a verdict and returns an error that carries its exit code, or nil on
// success.
func (a *app) reportVerdict(p *render.Printer, v *report.Verdict, keyKnown, asJSON bool) (err error) {
	now := v.Destination
	code, unproven := reportExitCode(v), now != nil && !now.Proven()
	if asJSON {
		v.OK = v.OK && !unproven
		err = a.PrintJSON(v)
	} else if err = printVerdict(p, v, keyKnown); now != nil {
		err = printRechecked(p, now)
	}
	return cmp.Or(err, exitcode.Reported(code))
}

// printVerdict prints the result of verifying a report. known reports whether the user supplied the
// expected key.
func printVerdict(p *render.Printer, v *report.Verdict, known bool) error {
	file := display.Printable(v.File)
	if !v.OK {
		p.Line("%s FAILED verification:", file)
		for _, problem := range v.Problems {
			p.Line("  %s", display.Printable(problem))
		}
		render.PrintMore(p, v.More)
		return p.Err
	}
	s := v.Statement
	p.Line("%s is intact: %s for job %s, pass %d", file, display.Plural(s.Records, "record", "records"), display.Printable(s.Job), s.Pass)
	if v.Page {
		p.Line("the HTML report has totals only; for the records, run %s", s.RecordsCommand().With("--output", s.Job+".csv"))
	}
	m := s.Migration
	if m != nil && m.Answer != report.AnswerNo {
		printSignedTotals(p, s)
	}
	// The last pass of a complete migration only confirms what earlier ones have copied.
	complete := m != nil && (m.Answer == report.AnswerYes || m.Answer == report.AnswerConditional)
	if !complete {
		printSignedPass(p, s)
	}
	if s.Buckets != nil {
		p.Line("%s", render.BucketStatesText(s.Buckets.Summary()))
		if n := s.Buckets.NotCopied; n > 0 {
			p.Line("settings of %s were not copied; the report gives the reasons", display.Plural(n, "bucket", "buckets"))
		}
	}
	if s.Bucket != nil {
		for _, line := range render.OneBucketLines(s.Bucket) {
			p.Line("%s", line)
		}
	}
	if s.ETagMismatches > 0 {
		p.Line("%s %s", display.Plural(s.ETagMismatches, "object was", "objects were"), audit.ETagMismatchText)
	}
	render.PrintMatchRows(p, render.WholeGETHeading, s.WholeGETRows())
	render.PrintMatchRows(p, render.DeniedHeading, s.DeniedRows())
	if !complete {
		render.PrintMatchRows(p, render.UnchangedHeading, s.UnchangedRows())
	}
	render.PrintMatchRows(p, render.ComparedHeading, s.ComparedRows())
	printSignedCutover(p, s)
	if m != nil {
		printSignedAnswer(p, s)
	}
	if s.Unproven != "" {
		p.Line("NOT PROVEN: %s", display.Printable(s.Unproven))
	}
	for _, lack := range v.Lacks {
		p.Line("INCOMPLETE: %s", display.Printable(lack))
	}
	if known {
		p.Line("signed by key %s, which matches --key", v.Fingerprint)
	} else {
		p.Line("signed by key %s (not authenticated); to authenticate it, pass --key with the fingerprint that was "+
			"printed when the report was written", v.Fingerprint)
	}
	return p.Err
}

// printSignedPass prints the outcomes of the last pass.
func printSignedPass(p *render.Printer, s *report.Statement) {
	p.Line("in pass %d:", s.Pass)
	for _, outcome := range s.Sums.Names() {
		amount := s.Sums.Outcomes[outcome]
		count := display.Plural(amount.Objects, "object", "objects")
		if outcome == string(record.Version) {
			count = display.Plural(amount.Objects, "entry", "entries") + " (versions and delete markers) in the histories of these objects"
		}
		if n := s.Sums.DeletedAmong(outcome); n > 0 {
			count += fmt.Sprintf(" (including the %d deleted)", n)
		}
		p.Line("  %-9s %s, %s", display.Printable(outcome), count, display.Bytes(amount.Bytes))
	}
	if s.Versions == fsm.VersionsAll && s.Sums.Outcomes[string(record.Copied)].Objects > 0 {
		p.Detail("the size of a copied object is that of its whole history here; the summary of a pass counts only the bytes that it wrote")
	}
}

// printSignedTotals prints what a copy job has achieved in all of its passes.
func printSignedTotals(p *render.Printer, s *report.Statement) {
	size := display.Bytes(s.Proof.Bytes)
	if n := s.Proof.Versions; n > 0 {
		size += ", including " + display.Plural(n, "version", "versions")
	}
	p.Line("%s (%s)", s.Verified(report.English), size)
	if u := s.Proof; u.Proven() < u.Arrived() && !s.Migration.AllChecked {
		p.Line("  %s", render.NonZero(
			render.Count{N: u.Hashed, What: "hashed before writing but not read back"},
			render.Count{N: u.Unchecked, What: "copied without a checksum"},
			render.Count{N: u.Existing, What: "already at the destination with no record of a copy"}))
	}
	t := &s.Migration.Totals
	work := t.ByPasses.Add(t.ByChanges)
	p.Detail("%s%s (%s) and %s in %s", map[bool]string{true: "at least "}[t.Partial], display.Plural(work.Copied, "copy", "copies"),
		display.Bytes(work.Bytes), display.Plural(work.Deleted, "deletion", "deletions"), display.Plural(t.Passes, "pass", "passes"))
}

// printSignedAnswer prints whether the source can be switched off, and what that depends on.
func printSignedAnswer(p *render.Printer, s *report.Statement) {
	m := s.Migration
	answer := cmp.Or(map[report.Answer]string{
		report.AnswerNotYet:      "not yet, because writes to it are not known to have stopped; brigade migrate --final or a cutover confirms that",
		report.AnswerConditional: "after these items are settled",
	}[m.Answer], string(m.Answer))
	p.Line("can the source be switched off, as of %s: %s", m.AsOf.Format(time.RFC3339), display.Printable(answer))
	if m.Answer == report.AnswerConditional {
		for _, c := range m.Concerns {
			p.Line("  %s", display.Printable(s.ConcernLine(c)))
		}
		for _, l := range m.Behind() {
			p.Line("  %s", display.Printable(l.Text[report.English].What+": "+l.Text[report.English].Reason))
		}
	}
	if names := m.Unchecked(report.English); len(names) > 0 {
		p.Line("not checked: %s", display.Printable(strings.Join(names, "; ")))
	}
}

// printSignedCutover prints the times of a report's cutover and its conflicts, if it has any.
func printSignedCutover(p *render.Printer, s *report.Statement) {
	for _, step := range s.Cutover.Steps() {
		p.Detail("cutover: %s at %s", strings.ToLower(step.Name), step.At.Format(time.RFC3339))
	}
	if s.Conflicts.Objects == 0 {
		return
	}
	p.Line("CONFLICTS: %s %s:", display.Plural(s.Conflicts.Objects, "object", "objects"), audit.ConflictsText)
	for _, key := range s.Conflicts.First {
		p.Line("  %s", display.Printable(key))
	}
	render.PrintMore(p, s.Conflicts.More())
}

// recheck compares a destination with a verified report. The user must name the destination. Taking
// it from the report would let the report's author choose where the user's credentials are sent.
func (a *app) recheck(ctx context.Context, v *report.Verdict, place string, reread bool) (*report.Rechecked, error) {
	if v.Page {
		return nil, exitcode.UsageError(errors.New("flag --against: an HTML report has no records; use a jsonl, csv or parquet report"))
	}
	if v.Statement.Type == fsm.TypeList {
		return nil, exitcode.UsageError(errors.New("flag --against: the report is for a list job, which has no destination"))
	}
	j := conf.New("command line")
	if j.Destination.URL = place; !job.IsLocation(place) {
		_, err := os.Stat(place)
		if errors.Is(err, os.ErrNotExist) {
			return nil, exitcode.UsageError(fmt.Errorf("flag --against: no such directory or job file: %q", place))
		}
		if j, err = a.readJob(place); err != nil {
			return nil, err
		}
	}
	j.Buckets.All = v.Statement.Buckets != nil
	if err := j.ReadCustomerKeys(); err != nil {
		return nil, exitcode.UsageError(err)
	}
	side, err := a.Jobs().ResolveDestination(j)
	if err != nil {
		return nil, err
	}
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	found, err := v.Recheck(stop.Soft, a.Jobs(), side, reread)
	return found, stop.WrapError(exitcode.FatalOrNil(err))
}

// printRechecked prints the result of checking a destination, starting with the overall verdict.
func printRechecked(p *render.Printer, r *report.Rechecked) error {
	verdict := "matches the report"
	switch {
	case r.Differs():
		verdict = "does NOT match the report"
	case r.Empty():
		verdict = "could NOT be verified, because the report has no objects to check"
	case !r.Proven():
		verdict = "shows no differences, but could NOT be fully verified"
	}
	p.Line("%s %s:", display.Printable(r.URL), verdict)
	for _, g := range r.Groups() {
		p.Line("  %-10s %12s  %s", g.Name, humanize.Comma(g.Objects), g.Meaning)
		first := g.First[:min(len(g.First), audit.MaxExamples)]
		for _, k := range first {
			line := display.Printable(k.Key)
			if k.Reason != "" {
				line = fmt.Sprintf("%s: %s", line, display.Printable(k.Reason))
			}
			p.Line("    %s", line)
		}
		if more := g.Objects - int64(len(first)); len(first) > 0 && more > 0 {
			p.Line("    and %s more", humanize.Comma(more))
		}
	}
	return p.Err
}
