package destinations

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
)

// entry is what one job has done at one destination, in shared form. DESIGN.md describes the forms.
type entry struct {
	fsm.Writer
	at fsm.Location
	// stored is the entry as a job's state has it. It is zero for an entry of the record.
	stored fsm.Writer
}

// isOwn reports whether an entry of a state comes from that state's job, and was not loaded from the record.
func (e *entry) isOwn() bool { return e.stored.ID == "" }

// concerns reports whether a job that works at a location needs the entry of another job.
func (e *entry) concerns(l fsm.Location) bool {
	switch {
	case l.Overlaps(&e.at):
		return true
	case e.NamesMoved() && e.Activity == "" && l.Overlaps(&e.Source): // It shows which objects have left.
		return true
	case e.Protected != 0 && e.mayRetire(l): // A job that goes back needs the records of the switch.
		return true
	case l.SameBucket(&e.at) && (e.Bucket != nil || e.Protected != 0): // Settings apply to a whole bucket.
		return true
	case e.Bucket != nil && (l.Overlaps(&e.Source) || l.SameBucket(&e.Source)): // It describes a copy of the bucket.
		return true
	}
	// A protected directory may have been moved to the job's destination.
	return e.Protected != 0 && l.Server == "file" && e.at.Server == l.Server
}

// mayRetire reports whether l overlaps the entry's source at any of its addresses.
func (e *entry) mayRetire(l fsm.Location) bool {
	if slices.Contains(e.Aliases, l.Server) {
		l.Server = e.Source.Server
	}
	return l.Server != "file" && l.Overlaps(&e.Source) // Files have no versions.
}

// entriesIn returns the entries of the record, by ID.
func entriesIn(records []*fsm.Destination) map[string]entry {
	all := map[string]entry{}
	for _, d := range records {
		for _, w := range d.Writers {
			all[w.ID] = entry{Writer: w, at: d.At}
		}
	}
	return all
}

// entriesOf returns the entries of a job's state, by ID. ended is set if the job's process is not working
// on it.
func entriesOf(s *fsm.State, ended bool) map[string]entry {
	var nonce []byte
	if jobs := s.AllJobs(""); len(jobs) > 0 {
		nonce = jobs[0].Nonce // Its children have the same.
	}
	all := map[string]entry{}
	for _, d := range s.Destinations() {
		for _, stored := range d.Writers {
			e := entry{Writer: sharedForm(s.Complete(stored), s.Job(stored.Job), ended), at: d.At, stored: stored}
			if e.isOwn() {
				sum := sha256.Sum256(fmt.Appendf(slices.Clip(nonce), "%q %s %d", stored.Job, d.ID(), stored.Left))
				e.ID = fmt.Sprintf("%x", sum[:8])
			}
			all[e.ID] = e
		}
	}
	return all
}

// sharedForm converts an entry of a state, apart from its ID. Its job j may be nil if that has left the
// destination. ended is as for entriesOf.
func sharedForm(w fsm.Writer, j *fsm.Job, ended bool) fsm.Writer {
	own, current := w.ID == "", w.Left == 0
	switch {
	case current && ended: // An interrupted pass has not saved its baseline.
		w.Brought, w.Filter = j.PendingBaseline()
		w.Moving = w.Moving && !j.Rests()
	case current && w.Brought == 0: // The job may have taken over another one's baseline.
		w.Brought, w.Filter = j.Limits.Delete.Brought, j.Limits.Delete.PendingFilter
	}
	if own && ended || w.Activity == fsm.MoveStopped {
		w.Activity, w.BusySince = "", 0
	}
	w.Left, w.Disowned, w.ActivityIndex = 1, true, 0 // Raft indexes mean nothing in another state.
	if !w.NeedsFilled() {
		w.Filled = nil
	}
	return w
}

// storedForm converts an own entry back for an fsm.LoadedEntry, which keeps the state's segments. stored is
// the entry that it replaces.
func storedForm(w fsm.Writer, stored *fsm.Writer) fsm.Writer {
	w.ID, w.Left, w.Disowned = "", stored.Left, stored.Disowned
	w.Filled, w.Moved, w.Unsettled, w.Sightings = nil, nil, nil, nil
	w.Moving = w.Moving && w.Left != 0 // fsm.State.Complete derives it for a current entry.
	return w
}

// blank returns the part of an entry that identifies it. It stands for an entry that is absent.
func blank(w *fsm.Writer) fsm.Writer {
	return fsm.Writer{
		ID: w.ID, Job: w.Job, Source: w.Source,
		PathNames: fsm.PathNames{SourceNamed: w.SourceNamed, Named: w.Named}, Inode: w.Inode, Left: 1,
		Disowned: true,
	}
}

// put stores an entry in the record, or removes it if it does not matter.
func (c *contents) put(e *entry) {
	var writers []fsm.Writer
	for d := range fsm.Overlapping(c.Destinations, &e.at) {
		if d.At.Is(&e.at) {
			writers = slices.DeleteFunc(slices.Clone(d.Writers), func(w fsm.Writer) bool { return w.ID == e.ID })
		}
	}
	c.Destinations = fsm.WithWriters(c.Destinations, &e.at, append(writers, e.Writer))
}
