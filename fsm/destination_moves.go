package fsm

import (
	"cmp"
	"slices"
)

// The records of a move name every object that it may have moved, but a job reads them only when it is
// opened. While a move is at work, other jobs therefore delete nothing at its destination. As soon as it
// rests, pauses or is interrupted, they read the records again, and keep only those objects.

// Activity says whether a move can add to its records.
type Activity string

// The activities of a move.
const (
	MoveBusy    Activity = "busy"    // it runs a pass, or applies changes
	MoveIdle    Activity = "idle"    // it waits for events
	MoveStopped Activity = "stopped" // it has ended, or has been paused or removed
)

// activityOf returns the Writer.Activity and Writer.BusySince of a job.
func (s *State) activityOf(job *Job) (Activity, int64) {
	follower := s.jobs[FollowerID(job.ID)]
	switch {
	case s.level < 5 || !job.Limits.Move:
		return "", 0
	case job.State == Running:
		return MoveBusy, job.Started
	case follower != nil && follower.Unfinished > 0:
		return MoveBusy, follower.Started
	case cmp.Or(s.jobs[job.Root()], job).Watching():
		return MoveIdle, 0
	}
	return MoveStopped, 0
}

// noteMover makes updateMovers examine a job, if it is a move. job may be nil.
func (s *State) noteMover(job *Job) {
	if job != nil && job.Limits.Move {
		s.changedMovers = append(s.changedMovers, cmp.Or(job.Owner, job.ID))
	}
}

// updateMovers stores the activity of the moves that a command has changed.
func (s *State) updateMovers() {
	for _, id := range slices.Compact(slices.Sorted(slices.Values(s.changedMovers))) {
		job := s.jobs[id]
		if s.level < 5 || job == nil {
			continue
		}
		activity, since := s.activityOf(job)
		s.updateWriter(job, func(w *Writer) {
			if w.Activity != activity {
				w.Activity, w.BusySince, w.ActivityIndex = activity, since, s.index
			}
		})
	}
	s.changedMovers = nil
}

// namesAllMoved reports whether w is a move whose objects need no protection beyond its records. That is
// not known of a job that has become an ordinary copy, or that expired before it kept such records.
func (w *Writer) namesAllMoved() bool {
	isMove := w.Activity != ""
	leftRecords := w.Left != 0 && w.NamesMoved()
	return w.Disowned || isMove || leftRecords
}

// waitsForMove reports whether a job must not delete at the destination of a move. Each change of a guard
// restarts the job's tasks, so a job does not follow the pauses between the events of a watching move if
// it watches too, or if its pass has already had to wait.
func waitsForMove(activity Activity, watches, waited bool) bool {
	if activity == MoveIdle {
		return watches || waited
	}
	return activity == MoveBusy
}

// addMoves adds the restrictions that come from the objects that another job has moved. w is its entry in d.
func (g *Guard) addMoves(job *Job, d *Destination, w *Writer) {
	span, ok := spanOf(&job.Ends.Destination, d, w.Job, w.ReleasedMoves)
	if !ok || !w.Moves {
		return
	}
	if w.CameFrom(&job.Ends.Source) && job.IsMigration() { // It maintains these copies.
		return
	}
	was := cmp.Or(job.Guard, &Guard{})
	watches := job.Limits.Watch.Enabled()
	waited := was.Moving != nil && (watches || job.State == Running)
	switch {
	case !w.namesAllMoved():
		g.Moved, g.Shared = true, g.Shared.with(span)
	case waitsForMove(w.Activity, watches, waited):
		g.Moved, g.Moving = true, g.Moving.with(span)
		g.MovingSince = earliest(g.MovingSince, w.BusySince)
		if waited {
			g.MovingSince = earliest(g.MovingSince, was.MovingSince)
		}
	case w.Left == 0 || w.NamesMoved():
		index := cmp.Or(w.Left, w.ActivityIndex)
		g.Moved, g.MovedAsOf = true, max(g.MovedAsOf, index)
		g.MovedRevision += index + uint64(len(w.ReleasedMoves))
	}
}

// keepSightings adds the records of an advance to Job.Sightings if it has any. The caller must own job.
func (s *State) keepSightings(job *Job, c *AdvanceTask) {
	if c.Counts.Sighted <= 0 || c.Audit == nil {
		return
	}
	if !job.IsFollower() {
		job.Sightings = append(slices.Clip(job.Sightings), *c.Audit)
		return
	}
	owner := clone(s.jobs[job.Owner])
	owner.Sightings = append(slices.Clip(owner.Sightings), *c.Audit)
	s.storeJob(owner)
}

// keepMovedChanges adds the segments that leave Job.ChangeRecords to Job.Moved. The caller must own job.
func (s *State) keepMovedChanges(job *Job, dropped []Segment) {
	if s.level >= 5 && len(dropped) > 0 && s.hasMoved(job) {
		job.Moved = slices.Concat(s.movedByPasses(job), dropped)
	}
}
