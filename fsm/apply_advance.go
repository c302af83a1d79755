package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
)

func (s *State) advanceTask(c AdvanceTask) error {
	old, err := s.leasedTask(c.Task, c.Epoch)
	if err != nil {
		return err
	}
	repeat, err := checkBounds(old, &c)
	if repeat || err != nil {
		return err
	}
	job := clone(s.jobs[old.Job])
	if err := checkAdvance(job, old, &c); err != nil {
		return err
	}
	s.keepMoved(job, &c)
	s.keepSightings(job, &c)
	t := applyAdvance(job, old, &c)
	job.Unordered.Confirming = job.Unordered.Confirming || c.Unordered
	job.Snapshots = cmp.Or(job.Snapshots, c.Snapshots)
	job.ExcludedCopies = mergeExcludedCopies(job.ExcludedCopies, c.ExcludedCopies, "")
	job.noteSourceDirs(&c)
	s.noteDirectory(job, c.Directory)
	s.noteProgress(job, &c)
	s.countWork(job, &c)
	s.noteContender(job, &c)
	s.recordProgress(job, &c)
	for i := range c.Cuts {
		s.addCut(job, &c.Cuts[i])
	}
	s.addMoveTask(job, old, &c)
	s.addDeferredTask(job, old, &c)
	if c.Done {
		if c.Parts != nil {
			s.endShare(old, c.Parts)
		}
		s.endTask(job, old)
		s.finishTask(job, t)
		s.addFolderTasks(job)
	} else {
		s.putTask(t)
	}
	if c.Counts.Failed > 0 && tooManyFailures(job, s.level) {
		s.pause(job, fmt.Sprintf("%d objects failed", job.Counts.Failed), failuresClass, c.At)
		s.notifyPause(job, c.At)
	}
	s.putJob(job)
	return nil
}

// checkAdvance rejects counts, error classes and segments that would corrupt the job's totals.
func checkAdvance(job *Job, t *Task, c *AdvanceTask) error {
	low := int64(0)
	if t.Retry {
		low = -maxCount
	}
	sum := job.Counts.Add(c.Counts)
	switch {
	case !c.Counts.Within(low, maxCount) || !sum.Within(0, math.MaxInt64):
		return invalid("counts %+v are out of range for a %s task", c.Counts, t.Kind)
	case t.Kind == RelistTask && c.Counts != (Counts{}):
		return invalid("a relist task must not report counts")
	case t.Kind != ScanTask && (c.Counts.Listed != 0 || c.Counts.BytesListed != 0 && t.Kind != ListTask):
		// A key list may omit sizes, so a list task may report listed bytes that the scan could not
		// know.
		return invalid("a %s task must not report listed objects or bytes", t.Kind)
	case t.Kind != FinishTask && c.Notes != nil:
		return invalid("a %s task must not report notes", t.Kind)
	case c.Objects < 0 || c.Objects > maxCount || c.Bytes < 0 || c.Bytes > maxCount:
		return invalid("object count %d or byte count %d is out of range", c.Objects, c.Bytes)
	}
	if err := cmp.Or(checkDigest(c.Digest), checkLosses(c.Lost), checkLosses(c.Replaced)); err != nil {
		return err
	}
	for class, n := range c.Classes {
		if class == "" || len(class) > maxName || n < low || n > maxCount {
			return invalid("invalid failure count %d for error class %q", n, class)
		}
	}
	for _, seg := range []*Segment{c.Failed, c.DeadLinks, c.Audit, c.ToDelete, c.Folders, c.Unanswered, c.Notes} {
		if seg == nil {
			continue
		}
		if err := checkSegment(seg); err != nil {
			return err
		}
	}
	if err := checkPartsAdvance(t, c); err != nil {
		return err
	}
	return cmp.Or(checkDeferred(t, c), checkCuts(t, c))
}

// applyAdvance adds the command's counts and segments to job, and returns a copy of the task with
// its lower bound moved forward.
func applyAdvance(job *Job, old *Task, c *AdvanceTask) *Task {
	t := clone(old)
	job.forgetAhead(t.ID)
	if t.byLine() {
		t.Line = c.ToLine
	} else {
		t.From = c.To
	}
	if t.Kind == FinishTask {
		job.FinishNotes = c.Notes
	}
	t.Objects += c.Objects
	t.Bytes += c.Bytes
	t.Digest = addDigests(t.Digest, c.Digest)

	job.Counts = job.Counts.Add(c.Counts)
	job.NewestFound = max(job.NewestFound, c.NewestFound)
	job.Classes = addClasses(job.Classes, c.Classes)
	job.countLosses(t, c)
	if job.Ended == 0 {
		job.Wrote = max(job.Wrote, c.Newest)
	}
	if c.Failed != nil && t.Move {
		job.distrustCopies(c.Failed)
	} else if c.Failed != nil {
		job.Failed = append(slices.Clip(job.Failed), *c.Failed)
	}
	if c.DeadLinks != nil {
		job.DeadLinks = append(slices.Clip(job.DeadLinks), *c.DeadLinks)
	}
	if c.ToDelete != nil {
		job.ToDelete = append(slices.Clip(job.ToDelete), *c.ToDelete)
	}
	if c.Audit != nil {
		job.Audit = append(slices.Clip(job.Audit), *c.Audit)
	}
	return t
}

// addClasses adds the per-class failure counts in more to a copy of sums. Once there are maxClasses
// classes, new ones are counted under otherClasses.
func addClasses(sums, more map[string]int64) map[string]int64 {
	if len(more) == 0 {
		return sums
	}
	sums = cloneMap(sums)
	for _, class := range slices.Sorted(maps.Keys(more)) {
		n := more[class]
		if _, known := sums[class]; !known && len(sums) >= maxClasses {
			class = otherClasses
		}
		if sums[class] += n; sums[class] <= 0 {
			delete(sums, class)
		}
	}
	if len(sums) == 0 {
		return nil
	}
	return sums
}

// tooManyFailures reports whether the job's failures exceed both the absolute limit and the
// percentage limit.
func tooManyFailures(j *Job, level int) bool {
	limit, percent := cmp.Or(j.Limits.MaxFailures, 10000), cmp.Or(j.Limits.MaxFailuresPercent, 1)
	failed := j.Counts.Failed - j.Awaited() - j.Tolerated - j.postponed()
	if level >= 7 { // Each is a line of its own, and says nothing about the stores.
		failed -= j.Classes[InvalidLineClass]
	}
	if level >= 8 && j.Type == TypeVerify { // Differences are the result of a check.
		failed -= j.wrongObjects()
	}
	if j.Limits.Delete.Apply {
		failed -= j.blocked(level)
	}
	return failed > limit && float64(failed) > float64(j.Counts.Found())*percent/100
}
