package fsm

import "strings"

// A neighbor's records let a sync delete a key only if they name every key that the neighbor has had. From level
// 6, each pass repeats those keys (record.Former), and Job.LacksKeys is set wherever that chain breaks.

// noteLackingKeys is called when the state reaches level 6.
func (s *State) noteLackingKeys() {
	for _, job := range s.AllJobs("") {
		if job.Type == TypeCopy && !job.IsParent() && !s.keptAllRecords(job) {
			job = clone(job)
			job.LacksKeys = true
			s.storeJob(job)
		}
	}
}

// keptAllRecords reports whether a job that has run only below level 6 still has the records of all its work.
func (s *State) keptAllRecords(job *Job) bool {
	switch totals := s.jobs[job.Root()].Totals; {
	case job.Incarnation > 0: // The number of its earlier passes is unknown.
		return false
	case job.RestoredPass != 0: // The original cluster may have run more passes.
		return false
	case totals != nil && totals.ByChanges.Copied > 0: // Only the latest changes keep their records.
		return false
	}
	return job.Pass == 0 || job.Ledger.passesBefore(job.Pass) == job.Pass-1
}

// passesBefore returns the number of passes before the given one whose records l has in full. l may be nil.
func (l *Ledger) passesBefore(pass uint64) (n uint64) {
	if l == nil {
		return 0
	}
	for _, p := range l.Unmerged {
		isWholePass := !p.Changes && p.From == 0
		if isWholePass && p.Pass < pass {
			n++
		}
	}
	return n
}

// noteDroppedLedger is called for an edit that points a job elsewhere, which drops its ledger or its children. If
// only the source has changed, the job's copies are still at its destination. The caller must own job.
func (s *State) noteDroppedLedger(old, job *Job) {
	hadLedger := old.Ledger != nil || old.IsParent() && old.Pass > 0
	was, now := locationURL(old.Spec, "destination"), locationURL(job.Spec, "destination")
	mayOverlap := strings.HasPrefix(was, now) || strings.HasPrefix(now, was)
	if s.level >= 6 && hadLedger && mayOverlap {
		job.LacksKeys = true
	}
}
