package transfer

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/shortlived"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A task advances after this many keys or this much time, whichever comes first.
const (
	advanceKeys     = 5000
	advanceScanKeys = 20000
	advanceEvery    = 30 * time.Second
)

// batch accumulates the keys in [from, to) that are settled but not yet advanced.
type batch struct {
	from, to         string
	fromLine, toLine int64
	counts           Counts
	objects, bytes   int64
	digest           Digest
	classes          map[string]int64
	lost             map[string]int64 // see Advance.Lost; nil until an object has a loss
	replaced         map[string]int64 // see Advance.Replaced
	unread           bool             // see Advance.Unread
	joined           record.Record    // a buffer for addResult
	records          record.Buffer
	unanswered       record.Buffer // see Advance.Unanswered
	overflow         []Segment     // see Advance.Overflow
	deferred         []byte        // the lines of the deferred keys
	deferredLines    int64         // the number of lines in deferred
	wrote            []written
	inherited        []string          // the keys that the task's previous owner may have written but not flushed
	demoted          []Settled         // the copies that failed the check against the destination's listing
	newest           time.Time         // the latest listed time of an object that the batch wrote
	newestFound      int64             // see Advance.NewestFound
	snapshots        string            // see Advance.Snapshots
	excludedCopies   []ExcludedCopies  // see Advance.ExcludedCopies
	sourceDirs       *store.SourceDirs // see Advance.SourceDirs
	err              error             // the first error from records; if set, the batch cannot advance
	started          time.Time
}

// written is a write in a batch, which is later compared with the destination's listing.
type written struct {
	handler.Write
	index    int   // the index in batch.records
	counted  int64 // the bytes counted for the object
	held     int64 // the object's contribution to Counts.Held
	verified bool  // the record has a Fingerprint
	renames  bool  // only the directory exists yet; see objectcopy.Request.MayRename
}

func newBatch(from string, line int64, now time.Time) *batch {
	return &batch{from: from, to: from, fromLine: line, toLine: line, classes: map[string]int64{}, started: now}
}

// next returns the batch that follows b, reusing its memory. It must be called only after b has
// been advanced.
func (b *batch) next(now time.Time) *batch {
	next := newBatch(b.to, b.toLine, now)
	next.records, next.wrote = b.records.Emptied(), b.wrote[:0]
	return next
}

// add adds the result of one key to the batch.
func (b *batch) add(s *keyResult) {
	b.counts = b.counts.Add(s.Counts)
	if s.Class != "" {
		b.classes[s.Class]++
	}
	b.lost = countLosses(b.lost, s.Record.Lost, 1)
	if s.Wrote != nil {
		b.wrote = append(b.wrote, written{
			*s.Wrote, b.records.Len(), s.Counts.BytesFound, s.Counts.Held,
			s.Record.Fingerprint != "", s.Record.How == move.HowRenamed,
		})
	}
	if r := &s.Record; r.Outcome == record.Skipped && !r.StoredAt.IsZero() && !strings.HasSuffix(r.Key, "/") {
		b.newestFound = max(b.newestFound, r.StoredAt.UnixNano())
	}
	b.note(b.records.Add(&s.Record))
	if s.Unanswered != nil {
		b.note(b.unanswered.Add(s.Unanswered))
	}
	if s.Excluded != nil {
		b.note(b.records.Add(s.Excluded))
	}
}

// countLosses adds n to the count of each kind of loss among the lines of a record. counts may be nil.
func countLosses(counts map[string]int64, lines []string, n int64) map[string]int64 {
	for _, kind := range record.LossKinds(lines) {
		if counts == nil {
			counts = map[string]int64{}
		}
		counts[kind] += n
		if counts[kind] == 0 {
			delete(counts, kind)
		}
	}
	return counts
}

// note saves err if it is the first error from b.records.
func (b *batch) note(err error) {
	if b.err == nil {
		b.err = err
	}
}

// demote changes the outcome of record i from copied to failed. It is called when the destination
// turns out not to have stored the object correctly. With record.ReasonConflict, the outcome is
// filtered instead.
func (b *batch) demote(i int, class store.Class, reason string) {
	at, _ := slices.BinarySearchFunc(b.wrote, i, func(w written, i int) int { return cmp.Compare(w.index, i) })
	counted, held := b.wrote[at].counted, b.wrote[at].held
	b.note(b.records.Change(i, func(r *record.Record) {
		if r.IsVerified() {
			b.counts.Verified--
		}
		r.Outcome, r.Class, r.Reason, r.Size, r.Grew = record.Failed, string(class), record.WithSaved(reason, r.SavedIn()), counted, false
		b.counts.Copied--
		b.counts.Held -= held
		b.counts.BytesCopied -= counted
		if r.Recovered {
			b.counts.Recovered--
		}
		if len(r.Lost) > 0 {
			b.counts.Lossy--
			b.lost = countLosses(b.lost, r.Lost, -1)
			r.Lost = nil
		}
		if record.CodeConflict.In(reason) {
			r.Outcome, r.Class, r.Reason, r.Recovered = record.Filtered, "", reason, false
			b.counts = b.counts.Add(Counts{Filtered: 1, Conflicts: 1})
		} else {
			b.counts.Failed++
			b.classes[string(class)]++
		}
		b.demoted = append(b.demoted, settledOf(r))
	}))
}

func (b *batch) empty() bool {
	return b.from == b.to && b.fromLine == b.toLine && b.records.Len() == 0 && b.objects == 0
}

// due reports whether the batch should be advanced now.
func (b *batch) due(keys int, now time.Time) bool {
	return b.records.Len() >= keys || b.records.Size() >= record.MaxText || (!b.empty() && now.Sub(b.started) >= advanceEvery)
}

// advance writes the batch's segments and commits it.
func (t *taskRun) advance(ctx context.Context, b *batch, done bool, cuts []Cut) (yield bool, err error) {
	a, err := t.spoolBatch(ctx, b)
	if err != nil {
		return false, err
	}
	a.Done, a.Cuts = done, cuts
	if t.reliesOnAbsence(&a) {
		if a.GoneDirs, err = t.findGoneDirs(ctx); err != nil {
			return false, err
		}
	}
	a.Deferred, err = t.spoolDeferred(ctx, b)
	if err != nil {
		return false, err
	}
	if err := t.spoolForMove(ctx, b, &a); err != nil {
		return false, err
	}
	return t.committer.Advance(ctx, a)
}

// spoolBatch writes the segments of the batch's records, and returns its results.
func (t *taskRun) spoolBatch(ctx context.Context, b *batch) (a Advance, err error) {
	a = Advance{
		From: b.from, To: b.to, FromLine: b.fromLine, ToLine: b.toLine, Counts: b.counts,
		Objects: b.objects, Bytes: b.bytes, Digest: b.digest, Newest: b.newest,
		Unordered: t.job.Order.ConfirmsByStat(), Overflow: b.overflow, Lost: b.lost, Replaced: b.replaced, Unread: b.unread,
		Snapshots: b.snapshots, ExcludedCopies: b.excludedCopies, SourceDirs: b.sourceDirs,
	}
	if t.policy.keepsNewer {
		a.NewestFound = b.newestFound
	}
	for class, n := range b.classes {
		if n != 0 {
			if a.Classes == nil {
				a.Classes = map[string]int64{}
			}
			a.Classes[class] = n
		}
	}
	if b.err != nil {
		return a, b.err
	}
	if a.Audit, err = b.records.Spool(ctx, t.recordSpool(), record.AnyLine); err != nil {
		return a, err
	}
	if a.Failed, err = b.records.Spool(ctx, t.recordSpool(), record.FailedLine); err != nil {
		return a, err
	}
	if a.DeadLinks, err = b.records.Spool(ctx, t.recordSpool(), record.DeadLinkLine); err != nil {
		return a, err
	}
	if t.job.Deletes != nil { // planned deletions may be approved later
		if a.ToDelete, err = b.records.Spool(ctx, t.recordSpool(), record.DeletionLine); err != nil {
			return a, err
		}
	}
	return a, nil
}

// recordSpool returns the spool for the task's records.
func (t *taskRun) recordSpool() Spool {
	if t.traits.ShortLived {
		return shortlived.Marking{Spool: t.engine.Spool}
	}
	return t.engine.Spool
}
