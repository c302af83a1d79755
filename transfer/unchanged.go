package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Comparing the attributes of a file and its copy opens both. A pass that finds them equal marks
// its record, and later scans settle the key from their listings while both ctimes stay the same.
// See "Unchanged files" in DESIGN.md.

// attributeRules is part of every scope. Increment it in each release that compares more
// attributes.
const attributeRules = 2

// attributeScope returns the record.EqualAttributes.Scope of the job's comparisons on this node, or
// "" if the job neither records nor uses them. A migration and its check have the same scope.
func (e *taskEnv) attributeScope() string {
	job := e.job
	from, fromFiles := job.Source.(store.ChangeTracker)
	to, toFiles := job.Destination.(store.ChangeTracker)
	isCheck := job.Type == TypeVerify && job.Ledger != nil
	switch {
	case !fromFiles, !toFiles:
		return ""
	case !e.policy.refreshesAccess && !isCheck:
		return ""
	case job.Requested != nil, job.RecordMD5, job.Histories != nil: // An equal key needs more than its attributes.
		return ""
	case e.policy.looksUpKeys: // No scan lists the files.
		return ""
	}
	sourceView, destinationView := from.AttributeView(), to.AttributeView()
	if sourceView == "" || destinationView == "" {
		return ""
	}
	keep := &job.Keep
	sum := sha256.Sum256(fmt.Appendln(nil, attributeRules, keep.Owner, keep.Xattrs, keep.HardLinks, sourceView, destinationView))
	return hex.EncodeToString(sum[:8])
}

// listsFresh reports whether the task's listings must bypass the cache of a network file system.
// The other kinds of tasks do not skip files by their ctimes.
func (e *taskEnv) listsFresh() bool {
	hasMarks := e.scope != "" && e.ledger != nil
	if !hasMarks || e.predicts {
		return false
	}
	return e.task.Kind != Range && e.task.Kind != Finish
}

// recordedAttributes returns the ledger's finding for the key of two files, if it has the job's
// scope. unchanged is set if the finding still holds.
func (e *taskEnv) recordedAttributes(src, dst *store.Object) (found record.EqualAttributes, unchanged bool) {
	if e.ledger == nil || e.scope == "" {
		return record.EqualAttributes{}, false
	}
	now := e.ledgerQuery(src, dst)
	if now == nil {
		return record.EqualAttributes{}, false
	}
	found, unchanged = e.ledger.Attributes(now)
	mayBeCached := !src.Fresh || !dst.Fresh
	switch {
	case found.Scope != e.scope:
		return record.EqualAttributes{}, false
	case mayBeCached && !e.predicts:
		return found, false
	case found.OneName && (src.Features|dst.Features)&store.FeatureHardLink != 0: // A ctime need not follow links.
		return found, false
	}
	return found, unchanged
}

// unchangedAttributes returns the finding that replaces a comparison of two files' attributes, or
// the zero value.
func (e *taskEnv) unchangedAttributes(src, dst *store.Object) record.EqualAttributes {
	if found, unchanged := e.recordedAttributes(src, dst); unchanged {
		return found
	}
	return record.EqualAttributes{}
}

// comparesAttributes reports whether the attributes of two otherwise equal objects must be read.
func (e *taskEnv) comparesAttributes(src, dst *store.Object) bool {
	if found, unchanged := e.recordedAttributes(src, dst); found.Scope != "" {
		return !unchanged
	}
	return e.comparesXattrs(src)
}

// readPair describes the two files at the key of src. It also updates this node's cache of their
// attributes. The job must have a scope.
func (e *taskEnv) readPair(ctx context.Context, src *store.Object) (p proof.FilePair, err error) {
	err = e.requests.Retry(ctx, func() (err error) {
		p.ReadAt = e.engine.Now()
		if p.Src, err = e.job.Source.(store.ChangeTracker).FreshStatus(src.Name()); err != nil {
			return sourceErr(err)
		}
		p.Dst, err = e.job.Destination.(store.ChangeTracker).FreshStatus(src.Key)
		return err
	})
	return p, err
}

// beforeComparison returns the two files at the key of src, and src with its present ctime. If the
// job has no use for them, or the comparison is going to meet an error, it returns the zero value
// and src.
func (e *taskEnv) beforeComparison(ctx context.Context, src *store.Object) (proof.FilePair, *store.Object) {
	if e.scope == "" || src.Kind != store.KindObject {
		return proof.FilePair{}, src
	}
	p, err := e.readPair(ctx, src)
	if err != nil || !p.Src.Fresh {
		return proof.FilePair{}, src
	}
	now := *src
	now.Written, now.OwnWritten = p.Src.Changed, time.Time{}
	now.Identity = int64(p.Src.ID.Inode) //nolint:gosec // as in a listing
	return p, &now
}

// noteEqualAttributes marks r, the record of a comparison that has found no difference in the
// extended attributes, if later passes may rely on it. before is the result of beforeComparison.
func (e *taskEnv) noteEqualAttributes(r *record.Record, before *proof.FilePair) {
	if e.mayRelyOn(r, before) {
		e.markEqual(r, before)
	}
}

// markEqual marks r, which describes the files p, unless their ctimes may miss a change.
func (e *taskEnv) markEqual(r *record.Record, p *proof.FilePair) {
	if e.job.Destination.(store.ChangeTracker).TrustsCtimes(e.job.Source) {
		r.NoteEqualAttributes(record.EqualAttributes{Scope: e.scope, OneName: p.HasOneName()})
	}
}

// mayRelyOn reports whether r describes two files with equal attributes, by ctimes that precede the
// comparison.
func (e *taskEnv) mayRelyOn(r *record.Record, before *proof.FilePair) bool {
	switch {
	case !before.HasSettledCtimes():
		return false
	case e.policy.protected: // The probe of TrustsCtimes would look like an application's write to the root.
		return false
	case r.Outcome != record.Skipped, len(r.Lost) > 0: // Each pass tries again to repair a loss.
		return false
	}
	return e.describesEqualAccess(r, before)
}

// describesEqualAccess reports whether r has the ctimes of the files p, and their owners and modes are equal.
func (e *taskEnv) describesEqualAccess(r *record.Record, p *proof.FilePair) bool {
	hasCtimes := r.SourceCtime.Equal(p.Src.Changed) && r.StoredAt.Equal(p.Dst.Changed)
	return hasCtimes && p.AccessDifference(e.job.Keep.Owner) == ""
}

// noteCopiedAttributes marks r, the record of a copy, if later passes need not compare its attributes. That is
// worth its while only on a file server, where a comparison takes several round trips.
func (e *taskEnv) noteCopiedAttributes(ctx context.Context, src *store.Object, res *Result, r *record.Record) {
	switch {
	case e.scope == "", e.policy.protected:
		return
	case !res.NoXattrs, res.Found, len(r.Lost) > 0: // Only a comparison shows what the server has stored.
		return
	case !e.job.writesToFileServer(ctx):
		return
	}
	// The client has both in its cache. An outdated ctime only costs a comparison.
	from, srcErr := e.job.Source.(store.FileSystem).Status(src.Name())
	to, dstErr := e.job.Destination.(store.FileSystem).Status(src.Key)
	if srcErr != nil || dstErr != nil {
		return
	}
	now := proof.FilePair{Src: from, Dst: to}
	if e.describesEqualAccess(r, &now) {
		e.markEqual(r, &now)
	}
}

func (job *Job) writesToFileServer(ctx context.Context) bool {
	dir, ok := job.Destination.(store.Identifier)
	if !ok {
		return false
	}
	id, err := dir.Identity(ctx)
	return err == nil && id.IsNetwork()
}

// attributeVerifier wraps the handler of a migration's check. If a file has changed since the last
// pass found its attributes equal, it compares the owner, mode and hard links too, which that pass
// has read only once.
type attributeVerifier struct{ objectHandler }

// Handle implements handler.Handler.
func (h attributeVerifier) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	found, unchanged := w.recordedAttributes(it.src, it.dst)
	if found.Scope == "" || unchanged {
		return h.objectHandler.Handle(ctx, k)
	}
	now, readErr := w.readPair(ctx, it.src)
	done, err := h.objectHandler.Handle(ctx, k)
	switch {
	case err != nil || done.Record.Outcome != record.Skipped:
		return done, err
	case readErr != nil:
		return w.settleError(ctx, it.src, readErr)
	}
	if reason := now.AccessDifference(w.job.Keep.Owner); reason != "" {
		return w.fail(it.src, classDiffers, reason), nil
	}
	if w.job.Keep.HardLinks && found.OneName && !now.HasOneName() {
		return w.fail(it.src, classDiffers, "the file or its copy has gained a hard link since the last pass"), nil
	}
	return done, nil
}
