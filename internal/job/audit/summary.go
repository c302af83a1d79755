package audit

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/atomicfile"
	"github.com/bucketbrigade/brigade/internal/display"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxSegmentText is the maximum decompressed size of a segment, in bytes.
const maxSegmentText = 64 << 20

// Summary aggregates the audit records of a pass.
type Summary struct {
	client.Evidence
	Missing   client.Missing // records that CollectSummary could not read
	Ambiguous int64          // objects that were kept because no dialect was chosen; not set by Merge
	Bucket    string         // the bucket to put before the keys of the next records; "" for none
	losses    io.Writer      // receives one line per piece of lost metadata; may be nil
	patterns  *filter.Filter // tracks which patterns have matched a key; may be nil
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
	e.Idle = UnmatchedPatterns(e.patterns)
	return e.Evidence
}

// addKey counts a key in g, and retains it if it is among the first MaxExamples.
func (e *Summary) addKey(g *client.KeyGroup, key string) {
	g.Count++
	if len(g.First) < MaxExamples {
		g.First = append(g.First, client.NewKey(KeyInBucket(e.Bucket, key)))
	}
}

// CollectSummary concatenates a job's audit segments into one file in dir. It returns their summary
// and the file's path. For a parent, buckets must hold its buckets.
func CollectSummary(
	ctx context.Context, spool transfer.Spool, job *fsm.Job, filter fsm.FilterSpec, dir string, buckets ...jobstatus.BucketJob,
) (*Summary, string, error) {
	name := filepath.Join(dir, "report.jsonl.zst")
	e := NewSummary(filter)
	dec, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxSegmentText))
	if err != nil {
		return nil, "", fmt.Errorf("start zstd: %w", err)
	}
	defer dec.Close()
	err = withLossesFile(dir, e, func() error {
		return atomicfile.Write(name, func(w io.Writer) error {
			for _, part := range PartsOf(job, buckets) {
				if err := e.collect(ctx, spool, dec, part, w); err != nil {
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
func (e *Summary) collect(ctx context.Context, spool transfer.Spool, dec *zstd.Decoder, part Part, w io.Writer) error {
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
		if text, err = dec.DecodeAll(data, text[:0]); err != nil {
			return fmt.Errorf("decompress segment: %w", err)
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
	err := atomicfile.Write(name, func(w io.Writer) error {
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
	markCopied  = `"outcome":"copied"`
	markSkipped = `"outcome":"skipped"`
	MarkFailed  = `"outcome":"failed"`
	MarkLost    = `"lost":["`
	markListJob = markReason + record.ReasonListed + `"`
	markGrew    = `"grew":true`
	markReread  = `"how":"` + transfer.Reread + `"`
)

// AddLine adds one record to the summary. For speed, the common cases of copied and skipped objects
// are recognized without parsing the JSON.
func (e *Summary) AddLine(line []byte) error {
	if err := e.tryPatterns(line); err != nil {
		return err
	}
	reason := fromMark(line, markReason) // most records have none, which saves the next searches
	if bytes.HasPrefix(reason, []byte(markListJob)) {
		return nil // a list job copies and compares nothing
	}
	if bytes.Contains(reason, []byte(record.SavedMark)) {
		r, err := record.Decode(line)
		if err != nil {
			return err
		}
		// Do not count the backup of a failed object, because a retry would record it again.
		if folder := r.SavedIn(); folder != "" && r.Outcome != record.Failed {
			e.addSaved(folder, 1)
		}
	}
	e.addDenied(reason)
	e.Ambiguous += countMark(reason, filter.Ambiguous)
	if err := e.addETagMismatch(line, reason); err != nil {
		return err
	}
	skipped := countMark(line, markSkipped) == 1
	if !skipped && countMark(line, markCopied) == 1 {
		e.Copied++
		e.SourceChecked += countMark(line, `"source_checked":"`)
		e.Sent += countMark(line, `"sent_checked":"`)
		e.Hashed += countMark(line, `"sums":{`)
		e.Listed += countMark(line, `"listed":true`)
		lossy, grew := countMark(line, MarkLost) == 1, countMark(line, markGrew) == 1
		if !lossy && !grew {
			return nil
		}
		r, err := record.Decode(line)
		if err != nil {
			return err
		}
		if grew {
			e.addKey(&e.Grew, r.RawKey())
		}
		if !lossy {
			return nil
		}
		return e.addLossy(r)
	}
	e.Reread += countMark(line, markReread)
	if skipped && countMark(line, MarkLost) == 0 {
		return e.addMatch(line)
	}
	r, err := record.Decode(line)
	if err != nil {
		return err
	}
	if r.IsConflict() {
		e.addKey(&e.Conflicts, r.RawKey())
	}
	switch r.Outcome {
	case record.Vanished:
		e.addKey(&e.Vanished, r.RawKey())
	case record.Changed:
		e.addKey(&e.Changed, r.RawKey())
	case record.Filtered:
		e.addFiltered(r.Reason, 1)
		CountMatch(r, &e.Unchanged, &e.Compared)
		if r.Has(record.CodeKeptNewer) {
			e.addKey(&e.Newer, r.RawKey())
		}
	case record.Deleted:
		e.addKey(&e.Deleted, r.RawKey())
	case record.Kept:
		e.addKey(&e.Kept, r.RawKey())
		// remove the key, so that identical errors are grouped
		e.addKept(strings.ReplaceAll(r.Reason, " "+strconv.Quote(r.RawKey()), ""), 1)
	case record.Unmoved:
		e.addKey(&e.Unmoved, r.RawKey())
		e.addUnmoved(strings.ReplaceAll(r.Reason, " "+strconv.Quote(r.RawKey()), ""), 1)
	case record.Skipped:
		CountMatch(r, &e.Unchanged, &e.Compared)
	case "extra":
		e.addExtra(r)
	}
	if len(r.Lost) == 0 || r.Outcome == record.Version { // The record of a version's key has its losses.
		return nil
	}
	return e.addLossy(r)
}

// addExtra counts an object that exists only at the destination.
func (e *Summary) addExtra(r *record.Record) {
	if r.Has(record.CodeExcludedToDelete) {
		e.Excluded++
	}
	if r.ToDelete() {
		e.addKey(&e.ToDelete, r.RawKey())
		return
	}
	e.addKey(&e.Extra, r.RawKey())
	if why, ok := record.CodeNotSelected.Cut(r.Reason); ok {
		e.addExtraReason(strings.ReplaceAll(why, " "+strconv.Quote(r.RawKey()), ""), 1)
	}
}

// addExtraReason counts n objects that were not selected for deletion for the given reason.
func (e *Summary) addExtraReason(reason string, n int64) {
	if e.ExtraFor == nil {
		e.ExtraFor = map[string]int64{}
	}
	countReason(e.ExtraFor, reason, n)
}

// countMark returns 1 if text contains mark, and 0 otherwise.
func countMark(text []byte, mark string) int64 {
	if fromMark(text, mark) == nil {
		return 0
	}
	return 1
}

// fromMark returns the part of text that begins with the first mark, or nil if there is none. It
// searches for the mark without its leading quote, which is faster because quotes are so common in
// JSON.
func fromMark(text []byte, mark string) []byte {
	for len(text) > 0 {
		i := bytes.Index(text[1:], []byte(mark[1:]))
		if i < 0 {
			break
		}
		if text[i] == mark[0] {
			return text[i:]
		}
		text = text[i+1:]
	}
	return nil
}

// addLossy counts a copied object whose metadata was not fully preserved, and each kind of loss.
func (e *Summary) addLossy(r *record.Record) error {
	e.addKey(&e.Lossy, r.RawKey())
	for _, line := range r.Lost {
		e.addLost(record.LossKind(line), 1)
	}
	if e.losses == nil {
		return nil
	}
	return WriteLosses(e.losses, r, func(key string) string { return keylist.EncodeKey(KeyInBucket(e.Bucket, key)) })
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
	for _, g := range []struct{ sum, more *client.KeyGroup }{
		{&e.Lossy, &more.Lossy}, {&e.Extra, &more.Extra}, {&e.Vanished, &more.Vanished}, {&e.Changed, &more.Changed},
		{&e.Grew, &more.Grew}, {&e.ToDelete, &more.ToDelete}, {&e.Deleted, &more.Deleted}, {&e.Kept, &more.Kept}, {&e.Newer, &more.Newer},
		{&e.Conflicts, &more.Conflicts}, {&e.ETagMismatch, &more.ETagMismatch}, {&e.Unmoved, &more.Unmoved},
	} {
		g.sum.Count += g.more.Count
		g.sum.First = append(g.sum.First, g.more.First[:min(len(g.more.First), max(0, MaxExamples-len(g.sum.First)))]...)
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
	return append(names, f.IdleRules()...)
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
