package fsm

// Tasks add the losses of their objects to Job.Lost. Only the ledger knows which earlier losses those
// objects have replaced, so CarryEvidence sets the numbers anew at the end of each later pass.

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

// preservesTags reports whether a spec has preserve.tags.
func preservesTags(spec []byte) bool {
	return string(objectOf(objectOf(spec)["preserve"])["tags"]) == "true"
}

// noteTagsEdit sets TagsDue if an edit turns preserve.tags on after the job may have copied objects. The
// caller must own job.
func (s *State) noteTagsEdit(old, job *Job) {
	if s.level < 3 || job.IsParent() || old.Pass == 0 && old.Incarnation == 0 {
		return
	}
	if now := preservesTags(job.Spec); now != preservesTags(old.Spec) {
		job.TagsDue, job.RefreshesTags = now, false
	}
}
