package transfer

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A move keeps a source object whose copy lacks a property. If the next run preserves that
// property, it writes the copy again, although its content is equal. The incomplete copy is not
// worth a backup.

// completesCopy reports whether an existing copy of src must have the properties that the job
// preserves. With the default options, a move spends no requests on that before it deletes.
func (e *taskEnv) completesCopy(src *store.Object) bool {
	if e.job.Move == nil || !e.policy.comparesProperties || src.Kind != store.KindObject {
		return false
	}
	k := &e.job.Keep
	return slices.Contains([]bool{k.Owner, k.Tags, k.Access, k.Encryption, k.Redirects, k.Refresh}, true)
}

// compareComplete completes the comparison of two objects with equal content for a move.
func (t *taskRun) compareComplete(ctx context.Context, src, dst *store.Object, check *contentCheck) (compare.Result, error) {
	full, err := t.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, sourceErr(err)
	}
	change, err := t.changeByCopy(ctx, &full, dst)
	if change.Adds {
		check.note = "the existing copy lacks a preserved property"
	}
	return compare.EqualIf(!change.Adds), err
}

// changeByCopy compares the properties of dst with those of a new copy of src. Both come from a Stat.
func (t *taskRun) changeByCopy(ctx context.Context, src, dst *store.Object) (objectcopy.PropertyChange, error) {
	_, inPlace := t.job.Destination.(store.TagWriter)
	return objectcopy.CompareProperties(ctx, t.copyEnv(), src, dst, inPlace && t.policy.refreshesTags)
}

// isSuperseded reports whether a move loses nothing if its copy replaces dst, which comes from a
// Stat. With Keep.Refresh, the user has asked to replace the properties of equal content. If in
// doubt, it returns false.
func (t *taskRun) isSuperseded(ctx context.Context, listed, dst *store.Object) bool {
	if t.job.Move == nil || listed.Size != dst.Size || !areObjects(listed, dst) {
		return false
	}
	if equal, known, _ := listed.Sums.Match(dst.Sums); known && !equal {
		return false
	}
	src, err := t.statSource(ctx, listed)
	if err != nil {
		return false
	}
	if !t.job.Keep.Refresh {
		if t.hasOwnTime(&src, dst) || properties.HasOwnXattrs(t.job.Destination, dst.Key) {
			return false
		}
		if change, err := t.changeByCopy(ctx, &src, dst); change.Drops || err != nil {
			return false
		}
	}
	same, err := t.contents().SameContent(ctx, &src, dst)
	return same && err == nil
}

// hasOwnTime reports whether dst has a modification time that is not that of src, and is worth a backup.
func (t *taskRun) hasOwnTime(src, dst *store.Object) bool {
	_, timed := compare.RecordedTime(dst.Meta)
	want, unit := t.job.rules().ContentTime(src)
	switch {
	case !timed && !t.job.Destination.Abilities().KeepsModTime():
		return false
	case t.job.rules().CopiedTime(dst, want, unit), t.job.Move.Accepts("mtime"):
		return false
	}
	// The job's own copy has another time only if the destination cannot store that of its source.
	return t.ledger == nil || t.changeSinceRecord(src, dst) != Unchanged
}
