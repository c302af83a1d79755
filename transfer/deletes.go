package transfer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Deletes say what a job does with objects that only the destination has. A pass first finds all of them. Whoever keeps the job's books
// looks at the whole, and only then makes tasks that delete.
type Deletes struct {
	Apply bool   // else the pass only says what would go
	Trash string // folder of the destination, ending in "/", that objects are moved to; "" for none
	// Others is why a key is not the job's to delete, such as another job that copies there; "" for nothing. It may be nil.
	Others func(key string) string

	overlaps overlaps
}

// applied reports whether anything is ever deleted.
func (d *Deletes) applied() bool { return d != nil && d.Apply }

// The outcomes of objects that only the destination has. They are no outcomes of source objects.
const (
	outcomeExtra Outcome = "extra"
	Deleted      Outcome = "deleted" // it was an extra one
	Kept         Outcome = "kept"    // it was to be deleted, and then was not
)

// Reasons in the records of extra objects.
const (
	toBeDeleted = "not at the source: to be deleted"
	staysFor    = "stays: "
)

// ToDelete reports whether a record is of an object that only the destination has and that is to be deleted.
func (r *Record) ToDelete() bool { return r.Outcome == outcomeExtra && r.Reason == toBeDeleted }

// extraRecord notes a destination key that the source lacks, and whether the job is to delete it.
func (t *taskRun) extraRecord(o *store.Object) *settled {
	s := &settled{record: t.record(o), counts: Counts{Extra: 1}}
	s.record.Outcome = outcomeExtra
	if t.job.Deletes == nil || t.job.Type != "copy" {
		return s
	}
	if why := t.job.spares(o); why != "" {
		s.record.Reason = staysFor + why
		return s
	}
	s.record.Reason, s.counts.ToDelete = toBeDeleted, 1
	return s
}

// held counts a settled object if the destination had one at its key that is no work of this pass. What a pass deletes is held against these: its
// own copies would let a wrong source have everything else deleted.
func (job *Job) held(dst *store.Object, v Verdict, done *settled) int64 {
	switch {
	case job.Deletes == nil || done.counts.Copied+done.counts.Skipped == 0:
		return 0
	case done.record.Recovered && done.record.SavedIn() != "": // the backup shows what an earlier holder overwrote
		return 1
	case dst == nil && v != Equal && v != Differs: // a list tells of some only that they differ
		return 0
	case dst != nil && job.writtenThisPass(dst):
		return 0
	}
	return 1
}

// arrivalDoubt is how much earlier than a pass something may seem to have come that came after its start: file systems date changes by a
// clock that ticks every few milliseconds, and a store's clock is measured over a network.
const arrivalDoubt = 200 * time.Millisecond

// spares is why an object that only the destination has stays there; "" where nothing speaks for it. In doubt it stays.
func (job *Job) spares(o *store.Object) string {
	switch a := job.Source.Abilities(); {
	case job.List != nil || job.SingleKey != nil:
		return "the job is not about all that the source has"
	case a.Order != store.OrderBytes || !a.ListsByKeys && !a.ExactModTime:
		return "the source does not list in order, so nothing shows that its listing was whole"
	case o.Err != nil || o.Kind == store.KindSkipped:
		return "it is no object"
	case o.Kind == store.KindSymlink:
		return "it is a symbolic link"
	}
	if why := job.Filter.Reason(o); why != "" {
		return why
	}
	if job.Deletes != nil && job.Deletes.Others != nil {
		if why := job.Deletes.Others(o.Key); why != "" {
			return why
		}
	}
	switch written, known := job.writtenSince(o, job.PassStart.Add(-arrivalDoubt)); {
	case !known:
		return "the destination does not tell when it was written"
	case written:
		return "it was written after this pass began, or right before"
	}
	return ""
}

// sourceLook is after how many objects to be deleted the source is looked at again.
const sourceLook = 1000

// deleteList deletes the objects that the lines of a segment name.
func (t *taskRun) deleteList(ctx context.Context) error {
	lines, err := t.readList(ctx)
	if err == nil {
		err = t.spareAll(ctx)
	}
	if err == nil && t.job.trash() != "" {
		err = t.removeTemp(ctx, lines)
	}
	if err != nil {
		return err
	}
	taken := 0
	return t.newPipeline(true, t.newListSplitter(lines)).run(ctx, func(ctx context.Context) (item, bool, error) {
		if taken%sourceLook == 0 && t.task.Spares == "" {
			if err := t.sourceStands(ctx); err != nil {
				return item{}, false, err
			}
		}
		taken++
		return lines.take()
	})
}

// spareAll finds out whether anything speaks for all objects of a task. What its last holder has deleted is still to be told then, so the task goes
// through all lines.
func (t *taskRun) spareAll(ctx context.Context) error {
	if t.task.Spares == "" && !t.job.Deletes.applied() {
		t.task.Spares = "the job does not delete any more"
	}
	if by, ok := t.job.Destination.(store.OverlapChecker); ok && t.task.Spares == "" {
		how, err := by.Shares(t.job.Source)
		if t.task.Spares = how; err != nil || how != "" {
			return err
		}
	}
	if t.task.Spares == "" {
		within, err := t.withinSource(ctx)
		if within {
			t.task.Spares = "the destination is a folder of the source, under another name"
		}
		return err
	}
	return nil
}

// deletionItem reads the record of an object that is to be deleted.
func deletionItem(line string) (item, error) {
	var r Record
	if err := json.Unmarshal([]byte(line), &r); err != nil {
		return item{}, fmt.Errorf("decode record: %w", err)
	}
	if !r.ToDelete() {
		return item{}, fmt.Errorf("the record of %q does not say that it is to be deleted", r.Key)
	}
	listed := &store.Object{Key: r.ExactKey(), Size: r.Size, ModTime: r.ModTime, ETag: r.Version}
	return item{dst: listed, verdict: Undecided, toDelete: true}, nil
}

// sourceStands proves that the source lists something still. One that lists nothing but folders, or whose own folder is gone, lacks every key, and
// that says nothing of any of them.
func (t *taskRun) sourceStands(ctx context.Context) error {
	p := t.n.newPager(t.job.Source, store.ListOptions{First: 1}, t.lease)
	defer p.close()
	o, err := p.peek(ctx)
	for err == nil && o != nil && (o.Kind == store.KindDir || o.Size == 0 && strings.HasSuffix(o.Key, "/")) {
		p.take()
		o, err = p.peek(ctx)
	}
	if err == nil && o == nil {
		err = &store.Error{Op: "delete", Class: store.Misconfigured, Err: errors.New("it lists nothing any more, so nothing is deleted at the destination")}
	}
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	return nil
}

// remove deletes an object that only the destination has, unless something has come to speak for it.
func (p *pipeline) remove(ctx context.Context, listed *store.Object) (*settled, error) {
	asked := p.task.Takeover // somebody may have deleted it in the name of this task
	saved, gone, why, err := p.toTrash(ctx, listed)
	if !gone && why == "" && err == nil {
		err = p.n.retry(ctx, p.lease, func() error {
			now, reason, err := p.removable(ctx, listed)
			if gone, why = now == nil, reason; gone || why != "" || err != nil {
				return err
			}
			if err := p.lease.Check(); err != nil {
				return err
			}
			asked = true
			return p.n.began(p.job.Destination, opDelete)(p.delete(ctx, listed))
		})
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if isEnd(err) {
		return nil, err
	}
	s := &settled{record: p.record(listed)}
	r := &s.record
	switch {
	case store.ClassOf(err) == store.Precondition:
		r.Outcome, r.Reason = Kept, "it has changed since it was listed"
	case err != nil:
		r.Outcome, r.Class, r.Reason = Kept, string(store.ClassOf(err)), "not deleted: "+err.Error()
		s.counts.Undeleted = 1
	case gone && !asked:
		r.Outcome, r.Reason = Kept, "somebody else has deleted it"
	case gone && p.job.trash() != "" && saved == "":
		r.Outcome, r.Reason = Deleted, "not at the source; no copy is in "+p.job.trash()+": it went before the job had that trash, or somebody else deleted it"
		s.counts.Deleted = 1
	case why != "":
		r.Outcome, r.Reason = Kept, why
		if p.task.Spares != "" {
			s.counts.Undeleted = 1
		}
	default:
		r.Outcome, r.Reason = Deleted, withSaved("not at the source", saved)
		s.counts.Deleted = 1
	}
	return s, nil
}

// removable looks at both sides right before an object is deleted, and at the destination once more: the source may take its time. now is nil
// where it is not there any more, why is what speaks for it.
func (p *pipeline) removable(ctx context.Context, listed *store.Object) (now *store.Object, why string, err error) {
	now, why, err = p.unchanged(ctx, listed)
	if now == nil || why != "" || err != nil {
		return now, why, err
	}
	if why, err := p.doubt(ctx, listed.Key); why != "" || err != nil {
		return now, why, err
	}
	if own, err := p.isSources(ctx, now); own || err != nil {
		if err != nil {
			return now, "", err
		}
		return now, "it is an object of the source, which lies inside the destination", nil
	}
	if why, err := p.hiddenAtSource(ctx, listed.Key); why != "" || err != nil {
		return now, why, err
	}
	at, err := p.look(ctx, p.job.Source, listed.Key)
	if at != nil {
		return now, "the source has it", nil
	}
	if err != nil {
		return now, "", err
	}
	if unmounted, err := p.maybeUnmounted(ctx, now); unmounted || err != nil {
		return now, "its folder at the source is empty, and did not change since this was copied: a disk may be missing there", err
	}
	return p.unchanged(ctx, listed)
}

// maybeUnmounted reports whether an object was stored after its folder at the source had become empty. What was copied from there cannot have been
// removed since, for that changes the folder: it is another one, on which a disk was mounted then, or is on another node.
func (p *pipeline) maybeUnmounted(ctx context.Context, o *store.Object) (bool, error) {
	by, ok := p.job.Source.(store.EmptyFolderSource)
	if !ok {
		return false, nil
	}
	ended := p.n.began(p.job.Source, opStat)
	since, empty, err := by.EmptySince(ctx, o.Key)
	if ended(err) != nil || !empty {
		return false, err
	}
	written, known := p.job.writtenSince(o, since.Add(time.Second))
	return written && known, nil
}

// unchanged looks at an object that was listed; nil means that it is gone. why is what speaks for it by itself.
func (p *pipeline) unchanged(ctx context.Context, listed *store.Object) (now *store.Object, why string, err error) {
	now, err = p.look(ctx, p.job.Destination, listed.Key)
	if now == nil || err != nil {
		return nil, "", err
	}
	if p.task.Spares != "" {
		return now, p.task.Spares, nil
	}
	if now.Size != listed.Size || now.ETag != listed.ETag || !sameTime(now.ModTime, listed.ModTime, unitOf(p.job.Destination)) {
		why = "it has changed since it was listed"
	}
	return now, cmp.Or(p.job.spares(now), why), nil
}

// arrivalsSince is from when on what comes to the destination stays there, by its clock; zero where all stays.
func (job *Job) arrivalsSince() time.Time {
	if job.Deletes == nil {
		return time.Time{}
	}
	return job.PassStart.Add(job.Skew - arrivalDoubt)
}

// doubt is what the destination's place says for an object.
func (p *pipeline) doubt(ctx context.Context, key string) (why string, err error) {
	by, ok := p.job.Destination.(store.DeleteChecker)
	if !ok {
		return "", nil
	}
	ended := p.n.began(p.job.Destination, opStat)
	why, err = by.Doubt(ctx, key, p.job.arrivalsSince(), p.job.Filter.leavesOut())
	return why, ended(err)
}

// isSources reports whether an object of the destination is one of the source's own. Another host name, a mount or a server that offers a folder can
// hide that the source lies in a folder of the destination: then each of its objects seems to be one that only the destination has.
func (p *pipeline) isSources(ctx context.Context, o *store.Object) (bool, error) {
	for i := range len(o.Key) - 1 {
		if o.Key[i] != '/' {
			continue
		}
		at, err := p.look(ctx, p.job.Source, o.Key[i+1:])
		if class := store.ClassOf(err); err != nil && class != store.Permanent && class != store.Misconfigured { // these say that it is no key there
			return false, err
		}
		if at == nil || at.Size != o.Size {
			continue
		}
		if own, err := p.holdsSource(ctx, o.Key[:i+1]); own || err != nil {
			return own, err
		}
	}
	return false, nil
}

// hiddenAtSource reports what stands at the source where a folder on the way to a key would be: behind a symbolic link that is not followed
// there may be a file of that name.
func (p *pipeline) hiddenAtSource(ctx context.Context, key string) (why string, err error) {
	if !p.job.Source.Abilities().ExactModTime {
		return "", nil
	}
	for i := range len(key) {
		if key[i] != '/' {
			continue
		}
		above, err := p.look(ctx, p.job.Source, key[:i])
		if err != nil {
			return "", err
		}
		if above != nil {
			return fmt.Sprintf("at the source %q is no folder, so nobody knows what is behind it", strings.ToValidUTF8(key[:i], "?")), nil
		}
	}
	return "", nil
}

// look returns an object as it is now, nil where there is none.
func (p *pipeline) look(ctx context.Context, s store.Source, key string) (*store.Object, error) {
	ended := p.n.began(s, opStat)
	o, err := s.Stat(ctx, key)
	if err = ended(err); store.ClassOf(err) == store.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	o.Key = key
	return &o, nil
}

// delete deletes the object that was looked at and, where the store can tell, no other one that has taken its place since.
func (p *pipeline) delete(ctx context.Context, o *store.Object) error {
	if by, ok := p.job.Destination.(store.ConditionalDeleter); ok && o.ETag != "" {
		return by.DeleteIf(ctx, o.Key, o.ETag)
	}
	return p.job.Destination.Delete(ctx, o.Key)
}
