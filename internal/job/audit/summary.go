package audit

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Summary aggregates the audit records of a pass.
type Summary struct {
	client.Evidence
	Missing   client.Missing // records that CollectSummary could not read
	Ambiguous int64          // objects that were kept because no dialect was chosen; not set by Merge
	Bucket    string         // the bucket to put before the keys of the next records; "" for none
	losses    io.Writer      // receives one line per piece of lost metadata; may be nil
	patterns  *filter.Filter // tracks which patterns have matched a key; may be nil
	counted   bool           // the current segment has been counted by its totals
	paged     bool           // whether Merge has been called
}

// NewSummary returns an empty Summary. If spec has patterns, the summary also tracks which of them
// match no key.
func NewSummary(spec fsm.FilterSpec) *Summary {
	e := &Summary{Evidence: client.Evidence{Filtered: map[string]int64{}}}
	spec.ExcludePaths = nil // They may name buckets.
	if f, err := conf.CompilePatterns(&fsm.Spec{Filter: spec}); err == nil && f.MayExclude() {
		e.patterns = f
	}
	return e
}

// Sum returns the totals of the records added so far.
func (e *Summary) Sum() client.Evidence {
	var applied []string // e.patterns lacks Filter.Intended, so only the reasons show its effect.
	for _, reasons := range []map[string]int64{e.Filtered, e.ExtraFor} {
		for reason := range reasons {
			if pattern, ok := reasoncode.ExcludingPattern(reason); ok {
				applied = append(applied, pattern)
			}
		}
	}
	e.Idle = withoutLongerForms(UnmatchedPatterns(e.patterns), applied)
	return e.Evidence
}

// addKeys counts the records of g in to, and retains the key of one of the first MaxExamples.
func (e *Summary) addKeys(to *client.KeyGroup, g record.Group) {
	to.Count += g.Count
	if len(to.First) < MaxExamples {
		to.First = append(to.First, client.NewKey(KeyInBucket(e.Bucket, g.RawKey())))
	}
}

// CollectSummary concatenates a job's audit segments into one file in dir. It returns their summary
// and the file's path. For a parent, buckets must hold its buckets.
func CollectSummary(
	ctx context.Context, spool transfer.Spool, job *fsm.Job, filter fsm.FilterSpec, dir string, buckets ...jobstatus.BucketJob,
) (*Summary, string, error) {
	name := filepath.Join(dir, "report.jsonl.zst")
	e := NewSummary(filter)
	err := withLossesFile(dir, e, func() error {
		return fsutil.WriteStream(name, func(w io.Writer) error {
			for _, part := range PartsOf(job, buckets) {
				if err := e.collect(ctx, spool, part, w); err != nil {
					return err
				}
			}
			return nil
		})
	})
	if err != nil {
		return nil, "", fmt.Errorf("write report: %w", err)
	}
	return &Summary{Evidence: e.Sum(), Missing: e.Missing, Ambiguous: e.Ambiguous}, name, nil
}

// collect adds the records of one job to e, and writes them to w as compressed segments.
func (e *Summary) collect(ctx context.Context, spool transfer.Spool, part Part, w io.Writer) error {
	var text []byte
	e.Bucket = part.Bucket
	r, all := Reader{Get: spool.Get, Lost: LostInBucket(part.Bucket, e.Missing.Add)}, LinesFrom(part.Job.Audit, 0)
	segments := r.segments()
	return segments.Walk(ctx, all, func(s fsm.Segment, at int64) error {
		data, lost, err := segments.Data(ctx, s)
		if lost {
			r.reportMissing(s, at, all)
		}
		if lost || err != nil {
			return err
		}
		hasURL := func(g record.Group) bool { return g.HasURL }
		skip := e.AddTotals(s)
		if skip && part.Bucket == "" && !slices.ContainsFunc(GroupsOf(s), hasURL) {
			_, err = w.Write(data)
			return err
		}
		if text, err = record.DecompressInto(text, data); err != nil {
			return err
		}
		for line := range bytes.Lines(text) {
			if err := e.AddLine(line); err != nil {
				return err
			}
		}
		if part.Bucket == "" {
			data, err = redactSegment(data, text)
		} else {
			data, err = segmentInBucket(part.Bucket, text)
		}
		if err != nil {
			return fmt.Errorf("compress segment: %w", err)
		}
		_, err = w.Write(data) // concatenated zstd frames are a valid stream
		return err
	})
}

// LossesFile is the name of the file in a job's state directory that lists metadata that was not
// preserved. The file exists only if there is something to list.
const LossesFile = "lost.list"

// withLossesFile calls read while e writes metadata losses to LossesFile in dir. It removes the
// file if there were none.
func withLossesFile(dir string, e *Summary, read func() error) error {
	name := filepath.Join(dir, LossesFile)
	err := fsutil.WriteStream(name, func(w io.Writer) error {
		e.losses = w
		defer func() { e.losses = nil }()
		return read()
	})
	if err == nil && e.Lossy.Count == 0 {
		err = os.Remove(name)
	}
	return err
}

// These substrings identify fields of a record without parsing it. They cannot occur inside a key,
// because quotes in JSON strings are escaped.
const (
	MarkFailed = `"outcome":"failed"`
	MarkLost   = `"lost":["`
)

// GroupsOf returns the totals of a segment, or nil if its records must be read instead.
func GroupsOf(s fsm.Segment) []record.Group {
	if s.Totals == "" {
		return nil
	}
	groups, _ := record.DecodeTotals(s.Totals, s.Lines) // The records are the authority.
	return groups
}

// Up to maxReadInFull objects, a summary reads all records, which yields a root hash. Up to maxChecked, it
// still checks that their segments are intact. Each takes about a second at most.
const maxReadInFull, maxChecked = 20_000, 2_000_000

// ChecksSegments reports whether a summary of the job's pass should notice lost segments.
func ChecksSegments(j *fsm.Job) bool { return j.Counts.Found()+j.Counts.Extra <= maxChecked }

// IsLarge reports whether summaries of the job's pass use the totals of its segments.
func IsLarge(j *fsm.Job) bool { return j.Counts.Found()+j.Counts.Extra > maxReadInFull }

// AddTotals counts a segment by its totals, unless it has none or the summary still needs some of its
// keys. If it returns false, the caller must pass the segment's records to AddLine.
func (e *Summary) AddTotals(s fsm.Segment) bool {
	groups, alone := GroupsOf(s), NewSummary(fsm.FilterSpec{})
	for _, g := range groups {
		alone.add(g)
	}
	e.counted = groups != nil && (e.losses == nil || alone.Lossy.Count == 0)
	mine := keyGroups(&e.Evidence)
	for i, g := range keyGroups(&alone.Evidence) {
		e.counted = e.counted && (g.Count == 0 || len(mine[i].First) >= MaxExamples)
	}
	if !e.counted {
		return false
	}
	for _, g := range groups {
		e.add(g)
	}
	return len(UnmatchedPatterns(e.patterns)) == 0
}

// AddLine adds one record to the summary.
func (e *Summary) AddLine(line []byte) error {
	if err := e.tryPatterns(line); err != nil || e.counted {
		return err
	}
	r, err := record.Decode(bytes.TrimSuffix(line, []byte("\n")))
	if err != nil {
		return err
	}
	e.add(record.GroupOf(r))
	if e.losses == nil || r.Outcome == record.Version {
		return nil
	}
	return WriteLosses(e.losses, r, func(key string) string { return keylist.EncodeKey(KeyInBucket(e.Bucket, key)) })
}

// add counts a group of records.
func (e *Summary) add(g record.Group) {
	if g.Has(record.CodeListed) {
		return // a list job copies and compares nothing
	}
	if g.IsDeadLink() {
		return // As with failures, a retry may have replaced the record.
	}
	// Do not count the backup of a failed object, because a retry would record it again.
	if g.Reason != "" && g.Outcome != record.Failed {
		if folder := g.SavedIn(); folder != "" {
			e.addSaved(folder, g.Count)
		}
		CountDenied(g, &e.Denied)
		CountWholeGET(g, &e.WholeGET)
		e.Ambiguous += countIf(filter.IsAmbiguous(g.Reason), g)
	}
	if g.HasETagMismatch() {
		e.addKeys(&e.ETagMismatch, g)
	}
	e.Reread += countIf(g.How == transfer.Reread && g.Outcome != record.Copied, g)
	if g.IsConflict() {
		e.addKeys(&e.Conflicts, g)
	}
	e.addOutcome(g)
	if len(g.Lost) > 0 && g.Outcome != record.Version { // The record of a version's key has its losses.
		e.addKeys(&e.Lossy, g)
		for _, line := range g.Lost {
			e.addLost(record.LossKind(line), g.Count)
		}
	}
}

// countIf returns the number of records in g if applies is set, and otherwise 0.
func countIf(applies bool, g record.Group) int64 {
	if applies {
		return g.Count
	}
	return 0
}

func (e *Summary) addOutcome(g record.Group) {
	switch g.Outcome {
	case record.Copied:
		e.Copied += g.Count
		e.SourceChecked += countIf(g.Source != "", g)
		e.Sent += countIf(g.Sent != "", g)
		e.Hashed += countIf(len(g.Sums) > 0, g)
		e.Listed += countIf(g.Listed, g)
		if g.Grew {
			e.addKeys(&e.Grew, g)
		}
	case record.Vanished:
		e.addKeys(&e.Vanished, g)
	case record.Changed:
		e.addKeys(&e.Changed, g)
	case record.Filtered:
		e.addFiltered(g.Reason, g.Count)
		CountMatch(g, &e.Unchanged, &e.Compared)
		if g.Has(record.CodeKeptNewer) {
			e.addKeys(&e.Newer, g)
		}
		if IsSpecial(g) {
			e.addKeys(&e.Special, g)
		}
	case record.Deleted:
		e.addKeys(&e.Deleted, g)
	case record.Kept:
		e.addKeys(&e.Kept, g)
		e.addKept(g.CountedReason(), g.Count)
	case record.Unmoved:
		e.addKeys(&e.Unmoved, g)
		e.addUnmoved(g.CountedReason(), g.Count)
	case record.Skipped:
		CountMatch(g, &e.Unchanged, &e.Compared)
	case record.Extra:
		e.addExtra(g)
	}
}

// specialReasons holds the recorded reasons of entries that are filtered because of their type.
var specialReasons = []string{store.ReasonSymlink, store.ReasonBrokenLink, store.ReasonLinkLoop, "socket", "pipe", "device"}

// IsSpecial reports whether the records of g are of symbolic links or special files that were left out.
func IsSpecial(g record.Group) bool {
	return g.Outcome == record.Filtered && slices.Contains(specialReasons, g.Reason)
}

// addExtra counts objects that exist only at the destination.
func (e *Summary) addExtra(g record.Group) {
	e.Excluded += countIf(g.Has(record.CodeExcludedToDelete), g)
	if g.ToDelete() {
		e.addKeys(&e.ToDelete, g)
		return
	}
	e.addKeys(&e.Extra, g)
	if why, ok := record.CodeNotSelected.Cut(g.CountedReason()); ok {
		e.addExtraReason(why, g.Count)
	}
}

// addExtraReason counts n objects that were not selected for deletion for the given reason.
func (e *Summary) addExtraReason(reason string, n int64) {
	if e.ExtraFor == nil {
		e.ExtraFor = map[string]int64{}
	}
	countReason(e.ExtraFor, reason, n)
}

// WriteLosses writes one line for each metadata loss in r: the key as encoded by the function
// listed, a tab, and a description of the loss.
func WriteLosses(out io.Writer, r *record.Record, listed func(key string) string) error {
	for _, what := range r.Lost {
		if _, err := fmt.Fprintf(out, "%s\t%s\n", listed(r.RawKey()), display.Printable(what)); err != nil {
			return err
		}
	}
	return nil
}

func (e *Summary) addLost(kind string, n int64) {
	if e.Lost == nil {
		e.Lost = map[string]int64{}
	}
	if _, known := e.Lost[kind]; !known && len(e.Lost) >= maxReasons {
		kind = "more"
	}
	e.Lost[kind] += n
}

// addSaved counts n objects that were moved or copied to a trash or backup directory.
func (e *Summary) addSaved(folder string, n int64) {
	if e.Saved == nil {
		e.Saved = map[string]int64{}
	}
	e.Saved[folder] += n
}

// addFiltered counts n objects that were filtered for the given reason.
func (e *Summary) addFiltered(reason string, n int64) { countReason(e.Filtered, reason, n) }

// addKept counts n objects that were selected for deletion but kept.
func (e *Summary) addKept(reason string, n int64) {
	if e.KeptFor == nil {
		e.KeptFor = map[string]int64{}
	}
	countReason(e.KeptFor, reason, n)
}

// addUnmoved counts n objects that a move could not move.
func (e *Summary) addUnmoved(reason string, n int64) {
	if e.UnmovedFor == nil {
		e.UnmovedFor = map[string]int64{}
	}
	countReason(e.UnmovedFor, store.WithoutRequestIDs(reason), n)
}

// ConflictsText explains a number of conflicts.
const ConflictsText = "possibly written at the destination since the cutover, different from the source, and kept"

// KeptRecent is the recorded reason for keeping an object that the next pass can delete.
const KeptRecent = "it was written during this pass or just before it began"

// otherReasons is the label for all reasons beyond the first maxReasons.
const otherReasons = "other reasons"

// countReason adds n to the count for reason, or to otherReasons if counts is full.
func countReason(counts map[string]int64, reason string, n int64) {
	if _, known := counts[reason]; !known && len(counts) >= maxReasons {
		reason = otherReasons
	}
	counts[reason] += n
}

// Merge adds the totals of another page of records.
func (e *Summary) Merge(more *client.Evidence) {
	e.Copied += more.Copied
	e.SourceChecked += more.SourceChecked
	e.Sent += more.Sent
	e.Hashed += more.Hashed
	e.Listed += more.Listed
	e.Reread += more.Reread
	e.Excluded += more.Excluded
	e.mergeMatches(more)
	e.mergeDenied(more.Denied)
	e.mergeWholeGET(more.WholeGET)
	e.intersectUnmatched(more.Idle)
	for reason, n := range more.Filtered {
		e.addFiltered(reason, n)
	}
	for reason, n := range more.KeptFor {
		e.addKept(reason, n)
	}
	for reason, n := range more.UnmovedFor {
		e.addUnmoved(reason, n)
	}
	for reason, n := range more.ExtraFor {
		e.addExtraReason(reason, n)
	}
	for folder, n := range more.Saved {
		e.addSaved(folder, n)
	}
	for kind, n := range more.Lost {
		e.addLost(kind, n)
	}
	added := keyGroups(more)
	for i, sum := range keyGroups(&e.Evidence) {
		sum.Count += added[i].Count
		sum.First = append(sum.First, added[i].First[:min(len(added[i].First), max(0, MaxExamples-len(sum.First)))]...)
	}
}

func keyGroups(e *client.Evidence) []*client.KeyGroup {
	return []*client.KeyGroup{
		&e.Lossy, &e.Extra, &e.Vanished, &e.Changed, &e.Grew, &e.ToDelete, &e.Deleted, &e.Kept, &e.Newer, &e.Conflicts,
		&e.ETagMismatch, &e.Unmoved, &e.Special,
	}
}

// RunStats holds the statistics of one run. A pass that is interrupted and resumed consists of
// several runs.
type RunStats struct {
	Elapsed          time.Duration
	Bytes            int64 // bytes that the run transferred, not counting failed attempts
	Objects          int64 // objects processed
	Pending, Running int64 // numbers of tasks
	Bottleneck       *client.Bottleneck
}

// BytesPerSecond returns the run's average transfer rate.
func (r RunStats) BytesPerSecond() float64 { return perSecond(r.Bytes, r.Elapsed) }

// ObjectsPerSecond returns the average number of objects that the run processed per second.
func (r RunStats) ObjectsPerSecond() float64 { return perSecond(r.Objects, r.Elapsed) }

// perSecond returns n divided by d in seconds, or 0 if either is not positive.
func perSecond(n int64, d time.Duration) float64 {
	if d <= 0 || n <= 0 {
		return 0
	}
	return float64(n) / d.Seconds()
}

// UnmatchedPatterns returns the patterns of f that have not matched any key, as "exclude PATTERN"
// or "include PATTERN". It returns them as the user wrote them, although a pattern that can match a
// directory is stored as several patterns.
func UnmatchedPatterns(f *filter.Filter) (names []string) {
	if f == nil {
		return nil
	}
	idle := map[string]bool{}
	for _, name := range f.Idle() {
		idle[name] = true
	}
	for _, list := range []struct {
		kind     string
		patterns []string
	}{{"exclude ", f.Exclude}, {"include ", f.Include}} {
		matched := map[string]bool{}
		for _, p := range list.patterns {
			matched[p] = !idle[list.kind+p]
		}
		for _, p := range conf.WithoutFolders(list.patterns) {
			if !slices.ContainsFunc(conf.WithFolders([]string{p}), func(one string) bool { return matched[one] }) {
				names = append(names, list.kind+p)
			}
		}
	}
	return slices.DeleteFunc(append(names, f.IdleRules()...), func(name string) bool {
		return f.Intended != nil && f.Intended.Rewritten[strings.TrimPrefix(name, "exclude ")]
	})
}

// withoutLongerForms removes the unmatched excludes that are an applied pattern with a path before it.
func withoutLongerForms(unmatched, applied []string) []string {
	return slices.DeleteFunc(unmatched, func(name string) bool {
		name = strings.ReplaceAll(name, `\ `, " ")
		return strings.HasPrefix(name, "exclude ") && slices.ContainsFunc(applied, func(pattern string) bool {
			pattern = strings.ReplaceAll(pattern, `\ `, " ")
			return strings.HasSuffix(strings.TrimRight(name, "/*"), "/"+strings.TrimPrefix(strings.TrimRight(pattern, "/*"), "/"))
		})
	})
}

// maxShownUnmatched is the number of unmatched patterns that text output lists.
const maxShownUnmatched = 100

// AbridgeUnmatched shortens a result of UnmatchedPatterns for display.
func AbridgeUnmatched(names []string) []string {
	if len(names) <= maxShownUnmatched {
		return names
	}
	return append(slices.Clone(names[:maxShownUnmatched]), fmt.Sprintf("%d more", len(names)-maxShownUnmatched))
}

// tryPatterns matches a record's key against the job's patterns. This finds the unmatched patterns
// of a pass whose keys were not all seen by a single process.
func (e *Summary) tryPatterns(line []byte) error {
	if e.patterns == nil {
		return nil
	}
	head, err := record.DecodeHead(line)
	if err == nil {
		e.patterns.Reason(&store.Object{Key: head.Key})
	}
	return err
}

// intersectUnmatched reduces the unmatched patterns to those that are also unmatched in another
// page of records.
func (e *Summary) intersectUnmatched(more []string) {
	if !e.paged {
		e.paged, e.Idle = true, slices.Clone(more)
	}
	e.Idle = slices.DeleteFunc(e.Idle, func(p string) bool { return !slices.Contains(more, p) })
}

// SawAllKeys reports whether a job's pass has listed the entire source. Until it has, no pattern
// can be reported as unmatched.
func SawAllKeys(j *client.Job) bool {
	return j.FinishedAt != nil && j.State != fsm.Canceled && j.Tasks.Failed == 0
}
