package fsm

import (
	"bytes"
	"slices"
)

// A directory may be renamed, or go to another disk while a link keeps its old path. The node that opens a job
// finds that out (Ends.Moved), and the entries are then copied to the new path. From level 6, that applies to
// all directories with moved objects, and a release of such a copy lasts.

// FollowDirectories protects the moved objects at the new paths of the directories that a job uses. was holds
// the ends of the job's last pass, and may be nil.
func (c *Carrier) FollowDirectories(was, ends *Ends) {
	for _, m := range ends.SourceMoved {
		c.followDirectory(m, &ends.Source)
	}
	for _, m := range ends.Moved {
		c.followDirectory(m, &ends.Destination)
	}
	// An edit clears Job.Ends, so the same path now leads elsewhere.
	if was != nil && was.Destination.Server == "file" && ends.Destination.Server == "file" {
		c.followDirectory(Move{From: was.Destination.directory(), To: ends.Destination.directory()}, &ends.Destination)
	}
}

// DestinationsFor returns the records as a job must see them that has just been opened with the given ends. Its
// directory may have been moved during a pause, and the records follow only when the next pass begins.
func (s *State) DestinationsFor(job string, ends *Ends) []*Destination {
	c := &Carrier{Records: s.destinations, Index: s.index, Complete: s.Complete}
	if j := s.jobs[job]; j != nil {
		c.FollowDirectories(j.Ends, ends)
	}
	return c.Records
}

// followDirectory copies the entries for one Move, which was found on the machine of the given location.
func (c *Carrier) followDirectory(m Move, on *Location) {
	if bytes.Equal(m.From, m.To) || !isDirectory(m.From) || !isDirectory(m.To) {
		return
	}
	from := &Location{Server: on.Server, Path: m.From, Machine: on.Machine}
	to := &Location{Server: on.Server, Path: m.To, Machine: on.Machine}
	for d := range Overlapping(c.Records, from) {
		for _, w := range d.Writers {
			// If one directory contains the other, the copies must not be copied again.
			if !from.Overlaps(to) || !w.CameFrom(from) {
				c.relocateMoves(d, c.Complete(w), from, to)
			}
		}
	}
}

// relocateMoves is like copyMoves, but copies each version of an entry only once.
func (c *Carrier) relocateMoves(d *Destination, w Writer, from, to *Location) {
	copied, at, ok := w.movesCopy(d, from, to)
	if !ok {
		return
	}
	version := copied.movesVersion()
	if destinations(c.Records).hasRelocated(at, version) {
		return
	}
	c.put(&w, copied, from, at)
	isCopy := func(v Writer) bool { return v.Origin == copied.Origin && bytes.Equal(v.Within, copied.Within) }
	c.edit(at, isCopy, func(v *Writer) { v.Relocated = version })
}

// movesVersion returns the Writer.Relocated for a copy of moved objects or sightings.
func (w *Writer) movesVersion() string {
	records := w.Sightings
	if w.NamesMoved() {
		records = slices.Concat(w.Moved, w.Unsettled)
	}
	parts := []any{"moves", w.Within}
	for i := range records {
		parts = append(parts, records[i].Name)
	}
	return shortDigest(parts...)
}

// hasRelocated reports whether a version of an entry has been copied to a location. The copy may have been
// released since, and another one would undo that.
func (list destinations) hasRelocated(at *Location, version string) bool {
	return slices.ContainsFunc(list.writersAt(at), func(w Writer) bool { return w.Relocated == version })
}
