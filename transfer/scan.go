package transfer

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/samedirs"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// These constants control how a scan groups keys into cuts.
const (
	// stretchKeys is the number of keys in a stretch: a batch of consecutive keys, one listing page
	// long, that the scan classifies as dense or sparse.
	stretchKeys = 1000
	// pageCuts is the number of additional one-page cuts at the start of a pass, which keep the
	// copying nodes busy.
	pageCuts    = 3
	advanceCuts = 8 // the maximum cuts per advance, to stay within the command size limit
	// advanceScanText is the size of the records, in bytes, at which a scan advances. It leaves room
	// for one more stretch, so that the buffers of a node's many scans do not outgrow MaxText.
	advanceScanText = record.MaxText * 3 / 4
	// unsplitStretches is the number of stretches for which the first scan may defer a split.
	unsplitStretches = 10
	// slowListing is the duration of a scan's first page from which saving a round trip is worth an
	// additional advance.
	slowListing = 50 * time.Millisecond
	// stretchTime is how long a stretch of a directory tree may take, so that a scan of a slow mount
	// responds soon to a request to split or to stop.
	stretchTime = 250 * time.Millisecond
)

// work reports whether a key needs a task.
func (l *scanEntry) work(t *taskRun) bool {
	if l.reason != "" {
		return false
	}
	if l.verdict == compare.Equal && t.mayBeOpenCopy(l.src, l.dst) {
		return true
	}
	return t.handler.NeedsWork(l.verdict) && !l.isSettled(t)
}

// scan lists and compares a key range. It settles the keys that need no work and creates cuts for
// the rest.
func (t *taskRun) scan(ctx context.Context) error {
	if t.job.List != nil {
		return t.scanList(ctx)
	}
	t.job.runningScans.Add(1)
	defer t.job.runningScans.Add(-1)
	if err := t.restrictRoot(ctx); err != nil {
		return err
	}
	emptyDirs := &emptyDirCounter{filter: t.job.Filter, move: t.job.Move}
	opts := store.ListOptions{From: t.task.From, To: t.task.To, Whole: true, Since: t.job.sourceSince(), Observer: emptyDirs}
	var dirs *samedirs.Confirmer
	if t.task.ConfirmsDirs && t.job.ListingNode != nil {
		dirs = t.newDirConfirmer(emptyDirs)
		opts.Observer = dirs
	}
	left := &leftovers{scan: t.task.ID, passStart: t.job.PassStart}
	if !t.traits.ReadOnly && !t.policy.protected { // A removal would look like an application's write to the directory.
		opts.OnTemp = left.note
	}
	j, costly := t.job.parked.take(t)
	if j == nil {
		j = t.newJoiner(opts)
	}
	kept := false
	defer func() {
		if !kept {
			j.Close()
		}
	}()
	s := &scanRun{taskRun: t, batch: newBatch(t.task.From, 0, t.engine.Now()), ranges: t.job.RangeCuts(), emptyDirs: emptyDirs}
	s.dirs, s.excluded = dirs, t.newExcludedCopyFinder()
	if t.task.From == "" {
		// Only the first scan makes small cuts, because later scans start when copies are already
		// running.
		s.first = true
		var err error
		if s.batch.sourceDirs, err = t.surveyDirs(ctx); err != nil {
			return err
		}
	}
	search, cancel := context.WithCancel(ctx)
	split := t.newScanSplitter(j)
	hasKeys := split.ready
	split.ready = func() bool { return hasKeys() && !s.defersSplit() }
	defer split.close()
	defer cancel()
	for {
		if err := split.serve(search); err != nil {
			return err
		}
		began := t.engine.Now()
		stretch, more, err := s.read(ctx, j)
		if err != nil {
			return err
		}
		if err := t.removeLeftovers(ctx, left); err != nil {
			return err
		}
		costly = costly || t.engine.Now().Sub(began) >= costlyStretch
		if s.endsSoon {
			s.suggestEarlyRead(stretch)
		}
		if err := s.take(ctx, stretch); err != nil {
			return err
		}
		if !more {
			if err := j.Src.CheckEnd(ctx); err != nil {
				return fmt.Errorf("source: %w", err)
			}
			return s.finish(ctx)
		}
		if !s.endsSoon {
			split.reportLeft(j)
		}
		stop := t.stopping()
		yield, err := s.flush(ctx, stop)
		// A parked listing would report its directories to the observer of this run.
		if yield && t.job.hasUnseekableListing() && t.job.ListingNode == nil {
			t.job.parked.put(t, s.batch.from, j, costly)
			kept = true
		}
		if err != nil || yield {
			return err
		}
		if stop {
			return ErrStopped
		}
	}
}

// scanRun is the state of one scan.
type scanRun struct {
	*taskRun
	batch   *batch // the keys that the scan settled itself, up to batch.to
	ranges  bool
	entries []scanEntry // the buffer for the current batch of keys, reused for the next

	emptyDirs *emptyDirCounter
	dirs      *samedirs.Confirmer // nil unless Task.ConfirmsDirs is set
	excluded  *excludedCopyFinder // may be nil

	cuts   []Cut // cuts that are closed but not yet advanced
	first  bool  // this scan starts at the beginning of the source
	closed int   // the number of cuts closed so far
	open   *openCut
	// seen is the last key processed if seenIsKey is set, and otherwise the bound just after it.
	seen      string
	seenIsKey bool
	// endsSoon is set if the current stretch ended with the source's only page.
	endsSoon  bool
	stretches int  // the number of stretches taken so far
	wasDense  bool // the latest stretch was dense

	unreported Counts // the counts of the settled keys that are not yet in the live counts
}

// openCut is a cut that is still being filled. It is either a key range or a list of entries.
type openCut struct {
	isRange bool
	from    string
	objects int64
	bytes   int64
	digest  Digest
	text    bytes.Buffer // the entries, in the format of a segment
	// the position of each line; set only for a job's key list, whose lines must be sorted
	ends []cutLine
}

// cutLine locates one line in openCut.text.
type cutLine struct {
	key string
	end int // the offset of the line's end; the line starts where the previous one ends
}

// read collects the next stretch, which is a batch of up to stretchKeys consecutive keys. If a
// distant source has only one page, the stretch ends with it, so that the copies start while the end of
// the listing is confirmed.
func (s *scanRun) read(ctx context.Context, j *listing.Joiner) (stretch []scanEntry, more bool, err error) {
	stretch = s.entries[:0]
	defer func() { s.entries = stretch }()
	startsPass, began := s.first && j.Passed == "", s.engine.Now()
	s.endsSoon = false
	walks := s.job.dividesWalk()
	for len(stretch) < stretchKeys {
		endsPage := walks && len(stretch) > 0 && len(j.Src.Page) == 0
		if endsPage && s.engine.Now().Sub(began) >= stretchTime {
			break
		}
		if startsPass && j.Src.ConfirmsEnd() && s.engine.Now().Sub(began) >= slowListing {
			s.endsSoon = true
			break
		}
		p, ok, err := j.Next(ctx)
		if err != nil || !ok {
			return stretch, false, err
		}
		s.meetTemporary(p.Dst)
		if err := s.restrictListed(ctx, p); err != nil {
			return stretch, false, err
		}
		s.excluded.meetPair(p)
		switch {
		case p.Src != nil:
			stretch = append(stretch, s.classifyNext(j, p))
		case s.job.isExtra(p):
			stretch = append(stretch, scanEntry{dst: p.Dst})
		}
	}
	return stretch, true, nil
}

// take processes a batch of consecutive keys. It adds those that need work to the open cut, and
// settles the rest.
func (s *scanRun) take(ctx context.Context, stretch []scanEntry) error {
	c := Counts{}
	for i := range stretch {
		if src := stretch[i].src; src != nil {
			c.Listed++
			c.BytesListed += src.Size
		}
	}
	s.engine.Meter.Listed.Add(c.Listed)
	s.addLive(c)
	if n := s.emptyDirs.count.Swap(0); n > 0 {
		s.batch.counts.EmptyDirs += n
		s.addLive(Counts{EmptyDirs: n})
	}
	if err := s.removeEmptyDirs(ctx); err != nil {
		return err
	}
	if err := s.statExtras(ctx, stretch); err != nil {
		return err
	}
	if err := s.dirs.Confirm(ctx, MaxConfirmedDirs); err != nil {
		return err
	}
	s.noteSnapshots(stretch)
	s.stretches, s.wasDense = s.stretches+1, s.dense(stretch)
	if err := s.cut(ctx, stretch, s.wasDense); err != nil {
		return err
	}
	if s.open != nil && s.early() {
		return s.closeCut(ctx)
	}
	return nil
}

// early reports whether the pass has only just begun, in which case each cut is closed after one
// page of keys.
func (s *scanRun) early() bool { return s.first && s.closed < s.engine.Tuning.FirstCuts+pageCuts }

// defersSplit reports whether a search for split points would probably waste its requests. While most
// keys need work, copying is the bottleneck, and a small source ends before it needs a second scan.
func (s *scanRun) defersSplit() bool {
	switch {
	case s.endsSoon:
		return true
	case !s.first, s.engine.Tuning.SplitWorth == 0:
		return false
	}
	return s.wasDense && s.stretches < unsplitStretches
}

// dense reports whether at least half of the given keys need work.
func (s *scanRun) dense(stretch []scanEntry) bool {
	if !s.ranges || s.job.Relisted {
		return false
	}
	work, rest := 0, 0
	for i := range stretch {
		switch l := &stretch[i]; {
		case l.src == nil:
		case l.work(s.taskRun):
			work++
		default:
			rest++
		}
	}
	return work > 0 && work >= rest
}

func (s *scanRun) cut(ctx context.Context, stretch []scanEntry, dense bool) error {
	defer s.reportSettled()
	if s.open != nil && s.open.isRange != dense {
		if err := s.closeCut(ctx); err != nil {
			return err
		}
	}
	for i := range stretch {
		l := &stretch[i]
		if l.src == nil {
			s.takeExtra(ctx, l)
			continue
		}
		// Count key by key, because an advance may happen in the middle of these keys.
		s.batch.counts.Listed++
		s.batch.counts.BytesListed += l.src.Size
		switch {
		case dense:
			s.openAt(true).addRange(l.src)
		case l.work(s.taskRun):
			s.openAt(false).addEntry(l, true)
		default:
			if err := s.settleEntry(l); err != nil {
				return err
			}
		}
		s.passKey(l.src.Key)
		if s.full() {
			if err := s.closeCut(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// takeExtra counts a key that exists only at the destination, unless it is in a range that a copy
// task will list again.
func (s *scanRun) takeExtra(ctx context.Context, l *scanEntry) {
	s.passKey(l.dst.Key)
	if s.open != nil && s.open.isRange {
		return
	}
	done := s.extraRecord(l.dst, l.reason)
	s.addResult(s.batch, done)
	if s.job.Histories != nil {
		s.batch.note(s.addEntries(ctx, s.batch, done))
	}
	s.addLive(done.Counts)
	s.announce(settledOf(&done.Record))
}

// settleEntry settles a key that needs no copy task. The caller must call reportSettled afterwards.
func (s *scanRun) settleEntry(l *scanEntry) error {
	var done *keyResult
	switch {
	case l.src.Err != nil:
		done = s.failUnreadable(l.src)
	case l.reason != "":
		done = s.settle(l.src, record.Filtered, l.reason)
		s.selectExcluded(done, l.src, l.dst)
		if !s.traits.ReadOnly {
			s.job.noteVersions(&done.Record, l.src, l.dst)
		}
	case s.job.Destination == nil:
		done = s.settle(l.src, record.Skipped, record.ReasonListed)
	case s.traits.ReadOnly:
		done = s.handler.SettleListed(l.src, l.dst, l.verdict)
	default:
		done = s.settle(l.src, record.Skipped, "")
		if s.policy.refreshesTags {
			done.Record.Refreshed = refreshedTags
		}
		if s.hasListedTags(l.src, l.dst, l.verdict) {
			s.noteTags(&done.Record, l.src.Listed.Tags)
		}
		done.Record.NoteEqualAttributes(l.attributes)
		noteSkipped(&done.Record, l.src, l.dst)
		s.noteChangedValues(&done.Record, l.src, l.dst)
		s.job.noteKnownMD5(&done.Record, l.src, l.dst)
		s.job.noteVersions(&done.Record, l.src, l.dst)
		done.Counts.Held = s.countHeld(l.dst, l.verdict, done)
	}
	s.addResult(s.batch, done)
	s.unreported = s.unreported.Add(done.Counts)
	s.announce(settledOf(&done.Record))
	return s.job.stopAt(done)
}

// reportSettled adds the keys of settleEntry to the live counts, which is too slow to do for each.
func (s *scanRun) reportSettled() {
	if s.unreported != (Counts{}) {
		s.addLive(s.unreported)
		s.unreported = Counts{}
	}
}

// openAt returns the open cut. If there is none, it opens one just after the last key processed.
func (s *scanRun) openAt(isRange bool) *openCut {
	if s.open == nil {
		s.open = &openCut{isRange: isRange, from: s.bound()}
	}
	return s.open
}

// maxBoundKey is the length in bytes of the longest key that the replicated state accepts as a bound.
const maxBoundKey = 4096

// passKey moves the scan's bound past a key. Only a path that cannot be copied is too long for that. The bound
// then stays before it, so a resumed scan may report that path again.
func (s *scanRun) passKey(key string) {
	if len(key) <= maxBoundKey {
		s.seen, s.seenIsKey = key, true
	}
}

// bound returns the bound just after all keys processed so far.
func (s *scanRun) bound() string {
	if s.seenIsKey {
		return max(store.Next(s.seen), s.batch.from)
	}
	return max(s.seen, s.batch.from)
}

func (c *openCut) addRange(o *store.Object) {
	c.objects++
	c.bytes += o.Size
	c.digest = c.digest.Add(checksum.DigestOf(o))
}

func (c *openCut) addEntry(l *scanEntry, sorted bool) {
	e := keylist.Entry{Source: *l.src, Result: l.verdict, Size: l.size}
	if e.Result == compare.Equal { // The task refreshes the key's tags, or determines whether this pass copied it.
		e.Result = compare.Undecided
	}
	if l.dst != nil {
		e.DstETag = l.dst.ETag
	}
	c.objects++
	c.bytes += l.src.Size
	keylist.AppendEntry(&c.text, &e)
	if !sorted {
		c.ends = append(c.ends, cutLine{e.Source.Key, c.text.Len()})
	}
}

// lines returns the lines of the cut, sorted by key.
func (c *openCut) lines() []byte {
	text := c.text.Bytes()
	if len(c.ends) == 0 {
		return text
	}
	starts := make([]int, len(c.ends))
	order := make([]int, len(c.ends))
	for i := range c.ends {
		order[i] = i
		if i > 0 {
			starts[i] = c.ends[i-1].end
		}
	}
	slices.SortFunc(order, func(a, b int) int { return strings.Compare(c.ends[a].key, c.ends[b].key) })
	sorted := make([]byte, 0, len(text))
	for _, i := range order {
		sorted = append(sorted, text[starts[i]:c.ends[i].end]...)
	}
	return sorted
}

// full reports whether the open cut has reached the job's cut size or the maximum size of a
// segment.
func (s *scanRun) full() bool {
	c, objects := s.open, s.job.CutObjects
	if first := s.engine.Tuning.FirstCuts; s.first && s.closed < first {
		objects = min(objects, int64(stretchKeys/first))
	}
	return c != nil && (c.objects >= objects || c.bytes >= s.job.CutBytes || c.text.Len() >= record.MaxText)
}

// closeCut closes the open cut and queues it for the next advance.
func (s *scanRun) closeCut(ctx context.Context) error {
	s.reportSettled() // before an advance subtracts these keys from the live counts
	c := s.open
	cut := Cut{Objects: c.objects, Bytes: c.bytes}
	if c.isRange {
		cut.From, cut.To, cut.Digest = c.from, s.bound(), c.digest
	} else {
		lines := c.lines()
		data, err := record.Compress(lines)
		if err != nil {
			return err
		}
		name, err := s.engine.Spool.Put(ctx, data)
		if err != nil {
			return err
		}
		cut.Segment = &Segment{Name: name, Lines: c.objects, From: c.from, To: s.bound(), Keys: keylist.KeysDigest(lines)}
	}
	s.cuts = append(s.cuts, cut)
	s.open = nil
	s.closed++
	if len(s.cuts) < advanceCuts {
		return nil
	}
	_, err := s.commit(ctx, false)
	return err
}

// flush advances if the batch is due or closed cuts are waiting to become tasks.
func (s *scanRun) flush(ctx context.Context, force bool) (yield bool, err error) {
	due := force || s.batch.due(advanceScanKeys, s.engine.Now()) || s.batch.records.Size() >= advanceScanText
	if s.open != nil && due {
		if err := s.closeCut(ctx); err != nil {
			return false, err
		}
	}
	if len(s.cuts) == 0 && !due || s.open != nil {
		return false, nil
	}
	return s.commit(ctx, false)
}

// commit advances past all keys processed so far. No cut may be open.
func (s *scanRun) commit(ctx context.Context, done bool) (yield bool, err error) {
	s.batch.to = s.bound()
	if done {
		s.batch.to = s.task.To
	}
	if s.batch.to == s.batch.from && !done {
		return false, nil
	}
	if err := s.dirs.Confirm(ctx, 1); err != nil {
		return false, err
	}
	s.batch.excludedCopies = s.excluded.take()
	yield, err = s.advance(ctx, s.batch, done, s.cuts)
	if err != nil {
		return false, err
	}
	s.subtractLive(s.batch.counts)
	s.cuts = nil
	s.batch = s.batch.next(s.engine.Now())
	return yield, nil
}

// finish closes the open cut, if any, and commits the end of the task.
func (s *scanRun) finish(ctx context.Context) error {
	if s.open != nil {
		if err := s.closeCut(ctx); err != nil {
			return err
		}
	}
	_, err := s.commit(ctx, true)
	return err
}

// emptyDirCounter counts the empty directories that a source's listing omits, so that the report
// can name the option that copies them. It implements store.ListObserver.
type emptyDirCounter struct {
	filter *filter.Filter
	move   *Move // the move that may delete the directories instead; nil for none
	count  atomic.Int64
}

// OmitEmptyDir counts a directory, unless the patterns would exclude it anyway.
func (c *emptyDirCounter) OmitEmptyDir(key string) {
	if c.filter.KeyReason(key) == "" && !c.move.takeEmptyDir(key) {
		c.count.Add(1)
	}
}
