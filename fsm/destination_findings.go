package fsm

import (
	"bytes"
	"crypto/sha256"
	"slices"
)

// An ordinary comparison skips a corrupt object whose listing entry looks correct. The differences that
// a verify job finds are therefore kept in the record of the destination, and every copy job adds them
// to the backlog of its next pass, whenever that job is submitted and whatever becomes of the verify job.

// maxFindings is the number of findings in one record from which they are merged.
const maxFindings = 64

// Finding holds the differences that one run of a verify job has found. It is immutable.
type Finding struct {
	// Failed holds the records of the keys that failed. If it is nil, any object may differ.
	Failed []Segment `json:"failed,omitempty" level:"3"`
	// Began is when the pass, or its last retry, began.
	Began int64 `json:"began,omitempty" level:"3"`
	// Spec is a digest of the verify job's spec.
	Spec []byte `json:"spec,omitempty" level:"3"`
}

func (j *Job) specDigest() []byte {
	sum := sha256.Sum256(j.Spec)
	return sum[:16]
}

// recordFinding stores the failures of a verify job's current run in the record of its destination.
func (s *State) recordFinding(job *Job) {
	at := &job.Ends.Destination
	found := &Finding{Failed: job.Failed, Began: max(job.Started, job.Retried), Spec: job.specDigest()}
	writers := slices.DeleteFunc(s.destinations.writersAt(at), func(w Writer) bool {
		sameRun := w.Found != nil && w.Job == job.ID && w.Found.Began == found.Began
		return sameRun && w.Found.Failed != nil // Merged findings also stand for other runs.
	})
	others := slices.DeleteFunc(slices.Clone(writers), func(w Writer) bool { return w.Found != nil })
	if len(writers)-len(others) >= maxFindings {
		writers, found = others, &Finding{}
	}
	entry := Writer{Job: job.ID, Source: job.Ends.Source, Left: s.index, Disowned: true, Found: found}
	s.destinations = s.destinations.with(at, append(writers, entry))
}

// adoptFindings adds the findings that are new to a copy job to the backlog of the pass that it is
// starting. The caller must own job.
func (s *State) adoptFindings(job *Job) {
	if !job.writes() {
		return
	}
	own := job.Ends.Destination.directory()
	for d := range s.destinations.overlapping(&job.Ends.Destination) {
		checked := d.At.directory()
		shared := min(len(own), len(checked))
		rekey := &Rekey{Strip: own[shared:], Add: checked[shared:]}
		for _, w := range d.Writers {
			if w.Found == nil || w.Left <= job.Adopted {
				continue
			}
			if w.Found.Failed == nil {
				job.Carried = append(job.Carried, BacklogEntry{Verified: rekey, Kept: keptNow})
			}
			for _, seg := range w.Found.Failed {
				job.Carried = append(job.Carried, BacklogEntry{
					Segment: seg.Name, Manifest: seg.Manifest, EndLine: seg.Lines, Failed: true, Verified: rekey, Kept: keptNow,
				})
			}
		}
	}
	job.Carried, job.Adopted = compactBacklog(job.Carried), s.index
}

// settleFindings removes the findings that the pass of a job has just dealt with.
func (s *State) settleFindings(job *Job) {
	if job.Ends == nil || job.TasksLost > 0 || job.passOutdated() {
		return
	}
	own := &job.Ends.Destination
	for d := range s.destinations.overlapping(own) {
		writers := slices.DeleteFunc(slices.Clone(d.Writers), func(w Writer) bool {
			checked := Ends{Source: w.Source, Destination: d.At}
			return w.Found != nil && job.Ends.include(&checked) && job.settles(&w)
		})
		if len(writers) < len(d.Writers) {
			s.destinations = s.destinations.with(&d.At, writers)
		}
	}
}

// include reports whether a pass between e compares all pairs of objects that one between part does.
func (e *Ends) include(part *Ends) bool {
	own, at := &e.Destination, &part.Destination
	return bytes.HasPrefix(at.Path, own.Path) && at.Machine == own.Machine && part.duplicates(&e.Source, own)
}

// settles reports whether the job's pass, whose ends include those of w, has replaced the objects of
// w.Found or checked them again in the same way.
func (j *Job) settles(w *Writer) bool {
	if j.Type == TypeVerify {
		return j.checkedAgain(w.Found)
	}
	switch {
	case j.State != Succeeded:
		return false
	case w.Left > j.Adopted: // The finding is newer than the pass's backlog.
		return false
	case j.Counts.Kept+j.Counts.Conflicts > 0: // The pass may have left a corrupt object in place.
		return false
	}
	return coverageOf(j.Spec).settles(BacklogEntry{})
}

// checkedAgain reports whether the pass of a verify job has repeated the run that made a finding.
func (j *Job) checkedAgain(found *Finding) bool {
	comparedAll := j.Counts.Failed == j.Classes[missingClass]+j.Classes[differsClass]
	sameKeys := bytes.Equal(found.Spec, j.specDigest()) && !coverageOf(j.Spec).shifting
	return comparedAll && sameKeys && found.Began < j.Started
}
