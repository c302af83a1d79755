package fsm

import (
	"bytes"
	"slices"
)

// A cutover protects what applications do at a destination: the objects that they write, through
// Writer.Protected, and those that they delete, through Writer.Filled.

// maxFilled is the length of Writer.Filled from which later passes are no longer added.
const maxFilled = 1024

// protect sets or, if since is 0, ends the protection that a job's cutover gives its destinations.
func (s *State) protect(root *Job, since int64) {
	for _, job := range s.family(root) {
		s.updateWriter(job, func(w *Writer) {
			if w.Protected = since; since != 0 {
				w.Filled = job.records()
			}
		})
	}
}

// records returns the records of a job's pass, followed by those of the changes since it began.
func (j *Job) records() []Segment { return slices.Concat(j.Audit, j.ChangeRecords) }

// extendFilled keeps the records of a pass that wrote to a protected destination, before the next pass
// replaces them.
func (s *State) extendFilled(job *Job) {
	if job.Guard.ProtectedSince() == 0 || job.Counts.Copied+job.Counts.Deleted+job.Followed == 0 {
		return
	}
	s.updateWriter(job, func(w *Writer) {
		if len(w.Filled) < maxFilled {
			w.Filled = slices.Concat(w.Filled, job.records())
		}
	})
}

// Filling is the Writer.Filled of some job, as another job sees it. The key Prefix+K of that job is the
// key Within+K in the records.
type Filling struct {
	Prefix  []byte    `json:"prefix,omitempty" level:"3"`
	Within  []byte    `json:"within,omitempty" level:"3"`
	Records []Segment `json:"records,omitempty" level:"3"`
}

// FilledFor returns what is known about the objects that jobs have put at a job's destination, if it is
// protected. The job's own records come first.
func (s *State) FilledFor(job *Job) (all []Filling) {
	if job.IsFollower() {
		job = s.jobs[job.Owner]
	}
	if job.Guard.ProtectedSince() == 0 {
		return nil
	}
	own := job.Ends.Destination.Path
	for d := range s.destinations.overlapping(&job.Ends.Destination) {
		shared := min(len(own), len(d.At.Path))
		f := Filling{Prefix: d.At.Path[shared:], Within: own[shared:]}
		for i := range d.Writers {
			switch w := &d.Writers[i]; {
			case w.Filled == nil:
			case w.is(job.ID):
				all = slices.Insert(all, 0, Filling{Records: w.Filled})
			case bytes.Equal(own, d.At.Path), isDirectory(own) && isDirectory(d.At.Path):
				f.Records = w.Filled
				all = append(all, f)
			}
		}
	}
	return all
}

func isDirectory(path []byte) bool { return bytes.HasSuffix(path, []byte("/")) }

// Move says that the directory that was at the path From is now at To.
type Move struct {
	From []byte `json:"from,omitempty" level:"3"`
	To   []byte `json:"to,omitempty" level:"3"`
}

// MaxMoves is the maximum length of Ends.Moved.
const MaxMoves = 1024

// carryProtection extends the protection of a path to the place that its directory has been moved to.
func (s *State) carryProtection(path []byte, to *Location) {
	from := Location{Server: to.Server, Path: path, Machine: to.Machine}
	if from.Is(to) || !isDirectory(path) {
		return
	}
	for d := range s.destinations.overlapping(&from) {
		at := *to
		at.Path = slices.Concat(to.Path, d.At.Path[min(len(path), len(d.At.Path)):])
		for _, w := range d.Writers {
			writers := s.destinations.writersAt(&at)
			if w.Protected == 0 || slices.ContainsFunc(writers, func(v Writer) bool { return v.Protected == w.Protected }) {
				continue
			}
			carried := Writer{Job: w.Job, Source: w.Source, Inode: w.Inode, Left: s.index, Disowned: true, Protected: w.Protected}
			if len(d.At.Path) >= len(path) {
				carried.Filled = w.Filled
			}
			s.destinations = s.destinations.with(&at, append(writers, carried))
			s.admitAround(&at)
		}
	}
}

// segments returns the segments that the records refer to.
func (list destinations) segments() (all []Segment) {
	for _, d := range list {
		for i := range d.Writers {
			all = append(all, d.Writers[i].Filled...)
			if found := d.Writers[i].Found; found != nil {
				all = append(all, found.Failed...)
			}
		}
	}
	return all
}
