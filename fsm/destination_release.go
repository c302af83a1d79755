package fsm

import (
	"bytes"
	"slices"
)

// maxReleased is the maximum length of Paths.
const maxReleased = 100

// Paths holds paths relative to a destination. One that ends in a slash stands for all keys below it,
// and any other for a single key.
type Paths [][]byte

// Contains reports whether a key, or every key below a path that ends in a slash, is in one of the parts.
func (parts Paths) Contains(key string) bool {
	return slices.ContainsFunc(parts, func(p []byte) bool {
		if isDirectory(p) && len(key) > len(p) {
			return key[:len(p)] == string(p)
		}
		return key == string(p)
	})
}

// OrAll returns the parts or, if there are none, the empty prefix.
func (parts Paths) OrAll() Paths {
	if len(parts) == 0 {
		return Paths{nil}
	}
	return parts
}

// ReleaseDestination ends the protection that cutovers give a destination, and forgets the jobs that
// have left it and the findings of verify jobs. Moved objects stay protected.
type ReleaseDestination struct {
	At Location `json:"at,omitzero" level:"3"`
	// Moves gives up the objects that were moved to At instead.
	Moves bool `json:"moves,omitempty" level:"4"`
	// Nested applies the release to exactly the keys at At, whichever records above or below it protect
	// them. It forgets no jobs or findings.
	Nested bool `json:"nested,omitempty" level:"4"`
	// Except holds paths below At, in the form of Location.Path, that stay protected. A record above At
	// ignores it, unless it has Writer.Only.
	Except Paths `json:"except,omitempty" level:"4"`
	// Selection is the Spec.Selection that Except comes from. A cutover with the same one left those paths out.
	Selection string `json:"selection,omitempty" level:"4"`
	// Job, if not "", releases only that job, which wrote to At before the cutovers. From level 6, that
	// includes the jobs with its source and destination.
	Job string `json:"job,omitempty" level:"5"`
}

// Apply returns the ordered records after the release. It does not modify them.
func (c ReleaseDestination) Apply(records []*Destination) ([]*Destination, error) {
	return c.apply(records, MaxLevel)
}

func (c ReleaseDestination) apply(records []*Destination, level int) ([]*Destination, error) {
	if len(c.Job) > maxName {
		return nil, invalid("the ID of the job is too long")
	}
	list := destinations(records)
	for d := range list.overlapping(&c.At) {
		if !c.Nested && !d.At.Is(&c.At) || c.Except.Contains(string(d.At.Path)) {
			continue
		}
		writers := slices.Clone(d.Writers)
		for i := range writers {
			w := &writers[i]
			c.release(w, d.At.Path, c.At.Path[min(len(c.At.Path), len(d.At.Path)):])
			if level >= 6 && slices.Contains(w.Exempt, c.Job) {
				w.exemptRoutes(c.Job, list.routesOf(c.Job, &d.At))
			}
			if max(len(w.Released), len(w.ReleasedMoves), len(w.Exempt)) > maxReleased {
				return nil, invalid("more than %d parts of a destination cannot be released one by one", maxReleased)
			}
		}
		list = list.with(&d.At, writers)
	}
	return list, nil
}

// release applies the release to a part of w's destination, which is at the given path, or to all of it if
// part is empty.
func (c ReleaseDestination) release(w *Writer, at, part []byte) {
	add := func(parts Paths, protects bool) Paths {
		if !protects || parts.Contains(string(part)) {
			return parts
		}
		return append(slices.Clip(parts), bytes.Clone(part))
	}
	kept := c.keptPrefixes(w, at, part)
	switch {
	case c.Job != "":
		if w.Protected != 0 && !slices.Contains(w.Exempt, c.Job) {
			w.Exempt = append(slices.Clip(w.Exempt), c.Job)
		}
	case len(part) > 0 && c.Moves:
		w.ReleasedMoves = add(w.ReleasedMoves, w.Moves)
	case c.Moves:
		w.Moves, w.Moved, w.Unsettled, w.Moving, w.ReleasedMoves = false, nil, nil, false, nil
	case len(kept) > 0, len(part) > 0 && w.Only == nil:
		w.Only = kept
		w.Released = add(w.Released, len(part) > 0 && w.protects(part))
	default:
		w.endSwitch()
		w.Attempted = 0
		if !c.Nested && w.Left != 0 {
			w.Disowned, w.Brought, w.Filter, w.Found, w.Copies = true, 0, "", nil, nil
		}
	}
}

// keptPrefixes returns the Writer.Only that is left after the release. The arguments are those of release.
func (c ReleaseDestination) keptPrefixes(w *Writer, at, part []byte) Paths {
	whole := len(part) == 0
	kept := slices.DeleteFunc(slices.Clone(w.Only), func(p []byte) bool {
		return whole || Paths{part}.Contains(string(p))
	})
	honorsExcept := w.Only != nil || whole && w.Selection != c.Selection // See those two fields of c.
	if !honorsExcept {
		return kept
	}
	for _, path := range c.Except {
		p, below := bytes.CutPrefix(path, at)
		if below && w.protects(p) && !kept.Contains(string(p)) {
			kept = append(kept, p)
		}
	}
	return kept
}

func (s *State) releaseDestination(c ReleaseDestination) error {
	if len(c.At.Path) > 2*maxKey && s.level >= 4 {
		return invalid("the location is too long")
	}
	if !c.Nested && s.destinations.writersAt(&c.At) == nil {
		return nil // The command was already applied.
	}
	released, err := c.apply(s.destinations, s.level)
	if err != nil {
		return err
	}
	s.destinations = released
	s.admitAround(&c.At)
	s.forgetPredecessors()
	return nil
}
