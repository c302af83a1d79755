package fsm

// countLosses adds the losses in an advance of t to the job, in place of those that its objects had
// before. The caller must own j.
func (j *Job) countLosses(t *Task, c *AdvanceTask) {
	change := addLosses(c.Lost, c.Replaced, -1)
	if j.Ledger == nil || !j.Ledger.Joined {
		j.Lost = addClasses(j.Lost, change)
		return
	}
	if len(c.Lost)+len(c.Replaced) == 0 && !c.Unread {
		return
	}
	l := clone(j.Ledger)
	j.Ledger, l.Unread = l, l.Unread || c.Unread
	if t.Retry { // The records of the failures have counted the earlier losses.
		l.Lost = addClasses(l.Lost, change)
	} else {
		l.Lost = addClasses(l.Lost, c.Lost)
	}
	if t.Kind == FinishTask { // Each pass reports these losses again.
		change = map[string]int64{}
		for kind := range c.Lost {
			change[kind] = max(0, l.Lost[kind]-j.Lost[kind])
		}
	}
	j.Lost = addClasses(j.Lost, change)
}

// recountLosses forgets the losses of the objects that a pass no longer found, unless the job may have
// moved them. The pass must have run all of its tasks, and the caller must own job.
func (s *State) recountLosses(job *Job) {
	if job.replacesLedger() && !s.hasMoved(job) {
		job.Lost = addClasses(job.FollowedLost, job.Ledger.Lost)
	}
}

func checkLosses(lost map[string]int64) error {
	for kind, n := range lost {
		if kind == "" || len(kind) > maxName || n <= 0 || n > maxCount {
			return invalid("invalid count %d for losses of kind %q", n, truncate(kind))
		}
	}
	return nil
}

// addLosses returns sums plus sign times more. Unlike addClasses, it has no limit, so that a
// subtraction undoes an addition. It does not modify sums.
func addLosses(sums, more map[string]int64, sign int64) map[string]int64 {
	if len(more) == 0 {
		return sums
	}
	sums = cloneMap(sums)
	for kind, n := range more {
		sums[kind] += sign * n
		if sums[kind] == 0 {
			delete(sums, kind)
		}
	}
	if len(sums) == 0 {
		return nil
	}
	return sums
}

// notePreserveEdit sets PropertiesDue if an edit asks for a property that existing copies may lack, and
// that a pass can add. The caller must own job.
func (s *State) notePreserveEdit(old, job *Job) {
	if s.level < 3 || job.IsParent() || old.Pass == 0 && old.Incarnation == 0 {
		return
	}
	was, now := old.preserved(), job.preserved()
	addsTags, addsRefresh := now.tags && !was.tags, now.refresh && !was.refresh
	addsEncryption, addsRedirects := now.encryption && !was.encryption, now.redirects && !was.redirects
	keepsACLs := now.acl && s.level >= aclLevel
	addsACLs := keepsACLs && !was.acl
	addsRefreshable := addsEncryption || addsRedirects // Only a refresh applies these to existing copies.
	widensRefresh := now.refresh && addsRefreshable
	switch {
	case addsTags, addsACLs, addsRefresh, widensRefresh:
		job.PropertiesDue, job.RefreshesProperties = true, false
	case !now.refresh && !now.tags && !keepsACLs:
		job.PropertiesDue, job.RefreshesProperties = false, false
	}
}
