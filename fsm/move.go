package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"time"
)

// A move is a copy job with one more kind of task. Each advance that commits copied or skipped
// objects creates a Move task over their records, so no source object is deleted before its copy is
// durable and its record is in the state.

// MoveSpec configures the deletion of source objects.
type MoveSpec struct {
	Enabled bool `json:"enabled,omitempty" level:"3"`
	// MinAge is how long an object must be unchanged before it is deleted, such as 30s. "" selects
	// the default.
	MinAge string `json:"min_age,omitempty" level:"3"`
	// AcceptLoss names the kinds of properties, as in Job.Lost, that a copy may lack. It may hold
	// "all".
	AcceptLoss []string `json:"accept_loss,omitempty" level:"3"`
	// Overwrite allows the job to have no BackupDir.
	Overwrite bool `json:"overwrite,omitempty" level:"3"`
	// PruneDirs removes the source directories that moving has emptied.
	PruneDirs bool `json:"prune_dirs,omitempty" level:"3"`
	// EmptyDirs is "keep" to remove no directory from a file system, and "delete" to remove those that
	// were already empty too. With "", an empty directory is removed if it was copied.
	EmptyDirs string `json:"empty_dirs,omitempty" level:"4"`
	// Handoff counts a verified and durable write as delivery, even if the copy is gone afterward.
	Handoff bool `json:"handoff,omitempty" level:"4"`
}

// unansweredLifetime exceeds the 15 minutes within which a request takes effect, if it ever does.
const unansweredLifetime = 20 * time.Minute

// Unanswered holds the keys of a move for which a write got no response, and may still take effect.
type Unanswered struct {
	Keys  Segment `json:"keys"`
	Until int64   `json:"until"` // when the entry can be dropped, in Unix nanoseconds
	// Pass is the Job.Started of a pass whose other tasks do not have these keys, or 0 if any task
	// may.
	Pass int64 `json:"pass,omitempty"`
}

// addMoveTask creates the task that deletes the source objects of an advance of t. The caller must
// own job.
func (s *State) addMoveTask(job *Job, t *Task, c *AdvanceTask) {
	takenOver := t.Move && t.Grants > 1
	if takenOver && c.Counts.Unmoved > 0 && c.Audit != nil {
		s.keepUnsettled(job.ID, *c.Audit) // An earlier owner may have deleted a former version of those objects.
	}
	if !job.Limits.Move || job.Type != TypeCopy {
		return
	}
	unanswered := s.rememberUnanswered(job, t, c)
	if c.Audit == nil || c.Counts.Copied+c.Counts.Skipped <= 0 {
		return
	}
	defers := c.Folders != nil && !job.IsFollower()
	if defers {
		job.Folders = append(slices.Clip(job.Folders), *c.Folders)
	}
	s.addTask(job, &Task{
		Kind: ListTask, Segment: c.Audit, EndLine: c.Audit.Lines, Move: true, AfterCut: t.Cut,
		Unanswered: unanswered, SkipsFolders: defers,
	})
}

// mayHaveDeleted reports whether t may have deleted source objects without committing their records.
func (t *Task) mayHaveDeleted() bool { return t.Move && t.Grants > 0 && t.Segment != nil }

// unsettled returns the records that a job's entry would need if the job lost its tasks now: those of
// the Move tasks that have begun, and those that a follower has not passed to its owner.
func (s *State) unsettled(id string) (list []Segment) {
	job := s.jobs[id]
	if job == nil {
		return nil
	}
	// A handoff deletes a source object even if its copy is gone, so it relies on the copy from the start.
	relies := s.level >= 5 && job.Limits.Move && job.handsOff()
	for t := range s.TasksOf(id) {
		if t.mayHaveDeleted() || relies && t.Move {
			list = append(list, *t.Segment)
		}
	}
	if job.IsFollower() && job.Limits.Move {
		list = append(list, job.Audit...)
	}
	return list
}

// keepUnsettled adds records to the current entry of a job, or of its owner if it is a follower.
func (s *State) keepUnsettled(id string, list ...Segment) {
	if len(list) == 0 || s.level < 4 {
		return
	}
	job := cmp.Or(s.jobs[s.jobs[id].Owner], s.jobs[id])
	if !job.writes() {
		return
	}
	writers := s.destinations.writersAt(&job.Ends.Destination)
	if i := slices.IndexFunc(writers, func(w Writer) bool { return w.is(job.ID) && w.Moves }); i >= 0 {
		writers[i].addUnsettled(list)
		s.destinations = s.destinations.with(&job.Ends.Destination, writers)
	}
}

// addUnsettled adds the segments that w.Unsettled lacks, without modifying its array.
func (w *Writer) addUnsettled(list []Segment) { w.Unsettled = withSegments(w.Unsettled, list) }

// withSegments returns a list with the segments added that it lacks. It does not modify list.
func withSegments(list, more []Segment) []Segment {
	list = slices.Clip(list)
	for _, seg := range more {
		if !slices.ContainsFunc(list, func(has Segment) bool { return bytes.Equal(has.Name, seg.Name) }) {
			list = append(list, seg)
		}
	}
	return list
}

// rememberUnanswered adds the unanswered writes of an advance to the job, or to its owner if it is
// a follower. It returns those that may concern the keys of the advance. The caller must own job.
func (s *State) rememberUnanswered(job *Job, t *Task, c *AdvanceTask) (concern []Segment) {
	holder := cmp.Or(s.jobs[job.Owner], job)
	if len(holder.Unanswered) == 0 && c.Unanswered == nil {
		return nil
	}
	var pass int64 // Only the first copy tasks of a pass have keys that none of the others has.
	if t.Kind == ListTask && !t.Retry && !job.IsFollower() {
		pass = job.Started
	}
	var live []Unanswered
	for _, u := range holder.Unanswered {
		if u.Until <= c.At {
			continue
		}
		live = append(live, u)
		if pass == 0 || u.Pass != pass {
			concern = append(concern, u.Keys)
		}
	}
	if c.Unanswered != nil {
		live = append(live, Unanswered{*c.Unanswered, c.At + int64(unansweredLifetime), pass})
		concern = append(concern, *c.Unanswered)
	}
	if holder == job {
		job.Unanswered = live
		return concern
	}
	holder = clone(holder)
	holder.Unanswered = live
	s.putJob(holder)
	return concern
}

// addFolderTasks creates the Move tasks for folder markers once a pass has no other task, because a
// marker is deleted only if no object is left below it. The caller must own job.
func (s *State) addFolderTasks(job *Job) {
	if len(job.Folders) == 0 || s.TaskCounts(job.ID) != (TaskCounts{}) {
		return
	}
	for _, seg := range job.Folders {
		s.addTask(job, &Task{Kind: ListTask, Segment: &seg, EndLine: seg.Lines, Move: true})
	}
	job.Folders = nil
}

// moveSegments returns the segments that only a move has.
func (j *Job) moveSegments() []Segment {
	all := slices.Clip(j.Folders)
	for _, u := range j.Unanswered {
		all = append(all, u.Keys)
	}
	return all
}

// distrustCopies makes the next pass copy the keys in a segment, whose copies a Move task has found
// to differ. A follower's keys stay in the queue of changes instead. The caller must own j.
func (j *Job) distrustCopies(keys *Segment) {
	if j.IsFollower() {
		return
	}
	j.Carried = compactBacklog(append(slices.Clip(j.Carried), BacklogEntry{
		Segment: keys.Name, EndLine: keys.Lines, Failed: true, Since: j.PassClock, Window: j.PrevStart, Ended: j.PrevEnd,
		Kept: keptNext, Selection: coverageOf(j.Spec).selection(),
	}))
}

// MustWait reports whether a pending task must not be assigned yet.
func (s *State) MustWait(t *Task) bool {
	if !t.Move {
		return s.WaitsForChanges(t)
	}
	// The cut's range may have to be listed again, and deletions would make the listings disagree.
	cut := s.Cut(t.Job, t.AfterCut)
	return cut != nil && cut.Tasks > 0 || s.hasOlderRival(t)
}

// hasOlderRival reports whether a Move task of a watching job's pass has to wait for one of its follower,
// or the other way around. Both may have the same key, and would each count its deletion.
func (s *State) hasOlderRival(t *Task) bool {
	for other := range s.TasksOf(cmp.Or(s.jobs[t.Job].Owner, FollowerID(t.Job))) {
		if other.Move && other.ID < t.ID {
			return true
		}
	}
	return false
}

// endMoves fails a pass that has left copied objects at the source. A job that follows events adds
// them to its queue of changes instead.
func (j *Job) endMoves() {
	if j.Counts.Unmoved == 0 || j.Live {
		return
	}
	why := fmt.Sprintf("%d objects were not deleted from the source", j.Counts.Unmoved)
	if j.Counts.Unmoved == 1 {
		why = "1 object was not deleted from the source"
	}
	if j.State == Failed {
		j.Reason += "; " + why
		return
	}
	j.State, j.Reason = Failed, why
}

// leavesObjects reports whether a move has ended a pass without deleting every object that it
// selects.
func (j *Job) leavesObjects() bool {
	c := j.Counts
	if j.Live || j.IsParent() && j.State != Failed { // The queue of changes has the Unmoved objects.
		c.Moved += c.Unmoved
	}
	return j.Limits.Move && j.Rests() && c.Moved+c.Stayed < c.Copied+c.Skipped+c.Kept
}
