package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
)

// reportOutput holds the flags for writing a signed report to a file.
type reportOutput struct {
	localFlags
	file, format, lang string
}

// registerLang adds the flag for the language of the report.
func (h *reportOutput) registerLang(cmd *cobra.Command) {
	cmd.Flags().StringVar(&h.lang, "lang", "", "`LANGUAGE` of the HTML report: en or zh (default: en)")
	term.CompleteFlag(cmd, "lang", term.OneOf(report.Languages()...))
}

func (h *reportOutput) register(cmd *cobra.Command) {
	cmd.Flags().StringVarP(&h.file, "output", "o", "", "write a signed report with the record of every object to `FILE`")
	cmd.Flags().StringVar(&h.format, "format", "", "`FORMAT` of the output file: "+strings.Join(report.Formats(), ", ")+" (default: from the file extension)")
	h.registerLang(cmd)
	h.localFlags.register(cmd)
	term.CompleteFlag(cmd, "format", term.OneOf(report.Formats()...))
}

// check validates the flags, and infers the format from the file name if necessary.
func (h *reportOutput) check() error {
	if h.file == "" {
		if h.format != "" {
			return errors.New("flag --format requires --output")
		}
		if h.lang != "" {
			return errors.New("flag --lang requires --output")
		}
		return nil
	}
	if !isReplaceable(h.file) {
		return fmt.Errorf("flag --output: %s is not a regular file; a report is written atomically, which requires one", h.file)
	}
	h.format = cmp.Or(h.format, report.FormatOf(h.file))
	if h.format == "" {
		return fmt.Errorf("flag --output: cannot determine the format from the name %s; set --format to one of %s", h.file, strings.Join(report.Formats(), ", "))
	}
	if !report.IsFormat(h.format) {
		return fmt.Errorf("flag --format: unknown format %q; allowed: %s", h.format, strings.Join(report.Formats(), ", "))
	}
	if h.lang != "" && h.format != report.HTML {
		return errors.New("flag --lang requires the format html")
	}
	if h.lang != "" && !slices.Contains(report.Languages(), h.lang) {
		return fmt.Errorf("flag --lang: unknown language %q; allowed: %s", h.lang, strings.Join(report.Languages(), ", "))
	}
	return nil
}

// isReplaceable reports whether a file can be written atomically under the given name.
func isReplaceable(name string) bool {
	info, err := os.Stat(name)
	return name != "-" && (err != nil || info.Mode().IsRegular())
}

// WrittenReport is the JSON output of `ctl report --output`.
type WrittenReport struct {
	File        string   `json:"file"`
	Format      string   `json:"format"`
	Records     int64    `json:"records"`
	Root        string   `json:"root"` // "" for the HTML report of a large pass
	Segments    string   `json:"segments,omitempty"`
	Fingerprint string   `json:"fingerprint"` // fingerprint of the signing key
	Lacks       []string `json:"lacks,omitempty"`
}

// writeReport writes the signed report of a cluster job or a `brigade import` job.
func (a *app) writeReport(cmd *cobra.Command, f *clientFlags, id string, to reportOutput) error {
	var seal *report.Seal
	err := a.findJob(cmd.Context(), f, to.localFlags, id, func(ctx context.Context, c *client.Client) (err error) {
		seal, err = a.writeClusterReport(ctx, c, id, to)
		return err
	}, a.withState(to.localFlags, func(ctx context.Context, state job.ImportState, spec fsm.Spec) (err error) {
		progress, erase := a.reportProgress()
		defer erase()
		seal, err = report.WriteImportIn(ctx, state, spec, to.file, to.format, cmp.Or(to.lang, report.English), progress)
		return err
	}))
	if err != nil {
		return err
	}
	return a.printWritten(cmd, to, seal)
}

// writeClusterReport writes the signed report of a cluster job.
func (a *app) writeClusterReport(ctx context.Context, c *client.Client, id string, to reportOutput) (*report.Seal, error) {
	progress, erase := a.reportProgress()
	defer erase()
	prove := c.Proof
	if to.format == report.HTML {
		prove = c.SummaryProof
	}
	proof, err := prove(ctx, id, func(n int64) { progress("signing", n) })
	if err != nil {
		return nil, err
	}
	a.warnIfStale(proof.Freshness)
	seal := report.SealOf(proof)
	if to.format == report.HTML {
		return seal, seal.WritePageIn(to.file, cmp.Or(to.lang, report.English))
	}
	records := report.NewCollector()
	defer records.Close()
	records.Progress = progress
	if _, err := eachLine(ctx, c, id, nil, records.Add); err != nil {
		return nil, err
	}
	return seal, records.Write(ctx, to.file, to.format, seal)
}

// reportProgress returns the functions that update and erase a line of progress, which appears on a
// terminal once a report has taken half a second.
func (a *app) reportProgress() (show report.Progress, erase func()) {
	last, width := time.Now(), 0
	show = func(step string, records int64) {
		if !a.Terminals.Err || time.Since(last) < 500*time.Millisecond {
			return
		}
		text := step + ": " + display.Plural(records, "record", "records")
		last, width = time.Now(), max(width, len(text))
		fmt.Fprintf(a.Err, "\r%-*s", width, text)
	}
	return show, func() {
		if width > 0 {
			fmt.Fprintf(a.Err, "\r%*s\r", width, "")
		}
	}
}

// printWritten describes the report that was written. It returns an error if the report is
// incomplete.
func (a *app) printWritten(cmd *cobra.Command, to reportOutput, seal *report.Seal) error {
	done, id, err := describeWritten(to, seal)
	if err != nil {
		return err
	}
	if term.WantsJSON(cmd) {
		err = a.PrintJSON(done)
	} else {
		p := &render.Printer{W: a.Out}
		p.Line("wrote %s with %s for job %s", to.file, display.Plural(done.Records, "record", "records"), id)
		if done.Root != "" {
			p.Line("root hash    %s", done.Root)
		} else {
			p.Line("segments     %s", done.Segments)
		}
		p.Line("signed by    %s", done.Fingerprint)
		p.Line("recipients can check the file with brigade verify-report; send them the key's fingerprint through a " +
			"separate channel")
		err = p.Err
	}
	return cmp.Or(err, done.checkComplete())
}

// describeWritten returns the description of a report that was written, and the ID of its job.
func describeWritten(to reportOutput, seal *report.Seal) (WrittenReport, string, error) {
	s, err := seal.Open()
	if err != nil {
		return WrittenReport{}, "", err
	}
	file, err := filepath.Abs(to.file)
	if err != nil {
		file = to.file
	}
	return WrittenReport{file, to.format, s.Records, s.Root, s.Segments, seal.Fingerprint(), s.Lacks()}, s.Job, nil
}

func (r *WrittenReport) checkComplete() error {
	if len(r.Lacks) > 0 {
		return exitcode.FatalError(fmt.Errorf("the report is incomplete: %s", strings.Join(r.Lacks, "; ")))
	}
	return nil
}
