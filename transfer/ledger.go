package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// LedgerReader reads the records of earlier passes: a copy job's own or, for the check of a migration,
// those of the migration.
type LedgerReader interface {
	// Cursor returns a reader for one task, which ends with ctx.
	Cursor(ctx context.Context) LedgerCursor
}

// LedgerCursor looks up keys in a ledger. It is safe for concurrent use, and fastest if the keys come
// in order. Records that cannot be read count as absent.
type LedgerCursor interface {
	// Proof returns the earlier check of the content of the two versions that r names.
	Proof(r *record.Record) (record.Proof, bool)
	// Outdated reports whether an earlier pass saw other versions of the key than those that r names.
	Outdated(r *record.Record) bool
	// Recall compares a source object and its copy, which was stored at the given time, with the latest
	// record of their key.
	Recall(src, dst *store.Object, stored time.Time) Change
	// Join adds the findings of earlier passes that still apply to r, the next record of the task. It
	// returns the losses that the key had before. complete is false if some records could not be read.
	// The next call may overwrite r.Evidence.
	Join(r *record.Record) (replaced []string, complete bool)
	// Advance is called instead of Join for a record that needs nothing from the ledger.
	Advance(key string)
	// KnowsHeaders reports whether an earlier pass has copied or compared the headers of the two versions
	// that r names.
	KnowsHeaders(r *record.Record) bool
	// Attributes returns the finding in the latest record of r's key. unchanged is set if that
	// record names the same two versions as r.
	Attributes(r *record.Record) (found record.EqualAttributes, unchanged bool)
	// Changes compares the two versions that r names with the latest record of their key. copied is set if the
	// job has evidence that it wrote the recorded copy.
	Changes(r *record.Record) (recorded, sameSource, sameCopy, copied bool)
}

// withLedger gives the environment its scope and, if the job has a ledger, a cursor.
func (e *taskEnv) withLedger(ctx context.Context) *taskEnv {
	e.scope = e.attributeScope()
	if e.job.Ledger != nil {
		e.ledger = e.job.Ledger.Cursor(ctx)
	}
	return e
}

// earlierProof returns the check by which an earlier pass found that two objects have the same content,
// if neither has changed since. It sends no request to the stores.
func (e *taskEnv) earlierProof(src, dst *store.Object) (record.Proof, bool) {
	if now := e.ledgerQuery(src, dst); now != nil {
		return e.ledger.Proof(now)
	}
	return record.Proof{}, false
}

// changedSinceRecorded reports whether either object has been written since an earlier pass saw both.
func (e *taskEnv) changedSinceRecorded(src, dst *store.Object) bool {
	now := e.ledgerQuery(src, dst)
	return now != nil && e.ledger.Outdated(now)
}

// ledgerQuery returns a record that names the versions of two objects, or nil if no ledger can have them.
func (e *taskEnv) ledgerQuery(src, dst *store.Object) *record.Record {
	if e.ledger == nil || dst == nil || !areObjects(src, dst) {
		return nil
	}
	return e.job.versionsRecord(src, dst)
}

// areObjects reports whether both entries are regular objects or files.
func areObjects(src, dst *store.Object) bool {
	return src.Kind == store.KindObject && dst.Kind == store.KindObject
}

// versionsRecord returns a record that names the versions of two objects.
func (job *Job) versionsRecord(src, dst *store.Object) *record.Record {
	now := record.Record{Size: src.Size, ModTime: record.ValidTime(src.ModTime), Version: src.ETag, Origin: src.Origin}
	now.SetKey(src.Key)
	job.noteVersions(&now, src, dst)
	if job.Histories != nil {
		now.History = &record.History{}
	}
	return &now
}

// provenEarlier reports whether earlierProof finds a check.
func (e *taskEnv) provenEarlier(src, dst *store.Object) bool {
	_, found := e.earlierProof(src, dst)
	return found
}

// lacksProof reports whether the pass must compare the content of two objects that it finds equal,
// because the migration's check would otherwise read them while applications are stopped.
func (e *taskEnv) lacksProof(src, dst *store.Object) bool {
	if !e.provesContent(src, dst) {
		return false
	}
	_, known, _ := e.job.stores().Match(src, dst)
	return !known && !e.provenEarlier(src, dst)
}

// provesContent reports whether equal times are not enough for two objects.
func (e *taskEnv) provesContent(src, dst *store.Object) bool {
	hasContent := areObjects(src, dst) && src.Size > 0
	return hasContent && (e.policy.provesCopies || e.isUnaccounted(dst))
}

// isUnaccounted reports whether the earlier passes of a migration have neither written dst nor found it equal.
// One of them may have found a difference, which a weaker value of Job.Verify must not hide.
func (e *taskEnv) isUnaccounted(dst *store.Object) bool {
	weakened := e.job.Compare == "default" && e.job.Verify != "checksum"
	hasRecords := e.policy.keepsNewer && !e.job.Accounted.IsZero()
	return weakened && hasRecords && e.job.authorOf(dst) < AuthorEqual
}

// compareAndProve is like compareObjects, but also compares the content of objects that seem equal,
// and returns that check for their record.
func (e *taskEnv) compareAndProve(ctx context.Context, src, dst *store.Object) (compare.Result, contentCheck, error) {
	if equal, _, by := e.job.stores().Match(src, dst); equal && src.Size == dst.Size {
		return compare.Equal, contentCheck{by: by}, nil
	}
	unread := *e
	unread.policy.defersContent = true
	v, err := unread.compareObjects(ctx, src, dst)
	if err != nil || v == compare.Differs {
		return v, contentCheck{}, err
	}
	full, err := e.statSource(ctx, src)
	switch {
	case err != nil:
		return compare.Undecided, contentCheck{}, err
	case full.Size != dst.Size:
		return compare.Differs, contentCheck{}, nil
	case e.provenEarlier(&full, dst): // A list cut does not have the ctime of a file.
		return compare.Equal, contentCheck{}, nil
	}
	equal, check, err := e.contents().Prove(ctx, &full, dst)
	switch {
	case err == nil:
		return compare.EqualIf(equal), contentCheck{by: check.By, sums: check.Sums}, nil
	case ctx.Err() != nil || request.IsAborted(err):
		return compare.Undecided, contentCheck{}, err
	}
	// The check reports an unreadable object. It is copied again only if nothing else shows that it is equal.
	return compare.EqualIf(v == compare.Equal), contentCheck{}, nil
}

// addResult adds the result of one key to a batch, with the evidence and the losses of earlier passes.
func (t *taskRun) addResult(b *batch, done *keyResult) {
	switch {
	case t.policy.defersLosses && done.Record.Outcome == record.Skipped:
		b.lost = countLosses(b.lost, done.Record.Lost, -1)
	case t.ledger == nil || t.task.Delete || t.task.Move: // Their keys already have a record in this pass.
	case t.job.Type != TypeCopy:
		t.ledger.Advance(done.Record.RawKey())
	default:
		// Passing a record through the interface would move every result of a scan to the heap.
		b.joined = done.Record
		replaced, complete := t.ledger.Join(&b.joined)
		t.dropMendedLinks(&b.joined)
		done.Record = b.joined
		b.replaced = countLosses(b.replaced, replaced, 1)
		b.unread = b.unread || !complete
	}
	t.noteLostACL(&done.Record)
	if !done.RestrictedAt.IsZero() { // Join had to recognize the copy by its earlier ctime.
		done.Record.StoredAt = done.RestrictedAt
	}
	t.countWeakEvidence(done)
	b.add(done)
}
