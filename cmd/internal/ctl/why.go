package ctl

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func newCtlWhy(a *app, f *clientFlags) *cobra.Command {
	var inBase64 string
	var local localFlags
	cmd := &cobra.Command{
		Use:   "why JOB KEY",
		Short: "Show everything that is recorded about one object",
		Long: `Show what happened to one object in a job's current or most recent pass. The
output includes every recorded attempt, with its node, time, checksums and
errors.

If the object has not been processed yet, the output shows which task and node
it is assigned to. If the key is unknown, it shows whether the listing has
reached that key yet.

KEY is relative to the source, as shown by "brigade ctl errors" and
"brigade ctl report". If the key is not valid text, pass it with --key-base64,
or write it as in a key list: \b64: followed by its bytes in base64.

` + localJobsHelp + `

Exit codes:
  0  the lookup succeeded, even if the source has no such key
  1  records that may contain the key are currently unavailable`,
		Example: `  brigade ctl why photos 2019/a.jpg
  brigade ctl why photos --key-base64 Y2Fm6S5qcGc=`,
		Args: term.ArgCount(1, 2), ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkJobName(args[0]); err != nil {
				return err
			}
			key, err := keyArgument(args[1:], inBase64)
			if err != nil {
				return exitcode.UsageError(err)
			}
			return a.queryJob(cmd.Context(), f, local, args[0], func(ctx context.Context, j *queriedJob) error {
				return a.why(ctx, cmd, j, key)
			})
		},
	}
	local.register(cmd)
	addVerbose(cmd)
	cmd.Flags().StringVar(&inBase64, keyBase64Flag, "", "give the key in `BASE64` instead of as KEY")
	return cmd
}

// keyBase64Flag is the name of the flag that replaces the argument KEY.
const keyBase64Flag = "key-base64"

// keyArgument returns the object key from either the KEY argument or --key-base64.
func keyArgument(args []string, inBase64 string) (string, error) {
	switch {
	case len(args) == 0 && inBase64 == "":
		return "", errors.New("why: no key given; use brigade ctl why JOB KEY, or --key-base64")
	case len(args) == 1 && inBase64 != "":
		return "", errors.New("why: KEY and --key-base64 cannot be used together")
	case len(args) == 1:
		key, err := job.ParseListLine(args[0])
		if err == nil && key == "" {
			err = errors.New("why: the key is empty")
		}
		return key, err
	}
	raw, err := base64.StdEncoding.DecodeString(inBase64)
	if err != nil || len(raw) == 0 {
		return "", fmt.Errorf("flag --key-base64: %q is not a valid base64-encoded key", inBase64)
	}
	return string(raw), nil
}

// why fetches and prints everything that is recorded about a key.
func (a *app) why(ctx context.Context, cmd *cobra.Command, j *queriedJob, key string) error {
	t, err := j.Trace(ctx, j.id, key)
	if err != nil {
		return err
	}
	if term.WantsJSON(cmd) {
		err = a.PrintJSON(t)
	} else {
		err = a.printTrace(a.printer(cmd), t, j.nodeNames(ctx))
	}
	if err != nil || t.Standing != client.Unknown {
		return err
	}
	var missing missingRecords
	missing.Add(t.Missing)
	return missing.err()
}

func (a *app) printTrace(p *render.Printer, t *client.Trace, nameOf func(id string) string) error {
	row := func(name, format string, args ...any) {
		p.Line("%-10s %s", name, fmt.Sprintf(format, args...))
	}
	row("key", "%s", display.Printable(t.Exact()))
	subject := t.Job
	if !a.Terminals.Out { // A trace has too little for a phase.
		subject += " " + render.StateSentence(t.State, "")
	}
	row("job", "%s, pass %d%s", subject, t.Pass, passTimes(t))
	row("status", "%s: %s", standingText(t.Standing), a.onNode(display.Printable(t.Explanation)))
	if t.Task != nil {
		taskRows(row, t.Task, nameOf)
	}
	for i, raw := range t.Records {
		r, err := record.Decode(raw)
		if err != nil {
			return err
		}
		if p.Brief {
			briefRecordRows(row, r, nameOf(r.Node))
			continue
		}
		p.Line("")
		row("record", "%d of %d: %s", i+1, len(t.Records), r.Outcome)
		r.Node = nameOf(r.Node)
		recordRows(row, r)
		if !r.CheckedAt.IsZero() {
			row("checked", "by an earlier run, at %s; unchanged in both stores since", r.CheckedAt.Format(time.RFC3339))
		}
		if r.Evidence != nil {
			p.Line("")
			evidenceRows(row, r, nameOf)
		}
	}
	if m := (missingRecords{}); t.Missing != nil && t.Standing != client.Unknown {
		m.Add(t.Missing)
		p.Line("\n%s, so this output may be incomplete", &m)
	}
	if t.Stale {
		p.Line("\n%s%s", staleNote, remedyAfter("\n", t.Freshness))
	}
	return p.Err
}

// standingText returns the label for a value of client.Trace.Standing.
func standingText(standing string) string {
	switch standing {
	case client.Settled:
		return "processed"
	case client.GivenUp:
		return "abandoned"
	case client.NotBegun:
		return "not started"
	}
	return strings.ReplaceAll(standing, "-", " ")
}

// passTimes formats the start and end times of the pass.
func passTimes(t *client.Trace) (text string) {
	if t.StartedAt != nil {
		text = ", " + t.StartedAt.Format(time.DateTime)
	}
	if t.FinishedAt != nil {
		text += " to " + t.FinishedAt.Format(time.DateTime)
	}
	if text != "" {
		text += " UTC"
	}
	return text
}

func taskRows(row func(name, format string, args ...any), t *client.KeyTask, nameOf func(id string) string) {
	node := "not assigned to a node yet"
	if t.Node != "" {
		node = "node " + nameOf(t.Node)
	}
	row("task", "%d, %s, %s, %s", t.ID, t.Kind, node, display.Plural(int64(t.Attempt), "failed attempt", "failed attempts"))
	if t.Kind != fsm.ListTask {
		row("range", "from %s to %s", boundText(t.From, t.FromBase64, "the start"), boundText(t.To, t.ToBase64, "the end"))
	}
	if u := t.Upload; u != nil {
		row("upload", "%s, part size %s, planned at %s", display.Printable(u.ID), display.Bytes(u.PartSize), u.PlannedAt.Format(time.RFC3339))
	}
	if len(t.Helpers) > 0 {
		row("helpers", "%s", strings.Join(t.Helpers, " "))
	}
}

// boundText formats a boundary of a key range. If the boundary is empty, it returns the placeholder
// none. A boundary that ends in a zero byte is the position just after a key.
func boundText(text string, raw []byte, none string) string {
	if raw != nil {
		text = string(raw)
	}
	if text == "" {
		return none
	}
	if key, ok := strings.CutSuffix(text, "\x00"); ok {
		return "just after " + display.Printable(key)
	}
	return display.Printable(text)
}

// briefRecordRows prints the outcome of a record, its reason, and the losses and checks of the copy.
func briefRecordRows(row func(name, format string, args ...any), r *record.Record, node string) {
	if r.Outcome == record.Version && r.Reason == "" && len(r.Lost) == 0 {
		return
	}
	row(string(r.Outcome), "%s on %s, %s", r.At.Format(time.RFC3339), node, display.Bytes(r.Size))
	notable := func(name, format string, args ...any) {
		switch name {
		case "evidence":
			row("earlier", format, args...)
		case "url", "reason", "lost", "verified", "warning", "":
			row(name, format, args...)
		}
	}
	recordRows(notable, r)
	if r.Evidence != nil {
		evidenceRows(notable, r, func(id string) string { return id })
	}
}

func recordRows(row func(name, format string, args ...any), r *record.Record) {
	if r.Origin != "" {
		row("url", "%s", display.Printable(r.Origin))
	}
	if r.Reason != "" || r.Class != "" {
		row("reason", "%s", display.Printable(strings.TrimPrefix(failure.Name(r.Class).Text+": "+r.Reason, ": ")))
	}
	row("time", "%s, task %d, epoch %d", r.At.Format("2006-01-02T15:04:05.000Z07:00"), r.Task, r.Epoch)
	row("node", "%s", r.Node)
	size := display.Plural(r.Size, "byte", "bytes")
	if !r.ModTime.IsZero() {
		size += ", modified " + r.ModTime.Format(time.RFC3339Nano)
	}
	if r.Outcome == record.Extra || r.Outcome == record.Deleted || r.Outcome == record.Kept {
		row("size", "%s", size) // The object does not exist at the source.
	} else if r.Outcome != record.Incomplete {
		row("source", "%s", size)
	}
	historyRows(row, r)
	copyRows(row, r)
}

// historyRows prints the summary of a key's history, or one of its entries.
func historyRows(row func(name, format string, args ...any), r *record.Record) {
	if h := r.History; h != nil {
		row("history", "%s and %s; %d written, %d locked; this output has the oldest 100 entries at most",
			display.Plural(h.Versions, "version", "versions"), display.Plural(h.Markers, "delete marker", "delete markers"), h.Written, h.Locked)
	}
	e := r.Entry
	if e == nil {
		return
	}
	kind := "version"
	if e.Marker {
		kind = "delete marker"
	}
	row("entry", "%d, %s, %s", e.Index+1, kind, e.State)
	if e.SourceID != "" {
		row("source ID", "%s, %s", display.Printable(e.SourceID), e.SourceTime.Format(time.RFC3339Nano))
	}
	if e.DestinationID != "" {
		row("copy ID", "%s, %s", display.Printable(e.DestinationID), e.DestinationTime.Format(time.RFC3339Nano))
	}
	if text := audit.LockText(e.Lock); text != "" {
		row("lock", "%s", display.Printable(text))
	}
}

// evidenceRows prints the evidence that r carries from an earlier pass.
func evidenceRows(row func(name, format string, args ...any), r *record.Record, nameOf func(id string) string) {
	e, restart := r.Evidence, ""
	if e.BeforeRestart {
		restart = ", before the job was restarted from scratch"
	}
	row("evidence", "copied in pass %d%s; unchanged in both stores since", e.Pass, restart)
	if r.Unverified() {
		row("", "the copy was not verified with a checksum")
	}
	row("time", "%s", e.At.Format("2006-01-02T15:04:05.000Z07:00"))
	row("node", "%s", nameOf(e.Node))
	copyRows(row, r.AsCopied())
	if e.ETagMismatch {
		row("warning", record.ETagMismatchMark)
	}
}

// copyRows prints the versions, checksums and checks in a record.
func copyRows(row func(name, format string, args ...any), r *record.Record) {
	for _, f := range []struct{ name, text string }{{"version", r.Version}, {"etag", r.ETag}, {"method", r.How}} {
		if f.text != "" {
			row(f.name, "%s", display.Printable(f.text))
		}
	}
	for i, line := range r.Lost {
		name := ""
		if i == 0 {
			name = "lost"
		}
		row(name, "%s", display.Printable(line))
	}
	if r.Attempts > 0 {
		row("attempts", "%d", r.Attempts)
	}
	for _, name := range slices.Sorted(maps.Keys(r.Sums)) {
		row(name, "%s", r.Sums[name])
	}
	var shown []string
	for _, s := range []struct {
		is   bool
		what string
	}{
		{r.Source != "", "the data read matches the source's " + r.Source}, {r.Sent != "", "the destination's " + r.Sent + " matches the data sent"},
		{r.Listed, "found in the destination's listing after the copy"}, {r.Recovered, "written by an interrupted run of the pass"},
	} {
		if s.is {
			shown = append(shown, s.what)
		}
	}
	for i, what := range shown {
		name := ""
		if i == 0 {
			name = "verified"
		}
		row(name, "%s", what)
	}
}
