package fsm

import (
	"encoding/json"
	"reflect"
)

// The codes of notes. They appear in the API and in signed reports.
const (
	DoubtETagMismatches Doubt = "etag_mismatches" // see Counts.ETagMismatches
	DoubtDeniedRead     Doubt = "denied_read"     // see Counts.DeniedRead
	DoubtDeniedList     Doubt = "denied_list"     // see Counts.DeniedList
	DoubtExcludedCopies Doubt = "excluded_copies" // see Job.ExcludedCopies
	DoubtDeadLinks      Doubt = "dead_links"      // see Counts.DeadLinks
	DoubtLossy          Doubt = "lossy"           // copies lack some metadata
	DoubtLateCopies     Doubt = "late_copies"     // see Job.LateCopies
	DoubtSelection      Doubt = "selection"       // the job selects only part of its source
	DoubtPointInTime    Doubt = "point_in_time"   // the job copies an earlier state of its source
	DoubtEmptyDirs      Doubt = "empty_dirs"      // empty directories were not copied
	DoubtExtra          Doubt = "extra"           // objects remain that only the destination has
)

// Note is a limit of a copy job's result that does not make its verdict negative.
type Note struct {
	Code  Doubt
	Count int64 // the number of objects; 0 if the note is not about a number of them
}

// Notes returns the limits of a job's result. Like Verdict, Apply must not call it.
func (j *Job) Notes() (all []Note) {
	if len(j.ExcludedCopies) > 0 { // A verify job leaves them out too.
		all = append(all, Note{Code: DoubtExcludedCopies})
	}
	if j.Counts.DeadLinks > 0 {
		all = append(all, Note{DoubtDeadLinks, j.Counts.DeadLinks})
	}
	if j.Type != TypeCopy {
		return all
	}
	count := func(code Doubt, n int64) {
		if n > 0 {
			all = append(all, Note{code, n})
		}
	}
	flag := func(code Doubt, applies bool) {
		if applies {
			all = append(all, Note{Code: code})
		}
	}
	var spec Spec
	_ = json.Unmarshal(j.Spec, &spec) // The state holds only valid specs.
	count(DoubtETagMismatches, j.Counts.ETagMismatches)
	count(DoubtDeniedRead, j.Counts.DeniedRead)
	count(DoubtDeniedList, j.Counts.DeniedList)
	count(DoubtLossy, j.lossyObjects())
	count(DoubtLateCopies, j.LateCopies())
	flag(DoubtSelection, spec.SelectsPart())
	flag(DoubtPointInTime, spec.At != 0)
	flag(DoubtEmptyDirs, j.Counts.EmptyDirs > 0)
	count(DoubtExtra, j.RemainingExtras())
	return all
}

// lossyObjects returns a lower bound for the number of copies that lack metadata. Lost counts an object once
// for each kind of loss.
func (j *Job) lossyObjects() int64 {
	n := j.Counts.Lossy
	for _, objects := range j.Lost {
		n = max(n, objects)
	}
	return n
}

// RemainingExtras returns the number of objects that only the destination has after a pass, apart from those
// that applications have written since a switch.
func (j *Job) RemainingExtras() int64 {
	n := j.Counts.Extra - j.Counts.Deleted
	if j.FollowsSwitch {
		n -= j.Counts.ExtraNew
	}
	return n
}

// SelectsPart reports whether a job has a filter for objects or buckets.
func (s *Spec) SelectsPart() bool {
	return s.Filter.Selects() || len(s.Buckets.Include)+len(s.Buckets.Exclude) > 0
}

// Selects reports whether f may leave out objects.
func (f *FilterSpec) Selects() bool {
	selecting := *f
	selecting.KeysRequired = false
	return !reflect.ValueOf(selecting).IsZero()
}
