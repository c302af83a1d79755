package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// listScan is the state of a scan over the job's key list.
type listScan struct {
	*scanRun
	version string
	end     int64 // the byte offset at which the task ends
	lines   *keylist.LineReader
	body    io.Closer // the stream behind lines; nil if none is open
	pos     int64     // the byte offset of the next line
	counted Counts    // the line counts contributed by the last line read
}

// minListSplit is the smallest portion of a key list, in bytes, that is worth handing off to
// another scan.
const minListSplit = 256 << 10

// scanList creates list cuts from a portion of the job's key list. It does not look up any keys.
// The copy tasks do that, with many requests in flight.
func (t *taskRun) scanList(ctx context.Context) error {
	s := &listScan{scanRun: &scanRun{taskRun: t, batch: newBatch(t.task.From, 0, t.engine.Now()), first: t.task.From == ""}}
	s.excluded = t.newExcludedCopyFinder()
	if err := s.locate(ctx); err != nil {
		return err
	}
	defer s.close()
	split := t.newSplitter(true)
	defer split.close()
	split.ready = func() bool { return true }
	split.parts = s.handOut
	for {
		if err := split.serve(ctx); err != nil {
			return err
		}
		more, err := s.stretch(ctx)
		if err != nil {
			return err
		}
		if !more {
			return s.finish(ctx)
		}
		if l, ok := t.lease.(LeftLease); ok {
			l.Left(1 + (s.end-s.pos)/minListSplit)
		}
		stop := t.stopping()
		if yield, err := s.flush(ctx, stop); err != nil || yield {
			return err
		}
		if stop {
			return ErrStopped
		}
	}
}

// locate determines the byte range of the list that the task covers.
func (s *listScan) locate(ctx context.Context) error {
	err := s.requests.Retry(ctx, func() (err error) {
		s.end, s.version, err = s.job.List.Text.Stat(s.requests.WithHooks(ctx))
		return err
	})
	if err != nil {
		return err
	}
	// the size of an uploaded list has not been checked yet
	if err := listformat.CheckSize(s.end); err != nil {
		return &store.Error{Op: "read list", Class: store.Permanent, Err: err}
	}
	if s.task.From != "" {
		if s.pos, err = keylist.ParseBound(s.task.From, s.version); err != nil {
			return err
		}
	}
	if s.task.To != "" {
		if s.end, err = keylist.ParseBound(s.task.To, s.version); err != nil {
			return err
		}
	}
	return nil
}

// stretch processes the next batch of lines, and reports whether the task's portion of the list has
// more.
func (s *listScan) stretch(ctx context.Context) (more bool, err error) {
	c := Counts{}
	for range stretchKeys {
		if s.pos >= s.end {
			more = false
			break
		}
		start := s.pos
		line, ok, err := s.line(ctx)
		if err != nil {
			return false, err
		}
		more = true
		s.seen, s.seenIsKey = keylist.FormatBound(s.pos, s.version), false
		c = c.Add(s.counted)
		s.batch.counts = s.batch.counts.Add(s.counted)
		if !ok {
			continue
		}
		c.Listed++
		c.BytesListed += max(0, line.Size)
		if err := s.takeLine(ctx, &line, start); err != nil {
			return false, err
		}
	}
	s.engine.Meter.Listed.Add(c.Listed)
	s.addLive(c)
	if s.open != nil && s.early() {
		if err := s.closeCut(ctx); err != nil {
			return false, err
		}
	}
	return more && s.pos < s.end, nil
}

// line reads and parses the next line. After a read error it reopens the list at the start of that
// line.
func (s *listScan) line(ctx context.Context) (line keylist.Line, ok bool, err error) {
	var text string
	err = s.requests.Retry(ctx, func() (err error) {
		if s.body == nil {
			r, err := s.job.List.Text.Open(s.requests.WithHooks(ctx), s.version, s.pos)
			if err != nil {
				return err
			}
			s.body, s.lines = r, keylist.NewLineReader(r, s.pos)
		}
		text, err = s.lines.Next()
		switch {
		case errors.Is(err, keylist.ErrLineTooLong):
			return s.malformed(err)
		case errors.Is(err, io.EOF):
			err = &store.Error{Op: "read list", Class: store.Transient, Err: io.ErrUnexpectedEOF}
		}
		if err != nil {
			s.close()
			return err
		}
		return nil
	})
	if err != nil {
		return line, false, err
	}
	line, ok, err = s.job.List.Parse(text)
	if err != nil {
		return line, false, s.malformed(err)
	}
	limit.ReportProgress(s.lease, int(s.lines.Offset-s.pos))
	s.pos, s.counted = s.lines.Offset, s.job.List.LineCounts(text)
	return line, ok, nil
}

// malformed returns the error for an invalid line. It gives the byte offset, because the line
// number is not known here. Such errors are rare, since the list was validated when the job began.
func (s *listScan) malformed(err error) error {
	return &store.Error{Op: "read list", Class: store.Permanent, Err: fmt.Errorf("line at byte offset %d: %w", s.pos, err)}
}

func (s *listScan) close() {
	if s.body != nil {
		_ = s.body.Close() // any read error has already been handled
		s.body, s.lines = nil, nil
	}
}

// lineEntry returns the scan entry for a line, without sending a request.
func (t *taskRun) lineEntry(line *keylist.Line) scanEntry {
	l := scanEntry{src: line.Object(), verdict: compare.Unseen, size: line.Size}
	l.reason = t.job.Filter.KeyReason(l.src.Key)
	return l
}

// takeLine counts the line at offset start, and either settles it or adds it to the open cut.
func (s *listScan) takeLine(ctx context.Context, line *keylist.Line, start int64) error {
	if line.Problem != "" {
		s.settleInvalid(line)
		return nil
	}
	l := s.lineEntry(line)
	if err := s.excluded.meetLine(ctx, l.src.Key); err != nil {
		return err
	}
	s.batch.counts.Listed++
	s.batch.counts.BytesListed += l.src.Size
	if l.reason != "" || s.job.Destination == nil {
		defer s.reportSettled()
		return s.settleEntry(&l)
	}
	if s.open == nil {
		s.open = &openCut{from: keylist.FormatBound(start, s.version)}
	}
	s.open.addEntry(&l, false) // sorted later, because tasks confirm their writes in key order
	if s.full() {
		return s.closeCut(ctx)
	}
	return nil
}

// settleInvalid settles a line that cannot be used.
func (s *listScan) settleInvalid(line *keylist.Line) {
	var done *keyResult
	if reason := s.wantedKeyReason(line); reason != "" {
		done = s.settle(line.Object(), record.Filtered, reason)
	} else {
		done = s.fail(line.Object(), record.ClassInvalidLine, line.Problem)
	}
	done.Record.Origin = line.Origin
	s.batch.counts.Listed++
	s.addResult(s.batch, done)
	s.addLive(done.Counts)
	s.announce(settledOf(&done.Record))
}

// wantedKeyReason returns why the filter excludes the key that an invalid line has lost to an earlier
// one, or "". Nothing is missing if the job wants neither line.
func (t *taskRun) wantedKeyReason(line *keylist.Line) string {
	if line.WantedKey == "" {
		return ""
	}
	return t.job.Filter.KeyReason(line.WantedKey)
}

// handOut hands off portions of the remaining list to other tasks, and returns the rest of the request.
func (s *listScan) handOut(ctx context.Context, h limit.HandOff) (rest limit.HandOff, err error) {
	worth := int64(minListSplit)
	if s.engine.Tuning.SplitWorth <= 0 {
		worth = 1
	}
	left := s.end - s.pos
	parts := min(int64(h.Pieces), left/worth-1)
	for i := parts; i > 0; i-- {
		at, err := s.lineFrom(ctx, s.pos+left*i/(parts+1))
		if err != nil {
			return h, err
		}
		if at <= s.pos || at >= s.end {
			continue
		}
		bound := keylist.FormatBound(at, s.version)
		holds, err := s.commitSplit(ctx, bound, 0)
		if err != nil || !holds {
			return h, err
		}
		s.end, s.task.To = at, bound
		h.Pieces--
	}
	return h, nil
}

// lineFrom returns the offset of the first line that begins after the given offset.
func (s *listScan) lineFrom(ctx context.Context, offset int64) (at int64, err error) {
	err = s.requests.Retry(ctx, func() error {
		r, err := s.job.List.Text.Open(s.requests.WithHooks(ctx), s.version, offset)
		if err != nil {
			return err
		}
		defer r.Close()
		lines := keylist.NewLineReader(r, offset)
		_, err = lines.Next() // skip the rest of the current line
		at = lines.Offset
		return err
	})
	return at, err
}

// previewList previews every line of the job's list.
func (p *previewer) previewList(ctx context.Context) error {
	limits := p.newDetachedHosts()
	defer limits.Close()
	total, err := p.eachEntry(ctx, func(line keylist.Line) error {
		if line.Problem != "" {
			return p.add(false, func() (Preview, error) { return p.previewInvalid(&line), nil })
		}
		if err := p.excluded.meetLine(ctx, line.Key); err != nil {
			return err
		}
		return p.add(p.job.Destination != nil, func() (Preview, error) {
			ctx, leave := limits.forKey(ctx)
			defer leave()
			return p.previewLine(ctx, &line)
		})
	})
	if err == nil {
		p.job.List.Previewed = total
	}
	return err
}

// eachLine calls visit for every line of the job's list that names a key, and returns the counts of
// all lines.
func (t *taskRun) eachLine(ctx context.Context, visit func(keylist.Line) error) (Counts, error) {
	return t.eachEntry(ctx, func(line keylist.Line) error {
		if line.Problem != "" {
			return nil
		}
		return visit(line)
	})
}

// eachEntry is like eachLine, but also visits the invalid lines.
func (t *taskRun) eachEntry(ctx context.Context, visit func(keylist.Line) error) (total Counts, err error) {
	s := &listScan{scanRun: &scanRun{taskRun: t}}
	if err := s.locate(ctx); err != nil {
		return total, err
	}
	defer s.close()
	for s.pos < s.end {
		line, ok, err := s.line(ctx)
		if err != nil {
			return total, err
		}
		total = total.Add(s.counted)
		if !ok {
			continue
		}
		total.Listed++
		if err := visit(line); err != nil {
			return total, err
		}
	}
	return total, nil
}

func (t *taskRun) previewInvalid(line *keylist.Line) Preview {
	if reason := t.wantedKeyReason(line); reason != "" {
		return Preview{Key: line.Key, Action: "filter", Reason: reason}
	}
	reason := "rejected: " + strings.TrimPrefix(line.Problem, line.Key+": ")
	return Preview{Key: line.Key, Action: "copy", Reason: reason, Refused: true}
}

// Unreadable describes an entry of a job's list that the source does not deliver. It has no secrets.
type Unreadable struct {
	URL   string // "" in a key list
	Class store.Class
	Cause string
}

func newUnreadable(line *keylist.Line, err error) *Unreadable {
	cause := err
	if e, ok := errors.AsType[*store.Error](err); ok && line.Origin != "" && e.Err != nil {
		cause = e.Err // The rest repeats the URL.
	}
	return &Unreadable{URL: store.RedactURLs(line.Origin), Class: store.ClassOf(err), Cause: store.RedactURLs(cause.Error())}
}

func (t *taskRun) previewLine(ctx context.Context, line *keylist.Line) (Preview, error) {
	v := Preview{Key: line.Key, Size: max(0, line.Size), Action: "filter", Reason: t.job.Filter.KeyReason(line.Key)}
	if v.Reason != "" {
		return v, nil
	}
	if t.job.Destination == nil {
		v.Action = "list"
		return v, nil
	}
	env := t.taskEnv
	if line.Origin != "" { // One URL that always responds with 503 must not hold up a plan for minutes.
		env = env.with(env.requests.WithThrottleTimeout(-1))
	}
	src, err := env.statSource(ctx, line.Object())
	switch {
	case store.ClassOf(err) == store.NotFound:
		v.Reason = "not at the source"
		if line.Origin != "" {
			v.Unreadable = newUnreadable(line, err)
		}
		return v, nil
	case err != nil:
		if !listing.IsObjectError(listing.AsObjectError(ctx, t.requests.Source(), err)) {
			return v, fmt.Errorf("stat %q: %w", line.Key, err)
		}
		v.Action, v.Refused, v.Unreadable = "copy", true, newUnreadable(line, err)
		v.Reason = v.Unreadable.Cause
		return v, nil
	}
	src.Key, v.Size = line.Key, src.Size
	if v.Reason = t.job.excludeReason(&src); v.Reason != "" {
		return v, nil
	}
	p := listing.Pair{Src: &src}
	dst, err := t.lookUp(ctx, line.Key, false)
	switch class := store.ClassOf(err); {
	case err == nil:
		dst.Key = line.Key
		p.Dst = &dst
	case class != store.NotFound:
		return v, fmt.Errorf("stat %q: %w", line.Key, err)
	}
	return t.preview(ctx, t.classify(p))
}
