package fsm

import (
	"math"
	"time"
)

// Limits of Totals.Timeline.
const (
	MaxTimeline = 64 // intervals
	firstStep   = int64(125 * time.Millisecond)
)

// Totals holds the work of all passes of a job and of the changes that it followed. It is immutable.
type Totals struct {
	// Began is the start of the first pass that is counted.
	Began int64 `json:"began,omitempty" level:"3"`
	// Partial is set if the job ran below level 3 before Began.
	Partial bool  `json:"partial,omitempty" level:"3"`
	Passes  int64 `json:"passes,omitempty" level:"3"` // number of passes that were started

	ByPasses  Work `json:"by_passes,omitzero" level:"3"`
	ByChanges Work `json:"by_changes,omitzero" level:"3"`

	// Timeline holds the bytes that were copied in consecutive intervals of Step nanoseconds, starting
	// at Began. Step doubles whenever more than MaxTimeline intervals would be needed.
	Timeline []int64 `json:"timeline,omitempty" level:"3"`
	Step     int64   `json:"step,omitempty" level:"3"`
}

// Work counts changes to a destination. An object that was copied twice counts twice.
type Work struct {
	Copied  int64 `json:"copied,omitempty" level:"3"`
	Bytes   int64 `json:"bytes,omitempty" level:"3"` // size of the copied objects
	Deleted int64 `json:"deleted,omitempty" level:"3"`
	// Moved is the number of objects that a move deleted from the source.
	Moved int64 `json:"moved,omitempty" level:"3"`
}

// WorkOf returns the changes to the destination that c counts.
func WorkOf(c Counts) Work { return Work{c.Copied, c.BytesCopied, c.Deleted, c.Moved} }

// Add returns the sum of w and v.
func (w Work) Add(v Work) Work {
	return Work{
		addClamped(w.Copied, v.Copied), addClamped(w.Bytes, v.Bytes), addClamped(w.Deleted, v.Deleted),
		addClamped(w.Moved, v.Moved),
	}
}

// addClamped adds a delta to a total, which neither overflows nor becomes negative.
func addClamped(total, delta int64) int64 { return max(0, total+min(delta, math.MaxInt64-total)) }

// countPass adds the pass that job has just started to its totals. The caller must own job.
func (s *State) countPass(job *Job) {
	if s.level < 3 || job.Parent != "" || job.Type != TypeCopy {
		return
	}
	totals := Totals{Began: job.Started, Partial: job.Pass > 1}
	if job.Totals != nil {
		totals = *job.Totals
	}
	totals.Passes++
	job.Totals = &totals
}

// countWork adds the results of one of job's tasks to the totals of the job that a user submitted. The
// caller must own job, and store it afterwards.
func (s *State) countWork(job *Job, c *AdvanceTask) {
	work, root := WorkOf(c.Counts), s.jobs[job.Root()]
	if root.Totals == nil || work == (Work{}) {
		return
	}
	totals := clone(root.Totals)
	if job.IsFollower() {
		totals.ByChanges = totals.ByChanges.Add(work)
	} else {
		totals.ByPasses = totals.ByPasses.Add(work)
	}
	totals.addToTimeline(c.At, work.Bytes)
	if job.Parent == "" {
		job.Totals = totals
		return
	}
	root = clone(root)
	root.Totals = totals
	s.storeJob(root)
}

// addToTimeline replaces t.Timeline with a copy that includes bytes at the given time.
func (t *Totals) addToTimeline(at, bytes int64) {
	elapsed := max(0, at-t.Began) // A new leader's clock may be behind.
	t.Step = max(t.Step, firstStep)
	merged := int64(1)
	for elapsed/t.Step >= MaxTimeline {
		t.Step *= 2
		merged *= 2
	}
	last := elapsed / t.Step
	timeline := make([]int64, max(last+1, (int64(len(t.Timeline))+merged-1)/merged))
	for i, n := range t.Timeline {
		into := int64(i) / merged
		timeline[into] = addClamped(timeline[into], n)
	}
	timeline[last] = addClamped(timeline[last], bytes)
	t.Timeline = timeline
}
