package fsm

import (
	"bytes"
	"reflect"
	"slices"
)

// BacklogEntry describes keys that an earlier pass failed to copy or did not reach. It refers
// either to lines of a segment or, if Segment is nil, to a key range. The destination's copies of
// these keys may be wrong or unverified, so the next pass does not rely on their modification
// times.
type BacklogEntry struct {
	Segment  []byte `json:"n,omitempty" level:"1"` // name of the segment; nil for a key range
	Manifest bool   `json:"m,omitempty" level:"1"` // whether the segment is a manifest
	Line     int64  `json:"l,omitempty" level:"1"` // the entry covers lines [Line, EndLine)
	EndLine  int64  `json:"e,omitempty" level:"1"`
	// Failed is true if the lines are records of failed keys, and false if they belong to a list
	// cut.
	Failed bool   `json:"x,omitempty" level:"1"`
	From   []byte `json:"f,omitempty" level:"1"`
	To     []byte `json:"t,omitempty" level:"1"` // nil means unbounded
	// Since is the start time, by the source's clock, of the pass that created the entry.
	Since int64 `json:"a,omitempty" level:"1"`
	// Window is the value of Job.PrevStart in the pass that created the entry.
	Window int64 `json:"w,omitempty" level:"1"`
	// Ended is the value of Job.PrevEnd in the pass that created the entry.
	Ended int64 `json:"b,omitempty" level:"1"`
	// Kept is 0 for an ordinary entry, which the next successful pass removes. An entry that must
	// outlive such a pass is called kept, and has keptNext, keptNow or keptIdle.
	Kept int `json:"k,omitempty" level:"1"`

	// Selection is set only for a kept entry. It identifies which keys the pass that created the
	// entry selected, and how strictly it checked them (see coverage). A later pass removes the
	// entry permanently if it selects at least those keys and is at least as strict. If Selection
	// is empty, only a pass without any filter or exemption removes the entry.
	Selection string `json:"s,omitempty" level:"2"`
	// Verified is set if the records are those of a verify job, whose keys it translates.
	Verified *Rekey `json:"v,omitempty" level:"3"`
}

// Rekey translates the keys of one job to those of another with an overlapping destination.
type Rekey struct {
	Strip []byte `json:"strip,omitempty" level:"3"` // the prefix to remove; keys without it do not count
	Add   []byte `json:"add,omitempty" level:"3"`   // the prefix to add
}

// The values of BacklogEntry.Kept. When a job's filter changes, its backlog may contain keys that
// the new filter excludes, and even a successful pass does not check those. The existing entries
// are therefore kept, and become active again the next time the filter changes.
const (
	keptNext = 1 + iota // active in the current pass, if any, and the next one
	keptNow             // active in the current pass
	keptIdle            // inactive, because a pass has checked all keys that the current filter selects
)

// Limits on Job.Carried. A backlog that exceeds them is replaced by a single entry that covers all
// keys.
const (
	MaxBacklog = MaxSegments + MaxSegments/4
	// MaxBacklogSize is measured by BacklogSize. It matters because every task assignment carries
	// the whole backlog.
	MaxBacklogSize = 256 << 10
)

// BacklogSize estimates the size in bytes of the entries when they are encoded as JSON.
func BacklogSize(list []BacklogEntry) (n int) {
	for i := range list {
		u := &list[i]
		n += 128 + len(u.Selection) + (len(u.Segment)+len(u.From)+len(u.To))*4/3
		if u.Verified != nil {
			n += 32 + (len(u.Verified.Strip)+len(u.Verified.Add))*4/3
		}
	}
	return n
}

// Doubts returns the backlog entries that are active in the current pass.
func (j *Job) Doubts() []BacklogEntry {
	idle := func(u BacklogEntry) bool { return u.Kept == keptIdle }
	if !slices.ContainsFunc(j.Carried, idle) {
		return j.Carried
	}
	return slices.DeleteFunc(slices.Clone(j.Carried), idle)
}

// NextDoubts returns the backlog entries that would be active in the job's next pass at MaxLevel,
// if that pass used the given spec. tasks holds the job's outstanding tasks.
func (j *Job) NextDoubts(tasks []*Task, spec []byte) []BacklogEntry {
	s := newState()
	s.level = MaxLevel
	for _, t := range tasks {
		s.putTask(t)
	}
	next := Job{Carried: s.backlog(j, true)}
	if s.sameCoverage(j.Spec, spec) {
		return next.Doubts()
	}
	return next.Carried
}

// NextWindow returns the values of PrevStart, PrevEnd and PrevWrote that the job's next pass would
// get.
func (j *Job) NextWindow() (start, end, wrote int64) { return j.passWindow(MaxLevel) }

// leftConflicts reports whether the pass has kept objects that differ from their sources. Their times look like
// those of good copies, so a pass that a release has unbound would skip them. Histories are always compared.
func (j *Job) leftConflicts() bool {
	return j.Counts.Conflicts > j.Counts.ExtraConflicts && j.Survey.PassMode() != ModeHistories
}

// passWindow returns the values of PrevStart, PrevEnd and PrevWrote for the job's next pass: the
// start and end of the current pass by the source's clock, and the time of the latest write by the
// destination's clock. All are 0 if the next pass cannot rely on this one.
func (j *Job) passWindow(level int) (start, end, wrote int64) {
	if level >= 5 && j.leftConflicts() {
		return 0, 0, 0
	}
	if j.State == Pending && j.Held == nil || j.Unseen { // A queued child keeps its last state in Held.
		return 0, 0, 0
	}
	ended := j.Ended
	if ended == 0 { // Level 0 stores only the time at which the last retry ended.
		ended = j.Finished
	}
	return j.PassClock, j.PassClock + ended - j.Started, max(j.Wrote, j.PrevWrote)
}

// refilter preserves the backlog when an edit changes which keys the job selects. Outstanding tasks
// are not added to it, because they keep running and report their own outcomes.
func (s *State) refilter(old, job *Job) {
	if s.level < 1 {
		return
	}
	if s.level >= 2 {
		job.Limits.Delete = old.refiltered(job.Limits.Delete, job.filterKey(), s.heldLevel())
	}
	relinked := s.level >= 2 && coverageOf(old.Spec).follows != coverageOf(job.Spec).follows
	if relinked || !sameComparison(old.Spec, job.Spec) {
		job.PrevStart, job.PrevEnd, job.PrevWrote, job.Unseen = 0, 0, 0, job.Pass > 0
	}
	if s.sameCoverage(old.Spec, job.Spec) {
		return
	}
	job.Carried = s.backlog(old, false)
	selection := coverageOf(old.Spec).selection()
	for i := range job.Carried {
		if s.level >= 2 && job.Carried[i].Kept == 0 {
			job.Carried[i].Selection = selection
		}
		job.Carried[i].Kept = keptNext
	}
}

// backlog returns, in a new slice, the backlog entries that the job's current pass hands on to the
// next one. If ends is true, the pass is ending now, and the result includes tasks that were
// started but not finished.
func (s *State) backlog(job *Job, ends bool) []BacklogEntry {
	if job.Type != TypeCopy {
		return nil // other job types neither write nor rely on modification times
	}
	var list []BacklogEntry
	for _, seg := range job.Failed {
		list = append(list, BacklogEntry{Segment: seg.Name, Manifest: seg.Manifest, EndLine: seg.Lines, Failed: true})
	}
	for i := range job.LostRanges {
		if t := &job.LostRanges[i].Task; t.mayCopy() {
			list = append(list, backlogOf(t))
		}
	}
	for t := range s.TasksOf(job.ID) {
		doubtful := t.Retry || ends && t.Grants > 0 // Its keys have failed, or it is being interrupted.
		if t.Kind != PartsTask && t.mayCopy() && doubtful {
			list = append(list, backlogOf(t))
		}
	}
	if job.TasksLost > int64(len(job.LostRanges)) {
		// Some abandoned ranges were not recorded, so add an entry that covers all keys.
		list = append(list, BacklogEntry{})
	}
	for i := range list {
		list[i].Since, list[i].Window, list[i].Ended = job.PassClock, job.PrevStart, job.PrevEnd
	}
	pass := backlogPass{
		level:       s.level,
		coverage:    coverageOf(job.Spec),
		complete:    job.TasksLost == 0 && job.passCompleted(),
		keptObjects: job.Counts.Kept+job.Counts.Conflicts > 0,
	}
	for _, carried := range job.Carried {
		u, remains := pass.handOn(carried)
		if !remains {
			continue
		}
		if i := slices.IndexFunc(list, u.within); i < 0 {
			list = append(list, u)
		} else if u.Kept != 0 {
			list[i].keepFor(u)
		}
	}
	return compactBacklog(list)
}

// mayCopy reports whether t belongs to the part of a pass that compares and copies objects.
func (t *Task) mayCopy() bool { return !t.Delete && !t.Move && t.Kind != FinishTask }

// backlogPass holds the facts about a pass that decide which entries of its backlog remain.
type backlogPass struct {
	level       int
	coverage    coverage
	complete    bool // the pass has reached every key that it selects
	keptObjects bool // it has left objects in place that differ from their sources
}

// handOn returns an entry of the pass's backlog as the next pass gets it, if it remains.
func (p backlogPass) handOn(u BacklogEntry) (next BacklogEntry, remains bool) {
	switch {
	case u.Verified != nil && p.keptObjects:
		u.Kept = keptNow // The pass may have had to leave a corrupt object in place.
	case u.Kept == keptNext:
		u.Kept = keptNow
	case !p.complete: // The pass may not have reached the entry's keys.
	case u.Kept == 0 && p.level >= 2 && p.coverage.shifting:
		// Keep the entry, because its keys may have been removed from the remote key list or
		// fallen outside an age limit, in which case this pass did not check them.
		u.Kept, u.Selection = keptIdle, p.coverage.selection()
	case u.Kept == 0, p.level >= 2 && p.coverage.settles(u):
		return BacklogEntry{}, false
	case u.Kept == keptNow:
		u.Kept = keptIdle
	}
	return u, true
}

// keepFor marks u as kept, because it takes the place of another entry that was kept.
func (u *BacklogEntry) keepFor(other BacklogEntry) {
	if u.Kept != 0 && u.Selection != other.Selection {
		other.Selection = ""
	}
	u.Kept, u.Selection = keptNow, other.Selection
}

// backlogOf returns the backlog entry for the remainder of an unfinished task.
func backlogOf(t *Task) BacklogEntry {
	if t.Kind == ListTask {
		return BacklogEntry{Segment: t.Segment.Name, Manifest: t.Segment.Manifest, Line: t.Line, EndLine: t.EndLine, Failed: t.Retry}
	}
	return BacklogEntry{From: t.From, To: t.To}
}

// within reports whether v makes u redundant, because v covers the keys of u and none of v's times
// is later than u's.
func (u BacklogEntry) within(v BacklogEntry) bool {
	switch {
	case v.Since > u.Since, v.Window > u.Window, v.Ended > u.Ended: // v distrusts fewer copies.
		return false
	case !bytes.Equal(u.Segment, v.Segment), u.Line != v.Line, u.EndLine != v.EndLine: // other lines
		return false
	case !bytes.Equal(u.From, v.From), !bytes.Equal(u.To, v.To): // another key range
		return false
	}
	return u.Failed == v.Failed && reflect.DeepEqual(u.Verified, v.Verified)
}

// compactBacklog returns list unchanged if it is within the limits. Otherwise it returns a single
// entry that covers all keys and has the earliest times in list.
func compactBacklog(list []BacklogEntry) []BacklogEntry {
	if len(list) <= MaxBacklog && BacklogSize(list) <= MaxBacklogSize {
		return list
	}
	all := BacklogEntry{Since: list[0].Since, Window: list[0].Window, Ended: list[0].Ended}
	for _, u := range list {
		if u.Kept != 0 {
			all.keepFor(u)
		}
		all.Since, all.Window, all.Ended = min(all.Since, u.Since), min(all.Window, u.Window), min(all.Ended, u.Ended)
	}
	if slices.ContainsFunc(list, func(u BacklogEntry) bool { return u.Kept == 0 }) {
		// An ordinary entry was created under the current filter, which may select different keys
		// than the filter that Selection describes.
		all.Selection = ""
	}
	return []BacklogEntry{all}
}
