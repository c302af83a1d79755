package fsm

import (
	"bytes"
	"slices"
)

// Derived identifies the job that another job verifies or repairs. It is immutable.
type Derived struct {
	Job   string `json:"job,omitempty" level:"2"`
	Nonce []byte `json:"nonce,omitempty" level:"2"`
	// Expired is set for a repair once the cutover of Job has become ready. The repair never runs
	// again, even if the cutover is aborted or Job is removed.
	Expired bool `json:"expired,omitempty" level:"2"`
	// Generation is the generation that Job had when the derived job was made from it.
	Generation uint64 `json:"generation,omitempty" level:"3"`
	// Check is set for a repair that was submitted at level 7 or above.
	Check *CheckRun `json:"check,omitempty" level:"7"`
}

// From reports whether d identifies base. Both may be nil.
func (d *Derived) From(base *Job) bool {
	if d == nil || base == nil {
		return false
	}
	return d.Job == base.ID && bytes.Equal(d.Nonce, base.Nonce)
}

// Current reports whether d identifies base, and base has had no new generation since.
func (d *Derived) Current(base *Job) bool { return d.From(base) && d.Generation == base.Generation }

// checkDerived rejects a derived job whose original is gone, and a repair that could outlast a
// cutover.
func (s *State) checkDerived(c *SubmitJob) error {
	if c.Derived == nil {
		return nil
	}
	switch base := s.jobs[c.Derived.Job]; {
	case !c.Derived.From(base):
		return ErrNoJob
	case !c.Derived.Current(base):
		return ErrOutdated
	case c.Kind != TypeCopy:
		return nil
	case base.Derived != nil:
		return invalid("a repair cannot be repaired; verify and repair job %s instead", base.Derived.Job)
	case base.Cutover().Stage != "":
		return ErrRepairExpired
	}
	return nil
}

// DerivedJobs returns the sorted IDs of the jobs that verify or repair base.
func (s *State) DerivedJobs(base *Job) (ids []string) {
	for id, job := range s.jobs {
		if job.Derived.From(base) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// repairsOf returns the sorted IDs of the jobs that repair base.
func (s *State) repairsOf(base *Job) []string {
	return slices.DeleteFunc(s.DerivedJobs(base), func(id string) bool { return s.jobs[id].Type != TypeCopy })
}

// UnfinishedRepair returns the ID of a repair of base that has work left, or "" if there is none.
func (s *State) UnfinishedRepair(base *Job) string {
	for _, id := range s.repairsOf(base) {
		if !s.jobs[id].HasEnded() {
			return id
		}
	}
	return ""
}

// abandonRepair is called when a job is canceled or removed. If it is a repair that has not
// succeeded, the watching job that it was derived from is known not to be in sync.
func (s *State) abandonRepair(job *Job) {
	isRepair := job.Derived != nil && job.Type == TypeCopy
	if !isRepair || job.State == Succeeded || job.State == Canceled {
		return
	}
	if base := s.jobs[job.Derived.Job]; job.Derived.From(base) && base.Following() {
		base = base.withOwnWatch()
		base.openGap("a repair did not finish", job.Submitted)
		s.putJob(base)
	}
}

func (s *State) expireRepairs(base *Job) {
	for _, id := range s.repairsOf(base) {
		job := clone(s.jobs[id])
		job.Derived = clone(job.Derived)
		job.Derived.Expired = true
		s.storeJob(job)
	}
}
