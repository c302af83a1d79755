package transfer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/finish"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// FindOutdated checks whether the result of an interrupted pass still holds. It walks both stores
// without writing, and stops at the first key for which a new pass would have work.
//
// The job must be freshly opened, and cannot be used for anything else afterward. Its PassStart is
// when the pass was last resumed, and began is when the pass first began, both by the source's
// clock. Objects that were not written since then are judged by their listing entries, and by the
// pass's own records if those are in the job's ledger.
func (e *Engine) FindOutdated(ctx context.Context, job *Job, began time.Time) (key string, found bool, err error) {
	job.avoidRecopying()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(int(max(e.concurrency, 1)) + 1) // the walk takes one goroutine
	f := &outdatedFinder{newTaskRun(e.detachedEnv(job, &Task{}, request.NoLease{})), group, began}
	f.start(func() error {
		if job.List != nil {
			return f.walkList(ctx)
		}
		return f.walkListings(ctx)
	})
	err = group.Wait()
	if outdated, ok := errors.AsType[*outdatedError](err); ok {
		return outdated.key, true, nil
	}
	return "", false, err
}

// avoidRecopying replaces a comparison rule that may copy equal objects with the default rule.
func (job *Job) avoidRecopying() {
	needsCommonSum := job.Compare == "etag" || job.Compare == "checksum" && !job.choosePolicy().hashesFiles
	recopies := job.Compare == "always" || needsCommonSum
	if recopies && !job.WriteOnly {
		job.Compare = "default"
	}
}

// FollowOutdated prepares a job for the pass that follows an outdated one, which began at the given
// time by the source's clock. The new pass does not repeat that pass's copies. Other clients may have
// written during the interruption, so it compares every object that was stored since then.
func (job *Job) FollowOutdated(began time.Time) {
	job.avoidRecopying()
	job.copies.doubtedSince = began.Add(-clockSlack)
}

// isDoubted reports whether dst was written since the time that was passed to FollowOutdated.
func (job *Job) isDoubted(dst *store.Object) bool {
	if job.copies.doubtedSince.IsZero() {
		return false
	}
	written, _ := job.writtenSince(dst, job.copies.doubtedSince)
	return written
}

// outdatedError ends the walk at a key that needs work.
type outdatedError struct{ key string }

// Error implements error.
func (e *outdatedError) Error() string { return "outdated key " + e.key }

// outdatedIf returns an outdatedError for key if outdated is set, and nil otherwise.
func outdatedIf(outdated bool, key string) error {
	if outdated {
		return &outdatedError{key}
	}
	return nil
}

// outdatedFinder is the state of one call to FindOutdated.
type outdatedFinder struct {
	*taskRun
	group *errgroup.Group
	began time.Time
}

// start runs work in the background, as soon as the limit on concurrency allows.
func (f *outdatedFinder) start(work func() error) {
	f.group.Go(func() error { return store.CatchPanic(work) })
}

// walkListings examines every key in the listings of both stores.
func (f *outdatedFinder) walkListings(ctx context.Context) error {
	// Since makes a file system report the contents of a moved directory as written.
	opts := store.ListOptions{Whole: true, Since: f.began.Add(-clockSlack)}
	j := &listing.Joiner{Src: listing.NewPager(f.listed(f.requests.Source()), opts)}
	if !f.job.WriteOnly {
		j.Dst = listing.NewPager(f.listed(f.requests.Destination()), store.ListOptions{Since: opts.Since.Add(f.job.Skew)})
	}
	defer j.Close()
	if f.finishesDirs() {
		f.start(func() error { return f.examineDir("") })
	}
	for ctx.Err() == nil {
		p, ok, err := j.Next(ctx)
		if err != nil || !ok {
			return err
		}
		if f.finishesDirs() && p.Dst != nil && p.Dst.Kind == store.KindDir {
			f.start(func() error { return f.examineDir(p.Dst.Key) })
		}
		switch f.judge(p) {
		case compare.Equal:
		case compare.Undecided:
			f.start(func() error { return f.examine(ctx, p) })
		default:
			return &outdatedError{keyOf(p)}
		}
	}
	return context.Cause(ctx)
}

// finishesDirs reports whether a pass ends by giving directories the attributes of their sources.
func (f *outdatedFinder) finishesDirs() bool {
	keepsAttributes := f.job.Keep.DirTimes || f.job.Keep.Xattrs
	return keepsAttributes && f.job.Type == TypeCopy && f.job.SingleKey == nil
}

// examineDir returns an outdatedError if a directory has changed since a resumed Finish task passed it.
func (f *outdatedFinder) examineDir(key string) error {
	changed := f.newFinisher().HasChanged(f.job.Source, f.job.Destination, key, f.began.Add(-clockSlack))
	return outdatedIf(changed, cmp.Or(key, finish.RootKey))
}

// sweptLines is the number of lines of a key list that walkList sorts and looks up together.
const sweptLines = 20_000

// walkList examines every key in the job's list.
func (f *outdatedFinder) walkList(ctx context.Context) error {
	limits := f.newDetachedHosts()
	defer limits.Close()
	var named []*store.Object
	_, err := f.eachLine(ctx, func(line keylist.Line) (err error) {
		if f.job.Filter.KeyReason(line.Key) == "" {
			named = append(named, line.Object())
		}
		if len(named) == sweptLines {
			named, err = nil, f.examineNamed(ctx, limits, named)
		}
		return cmp.Or(err, context.Cause(ctx))
	})
	if err != nil {
		return err
	}
	return f.examineNamed(ctx, limits, named)
}

// examineNamed starts to examine the objects that some lines name. It sorts them.
func (f *outdatedFinder) examineNamed(ctx context.Context, limits detachedHosts, named []*store.Object) error {
	slices.SortFunc(named, func(a, b *store.Object) int { return strings.Compare(a.Key, b.Key) })
	keys := make([]string, len(named))
	for i, o := range named {
		keys[i] = o.Key
	}
	sweeper := f.newListSweeper(keys)
	defer sweeper.close()
	for _, o := range named {
		entry := &listEntry{size: -1}
		if err := cmp.Or(context.Cause(ctx), sweeper.find(ctx, o, entry)); err != nil {
			return err
		}
		f.start(func() error {
			ctx, leave := limits.forKey(ctx)
			defer leave()
			return f.examineEntry(ctx, o, entry)
		})
	}
	return nil
}

// isCopiedSinceResumed reports whether dst is as current as the copy of a pass that was never interrupted.
func (f *outdatedFinder) isCopiedSinceResumed(dst *store.Object) bool {
	own, _ := f.job.writtenSince(dst, f.job.PassStart.Add(skewNoise))
	return own && f.job.Type == TypeCopy
}

// examineEntry looks up an object of the list in the stores whose listings have not shown it, and then judges it.
func (f *outdatedFinder) examineEntry(ctx context.Context, named *store.Object, entry *listEntry) error {
	p := listing.Pair{Src: entry.listedSource(), Dst: entry.copy}
	if !entry.copyKnown {
		switch dst, err := f.lookUp(ctx, named.Key, false); {
		case err == nil:
			dst.Key, p.Dst = named.Key, &dst
		case store.ClassOf(err) != store.NotFound:
			return err
		}
	}
	needsRequest := entry.source == nil && f.requests.Source().IsServer()
	if needsRequest && p.Dst != nil && f.isCopiedSinceResumed(p.Dst) {
		return nil
	}
	if p.Src == nil {
		switch src, err := f.statSource(ctx, named); {
		case err == nil:
			src.Key, p.Src = named.Key, &src
		case store.ClassOf(err) != store.NotFound:
			return err
		}
	}
	if p.Src == nil && p.Dst == nil {
		return nil
	}
	if v := f.judge(p); v != compare.Undecided {
		return outdatedIf(v != compare.Equal, named.Key)
	}
	return f.examine(ctx, p)
}

func keyOf(p listing.Pair) string {
	if p.Src != nil {
		return p.Src.Key
	}
	return p.Dst.Key
}

// judge decides from its entries whether a key needs work. It returns Equal if it does not, and
// Undecided if that takes requests.
func (f *outdatedFinder) judge(p listing.Pair) compare.Result {
	job := f.job
	if p.Src == nil {
		return f.judgeExtra(p)
	}
	switch l := f.classify(p); {
	case p.Src.Err != nil:
		return compare.Differs
	case l.reason != "":
		deletes := job.Deletes.applied() && job.isExcludedCopy(p.Src, p.Dst) && f.keepReason(p.Dst) == ""
		return compare.EqualIf(!deletes)
	case job.Histories != nil:
		return compare.Undecided
	case f.hasOtherLinks(p):
		return compare.Differs
	case job.Type == TypeVerify && l.verdict == compare.Undecided:
		return compare.EqualIf(!f.mayHaveChanged(p))
	case job.Type == TypeVerify || l.verdict == compare.Equal:
		return l.verdict
	}
	return f.judgeCopy(p)
}

// hasOtherLinks reports whether a source file may have got its second name, or lost it, since a resumed Finish task
// passed it.
func (f *outdatedFinder) hasOtherLinks(p listing.Pair) bool {
	if f.job.Type != TypeCopy || !f.job.KeepsHardLinks() || p.Dst == nil {
		return false
	}
	differ := (p.Src.Features^p.Dst.Features)&store.FeatureHardLink != 0
	return differ && sourceWrittenSince(p.Src, f.began)
}

// judgeExtra is judge for a key that exists only at the destination.
func (f *outdatedFinder) judgeExtra(p listing.Pair) compare.Result {
	switch job := f.job; {
	case !job.isExtra(p):
	case job.Type == TypeVerify:
		return compare.Differs
	case job.Deletes.applied() && f.keepReason(p.Dst) == "":
		return compare.Undecided
	}
	return compare.Equal
}

// judgeCopy is judge for a key of a copy job that the listings do not show to be equal.
func (f *outdatedFinder) judgeCopy(p listing.Pair) compare.Result {
	job, src, dst := f.job, p.Src, p.Dst
	switch {
	case src.Archived && job.Archived == "skip":
		return compare.Equal
	case job.WriteOnly: // Only the source can show a change, and a new pass would copy everything again.
		return compare.EqualIf(!sourceWrittenSince(src, f.began.Add(-skewNoise)))
	case dst == nil:
		return compare.Absent
	case job.rules().IsFilledMarker(src):
		return compare.EqualIf(dst.Kind == store.KindDir)
	}
	if entriesDisagree(src, dst) {
		return compare.Undecided
	}
	// An object without a time would differ in every comparison.
	if src.ModTime.IsZero() || !f.mayHaveChanged(p) {
		return compare.Equal
	}
	return compare.Undecided
}

// entriesDisagree reports whether two listing entries differ in kind, size or checksum.
func entriesDisagree(src, dst *store.Object) bool {
	if src.Kind != dst.Kind || src.Size >= 0 && src.Size != dst.Size {
		return true
	}
	if equal, known, _ := src.Sums.Match(dst.Sums); known {
		return !equal
	}
	return proof.KnownToDiffer(src.Sums.MD5, dst.Sums.MD5) // A listed ETag may not be an MD5.
}

// sourceWrittenSince reports whether src is known to have been written at or after since.
func sourceWrittenSince(src *store.Object, since time.Time) bool {
	at := src.Written
	if at.IsZero() {
		at = src.ModTime
	}
	return !at.Before(since)
}

// mayHaveChanged reports whether either object may have been written since the pass saw it. The
// copies that were made since the pass was resumed do not count.
func (f *outdatedFinder) mayHaveChanged(p listing.Pair) bool {
	since := f.began.Add(-clockSlack)
	if p.Src.ModTime.IsZero() || sourceWrittenSince(p.Src, since) || p.Dst == nil {
		return true
	}
	if f.changeSinceRecord(p.Src, p.Dst) != Unchanged {
		return true
	}
	if f.isCopiedSinceResumed(p.Dst) {
		return false
	}
	written, known := f.job.writtenSince(p.Dst, since)
	return written || !known
}

// examine sends the requests for a key that judge left undecided. It returns an outdatedError if the
// key needs work.
func (f *outdatedFinder) examine(ctx context.Context, p listing.Pair) error {
	if p.Src == nil {
		done, err := f.settleExtra(ctx, p.Dst)
		if err != nil {
			return err
		}
		return outdatedIf(done.Record.ToDelete(), p.Dst.Key)
	}
	v, err := f.preview(ctx, f.classify(p))
	if err != nil {
		return err
	}
	// The preview of a history does not compare its content, as a verify job would.
	unread := f.job.Type == TypeVerify && p.Dst != nil && f.mayHaveChanged(p)
	return outdatedIf(unread || v.Action == "copy" && !f.isUndatedCopy(ctx, p), v.Key)
}

// isUndatedCopy reports whether the destination object has the source's content, but no recorded
// time. Without a common checksum, every pass copies such an object again, so another pass would not
// settle it. isUndatedCopy returns false if it cannot read the objects.
func (f *outdatedFinder) isUndatedCopy(ctx context.Context, p listing.Pair) bool {
	if f.job.Histories != nil {
		return false
	}
	dst, err := f.statDestination(ctx, p.Src.Key)
	if err != nil || dst == nil || f.job.hasContentTime(dst) {
		return false
	}
	src, err := f.statSource(ctx, p.Src)
	if err != nil {
		return false
	}
	same, err := f.contents().SameContent(ctx, &src, dst)
	return same && err == nil
}
