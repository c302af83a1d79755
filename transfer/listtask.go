package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// copyList processes the lines of a segment, which holds either a list cut or previously failed
// keys.
func (t *taskRun) copyList(ctx context.Context) error {
	lines, err := t.readList(ctx)
	if err != nil {
		return err
	}
	if err := t.removeTemp(ctx, lines); err != nil {
		return err
	}
	t.countRetryBacklog(1, lines.sizes...)
	find := t.newRefresher(lines)
	defer find.close()
	p := t.newPipeline(true, t.newListSplitter(lines))
	if t.job.List != nil && t.job.List.URLs {
		p.useParking(lines)
		defer p.parking.queue.Close()
	}
	return p.run(ctx, func(ctx context.Context) (item, bool, error) {
		it, ok, err := lines.take()
		if err != nil || !ok {
			return item{}, false, err
		}
		err = find.refresh(ctx, &it)
		return it, true, err
	})
}

// taskLines holds the remaining lines of a task. They are kept as text until they are needed,
// because parsed items take five times the memory and a node runs several tasks with thousands of
// lines each.
type taskLines struct {
	text  string
	next  int64    // the zero-based number of the first remaining line
	sizes []int64  // the object size in bytes for each remaining line
	keys  []string // the keys in order; set only if they have to be looked up
	named bool     // the keys come from the job's key list
	parse func(line string) (item, error)

	latest       string // the line that was taken last
	meanSize     int64  // of the task's objects, in bytes
	severalHosts bool   // the lines are URLs of more than one host
}

// take returns the next line as an item; ok is false at the end.
func (l *taskLines) take() (it item, ok bool, err error) {
	if len(l.sizes) == 0 {
		return item{}, false, nil
	}
	line, rest, _ := strings.Cut(l.text, "\n")
	if it, err = l.parse(line); err != nil {
		return item{}, false, err
	}
	l.latest, l.text, l.sizes = line, rest, l.sizes[1:]
	l.next++
	it.line = l.next
	return it, true, nil
}

// readList reads the task's lines that are not yet settled.
func (t *taskRun) readList(ctx context.Context) (*taskLines, error) {
	if t.task.Line == t.task.EndLine {
		return &taskLines{next: t.task.Line}, nil
	}
	text, err := t.listText(ctx)
	if err != nil {
		return nil, err
	}
	l := &taskLines{text: string(text), parse: t.listedItem}
	switch {
	case t.task.Changes != nil:
		l.parse = changedItem
	case t.task.Delete:
		l.parse = deletionItem
	case t.task.Move:
		l.parse = nominatedItem
	case t.task.Retry:
		l.parse = t.failedItem
	}
	checksAgain := t.task.Retry || t.task.Takeover || t.task.Delete || t.policy.comparesTags
	if err := l.bound(t.task.Line, t.task.EndLine, checksAgain); err != nil {
		return nil, fmt.Errorf("read the task's list: %w", err)
	}
	return l, nil
}

// bound restricts l to the lines [from, to). It parses each of them once, so that a malformed line
// is found before any work starts.
func (l *taskLines) bound(from, to int64, keys bool) error {
	if from < 0 || from > to {
		return fmt.Errorf("invalid line range %d to %d", from, to)
	}
	rest, lastHost, total := l.text, "", int64(0)
	for line := int64(0); line < to; line++ {
		if rest == "" {
			return fmt.Errorf("line range %d to %d exceeds the segment's line count of %d", from, to, line)
		}
		text, behind, _ := strings.Cut(rest, "\n")
		rest = behind
		if line < from {
			l.text = behind
			continue
		}
		it, err := l.parse(text)
		if err != nil {
			return fmt.Errorf("line %d: %w", line+1, err)
		}
		l.named = l.named || it.listEntry != nil
		l.sizes, total = append(l.sizes, it.size()), total+it.size()
		host := it.host()
		if line > from && host != lastHost {
			l.severalHosts = true
		}
		lastHost = host
		if keys || it.listEntry != nil {
			l.keys = append(l.keys, it.key())
		}
	}
	l.next, l.meanSize = from, total/max(to-from, 1)
	return nil
}

// listedItem parses a line of a list cut.
func (t *taskRun) listedItem(line string) (item, error) {
	e, err := keylist.ParseEntry(line)
	if err != nil {
		return item{}, err
	}
	// The scan may have found a difference that the line does not record, such as a new change
	// time. Set Written so that a later owner of the task does not conclude from the recorded times
	// that the key is unchanged.
	e.Source.Written = t.job.PassStart
	it := item{src: &e.Source, verdict: e.Result}
	switch e.Result {
	case compare.Unseen:
		it.verdict, it.listEntry = compare.Undecided, &listEntry{size: e.Size, digest: keylist.DigestOf(e.Source.Sums)}
	case compare.Absent:
		it.childless = true
	default:
		it.dst = &store.Object{Key: e.Source.Key, ETag: e.DstETag, Size: -1}
	}
	return it, nil
}

// failedItem parses a line from a segment of failed keys.
func (t *taskRun) failedItem(line string) (item, error) {
	var r record.Record
	if err := json.Unmarshal([]byte(line), &r); err != nil {
		return item{}, fmt.Errorf("decode record: %w", err)
	}
	src := &store.Object{Key: r.RawKey(), Size: r.Size, ModTime: r.ModTime, ETag: r.Version, Origin: r.Origin}
	src.Identity = int64(r.SourceInode) //nolint:gosec // as in noteSourceFile
	it := item{src: src, verdict: compare.Undecided, failedClass: r.Class, failedBytes: r.Size}
	it.damage = handler.DamageNote(r.Reason)
	if t.job.List != nil {
		it.listEntry = listEntryOf(&r)
	}
	return it, nil
}

// itemRefresher updates items before they are processed. The first owner of a list task trusts the
// scan's results. A later owner checks the destination again, because the previous owner may have
// written to it, and so does a task that refreshes tags, because its list includes equal keys. A retry
// checks both stores.
type itemRefresher struct {
	t        *taskRun
	src, dst *listing.Lookup // nil if the store need not be checked
	named    *listSweeper    // nil unless the keys come from a key list
}

func (t *taskRun) newRefresher(lines *taskLines) *itemRefresher {
	f := &itemRefresher{t: t}
	if lines.named {
		f.named = t.newListSweeper(lines.keys)
	}
	if lines.named || len(lines.keys) == 0 {
		return f
	}
	if !t.job.WriteOnly {
		f.dst = listing.NewLookup(t.requests.Destination(), lines.keys, t.copyLookup())
	}
	if t.task.Retry {
		how := listing.ByListing
		if t.job.SingleKey != nil {
			how = listing.ByStat
		}
		f.src = listing.NewLookup(t.requests.Source(), lines.keys, how)
	}
	return f
}

func (f *itemRefresher) refresh(ctx context.Context, it *item) error {
	if f.src != nil {
		now, err := f.src.Find(ctx, it.src.Key)
		if f.t.leavesToNewPass(err) { // A listing has no entry for such a directory either.
			now, err = nil, nil
		}
		if listing.IsObjectError(err) {
			it.src = unreadableObject(it.src, sourceErr(err))
			return nil
		}
		if err != nil {
			return fmt.Errorf("source: %w", err)
		}
		if now == nil {
			it.reason, it.gone = "gone from the source", true
			return nil
		}
		it.nameReused = f.t.job.Source.Abilities().HasDirectories() && mayBeRenamed(it.src, now)
		it.src = now
	}
	// The filter may have changed since the scan made the list or the object failed.
	// The size and time are still unknown, so excludeReason checks them later.
	if it.listEntry != nil {
		if it.listEntry.problem != "" {
			return nil
		}
		if it.reason = f.t.job.Filter.KeyReason(it.src.Key); it.reason != "" {
			return nil
		}
		return f.named.sweep(ctx, it)
	}
	if f.t.job.WriteOnly {
		it.dst, it.verdict = nil, compare.Absent
	}
	if it.reason = f.t.job.Filter.SourceReason(it.src); it.reason != "" || f.dst == nil {
		return nil
	}
	dst, err := f.dst.Find(ctx, it.src.Key)
	if listing.IsObjectError(err) {
		it.src = unreadableObject(it.src, err)
		return nil
	}
	if err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	it.dst, it.verdict = dst, f.t.objects.compareListed(it.src, dst, it.failedClass)
	it.childless = it.childless || dst == nil && !f.mayHaveKeysBelow(it.src.Key)
	return nil
}

// mayHaveKeysBelow is like mayHideKeys for the key that refresh has just looked up.
func (f *itemRefresher) mayHaveKeysBelow(key string) bool {
	if f.t.job.keepsExtras() && f.dst.MayHaveKeysBelow(key) {
		return true
	}
	return f.t.job.selectsNested() && (f.src == nil || f.src.MayHaveKeysBelow(key))
}

func (f *itemRefresher) close() {
	f.named.close()
	for _, l := range []*listing.Lookup{f.src, f.dst} {
		if l != nil {
			l.Close()
		}
	}
}

// removeTemp removes the temporary files that a crashed owner of this task left next to the keys in
// lines.
func (t *taskRun) removeTemp(ctx context.Context, lines *taskLines) error {
	cleaner, ok := t.job.Destination.(store.TempCleaner)
	if !ok || !t.task.Takeover || len(lines.keys) == 0 {
		return nil
	}
	return t.clean(ctx, cleaner, t.withBackupKeys(lines.keys))
}

// clean removes temporary files next to the given keys. If it fails because of one directory or
// name, the task continues. A write to that directory will hit the same error and fail only that
// object.
func (t *taskRun) clean(ctx context.Context, s store.TempCleaner, keys []string) error {
	return t.cleanAfter(ctx, s, t.task.ID, keys)
}

// cleanAfter is like clean for the temporary files of any task.
func (t *taskRun) cleanAfter(ctx context.Context, s store.TempCleaner, task uint64, keys []string) error {
	err := t.requests.Retry(ctx, func() error {
		return t.requests.Destination().Call(ctx, request.OpCleanTemp, func(ctx context.Context) error {
			return s.RemoveTemp(ctx, task, keys)
		})
	})
	if err = listing.AsObjectError(ctx, t.requests.Destination(), err); listing.IsObjectError(err) {
		t.engine.Log.Warn("failed to clean up temporary files; some may remain", "job", t.job.ID, "task", t.task.ID, "error", err)
		return nil
	}
	return err
}

// parent returns key up to and including its last "/".
func parent(key string) string { return key[:strings.LastIndexByte(key, '/')+1] }

// unreadableObject returns a copy of o marked with err, in the form that a listing uses for an
// unreadable entry.
func unreadableObject(o *store.Object, err error) *store.Object {
	marked := *o
	marked.Err = err
	return &marked
}
