package follow

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The delay before a key is retried doubles between these values.
const minRetry, maxRetry = time.Second, time.Minute

// arrival says when a change arrived and where it is stored. The zero value means no change.
type arrival struct {
	batch uint64
	since int64 // Unix nanoseconds
	// anyVersion is set if one of the changes that the arrival represents may concern an older version.
	anyVersion bool
}

// entry is a key with a pending change.
type entry struct {
	key    string
	oldest arrival
	// again is the first change that arrived while the key was in a task, which may have missed it.
	again arrival
	// task is the name of the segment of the key's task, or "" if the key is waiting.
	task string

	retries   int
	notBefore time.Duration // monotonic time of the next attempt
	class     string        // error class of the last failed attempt; "" if none failed
	reason    string        // its error message
	// extra is set if the last attempt, at the monotonic time notBefore, found the key only at the
	// destination.
	extra bool
	// own is set, together with extra, if the object was the job's own unchanged copy.
	own bool
	// gone is like extra, but stays set until the key changes again, even if its deletion fails.
	gone bool
	// yields is set if deletions must not wait for the key, because its last attempt found that it
	// was still changing, or blocked by a key that is to be deleted.
	yields bool
	// sample is set if the key is queued only to confirm that the destination still has it.
	sample bool
}

// isNewestOnly reports whether no pending change of the key concerns the tags of an older version.
func (e *entry) isNewestOnly() bool { return !e.oldest.anyVersion && !e.again.anyVersion }

// queue holds the pending keys of a job, each once.
type queue struct {
	buckets map[string]map[string]*entry // by bucket and key
	// batches counts the arrivals that refer to each batch that has been read.
	batches map[uint64]int
	through uint64 // highest ID in batches so far
	bytes   int64  // total length of the keys
	// damaged is set if a key may have a corrupt copy, and its batch does not record that yet.
	damaged bool
	// sampleDiffers is set if a sampled key has to be copied or deleted, and no gap has been opened for that yet.
	sampleDiffers bool
}

func newQueue() *queue {
	return &queue{buckets: map[string]map[string]*entry{}, batches: map[uint64]int{}}
}

// entryOf returns a key's entry, which it creates if necessary.
func (q *queue) entryOf(bucket, key string) *entry {
	if q.buckets[bucket] == nil {
		q.buckets[bucket] = map[string]*entry{}
	}
	if q.buckets[bucket][key] == nil {
		q.buckets[bucket][key] = &entry{key: key}
		q.bytes += int64(len(key))
	}
	return q.buckets[bucket][key]
}

// add queues a line of a batch. A change to a key that is still waiting needs no arrival of its own.
func (q *queue) add(batch uint64, line *batchLine) {
	e := q.entryOf(line.Bucket, string(line.Key))
	e.class = cmp.Or(e.class, line.Class)
	e.gone, e.sample = false, line.Sample && (e.sample || e.oldest.batch == 0)
	slot := &e.again
	if e.task == "" {
		slot, e.extra, e.notBefore = &e.oldest, false, 0
	}
	anyVersion := slot.anyVersion || !line.NewestOnly
	if slot.batch == 0 || slot.since > line.Since {
		q.release(slot)
		*slot = arrival{batch: batch, since: line.Since}
		q.batches[batch]++
	}
	slot.anyVersion = anyVersion
}

func (q *queue) release(a *arrival) {
	if a.batch != 0 {
		q.batches[a.batch]--
	}
	*a = arrival{}
}

// settle marks a key's oldest change as applied. The key is removed unless it has changed again.
func (q *queue) settle(bucket string, e *entry) {
	q.release(&e.oldest)
	*e = entry{key: e.key, oldest: e.again}
	if e.oldest.batch != 0 {
		return
	}
	q.bytes -= int64(len(e.key))
	delete(q.buckets[bucket], e.key)
	if len(q.buckets[bucket]) == 0 {
		delete(q.buckets, bucket)
	}
}

// requeue makes a key wait for another attempt.
func (q *queue) requeue(bucket string, e *entry, notBefore time.Duration) {
	if e.oldest.batch == 0 { // an earlier leader created the task
		q.settle(bucket, e)
		return
	}
	e.oldest.anyVersion = !e.isNewestOnly()
	q.release(&e.again)
	e.task, e.notBefore = "", notBefore
}

// fail requeues a key with backoff. The class is "" if the object only changed while it was read.
func (q *queue) fail(bucket string, e *entry, class, reason string, now time.Duration) {
	const mismatch = string(store.Mismatch)
	e.retries++
	e.extra = false
	q.requeue(bucket, e, now+backoff(minRetry, maxRetry, e.retries))
	if e.class != mismatch { // later errors do not make a corrupt copy trustworthy
		q.damaged = q.damaged || class == mismatch
		e.class = cmp.Or(class, e.class)
	}
	e.reason = reason
}

// applyRecord ends the attempt that a record describes.
func (q *queue) applyRecord(bucket string, r *record.Record, now time.Duration) {
	e := q.buckets[bucket][r.RawKey()]
	if e == nil || e.task == "" || r.Outcome == record.Version {
		return
	}
	q.sampleDiffers = q.sampleDiffers || e.sample && (r.Outcome == record.Copied || r.ToDelete())
	e.yields = r.Outcome == record.Changed || r.Class == fsm.BlockedClass
	switch {
	case r.Outcome == record.Changed && e.again.batch != 0:
		e.extra = false
		q.requeue(bucket, e, now+minRetry)
	case r.Outcome == record.Kept && r.Class == string(store.Changed) && e.retries == 0:
		e.retries, e.extra, e.gone = 1, false, false // The key was written again just before its deletion.
		q.requeue(bucket, e, now)
	case r.Outcome == record.Changed:
		q.fail(bucket, e, "", r.Reason, now)
	case r.Outcome == record.Unmoved && e.again.batch != 0: // The newer change explains it.
		q.requeue(bucket, e, now+minRetry)
	case r.Outcome == record.Unmoved && r.Class != string(store.Mismatch):
		q.fail(bucket, e, "", r.Reason, now) // With a class, each attempt would copy the object again.
	case r.Outcome == record.Failed, r.Outcome == record.Unmoved, r.Outcome == record.Kept && r.Class != "":
		q.fail(bucket, e, r.Class, r.Reason, now)
	case r.ToDelete():
		e.extra = e.again.batch == 0
		e.gone, e.own = e.extra, r.OwnCopy
		q.requeue(bucket, e, now)
	default:
		q.settle(bucket, e)
	}
}

// awaitMove keeps a copied or skipped key pending until the move task over its record has ended. It
// reports whether r is such a record. segment is the segment that holds r.
func (q *queue) awaitMove(bucket string, r *record.Record, segment fsm.Segment) bool {
	e := q.buckets[bucket][r.RawKey()]
	if e == nil || e.task == "" || e.sample || r.Outcome != record.Copied && r.Outcome != record.Skipped {
		return false
	}
	e.task = string(segment.Name)
	return true
}

// retryNow ends the backoff of all keys.
func (q *queue) retryNow() {
	for _, keys := range q.buckets {
		for _, e := range keys {
			e.notBefore, e.retries = 0, 0
		}
	}
}

// retryChanged ends the backoff of the keys that only changed while they were read.
func (q *queue) retryChanged() {
	for _, keys := range q.buckets {
		for _, e := range keys {
			if e.yields && e.class == "" {
				e.notBefore = 0
			}
		}
	}
}

// recheckExtras makes the keys that wait to be deleted due for another lookup.
func (q *queue) recheckExtras(now time.Duration) {
	for _, keys := range q.buckets {
		for _, e := range keys {
			if e.extra {
				e.notBefore = min(e.notBefore, now-recheckHeld)
			}
		}
	}
}

// forgetExtras turns the keys of a bucket that wait to be deleted into ordinary changes again.
func (q *queue) forgetExtras(bucket string) {
	for _, e := range q.buckets[bucket] {
		if e.extra {
			e.extra, e.gone = false, false
		}
	}
}

// lines returns the pending changes, oldest first.
func (q *queue) lines() (lines []batchLine) {
	for bucket, keys := range q.buckets {
		for _, e := range keys {
			if a := cmp.Or(e.oldest, e.again); a.batch != 0 {
				lines = append(lines, batchLine{bucket, []byte(e.key), a.since, e.class, e.sample, e.isNewestOnly()})
			}
		}
	}
	slices.SortFunc(lines, func(a, b batchLine) int { return cmp.Compare(a.Since, b.Since) })
	return lines
}

// move makes the arrivals of keys refer to the batch that their lines have been copied to.
func (q *queue) move(batch uint64, lines []batchLine) {
	for i := range lines {
		e := q.buckets[lines[i].Bucket][string(lines[i].Key)]
		for _, a := range []*arrival{&e.oldest, &e.again} {
			if a.batch != 0 {
				a.batch = batch
				q.batches[batch]++
			}
		}
	}
}

// batchIDs returns the sorted IDs of all batches, or only of those without a pending key.
func (q *queue) batchIDs(all bool) []uint64 {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(q.batches)), func(id uint64) bool { return !all && q.batches[id] > 0 })
}

// summary counts the keys, and describes the oldest ones that are failing.
func (q *queue) summary() (sum fsm.QueueSummary) {
	type failure struct {
		*entry
		bucket string
	}
	byAge := func(a, b failure) int {
		return cmp.Or(cmp.Compare(a.oldest.since, b.oldest.since), cmp.Compare(a.key, b.key), cmp.Compare(a.bucket, b.bucket))
	}
	var oldest []failure
	for bucket, keys := range q.buckets {
		sum.Keys += int64(len(keys))
		for _, e := range keys {
			if e.class == "" {
				continue
			}
			sum.Failing++
			i, _ := slices.BinarySearchFunc(oldest, failure{e, bucket}, byAge)
			oldest = slices.Insert(oldest, i, failure{e, bucket})
			oldest = oldest[:min(len(oldest), fsm.MaxFailingKeys)]
		}
	}
	for _, f := range oldest {
		key, reason := f.key, fmt.Sprintf("%.1000s", cmp.Or(f.reason, f.class))
		sum.Problem = cmp.Or(sum.Problem, inBucket(f.bucket, fmt.Sprintf("%.200q failed: %s", key, reason)))
		if f.bucket != "" {
			key = f.bucket + "/" + key
		}
		sum.Failures = append(sum.Failures, fsm.FailingKey{Key: []byte(key), Class: f.class, Reason: reason})
	}
	return sum
}

// slowAfter is the age of a change from which its key is named as the cause of the lag.
const slowAfter = 3 * time.Second

// slowest returns fsm.QueueSummary.Slowest at the time now, in Unix nanoseconds.
func (q *queue) slowest(now int64) (name string) {
	oldest := now - int64(slowAfter)
	for bucket, keys := range q.buckets {
		for _, e := range keys {
			if e.oldest.batch == 0 || e.oldest.since > oldest {
				continue
			}
			key := e.key
			if bucket != "" {
				key = bucket + "/" + key
			}
			// The keys of one batch have the same time, and the result must not depend on the order of a map.
			if name == "" || e.oldest.since < oldest || key < name {
				name, oldest = key, e.oldest.since
			}
		}
	}
	return fmt.Sprintf("%.200s", strings.ToValidUTF8(name, "\uFFFD"))
}

func inBucket(bucket, problem string) string {
	if bucket == "" {
		return problem
	}
	return "bucket " + bucket + ": " + problem
}
