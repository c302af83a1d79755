package fsm

import (
	"bytes"
	"encoding/hex"
	"path"
	"slices"
	"strings"
)

// Locations are resolved, so the same command has another source once a link in its path leads elsewhere. From
// level 6, entries and routes therefore keep the path that their job names. The node that opens a job resolves
// those paths again, and reports the ones that now lead to its source (Ends.SourceAliases).

// namedPath returns the path by which a job's spec names l, which is its "source" or its "destination". The
// result has the form of Location.Path. It is nil if it equals l.Path, or if l is not on a file system.
func (j *Job) namedPath(side string, l *Location) []byte {
	escaped, isFile := strings.CutPrefix(locationURL(j.Spec, side), "file://")
	if !isFile || l.Server != "file" {
		return nil
	}
	name := unescapePath(escaped)
	key := string(l.Path[len(l.directory()):]) // "" unless the job copies a single file
	if key != "" {
		name = strings.TrimSuffix(name, "/"+key)
	}
	name = strings.TrimSuffix(path.Clean("/"+name), "/") + "/" + key
	if name == string(l.Path) {
		return nil
	}
	return []byte(name)
}

// unescapePath decodes the percent escapes in the path of a URL. This package must not import net/url.
func unescapePath(escaped string) string {
	parts := strings.Split(escaped, "%")
	for i := 1; i < len(parts); i++ {
		digits := parts[i][:min(2, len(parts[i]))]
		decoded, _ := hex.DecodeString(digits) // The URL of a job that has run is valid.
		parts[i] = string(decoded) + parts[i][len(digits):]
	}
	return strings.Join(parts, "")
}

// spellings returns l, followed by l with each of the given paths that is not nil.
func (l *Location) spellings(paths ...[]byte) []Location {
	all := []Location{*l}
	for _, p := range paths {
		if p != nil {
			other := *l
			other.Path = p
			all = append(all, other)
		}
	}
	return all
}

// withinSwitch returns a job as the switch of a location judges it. A source in that location is the
// applications' data, even if a link has given it the path of an old source.
func (j *Job) withinSwitch(at *Location) *Job {
	if j.Ends.SourceAliases == nil || !at.contains(&j.Ends.Source) {
		return j
	}
	j = clone(j)
	j.Ends = clone(j.Ends)
	j.Ends.SourceAliases = nil
	return j
}

// anySource reports whether matches is true for the source under its own path or an alias.
func (e *Ends) anySource(matches func(*Location) bool) bool {
	return slices.ContainsFunc(e.Source.spellings(e.SourceAliases...), func(l Location) bool { return matches(&l) })
}

// SwitchedSources returns the paths under which the switches that overlap a location know source directories.
func SwitchedSources(records []*Destination, at *Location) (sources []Location) {
	for d := range Overlapping(records, at) {
		for i := range d.Writers {
			w := &d.Writers[i]
			if w.Protected == 0 {
				continue
			}
			sources = withLocations(sources, w.Source)
			for _, r := range slices.Concat(w.Routes, w.ExemptRoutes) {
				sources = withLocations(sources, r.sources()...)
			}
		}
	}
	return slices.DeleteFunc(sources, func(l Location) bool { return l.Server != "file" })
}

// hasSourceName reports whether w's job named a path that now leads to the source in ends.
func (w *Writer) hasSourceName(ends *Ends) bool {
	return slices.ContainsFunc(w.Source.spellings(w.SourceNamed), func(name Location) bool {
		isName := func(alias []byte) bool { return bytes.Equal(alias, name.Path) }
		return name.Machine == ends.Source.Machine && slices.ContainsFunc(ends.SourceAliases, isName)
	})
}

// NoteNames gives the entries of directories the paths that their jobs name, which levels below 6 did not keep.
func (c *Carrier) NoteNames() {
	for _, job := range c.Jobs() {
		if !job.writes() {
			continue
		}
		at := job.Ends.Destination
		if at.Path = job.namedPath("destination", &at); at.Path == nil {
			continue
		}
		lacksName := func(w Writer) bool { return w.Job == job.ID && w.Origin == "" && w.Named == nil }
		c.edit(&job.Ends.Destination, lacksName, func(w *Writer) { w.Named = at.directory() })
	}
}
