package fsm

import (
	"cmp"
	"slices"
)

// A job that a switch binds may still change its own copies. If it has a new ID each night, those are in the
// records of its predecessors: the jobs that copied the same objects to the same keys. From level 6, the entry
// of a bound job therefore outlives the job, with its Writer.Filled.

// maxPredecessors is the number of such entries that are kept for one switch.
const maxPredecessors = 64

// NeedsFilled reports whether another job may read w.Filled.
func (w *Writer) NeedsFilled() bool { return w.Restricts() || w.BoundPass != 0 }

// boundPass returns the Writer.BoundPass of a job.
func (s *State) boundPass(job *Job) int64 {
	if s.level < 6 || job.Guard == nil || !job.Guard.Earlier {
		return 0
	}
	return job.Started
}

// copiesAlike reports whether the job of w, whose record is at the given location, puts the same source
// objects under the same keys as a job with the given ends, where both write.
func (w *Writer) copiesAlike(ends *Ends, at *Location) bool {
	if at.Is(&ends.Destination) && w.hasSourceName(ends) {
		return true
	}
	other := Ends{Source: w.Source, Destination: *at}
	return ends.duplicates(&w.Source, at) || other.duplicates(&ends.Source, &ends.Destination)
}

// ForgetPredecessors drops the entries of former jobs that no switch needs any longer.
func (c *Carrier) ForgetPredecessors() {
	isPredecessor := func(w Writer) bool { return w.BoundPass != 0 && w.Left != 0 }
	for _, d := range c.Records {
		if !slices.ContainsFunc(d.Writers, isPredecessor) {
			continue
		}
		oldest, switched := c.oldestNeededPass(&d.At)
		unneeded := func(w Writer) bool { return isPredecessor(w) && (!switched || w.BoundPass < oldest) }
		c.edit(&d.At, unneeded, func(w *Writer) { w.BoundPass = 0 })
	}
}

// oldestNeededPass returns the lowest Writer.BoundPass that the switches which overlap a location keep, and
// reports whether there are any.
func (c *Carrier) oldestNeededPass(at *Location) (oldest int64, switched bool) {
	for d := range Overlapping(c.Records, at) {
		if !slices.ContainsFunc(d.Writers, func(w Writer) bool { return w.Protected != 0 }) {
			continue
		}
		var passes []int64
		for around := range Overlapping(c.Records, &d.At) {
			for i := range around.Writers {
				if pass := around.Writers[i].BoundPass; pass != 0 {
					passes = append(passes, pass)
				}
			}
		}
		slices.SortFunc(passes, func(a, b int64) int { return cmp.Compare(b, a) })
		if len(passes) > 0 {
			oldest = earliest(oldest, passes[min(len(passes), maxPredecessors)-1])
		}
		switched = true
	}
	return oldest, switched
}

// forgetPredecessors is called when a job has been removed or a switch released.
func (s *State) forgetPredecessors() {
	if s.level >= 6 {
		s.carry((*Carrier).ForgetPredecessors)
	}
}
