package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// With Deletes.Excluded, a source object that the filter rejects is treated as if it did not exist.
// Its key gets two records: the source object is filtered, and its copy is an extra that is deleted
// under the same limits and checks as any other.

// deletesExcluded reports whether the job deletes the destination objects that its filter excludes.
func (job *Job) deletesExcluded() bool { return job.selectsDeletions() && job.Deletes.Excluded }

// protectingFilter returns the filter outside of which no destination object may be deleted.
func (job *Job) protectingFilter() *filter.Filter {
	if job.deletesExcluded() {
		return job.Filter.Scope()
	}
	return job.Filter
}

// disowns reports whether the copy of the source object src is unwanted. An entry that the source
// skips or cannot read, such as a symbolic link, has no size or age to judge, so its copy stays.
func (job *Job) disowns(src *store.Object) bool {
	return job.deletesExcluded() && src.Err == nil && src.Kind != store.KindSkipped && job.Filter.Rejects(src)
}

// isExcludedCopy reports whether dst is an unwanted copy of src. The argument dst may be nil.
func (job *Job) isExcludedCopy(src, dst *store.Object) bool {
	return dst != nil && job.disowns(src) && dst.Kind != store.KindDir && !job.isBackup(dst.Key)
}

// selectExcluded marks dst for deletion if it is an unwanted copy of src, whose result is done. If
// the copy has to stay, selectExcluded adds the reason to the record of src instead.
func (t *taskRun) selectExcluded(done *keyResult, src, dst *store.Object) {
	if !t.job.isExcludedCopy(src, dst) {
		if dst != nil && t.job.deletesExcluded() && t.job.Filter.Disputes(src) {
			done.Record.Reason += "; its copy was " + staysFor + filter.Ambiguous
		}
		return
	}
	if why := t.job.keepReason(dst); why != "" {
		done.Record.Reason += "; its copy was " + staysFor + why
		return
	}
	r := t.record(dst)
	r.Outcome, r.Reason = record.Extra, record.ReasonExcludedToDelete
	t.job.noteLinked(&r, dst)
	done.Excluded, done.Counts.Extra, done.Counts.ToDelete = &r, 1, 1
}

// sourceKeepReason returns why the destination's copy of src, which exists at the source, must not
// be deleted, or "" if it may be. If the destination is the source under another name, the copy is
// the source object itself; only a probe can show that.
func (t *taskRun) sourceKeepReason(ctx context.Context, src *store.Object, mayProbe bool) (string, error) {
	if !t.job.disowns(src) {
		return record.CodeKeptAtSource.Text(), nil
	}
	if !mayProbe {
		return "", nil
	}
	same, err := t.containsSource(ctx, "")
	if same {
		return "it belongs to the source, which is the destination under a different name", nil
	}
	return "", err
}
