package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sourceCheckEvery is the number of deletions between two checks that the source is not empty.
const sourceCheckEvery = 1000

// deleteHandler deletes the objects that a pass found only at the destination.
type deleteHandler struct{}

// Traits implements handler.Handler.
func (deleteHandler) Traits() handler.Traits { return handler.Traits{NoContent: true} }

// NeedsWork implements handler.Handler.
func (deleteHandler) NeedsWork(compare.Result) bool { return true }

// SettleListed implements handler.Handler.
func (deleteHandler) SettleListed(_, _ *store.Object, _ compare.Result) *keyResult { return nil }

// Handle implements handler.Handler.
func (deleteHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	return w.remove(ctx, it.dst, it.reason)
}

// deleteList deletes the objects named in the task's segment.
func (t *taskRun) deleteList(ctx context.Context) error {
	lines, err := t.readList(ctx)
	if err == nil {
		err = t.checkKeepAll(ctx)
	}
	if err == nil && t.job.trash() != "" {
		err = t.removeTemp(ctx, lines)
	}
	if err != nil {
		return err
	}
	taken := 0
	return t.newPipeline(true, t.newListSplitter(lines)).run(ctx, func(ctx context.Context) (item, bool, error) {
		if taken%sourceCheckEvery == 0 && t.task.Spares == "" {
			if err := t.checkSourceNotEmpty(ctx); err != nil {
				return item{}, false, err
			}
		}
		taken++
		return lines.take()
	})
}

func (t *taskRun) appliesDeletions() bool {
	return t.job.Deletes.applied() || t.job.Deletes != nil && t.task.Approved
}

// checkKeepAll checks for a reason to keep all of the task's objects, and stores it in task.Spares.
// The task still processes every line, in order to record the deletions made by its previous owner.
func (t *taskRun) checkKeepAll(ctx context.Context) error {
	if t.task.Spares == "" && !t.appliesDeletions() {
		t.task.Spares = "deletion has been turned off for this job"
	}
	if t.task.Spares == "" {
		how, err := t.sharesWithSource()
		t.task.Spares = how
		if err != nil || how != "" {
			return err
		}
	}
	if t.task.Spares == "" {
		within, err := t.withinSource(ctx)
		if within {
			t.task.Spares = "the destination is located inside the source, under a different name"
		}
		return err
	}
	return nil
}

// sharesWithSource describes how a deletion at the destination could also change the source. It
// returns "" if that is not possible.
func (t *taskRun) sharesWithSource() (string, error) {
	by, ok := t.job.Destination.(store.OverlapChecker)
	if !ok {
		return "", nil
	}
	return by.Shares(t.job.Source)
}

// deletionItem parses the record of an object that is to be deleted.
func deletionItem(line string) (item, error) {
	var r record.Record
	if err := json.Unmarshal([]byte(line), &r); err != nil {
		return item{}, fmt.Errorf("decode record: %w", err)
	}
	if !r.ToDelete() {
		return item{}, fmt.Errorf("the record of %q is not marked for deletion", r.Key)
	}
	listed := &store.Object{Key: r.RawKey(), Size: r.Size, ModTime: r.ModTime, ETag: r.Version}
	listed.Written, listed.Features = r.StoredAt, store.FeatureHardLink.If(!r.StoredAt.IsZero())
	return item{dst: listed, verdict: compare.Undecided, toDelete: true, reason: r.DeletionCause()}, nil
}

// checkSourceNotEmpty returns an error unless the source still lists at least one object. If the
// source is missing or contains only directories, the absence of a key proves nothing.
func (t *taskRun) checkSourceNotEmpty(ctx context.Context) error {
	p := listing.NewPager(t.requests.Source(), store.ListOptions{First: 1})
	defer p.Close()
	o, err := p.Peek(ctx)
	for err == nil && o != nil && (o.Kind == store.KindDir || o.Size == 0 && strings.HasSuffix(o.Key, "/")) {
		p.Take()
		o, err = p.Peek(ctx)
	}
	if err == nil && o == nil {
		err = &store.Error{Op: "delete", Class: store.Misconfigured, Err: errors.New("the listing is now empty, so nothing will be deleted from the destination")}
	}
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	t.job.deleteChecks.noteSource(o)
	return nil
}

// remove deletes a destination-only object, unless the final checks find a reason to keep it. The
// argument cause says why the object was selected.
func (w *keyWorker) remove(ctx context.Context, listed *store.Object, cause string) (*keyResult, error) {
	asked := w.task.Takeover // the task's previous owner may have deleted it
	saved, gone, why, err := w.toTrash(ctx, listed)
	if !gone && why == "" && err == nil {
		err = w.requests.Retry(ctx, func() error {
			now, reason, err := w.checkRemovable(ctx, listed)
			if gone, why = now == nil, reason; gone || why != "" || err != nil {
				return err
			}
			if err := w.lease.Check(); err != nil {
				return err
			}
			asked = true
			return w.deleteOnce(ctx, listed)
		})
	}
	if asked && why == "" && err == nil {
		cause, err = w.pruneAfter(ctx, listed.Key, cause)
	}
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if request.IsAborted(err) {
		return nil, err
	}
	return w.removalResult(listed, removal{cause: cause, saved: saved, why: why, gone: gone, asked: asked, err: err}), nil
}

// deleteOnce deletes a destination object. A history only gets a delete marker: the source has lost
// all entries of its key, so there is no marker to copy.
func (t *taskRun) deleteOnce(ctx context.Context, listed *store.Object) error {
	if t.job.Histories != nil {
		return t.currentDestination().DeleteOnce(ctx, listed.Key, "")
	}
	return t.requests.Destination().DeleteOnce(ctx, listed.Key, listed.ETag)
}

// removal describes an attempt to delete an object.
type removal struct {
	cause string // why the object was selected
	saved string // the trash directory that holds its copy; "" if there is none
	why   string // why a final check kept the object; "" if none did
	gone  bool   // the final check found that the object no longer existed
	asked bool   // this owner of the task or an earlier one may have sent the request
	err   error
}

// removalResult returns the record and counts for an attempt to delete an object.
func (w *keyWorker) removalResult(listed *store.Object, m removal) *keyResult {
	s := &keyResult{Record: w.record(listed)}
	r := &s.Record
	switch {
	case store.ClassOf(m.err) == store.Precondition:
		r.Outcome, r.Reason = record.Kept, record.CodeKeptChanged.Text()
	case m.err != nil:
		r.Outcome, r.Class, r.Reason = record.Kept, string(store.ClassOf(m.err)), "not deleted: "+m.err.Error()
		s.Counts.Undeleted = 1
	case m.gone && !m.asked:
		r.Outcome, r.Reason = record.Kept, "it was already deleted by another client"
	case m.gone && w.job.trash() != "" && m.saved == "":
		r.Outcome, r.Reason = record.Deleted, m.cause+"; there is no copy in "+w.job.trash()+
			" because it was deleted before the job used that trash directory, or by another client"
		s.Counts.Deleted = 1
	case m.why != "":
		r.Outcome, r.Reason = record.Kept, m.why
		if w.task.Spares != "" {
			s.Counts.Undeleted = 1
		}
	default:
		r.Outcome, r.Reason = record.Deleted, record.WithSaved(m.cause, m.saved)
		s.Counts.Deleted = 1
	}
	return s
}
