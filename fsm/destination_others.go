package fsm

import (
	"bytes"
	"slices"
)

// A watching job sees only its source. If another job writes to its destination or finds differences
// there, Watch.Outdated records that, so that the cutover does not rely on an earlier pass.

// noteProgress is called with the results that a task of a job has committed.
func (s *State) noteProgress(job *Job, c *AdvanceTask) {
	if job.IsFollower() {
		job = s.jobs[job.Owner]
	}
	wrote := job.Type == TypeCopy && c.Counts.Copied+c.Counts.Deleted > 0
	differs := job.Type == TypeVerify && c.Counts.Failed > 0
	if job.Ends == nil || !wrote && !differs {
		return
	}
	for d := range s.destinations.overlapping(&job.Ends.Destination) {
		for _, w := range d.Writers {
			if w.Left != 0 {
				continue
			}
			root := s.jobs[s.jobs[w.Job].Root()]
			switch {
			case root.ID == job.Root() || !root.Watching() || root.Cutover().Switched != 0:
			case wrote:
				s.outdate(root, "job "+job.Root()+" has written to the destination")
			default:
				s.adoptDifferences(s.jobs[w.Job], job.Ends, c.Failed)
				s.outdate(s.jobs[root.ID], "job "+job.Root()+" has found differences at the destination")
			}
		}
	}
}

// outdate makes the cutover of a watching job wait for another pass.
func (s *State) outdate(old *Job, reason string) {
	if old.Watch.Outdated != nil && old.Watch.Outdated.Pass > old.Pass {
		return
	}
	job := old.withOwnWatch()
	job.Watch.Outdated = &Gap{Reason: reason, Pass: job.Pass + 1}
	if c := job.Cutover(); c.Stage != "" {
		job.openGap(reason, c.Stopped)
	}
	s.putJob(job)
}

// adoptDifferences adds the failures of a verify job with the given ends to the backlog of a copy job,
// because an ordinary comparison would skip a corrupt object whose listing entry looks correct. If the
// two jobs name the objects differently, the entry covers all that the verify job may have seen. A job
// with update is exempt, because it would take a newer object for a copy of its own that failed.
func (s *State) adoptDifferences(old *Job, checked *Ends, failed *Segment) {
	own := old.Ends
	if failed == nil || own == nil || !own.Source.sameStorage(&checked.Source) || objectOf(old.Spec)["update"] != nil {
		return
	}
	entry := BacklogEntry{Segment: failed.Name, Manifest: failed.Manifest, EndLine: failed.Lines, Failed: true}
	if !bytes.Equal(own.Source.Path, checked.Source.Path) || !bytes.Equal(own.Destination.Path, checked.Destination.Path) {
		entry = BacklogEntry{}
		if prefix, below := bytes.CutPrefix(checked.Destination.Path, own.Destination.Path); below && len(prefix) > 0 {
			entry.From, entry.To = prefix, slices.Concat(bytes.TrimSuffix(prefix, []byte("/")), []byte("0")) // '0' follows '/'.
		}
	}
	entry.Kept, entry.Selection = keptNext, coverageOf(old.Spec).selection()
	job := clone(old)
	job.Carried = compactBacklog(append(slices.DeleteFunc(slices.Clone(old.Carried), func(u BacklogEntry) bool {
		return u.Kept == keptNext && u.Selection == entry.Selection && u.within(entry)
	}), entry))
	s.storeJob(job)
}
