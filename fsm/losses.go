package fsm

// Tasks add the losses of their objects to Job.Lost. Only the ledger knows which earlier losses those
// objects have replaced, so CarryEvidence recomputes the numbers at the end of each later pass.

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

// preserves reports whether a spec has the boolean key preserve.NAME.
func preserves(spec []byte, name string) bool {
	return string(objectOf(objectOf(spec)["preserve"])[name]) == "true"
}

// notePreserveEdit sets PropertiesDue if an edit asks for a property that existing copies may lack, and
// that a pass can add. The caller must own job.
func (s *State) notePreserveEdit(old, job *Job) {
	if s.level < 3 || job.IsParent() || old.Pass == 0 && old.Incarnation == 0 {
		return
	}
	added := func(name string) bool { return preserves(job.Spec, name) && !preserves(old.Spec, name) }
	refreshes := preserves(job.Spec, "refresh")
	switch {
	case added("tags"), refreshes && (added("refresh") || added("encryption") || added("redirects")):
		job.PropertiesDue, job.RefreshesProperties = true, false
	case !refreshes && !preserves(job.Spec, "tags"):
		job.PropertiesDue, job.RefreshesProperties = false, false
	}
}
