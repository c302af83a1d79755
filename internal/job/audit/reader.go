// Package audit reads the per-object records that a pass stores in the spool. Reader iterates over
// them, Summary aggregates them, and Failures groups the failed keys.
package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// ErrStopReading signals that an iteration over records stopped early on purpose.
var ErrStopReading = errors.New("enough")

// Reader reads records from segments in order, holding one segment in memory at a time. A record's
// position is the number of records before it, which does not change when a list of segments is
// compacted into a manifest.
type Reader struct {
	Get func(ctx context.Context, name [32]byte) ([]byte, error)
	// Lost is called for records that no live node has. If it is nil, such records cause an error.
	Lost func(*client.Missing)
	// Rest, if not nil, is called before each segment except the first. Reading stops if it returns
	// true.
	Rest func() bool
	// Skip, if not nil, is called for each segment, which is not read if it returns true. The segment
	// has Totals only if all of its records are in the range.
	Skip func(fsm.Segment) bool
	// ChecksSkipped makes Lines fetch a segment before it offers its Totals to Skip, so that a lost
	// one is reported.
	ChecksSkipped bool
	Next          int64 // position of the next record; updated by Lines
	Any           bool  // whether any segment has been read
	// ReuseLines lets Lines overwrite a line once its visitor has returned, which saves allocating
	// the text of every segment.
	ReuseLines bool
}

// LineRange selects the records at positions [From, To) in a list of segments.
type LineRange = manifest.Range

// LinesFrom returns the range of all records in list from position from onward.
func LinesFrom(list []fsm.Segment, from int64) LineRange {
	return LineRange{List: list, From: from, To: math.MaxInt64}
}

// segments returns the reader for the segments that hold the records.
func (r *Reader) segments() manifest.Reader { return manifest.Reader{Get: r.Get, IsLost: r.TakesLoss} }

// TakesLoss reports whether err means that a segment is missing or corrupt and the reader is
// configured to continue without it.
func (r *Reader) TakesLoss(err error) bool {
	return r.Lost != nil && spool.IsLost(err)
}

// reportMissing passes the records of an unreadable segment to r.Lost. at is the position of the
// segment's first record in in.List.
func (r *Reader) reportMissing(s fsm.Segment, at int64, in LineRange) {
	m := &client.Missing{Records: min(at+s.Lines, in.To) - max(at, in.From)}
	if s.Last != "" {
		m.Ranges = []client.MissingRange{{First: s.First, Last: s.Last, Records: m.Records}}
	}
	r.Lost(m)
	r.Next += m.Records
}

// Lines calls visit with the JSON of each record in the range. If visit returns an error, r.Next is
// the position of the record that caused it. Lines returns ErrStopReading if r.Rest stopped it.
func (r *Reader) Lines(ctx context.Context, in LineRange, visit func(line []byte) error) error {
	if r.Next = in.From; in.From >= in.To {
		return nil
	}
	var buf []byte
	segments := r.segments()
	return segments.Walk(ctx, in, func(s fsm.Segment, at int64) error {
		if !s.Manifest { // a lost manifest does not count toward a page
			if r.Rest != nil && r.Any && r.Rest() {
				return ErrStopReading
			}
			r.Any = true
		}
		if at < in.From || at+s.Lines > in.To {
			s.Totals = ""
		}
		if r.ChecksSkipped && s.Totals != "" {
			if _, lost, err := segments.Data(ctx, s); lost || err != nil {
				s.Totals = ""
			}
		}
		if r.Skip != nil && r.Skip(s) {
			r.Next = min(at+s.Lines, in.To)
			return nil
		}
		text, lost, err := segments.Text(ctx, s, buf)
		if lost {
			r.reportMissing(s, at, in)
		}
		if lost || err != nil {
			return err
		}
		if r.ReuseLines {
			buf = text
		}
		for line := range bytes.Lines(text) {
			if at >= in.From && at < in.To {
				if err := visit(bytes.TrimSuffix(line, []byte("\n"))); err != nil {
					return err
				}
				r.Next = at + 1
			}
			at++
		}
		return nil
	})
}

// EachRecord calls visit for each record in the given segments, in order.
func EachRecord(ctx context.Context, spool transfer.Spool, list []fsm.Segment, visit func(*record.Record) error) error {
	r := Reader{Get: spool.Get}
	return r.Lines(ctx, LinesFrom(list, 0), Decoding(visit))
}

// Decoding adapts a visitor of records to a visitor of JSON lines.
func Decoding(visit func(*record.Record) error) func(line []byte) error {
	return func(line []byte) error {
		r, err := record.Decode(line)
		if err != nil {
			return err
		}
		return visit(r)
	}
}

// CheckRecords returns an error that wraps spool.ErrNoSegment or spool.ErrCorrupt if a segment that
// holds records of the job's pass is missing or empty. It does not check other segments, because a
// pass can recover from their loss.
// For a parent, buckets must hold its buckets.
func CheckRecords(ctx context.Context, job *fsm.Job, spool *spool.Local, buckets ...jobstatus.BucketJob) error {
	missing := map[[32]byte]bool{}
	var segments []fsm.Segment
	for _, p := range PartsOf(job, buckets) {
		segments = append(segments, slices.Concat(p.Job.Audit, p.Job.Failed, p.Job.DeadLinks, p.Job.ToDelete)...)
	}
	err := manifest.Reader{Get: spool.Get}.Walk(ctx, manifest.All(segments...), func(s fsm.Segment, _ int64) error {
		missing[[32]byte(s.Name)] = true
		return nil
	})
	if err != nil {
		return err
	}
	for entry, err := range spool.List(ctx) {
		if err != nil {
			return err
		}
		if entry.Size > 0 {
			delete(missing, entry.Name)
		}
	}
	for name := range missing {
		_, err := spool.Get(ctx, name)
		return err
	}
	return nil
}

// MissingRemedy is the advice shown to users whose report has permanently lost records.
const MissingRemedy = "for a complete report, run another pass (brigade ctl run JOB, or repeat the import)"

// maxRangesInLine is the maximum number of key ranges that MissingKeysText lists.
const maxRangesInLine = 5

// MissingKeysText returns a message suffix, starting with a comma, that lists the key ranges of
// missing records. It returns "" if ranges is empty.
func MissingKeysText(ranges []client.MissingRange) string {
	if len(ranges) == 0 {
		return ""
	}
	var parts []string
	for _, r := range ranges[:min(len(ranges), maxRangesInLine)] {
		parts = append(parts, RangeText(r))
	}
	if more := len(ranges) - len(parts); more > 0 {
		parts = append(parts, "and "+display.Plural(int64(more), "more range", "more ranges"))
	}
	return ", affecting keys " + strings.Join(parts, ", ")
}

// RangeText formats one key range of missing records, with the number of records.
func RangeText(r client.MissingRange) string {
	return fmt.Sprintf("%q to %q (%s)", r.First, r.Last, humanize.Comma(r.Records))
}
