package fsm

// A migration goes back if it reverses a switch that the records know. Without such a record, it is an
// ordinary migration to buckets that exist.

// ReversedBy reports whether a copy between the given ends reverses the switch in w, whose record is at the
// given location: it reads the switched location, and writes to the source that the switch retired.
func (w *Writer) ReversedBy(ends *Ends, at *Location) bool {
	return w.Protected != 0 && at.Overlaps(&ends.Source) && w.retires(&ends.Destination, at)
}

// ReversedSwitch returns the entry of the latest switch that a copy between the given ends reverses, or nil.
func ReversedSwitch(records []Destination, ends *Ends) (latest *Writer) {
	for _, d := range records {
		for i := range d.Writers {
			w := &d.Writers[i]
			if w.ReversedBy(ends, &d.At) && (latest == nil || w.Protected > latest.Protected) {
				latest = w
			}
		}
	}
	return latest
}
