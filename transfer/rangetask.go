package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// copyRange lists the task's key range at the source and the destination, and processes each key.
func (t *taskRun) copyRange(ctx context.Context) error {
	j := t.newJoiner(store.ListOptions{
		From: t.task.From, To: t.task.To, First: listing.ShortPage, Whole: true, Since: t.job.sourceSince(),
	})
	defer j.Close()
	cleaned, keys := t.newCleaner(), &rangeKeys{t: t, j: j}
	return t.newPipeline(false, keys.newCopySplitter()).run(ctx, func(ctx context.Context) (item, bool, error) {
		for {
			keys.previous = j.Passed
			p, ok, err := j.Next(ctx)
			if err != nil || !ok {
				return item{}, false, err
			}
			if p.Src == nil && !t.job.isExtra(p) {
				continue
			}
			if err := cleaned.before(ctx, p.Key()); err != nil {
				return item{}, false, err
			}
			if p.Src == nil {
				return item{dst: p.Dst}, true, nil
			}
			l := t.classifyNext(j, p)
			return item{src: l.src, dst: l.dst, verdict: l.verdict, reason: l.reason, listed: true}, true, nil
		}
	})
}

// classifyNext is classify for the pair that j has just returned. It leaves a new key undecided if
// the listings cannot rule out that the key would hide others, so that only those keys cost a request.
func (t *taskRun) classifyNext(j *listing.Joiner, p listing.Pair) scanEntry {
	l := t.classify(p)
	if l.verdict != compare.Absent || l.reason != "" || !t.policy.checksHiding || j.Dst == nil ||
		hidingOf(t.job.Destination) != store.HidesChildren {
		return l
	}
	possible := t.job.keepsExtras() && j.Dst.MayHaveKeysBelow(p.Src.Key) || t.job.selectsNested() && j.Src.MayHaveKeysBelow(p.Src.Key)
	if possible {
		l.verdict, l.dst = compare.Undecided, &store.Object{Key: p.Src.Key}
	}
	return l
}

func (t *taskRun) classify(p listing.Pair) scanEntry {
	l := scanEntry{src: p.Src, dst: p.Dst}
	if p.Src.Err != nil {
		// An unreadable directory such as lost+found is not an error if all of it is excluded.
		if reason := t.job.Filter.FolderReason(p.Src.Key); reason != "" {
			p.Src.Kind, p.Src.Reason, p.Src.Err = store.KindSkipped, reason, nil
		}
	}
	if p.Src.Err != nil {
		l.reason = "unreadable"
	} else {
		l.reason = t.job.excludeReason(p.Src)
	}
	if l.reason == "" && t.job.Destination != nil {
		l.verdict = t.objects.compareListed(p.Src, p.Dst, "")
	}
	return l
}

// newJoiner returns a joiner over the listings of the job's source and destination.
func (e *taskEnv) newJoiner(opts store.ListOptions) *listing.Joiner {
	j := &listing.Joiner{Src: listing.NewPager(e.listed(e.requests.Source()), opts)}
	if e.job.Destination != nil && !e.job.WriteOnly {
		// Missing a destination key is harmless: it is treated as absent, and its conditional write
		// then fails.
		opts.Whole, opts.Observer = false, nil
		opts.Since = e.arrivalsSince()
		j.Dst = listing.NewPager(e.listed(e.requests.Destination()), opts)
	}
	return j
}

// listed restricts the listings of s to the job's SingleKey, if it has one.
func (e *taskEnv) listed(s request.Store) request.Store {
	if e.job.SingleKey != nil {
		return listing.SingleKey(s, *e.job.SingleKey)
	}
	return s
}

// isExtra reports whether p is a key that exists only at the destination. File system directories
// and backups do not count. A verify job treats such a key as a difference, so it also ignores keys
// that its patterns, its time and age limits or its maximum size exclude.
func (job *Job) isExtra(p listing.Pair) bool {
	if p.Src != nil || p.Dst.Kind == store.KindDir || job.isBackup(p.Dst.Key) {
		return false
	}
	// A pass of a copy job reports a deleted key whose versions hold data, which can be read by ID.
	reported := job.Type == TypeCopy && !job.Follower && p.Dst.Size > 0
	if p.Dst.Deleted && (job.Histories.IgnoresDeleted && !reported || store.IsTemporary(p.Dst.Key)) {
		return false
	}
	f := job.Filter
	return job.Type != TypeVerify || f == nil || f.PatternReason(p.Dst.Key) == "" && f.UntilReason(p.Dst) == "" && f.LimitReason(p.Dst) == ""
}

// excludeReason returns why a source object must not be copied, or "" if it may be.
func (job *Job) excludeReason(o *store.Object) string {
	// called even for skipped entries, to mark matching patterns as used
	reason := job.Filter.SourceReason(o)
	if o.Kind == store.KindSkipped {
		return o.Reason
	}
	if reason == "" {
		return job.rootMarkerReason(o)
	}
	return reason
}

// sourceSince returns the time from which a change at the source may have been missed by the
// previous pass. It returns the zero time if there was no previous pass or the filter uses change
// times.
func (job *Job) sourceSince() time.Time {
	if job.PrevStart.IsZero() || job.Filter.SelectsArrivals() {
		return time.Time{}
	}
	return job.PrevStart.Add(-sourceWindow)
}

// arrivalsSince returns the time, by the destination's clock, from which new objects are protected
// from deletion. It is zero if the job does not delete.
func (e *taskEnv) arrivalsSince() time.Time {
	if e.job.Deletes == nil {
		return time.Time{}
	}
	if e.policy.protected {
		return e.job.ProtectSince.Add(e.job.Skew - protectSlack)
	}
	if e.job.Follower {
		return e.job.PassStart.AddDate(100, 0, 0) // never
	}
	return e.job.recentSince().Add(e.job.Skew)
}

// tempCleaner removes the temporary files left by a crashed owner of a range task. It cleans each
// directory as the task reaches it.
type tempCleaner struct {
	t    *taskRun
	s    store.TempCleaner // nil if there is nothing to clean
	seen string            // the directory that was cleaned last
	any  bool
}

func (t *taskRun) newCleaner() *tempCleaner {
	c := &tempCleaner{t: t}
	if s, ok := t.job.Destination.(store.TempCleaner); ok && t.task.Takeover {
		c.s = s
	}
	return c
}

// before must be called with each key before that key is processed.
func (c *tempCleaner) before(ctx context.Context, key string) error {
	if c.s == nil {
		return nil
	}
	dir := parent(key)
	if c.any && dir == c.seen {
		return nil
	}
	c.seen, c.any = dir, true
	return c.t.clean(ctx, c.s, []string{key})
}
