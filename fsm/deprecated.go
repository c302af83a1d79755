package fsm

// WhyNotDeleted returns the reason why a pass that found objects to delete must not delete any of
// them, or "" if there is no such reason.
//
// Deprecated: Use Job.Reason, which includes this text once the pass has ended.
func (j *Job) WhyNotDeleted() string { return j.whyNotDeleted(MaxLevel) }

// Ceiling is the former name of [GlobalLimit].
//
// Deprecated: Use GlobalLimit.
type Ceiling = GlobalLimit

// Ceilings is the former name of [GlobalLimits].
//
// Deprecated: Use GlobalLimits.
func (s *State) Ceilings() []GlobalLimit { return s.GlobalLimits() }

// Told is the former name of [LastNotified].
//
// Deprecated: Use LastNotified.
type Told = LastNotified

// Told is the former name of [LastNotified].
//
// Deprecated: Use LastNotified.
func (s *State) Told(key string) (LastNotified, bool) { return s.LastNotified(key) }

// Done is the former name of [IdempotencyRecord].
//
// Deprecated: Use IdempotencyRecord.
type Done = IdempotencyRecord

// Done is the former name of [IdempotencyRecord].
//
// Deprecated: Use IdempotencyRecord.
func (s *State) Done(key []byte, now int64) *IdempotencyRecord { return s.IdempotencyRecord(key, now) }

// Undone is the former name of [BacklogEntry].
//
// Deprecated: Use BacklogEntry.
type Undone = BacklogEntry

// MaxUndone is the former name of [MaxBacklog].
//
// Deprecated: Use MaxBacklog.
const MaxUndone = MaxBacklog

// MaxUndoneSize is the former name of [MaxBacklogSize].
//
// Deprecated: Use MaxBacklogSize.
const MaxUndoneSize = MaxBacklogSize

// UndoneSize is the former name of [BacklogSize].
//
// Deprecated: Use BacklogSize.
func UndoneSize(list []BacklogEntry) int { return BacklogSize(list) }

// EvidenceDue reports whether the pass has run all of its tasks and needs a CarryEvidence before it
// finishes. A job's first pass never does.
//
// Deprecated: Tasks add the evidence as they write their records.
func (j *Job) EvidenceDue() bool {
	l := j.Ledger
	if l == nil || j.State != Running || j.Unfinished > 0 || !j.hasEvidence() {
		return false
	}
	return j.Counts.Skipped+j.Counts.Filtered > l.Checked || (len(l.Unmerged) >= MergeAfter || len(j.Lost) > 0) && !l.Carried
}
