package api

import (
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

// Done is what needs no more work: the objects that are found, the bytes that have arrived of those in flight, and the objects that
// interrupted tasks did, which are counted when they are found again. Failed objects that a retry has yet to try are not done.
type Done struct {
	Objects int64 `json:"objects"`
	Bytes   int64 `json:"bytes"`
	OfBytes int64 `json:"of_bytes"`          // all that there are; more than those listed where a list tells no sizes
	Guessed bool  `json:"guessed,omitempty"` // OfBytes takes the objects to come to be as large as those that are done
}

// WorkDone is Done, also where the document leaves that out.
func (j *Job) WorkDone() Done {
	if j.Done != nil {
		return *j.Done
	}
	return Done{Objects: j.Objects.Found, Bytes: j.Bytes.Found, OfBytes: max(j.Bytes.Listed, j.Bytes.Found)}
}

// Percent is how much of what is listed is done, by bytes and objects together. It is 100 only where nothing is left: a pass that
// runs may have counted all, and still retry or delete.
func (j *Job) Percent() int {
	done := j.WorkDone()
	if j.ListingDone && done.Objects >= j.Objects.Listed && j.State != fsm.Running {
		return 100
	}
	all := scheduler.Work{Objects: j.Objects.Listed, Bytes: done.OfBytes}
	return min(99, int(100*scheduler.Work{Objects: done.Objects, Bytes: done.Bytes}.Share(all)))
}

// Arrived is what people are shown as moved. Moved alone lacks objects in flight, what a store copied by itself, and what was sent before
// an interruption.
func (b Bytes) Arrived() int64 { return max(b.Moved, b.Copied+b.InFlight) }
