package follow

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/schedule"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	taskKeys = 500 // so that a task fits into a segment even with the longest keys
	// maxPendingTasks limits a follower's unassigned tasks. Other keys stay in the queue, where
	// repeated changes are merged.
	maxPendingTasks = 8
	// recheckHeld is how often deletions beyond the limits are looked up again.
	recheckHeld = time.Minute
)

// target holds what the state says about the job that owns one bucket's keys.
type target struct {
	owner, follower *fsm.Job // each is nil if it does not exist
	lastTask        uint64
	busy            rangeSet // the keys that other tasks may write
	room            int      // the number of tasks that may be created
	deletes         bool     // whether the job applies deletions
	budget          fsm.DeleteBudget
}

func (d *dispatcher) targetOf(bucket string) (t target) {
	d.read(func(s *fsm.State, root *fsm.Job) {
		t.owner, t.deletes = root, root.Limits.Delete.Apply
		if root.IsParent() {
			t.owner = s.Job(fsm.ChildID(root.ID, bucket))
		}
		if t.owner == nil {
			return
		}
		id := fsm.FollowerID(t.owner.ID)
		t.follower, t.lastTask, t.budget = s.Job(id), s.LastTask(), s.DeleteBudget(t.owner, d.now())
		if t.follower != nil || len(root.Watch.Followers) < fsm.MaxFollowers {
			t.room = maxPendingTasks - s.TaskCounts(id).Pending
		}
		for task := range s.TasksOf(t.owner.ID) {
			if keys, ok := task.Writes(); ok {
				t.busy = append(t.busy, keys)
			}
		}
		for task := range s.TasksOf(id) {
			if task.Changes != nil && d.unread[string(task.Segment.Name)] {
				t.busy = append(t.busy, task.Changes.Keys)
			}
		}
	})
	t.busy = t.busy.merged()
	return t
}

// blockage describes the keys that could not be dispatched.
type blockage struct {
	held    int64 // deletions that would exceed a limit
	waiting int   // deletions that wait for other keys
	problem string
}

// dispatch creates tasks for the keys that are due, and describes those that are blocked.
func (d *dispatcher) dispatch(ctx context.Context, job *fsm.Job) (blocked blockage, err error) {
	if len(d.queue.buckets) == 0 || !job.AppliesChanges() {
		return blocked, nil
	}
	if !schedule.WindowOf(job).Open(d.Clock.Now()) {
		return blockage{problem: "the job is outside its time window"}, nil
	}
	for _, bucket := range d.bucketsByAge() {
		t := d.targetOf(bucket)
		if t.owner != nil && t.owner.CanOwnFollower() {
			delete(d.newBuckets, bucket)
			err = d.dispatchBucket(ctx, bucket, &t, &blocked)
		} else {
			err = d.leaveToPass(ctx, job, bucket, t.owner)
		}
		if err != nil && !isOutdated(err) {
			return blocked, err
		}
	}
	return blocked, nil
}

// bucketsByAge orders the buckets by their oldest change, because the number of followers is limited.
func (d *dispatcher) bucketsByAge() []string {
	oldest := map[string]int64{}
	for bucket, keys := range d.queue.buckets {
		since := d.now()
		for _, e := range keys {
			since = min(since, e.oldest.since)
		}
		oldest[bucket] = since
	}
	return slices.SortedFunc(maps.Keys(oldest), func(a, b string) int { return cmp.Or(cmp.Compare(oldest[a], oldest[b]), cmp.Compare(a, b)) })
}

// leaveToPass handles the keys of a job or bucket that no pass has listed yet, and whose first pass
// will find them. A new bucket keeps one key until it has a child. It is given two passes, because
// the first may have listed the buckets too early.
func (d *dispatcher) leaveToPass(ctx context.Context, job *fsm.Job, bucket string, owner *fsm.Job) error {
	wait := job.IsParent() && job.SelectsBucket(bucket) && (owner == nil || !owner.Child.Listed())
	if _, seen := d.newBuckets[bucket]; wait && !seen {
		d.newBuckets[bucket] = job.Pass
	}
	if !wait || job.Pass >= d.newBuckets[bucket]+2 {
		wait = false
		delete(d.newBuckets, bucket)
	}
	keys := d.queue.buckets[bucket]
	for _, e := range keys {
		if !wait || len(keys) > 1 {
			d.queue.settle(bucket, e)
		}
	}
	if gap := job.Watch.Gap; wait && (gap == nil || gap.Pass <= job.Pass) {
		return d.openGap(ctx, fmt.Sprintf("bucket %s is new", bucket))
	}
	return nil
}

func (d *dispatcher) dispatchBucket(ctx context.Context, bucket string, t *target, blocked *blockage) error {
	// The pass may have deleted keys that are queued, which must not count against a limit again.
	if p := (deletionProgress{t.owner.Deleting, t.owner.Counts.Deleted}); p.deleted > 0 && p != d.passDeletions[bucket] {
		d.passDeletions[bucket] = p
		d.queue.forgetExtras(bucket)
	}
	lookups, deletions, extras, own := d.due(bucket, t)
	if t.owner.IsDeleting() { // It is not known yet which of them the pass leaves.
		deletions, extras, own = nil, 0, 0
	}
	if t.follower != nil && t.follower.PausedByError() {
		blocked.problem = cmp.Or(blocked.problem, inBucket(bucket, t.follower.Reason))
	}
	if why := t.budget.ExceededBy(extras, own); why != "" && extras > 0 {
		blocked.held += extras
		blocked.problem = cmp.Or(blocked.problem, inBucket(bucket, "deletions are on hold: "+why))
		recent := func(e *entry) bool { return d.Clock.Monotonic()-e.notBefore < recheckHeld }
		lookups = append(lookups, slices.DeleteFunc(deletions, recent)...)
		deletions = nil
	}
	safe := d.queue.safeDeletions(bucket, deletions)
	blocked.waiting += len(deletions) - len(safe)
	for _, onlyOwn := range []bool{true, false} {
		group := slices.DeleteFunc(slices.Clone(safe), func(e *entry) bool { return e.own != onlyOwn })
		if err := d.createTasks(ctx, t, group, fsm.Changes{MayDelete: true, OnlyOwn: onlyOwn}); err != nil {
			return err
		}
	}
	return d.createTasks(ctx, t, lookups, fsm.Changes{})
}

// due returns the keys of a bucket that may start an attempt now, oldest first. It also counts all keys
// that wait for permission to be deleted, so that the limits apply to all of them, and the job's
// own copies among them.
func (d *dispatcher) due(bucket string, t *target) (lookups, deletions []*entry, extras, own int64) {
	now := d.Clock.Monotonic()
	for _, e := range d.queue.buckets[bucket] {
		if e.extra && t.deletes {
			extras++
			if e.own {
				own++
			}
		}
		switch {
		case e.key == "", e.extra && e.task == "" && !t.deletes: // the bucket itself, or a planned deletion
			d.queue.settle(bucket, e)
		case e.task != "" || e.notBefore > now || t.busy.contains(e.key):
		case e.extra:
			deletions = append(deletions, e)
		default:
			lookups = append(lookups, e)
		}
	}
	// A retried key goes last, so that many failing keys cannot starve the others.
	order := func(a, b *entry) int {
		return cmp.Or(cmp.Compare(a.notBefore, b.notBefore), cmp.Compare(a.oldest.since, b.oldest.since), cmp.Compare(a.key, b.key))
	}
	slices.SortFunc(lookups, order)
	slices.SortFunc(deletions, order)
	return lookups, deletions, extras, own
}

// createTasks creates tasks for the first of the given keys, for as long as the target has room.
// The argument changes says what the tasks may delete.
func (d *dispatcher) createTasks(ctx context.Context, t *target, entries []*entry, changes fsm.Changes) error {
	for chunk := range slices.Chunk(entries, taskKeys) {
		if t.room <= 0 {
			break
		}
		slices.SortFunc(chunk, func(a, b *entry) int { return cmp.Compare(a.key, b.key) })
		name, err := d.writeKeys(ctx, chunk)
		if err != nil {
			return fmt.Errorf("store the keys of a task: %w", err)
		}
		changes.After = t.lastTask
		changes.Keys = fsm.KeyRange{From: []byte(chunk[0].key), To: []byte(store.Next(chunk[len(chunk)-1].key))}
		err = d.Propose(ctx, fsm.DispatchChanges{
			Job: t.owner.ID, Nonce: d.nonce, Segment: fsm.Segment{Name: name[:], Lines: int64(len(chunk))},
			Changes: changes,
		})
		if err != nil {
			return err
		}
		t.room--
		task := string(name[:])
		for _, e := range chunk {
			e.task, e.extra = task, e.extra && !changes.MayDelete
		}
	}
	return nil
}

func (d *dispatcher) writeKeys(ctx context.Context, entries []*entry) ([32]byte, error) {
	records := make([]record.Record, len(entries))
	for i, e := range entries {
		records[i].SetKey(e.key)
		records[i].Class = e.class
		if e.isNewestOnly() {
			records[i].Reason = record.ReasonNewestOnly
		}
		if e.sample {
			records[i].Outcome = record.Skipped
		}
	}
	data, err := record.Encode(records)
	if err != nil {
		return [32]byte{}, err
	}
	return d.Spool.Put(ctx, data)
}

// rangeSet is a set of keys.
type rangeSet []fsm.KeyRange

// merged returns the same set as sorted, disjoint ranges.
func (set rangeSet) merged() (out rangeSet) {
	slices.SortFunc(set, func(a, b fsm.KeyRange) int { return bytes.Compare(a.From, b.From) })
	for _, r := range set {
		switch last := len(out) - 1; {
		case last >= 0 && len(out[last].To) == 0:
			return out
		case last < 0 || bytes.Compare(r.From, out[last].To) > 0:
			out = append(out, r)
		case len(r.To) == 0 || bytes.Compare(r.To, out[last].To) > 0:
			out[last].To = r.To
		}
	}
	return out
}

// contains reports whether a merged set contains a key.
func (set rangeSet) contains(key string) bool {
	i := sort.Search(len(set), func(i int) bool { return string(set[i].From) > key }) - 1
	return i >= 0 && (len(set[i].To) == 0 || key < string(set[i].To))
}
