package fsm

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// A cron line may give its job a new ID each night. From level 6, a switch therefore keeps the routes of the
// jobs that preceded it, and binds every later job that has one of their sources.

const (
	// maxFormerRoutes is the number of routes of removed jobs that are kept for later switches.
	maxFormerRoutes = 1024
	// maxRouteBytes limits the encoded size of each list of routes in an entry, which must fit in a command.
	maxRouteBytes = 12 << 10
)

// Route is the source and the destination of one or more copy jobs.
type Route struct {
	Source      Location `json:"source,omitzero" level:"6"`
	Destination Location `json:"destination,omitzero" level:"6"`
	// Named is the path by which the jobs name the source, if that differs from Source.Path.
	Named []byte `json:"named,omitempty" level:"6"`
	// Job is the ID of the submitted job that ran last.
	Job string `json:"job,omitempty" level:"6"`
	// Arrived is when the first of the jobs began to write, and Ran when the latest pass began.
	Arrived int64 `json:"arrived,omitempty" level:"6"`
	Ran     int64 `json:"ran,omitempty" level:"6"`
}

// newRoute returns a route without the parts of the locations that differ from run to run.
func newRoute(job string, source, destination *Location) Route {
	r := Route{
		Job:         job,
		Source:      Location{Server: source.Server, Path: source.Path, Machine: source.Machine},
		Destination: Location{Server: destination.Server, Path: destination.Path, Machine: destination.Machine},
	}
	if len(source.Path) == 0 { // A list of URLs has no other identity.
		r.Source.View = source.View
	}
	return r
}

// arrival returns when a job began to write to its destination or, if that is unknown, an earlier time.
func (j *Job) arrival() int64 { return cmp.Or(j.Arrived, j.Submitted) }

// route returns the route of a job that writes.
func (j *Job) route() Route {
	r := newRoute(j.Root(), &j.Ends.Source, &j.Ends.Destination)
	r.Named, r.Arrived, r.Ran = j.namedPath("source", &j.Ends.Source), j.arrival(), j.Started
	return r
}

// sources returns r's source under its resolved path and its named one.
func (r *Route) sources() []Location { return r.Source.spellings(r.Named) }

// includesSource reports whether the source in ends is r's or a part of it, under any path of either.
func (r *Route) includesSource(ends *Ends) bool {
	return slices.ContainsFunc(r.sources(), func(own Location) bool { return ends.anySource(own.includes) })
}

// is reports whether two routes have the same ends.
func (r *Route) is(other *Route) bool {
	sameSource := r.Source.Is(&other.Source) && r.Source.View == other.Source.View
	return sameSource && bytes.Equal(r.Named, other.Named) && r.Destination.Is(&other.Destination)
}

// includes reports whether the source m is l or a part of it.
func (l *Location) includes(m *Location) bool {
	switch {
	case len(l.Path) == 0:
		return l.Server == m.Server && l.View == m.View
	case !isDirectory(l.Path):
		return l.Overlaps(m) && bytes.Equal(l.Path, m.Path)
	}
	return l.contains(m)
}

// sharesSource reports whether a job with the given ends may bring the objects that r brought. A source that
// only contains r's may be a whole disk, so it counts only if the destination contains r's too.
func (r *Route) sharesSource(ends *Ends) bool {
	if r.includesSource(ends) {
		return true
	}
	containsSource := isDirectory(ends.Source.Path) && slices.ContainsFunc(r.sources(), func(own Location) bool {
		return ends.anySource(func(l *Location) bool { return l.contains(&own) })
	})
	return containsSource && bytes.HasPrefix(r.Destination.Path, ends.Destination.Path)
}

// covers reports whether a job with the given ends reads and writes only where r does. It ignores the
// destination's server, because a copy of a switch at another address has the same routes.
func (r *Route) covers(ends *Ends) bool {
	return r.includesSource(ends) && bytes.HasPrefix(ends.Destination.Path, r.Destination.Path)
}

// withRoutes returns a list with more routes merged into it, ordered by Ran. It does not modify list.
func withRoutes(list []Route, more ...Route) []Route {
	list = slices.Clone(list)
	for _, r := range more {
		i := slices.IndexFunc(list, func(has Route) bool { return has.is(&r) })
		if i < 0 {
			list = append(list, r)
			continue
		}
		arrived := earliest(list[i].Arrived, r.Arrived)
		if r.Ran > list[i].Ran {
			list[i] = r
		}
		list[i].Arrived = arrived
	}
	slices.SortStableFunc(list, func(a, b Route) int { return cmp.Compare(a.Ran, b.Ran) })
	return list
}

// latestRoutes returns the end of an ordered list that fits in an entry. The jobs of the other routes are
// recognized only by their IDs.
func latestRoutes(list []Route) []Route {
	size := 0
	for i := range slices.Backward(list) {
		text, _ := json.Marshal(&list[i]) // always encodes
		size += len(text)
		if size > maxRouteBytes {
			return list[i+1:]
		}
	}
	return list
}

// WithFormerRoutes returns a list of the routes of removed jobs with more added. It drops those that have
// not run for the longest time, and does not modify list.
func WithFormerRoutes(list []Route, more ...Route) []Route {
	list = withRoutes(list, more...)
	return list[max(len(list)-maxFormerRoutes, 0):]
}

// Routes returns the routes of the removed jobs and of the current ones.
func (s *State) Routes() []Route {
	routes := slices.Clone(s.formerRoutes)
	for _, job := range s.AllJobs("") {
		if job.writes() {
			routes = append(routes, job.route())
		}
	}
	return routes
}

// SwitchedAt returns the time of the latest cutover that w has, or 0.
func (w *Writer) SwitchedAt() int64 {
	if n := len(w.Waves); n > 0 {
		return w.Waves[n-1].At
	}
	return w.Protected
}

// sourceArrival returns when a job with the source in ends first wrote to w's location, or 0 if none did
// before a cutover.
func (w *Writer) sourceArrival(ends *Ends) (at int64) {
	for i := range w.Routes {
		if r := &w.Routes[i]; r.sharesSource(ends) {
			at = earliest(at, r.Arrived)
		}
	}
	return at
}

// exempts reports whether an operator has released a job, under its own ID or another.
func (w *Writer) exempts(job *Job) bool {
	coversJob := func(r Route) bool { return r.covers(job.Ends) }
	return slices.Contains(w.Exempt, job.Root()) || slices.ContainsFunc(w.ExemptRoutes, coversJob)
}

// routesOf returns the routes by which a submitted job writes, or wrote, to a location.
func (list destinations) routesOf(job string, at *Location) (routes []Route) {
	for d := range list.overlapping(at) {
		for i := range d.Writers {
			w := &d.Writers[i]
			if root, _, _ := strings.Cut(w.Job, ChildSeparator); root == job && w.Found == nil {
				r := newRoute(job, &w.Source, &d.At)
				r.Named = w.SourceNamed
				routes = append(routes, r)
			}
		}
	}
	return routes
}

// exemptRoutes extends the release of a job to its routes. known holds those that the records show.
func (w *Writer) exemptRoutes(job string, known []Route) {
	earlier := slices.DeleteFunc(slices.Clone(w.Routes), func(r Route) bool { return r.Job != job })
	for _, r := range slices.Concat(known, earlier) {
		r.Arrived, r.Ran = 0, 0 // The latest release then comes last.
		w.ExemptRoutes = latestRoutes(withRoutes(w.ExemptRoutes, r))
	}
}

// NoteRoutes gives each switch those of the routes that preceded it, at any address of its server.
func (c *Carrier) NoteRoutes(routes []Route) {
	byBucket := map[[2]string][]Route{} // A migration may have thousands of buckets, each with a switch.
	for _, r := range routes {
		key := [2]string{r.Destination.Server, r.Destination.BucketName()}
		byBucket[key] = append(byBucket[key], r)
	}
	isSwitch := func(w Writer) bool { return w.Protected != 0 }
	for _, d := range c.Records {
		if !slices.ContainsFunc(d.Writers, isSwitch) {
			continue
		}
		var here []Route
		for _, server := range append(c.peers(d.At.Server), d.At.Server) {
			at := d.At
			at.Server = server
			for _, r := range byBucket[[2]string{server, at.BucketName()}] {
				if r.Destination.Overlaps(&at) {
					here = append(here, r)
				}
			}
		}
		c.edit(&d.At, isSwitch, func(w *Writer) { w.noteRoutes(here, &d.At) })
	}
}

// noteRoutes adds the routes that preceded the switch in w, and extends its releases to their routes. All
// routes must lead to at, the location of w's record.
func (w *Writer) noteRoutes(routes []Route, at *Location) {
	for _, r := range routes {
		isRetired := r.Source.Is(&w.Source) || w.retires(&r.Source, at)
		if isRetired && r.Named == nil { // The switch binds that source anyway, unless a link leaves it.
			continue
		}
		if r.Arrived < w.SwitchedAt() {
			w.Routes = latestRoutes(withRoutes(w.Routes, r))
		}
		if slices.Contains(w.Exempt, r.Job) {
			w.exemptRoutes(r.Job, []Route{r})
		}
	}
}

// noteRoutes is called after a cutover, and when the state reaches level 6.
func (s *State) noteRoutes() {
	if s.level >= 6 {
		s.carry(func(c *Carrier) { c.NoteRoutes(s.Routes()) })
	}
}

// movedRoutes returns the routes of a switch whose directory has been moved.
func movedRoutes(routes []Route, from, to []byte) []Route {
	routes = slices.Clone(routes)
	for i := range routes {
		path := &routes[i].Destination.Path
		if rest, below := bytes.CutPrefix(*path, from); below {
			*path = slices.Concat(to, rest)
		} else if bytes.HasPrefix(from, *path) {
			*path = to
		}
	}
	return routes
}
