package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// BucketStatesText formats the number of buckets by state, such as "3 buckets: 2 succeeded, 1
// failed".
func BucketStatesText(s *client.BucketSummary) string {
	text := display.Plural(s.Total, "bucket", "buckets")
	var states []string
	for _, c := range s.ByState() {
		states = append(states, humanize.Comma(c.Buckets)+" "+string(c.State))
	}
	if len(states) > 0 {
		text += ": " + strings.Join(states, ", ")
	}
	if s.Created > 0 {
		text += "; " + humanize.Comma(s.Created) + " created"
	}
	return text
}

// BucketName formats a bucket's name, followed by its name at the destination if that differs.
func BucketName(source, destination string) string {
	if destination == "" || destination == source {
		return display.Printable(source)
	}
	return display.Printable(source) + " -> " + display.Printable(destination)
}

// BucketLines describes the buckets of a job, or returns nil if it has nothing to report about
// buckets. The first line is a summary. listCommand is the command that lists all buckets.
func BucketLines(j *client.Job, listCommand string) (lines []string) {
	// The settings that a copy job lacks are in its leftovers, unless the node is of an earlier release.
	listed := j.Type != fsm.TypeVerify && len(j.Leftovers) > 0
	if j.Bucket != nil {
		b := *j.Bucket
		b.Settings = slices.DeleteFunc(slices.Clone(b.Settings), func(s client.BucketSetting) bool {
			return listed && s.Outcome != fsm.OutcomeCopied && s.Outcome != fsm.OutcomeAdapted && s.Outcome != fsm.OutcomeSame
		})
		lines = OneBucketLines(&b)
		if b.Created && b.Destination != "" {
			lines[0] += whenCreated(j)
		}
		return lines
	}
	s := j.Buckets
	if s == nil {
		return nil
	}
	lines = []string{BucketStatesText(s)}
	if s.Created > 0 {
		lines[0] += whenCreated(j)
	}
	for i := range s.FirstFailed {
		b := &s.FirstFailed[i]
		lines = append(lines, "  "+BucketName(b.Name, b.Destination)+"  "+StateText(fsm.JobState(b.State), b.Reason))
	}
	lines = appendMore(lines, s.Failed-int64(len(s.FirstFailed)))
	if !listed {
		lines = append(lines, settingsLines(s, j.Type)...)
	}
	lines = appendNames(lines, "now public at the destination", s.Public)
	lines = appendNames(lines, "vanished from the source, and kept at the destination", s.Vanished)
	for _, warning := range s.Warnings {
		lines = append(lines, "warning: "+display.Printable(warning))
	}
	if s.Failed+s.NotCopied+s.Adapted+s.Pending.Count > 0 && listCommand != "" {
		lines = append(lines, "to list all buckets: "+listCommand)
	}
	return lines
}

// whenCreated returns the words that follow "created". A job records that it created a bucket, but
// not in which pass.
func whenCreated(j *client.Job) string {
	if j.Pass > 1 {
		return " by this job, in this pass or an earlier one"
	}
	return ""
}

// settingsLines describes the settings that were not copied or, in a verify job, that differ.
func settingsLines(s *client.BucketSummary, jobType string) (lines []string) {
	if s.NotCopied > 0 {
		what := " not copied:"
		if jobType == fsm.TypeVerify {
			what = " different or unreadable:"
		}
		lines = append(lines, "settings of "+display.Plural(s.NotCopied, "bucket are", "buckets are")+what)
	}
	for i := range s.FirstNotCopied {
		b := &s.FirstNotCopied[i]
		for _, setting := range b.NotCopied() {
			lines = append(lines, "  "+display.Printable(b.Name)+"  "+display.Printable(setting.Name+": "+setting.Reason))
		}
	}
	return appendMore(lines, s.NotCopied-int64(len(s.FirstNotCopied)))
}

// SettingsWarnings returns the warnings about bucket settings for a user who does not see the report.
func SettingsWarnings(j *client.Job, listCommand string) []string {
	s := j.Buckets
	if s == nil {
		s = &client.BucketSummary{}
		if j.Bucket != nil {
			s.Add(j.Bucket)
		}
	}
	return appendNames(nil, "bucket settings were not copied (see "+listCommand+")", s.Unmatched)
}

// appendNames appends a line that names some buckets, unless there are none.
func appendNames(lines []string, label string, names client.BucketNames) []string {
	if names.Count == 0 {
		return lines
	}
	line := label + ": " + display.Printable(strings.Join(names.First, ", "))
	if more := names.Count - int64(len(names.First)); more > 0 {
		line += " and " + humanize.Comma(more) + " more"
	}
	return append(lines, line)
}

func appendMore(lines []string, n int64) []string {
	if n <= 0 {
		return lines
	}
	return append(lines, "  … and "+humanize.Comma(n)+" more")
}

// OneBucketLines describes the destination bucket of a job, followed by a line for each setting.
func OneBucketLines(b *client.Bucket) []string {
	var lines []string
	switch {
	case b.Destination == "": // The destination is a directory.
	case b.Created:
		lines = append(lines, "bucket "+display.Printable(b.Destination)+" was created")
	default:
		lines = append(lines, "bucket "+display.Printable(b.Destination)+" already existed")
	}
	for _, s := range b.Settings {
		lines = append(lines, "  "+display.Printable(audit.SettingText(s)))
	}
	return lines
}

// VersionsText formats the versions and delete markers of a job that handles histories.
func VersionsText(v *client.Versions, jobType string) string {
	text := fmt.Sprintf("%s and %s confirmed at the destination", display.Plural(v.Versions, "version", "versions"),
		display.Plural(v.Markers, "delete marker", "delete markers"))
	if cmp.Or(jobType, fsm.TypeCopy) == fsm.TypeCopy {
		text += fmt.Sprintf(", of which %s and %s were copied", humanize.Comma(v.VersionsCopied), humanize.Comma(v.MarkersCopied))
	}
	if v.Locked > 0 {
		text += "; " + humanize.Comma(v.Locked) + " locked"
	}
	if v.Surplus > 0 {
		text += "; " + display.Plural(v.Surplus, "older entry exists", "older entries exist") + " only at the destination"
	}
	if v.Omitted > 0 {
		text += "; the destination does not store " + display.Plural(v.Omitted, "entry", "entries") + " without data"
	}
	return text
}

// printBuckets prints the job's versions, and the outcome of its bucket or buckets.
func (r *Report) printBuckets(p *Printer) {
	if v := r.Job.Versions; v != nil {
		p.Line("%s", VersionsText(v, r.Type))
	}
	if s := r.Job.Buckets; s != nil && r.Outrun {
		p.Line("")
		p.Line("%s of %s changed while being listed; for details, run %s",
			humanize.Comma(s.Failed), display.Plural(s.Total, "bucket", "buckets"), r.BucketsHint)
		return
	}
	for i, line := range BucketLines(&r.Job, r.BucketsHint) {
		if i == 0 {
			p.Line("")
		}
		p.Line("%s", line)
	}
}

// bucketsResult returns the result of a finished job whose buckets did not all
// pass, or are all empty. It returns the zero value for any other job.
func (r *Report) bucketsResult() result {
	s := r.Job.Buckets
	switch {
	case s == nil && r.Type == fsm.TypeVerify && settingsNotCopied(&r.Job):
		return result{finding, "objects: " + r.verdict()}
	case s == nil:
		return result{}
	case s.Failed > 0 && r.Type == fsm.TypeVerify:
		return result{finding, fmt.Sprintf("%s of %s did not pass the check", humanize.Comma(s.Failed), display.Plural(s.Total, "bucket", "buckets"))}
	case s.Failed > 0:
		return result{finding, fmt.Sprintf("%s of %s failed", humanize.Comma(s.Failed), display.Plural(s.Total, "bucket", "buckets"))}
	case r.Job.State == fsm.Failed:
		return result{caveat, display.Printable(r.Job.Reason)}
	case r.Job.Objects.Found+r.Job.Objects.Extra == 0:
		return result{finding, "the selected buckets have no objects"}
	}
	return result{}
}

// settingsCaveat returns a suffix for the headline if bucket settings were not copied, or "".
func (r *Report) settingsCaveat() string {
	if r.Job.FinishedAt == nil || !settingsNotCopied(&r.Job) {
		return ""
	}
	if r.Type == fsm.TypeVerify {
		return "; some bucket settings differ or could not be read"
	}
	return "; some bucket settings were not copied"
}

func settingsNotCopied(j *client.Job) bool {
	return j.Buckets != nil && j.Buckets.NotCopied > 0 || j.Bucket != nil && len(j.Bucket.NotCopied()) > 0
}
