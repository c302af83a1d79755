package fsm

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"
)

// Protection follows the data: to the destination of a migration, and to the new address of a remote. The
// entries are copied, so both places stay protected, and each can be released individually.

// maxAddresses is the number of remotes from which those whose servers have no records are forgotten.
const maxAddresses = 1024

// Address is the Location.Server that a remote stands for.
type Address struct{ Remote, Server string }

// Addresses returns the addresses of the remotes that a job uses with the given ends.
func (j *Job) Addresses(ends *Ends) []Address {
	var sides struct{ Source, Destination remoteUse }
	_ = json.Unmarshal(j.Spec, &sides) // An unreadable spec uses no remote.
	all := []Address{{sides.Source.Name, ends.Source.Server}, {sides.Destination.Name, ends.Destination.Server}}
	return slices.DeleteFunc(all, func(a Address) bool { return a.Remote == "" })
}

// CameFrom reports whether w is a copy of an entry that protects the given location.
func (w *Writer) CameFrom(l *Location) bool {
	return slices.ContainsFunc(w.Via, func(via Location) bool { return via.Overlaps(l) })
}

// Carrier copies entries between the records of a cluster or a state directory. Its methods replace Records,
// Addresses and Links instead of modifying them.
type Carrier struct {
	Records   []*Destination
	Addresses map[string]string // the last known server of each remote
	Links     Links
	Index     uint64 // the Writer.Left of new copies
	// Complete is State.Complete.
	Complete func(Writer) Writer
	// Jobs returns all jobs. It may be slow.
	Jobs func() []*Job

	changed []Location // the records that have been replaced
}

// Upgrade makes the copies that earlier levels did not make.
func (c *Carrier) Upgrade() {
	type event struct {
		at    int64
		apply func()
	}
	var events []event
	for _, job := range c.Jobs() {
		if job.Ends == nil {
			continue
		}
		events = append(events, event{job.Started, func() {
			c.Follow(job.Addresses(job.Ends)...)
			if job.IsMigration() {
				c.Inherit(&job.Ends.Source, &job.Ends.Destination)
			}
		}})
	}
	for _, d := range c.Records {
		for _, w := range d.Writers {
			if w.Protected != 0 {
				events = append(events, event{w.Protected, func() { c.Inherit(&w.Source, &d.At) }})
			}
		}
	}
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	for _, e := range events {
		e.apply()
	}
}

// Inherit protects, at the destination of a migration, the objects that were moved to its source.
func (c *Carrier) Inherit(from, to *Location) {
	if !isDirectory(from.Path) || !isDirectory(to.Path) || from.Is(to) {
		return
	}
	c.inherit(from, to)
	for _, at := range atPeers(c.peers(to.Server), to, from) {
		c.inherit(from, at)
	}
}

func (c *Carrier) inherit(from, to *Location) {
	for d := range Overlapping(c.Records, from) {
		for _, w := range d.Writers {
			// If one location contains the other, the copies must not be copied again.
			if !from.Overlaps(to) || !w.CameFrom(from) {
				c.copyMoves(d, c.Complete(w), from, to)
			}
		}
	}
}

// Relocate is the rule of level 5 that FollowDirectories has replaced.
func (c *Carrier) Relocate(ends *Ends) {
	for _, m := range ends.Moved {
		from, to := ends.Destination, ends.Destination
		from.Path, to.Path = m.From, m.To
		// Once the switch has followed, another copy would undo a release.
		if !slices.ContainsFunc(destinations(c.Records).writersAt(&to), func(w Writer) bool { return w.Protected != 0 }) {
			c.Inherit(&from, &to)
		}
	}
}

// Follow notes the present addresses of remotes, and extends the protection of their former ones to them.
func (c *Carrier) Follow(addresses ...Address) {
	for _, a := range addresses {
		was := c.Addresses[a.Remote]
		if a.Server == "" || a.Server == was {
			continue
		}
		if was != "" {
			c.copyServer(was, a.Server)
			c.Links = c.Links.with(AddressChange{a.Remote, was, a.Server})
			c.Mirror()
		}
		c.Addresses = cloneMap(c.Addresses)
		if len(c.Addresses) >= maxAddresses {
			c.forgetUnusedAddresses()
		}
		c.Addresses[a.Remote] = a.Server
	}
}

func (c *Carrier) forgetUnusedAddresses() {
	used := map[string]bool{}
	for _, d := range c.Records {
		used[d.At.Server] = true
		for i := range d.Writers {
			for _, server := range d.Writers[i].sourceServers() {
				used[server] = true
			}
		}
	}
	maps.DeleteFunc(c.Addresses, func(_, server string) bool { return !used[server] })
}

// sourceServers returns all known addresses of w's source.
func (w *Writer) sourceServers() []string { return append(slices.Clip(w.Aliases), w.Source.Server) }

// copyServer copies the switches and the moved objects on one server to the same paths on another.
func (c *Carrier) copyServer(was, now string) {
	linked := slices.Contains(c.peers(was), now)
	for _, d := range c.Records {
		if d.At.Server != was {
			continue
		}
		to := &Location{Server: now, Path: d.At.Path}
		for _, w := range d.Writers {
			w = c.Complete(w)
			returns := slices.ContainsFunc(w.Via, func(via Location) bool { return via.Is(to) })
			if returns || linked && w.Origin == "" { // Another copy would undo a release.
				w.Protected, w.Moves, w.Moved, w.Unsettled = 0, false, nil, nil
			}
			c.copyMoves(d, w, &d.At, to)
			c.copySwitch(d, w, to)
		}
	}
}

// copyMoves copies the moved objects and the sightings of the entry w of d, as far as they are below from.
func (c *Carrier) copyMoves(d *Destination, w Writer, from, to *Location) {
	if copied, at, ok := w.movesCopy(d, from, to); ok {
		c.put(&w, copied, from, at)
	}
}

// movesCopy returns the entry that copyMoves makes, and its location. ok is false if there is nothing to copy.
func (w *Writer) movesCopy(d *Destination, from, to *Location) (copied Writer, at *Location, ok bool) {
	span, ok := spanOf(from, d, w.Job, w.ReleasedMoves)
	hasRecords := w.NamesMoved() || w.Sightings != nil
	if !ok || !hasRecords {
		return Writer{}, nil, false
	}
	within := from.Path[min(len(from.Path), len(d.At.Path)):]
	copied = Writer{
		Job: w.Job, Source: w.Source,
		Provenance: Provenance{Origin: w.movesOrigin(d), Within: slices.Concat(w.Within, within)},
		Moves:      w.Moves, MovedRecords: MovedRecords{Moved: w.Moved, Unsettled: w.Unsettled},
		SwitchScope:  SwitchScope{ReleasedMoves: w.ReleasedMoves},
		MoveActivity: MoveActivity{Sightings: w.Sightings},
	}
	if len(within) > 0 {
		copied.Source.Path, copied.ReleasedMoves = slices.Concat(w.Source.Path, within), span.Except
	}
	return copied, &Location{Server: to.Server, Path: slices.Concat(to.Path, span.Prefix), Machine: to.Machine}, true
}

// copySwitch copies the switch in the entry w of d, if it has one.
func (c *Carrier) copySwitch(d *Destination, w Writer, to *Location) {
	if w.Protected == 0 {
		return
	}
	copied := Writer{
		Job: w.Job, Source: w.Source, Provenance: Provenance{Origin: w.switchOrigin(d)},
		Aliases: w.Aliases,
		EarlierWriters: EarlierWriters{
			Earlier: c.earlierSources(&d.At, &w), Routes: w.Routes, ExemptRoutes: w.ExemptRoutes,
		},
		Protected: w.Protected, Filled: w.Filled,
		SwitchScope: SwitchScope{Released: w.Released, Only: w.Only, Selection: w.Selection},
		SourceInode: w.SourceInode, Vanished: w.Vanished, Identities: w.Identities,
	}
	if w.Source.Server == d.At.Server { // The migration stayed within the server.
		copied.Source.Server, copied.Aliases = to.Server, w.sourceServers()
	}
	c.put(&w, copied, &d.At, to)
}

// earlierSources returns w.Earlier with the sources of the jobs that wrote to a location before the switch in w.
func (c *Carrier) earlierSources(at *Location, w *Writer) []Location {
	sources := slices.Clone(w.Earlier)
	for _, job := range c.Jobs() {
		if !job.writes() || !job.Ends.Destination.Overlaps(at) {
			continue
		}
		switch r := w.relationTo(job, at); {
		case r.binding() == boundForOthers:
			sources = withLocations(sources, job.Ends.Source)
		case r.exempt:
			sources = slices.DeleteFunc(sources, func(l Location) bool { return l.Is(&job.Ends.Source) })
		}
	}
	return withLocations(nil, sources...)
}

// movesOrigin and switchOrigin return the Writer.Origin for the two kinds of copies of an entry of d.
func (w *Writer) movesOrigin(d *Destination) string {
	return cmp.Or(w.Origin, shortDigest("moves", d.ID(), w.Job, w.ID, w.Left))
}

func (w *Writer) switchOrigin(d *Destination) string {
	return cmp.Or(w.Origin, shortDigest("switch", d.ID(), w.Job, w.Protected))
}

func shortDigest(parts ...any) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendln(nil, parts...)))
}

// put stores a copy of an entry in the record at a location, or brings an earlier copy up to date.
func (c *Carrier) put(of *Writer, copied Writer, from, at *Location) {
	d := &Destination{At: *at}
	copied.Left, copied.Disowned, copied.Via = c.Index, true, withLocations(of.Via, *from)
	if of.ID != "" {
		copied.ID = shortDigest(copied.Origin, d.ID(), copied.Within)
	}
	writers := destinations(c.Records).writersAt(at)
	i := slices.IndexFunc(writers, func(w Writer) bool {
		sameOrigin := w.movesOrigin(d) == copied.Origin || w.switchOrigin(d) == copied.Origin
		return sameOrigin && slices.Equal(w.Within, copied.Within)
	})
	switch {
	case i < 0:
		writers = append(writers, copied)
	case writers[i].Origin != "": // Otherwise the copy has come back to its original.
		writers[i].refresh(&copied, of.Origin == "")
	}
	c.store(at, writers)
}

// refresh updates the copy w with another copy of the same entry. Unless that comes directly from the
// original, it may be older than w, and so only adds records.
func (w *Writer) refresh(copied *Writer, direct bool) {
	was := *w
	w.Via = withLocations(w.Via, copied.Via...)
	if countLines(copied.Sightings) > countLines(w.Sightings) {
		w.Sightings = copied.Sightings
	}
	switch {
	case direct && copied.Protected != 0:
		w.Filled, w.Only, w.Released, w.Earlier = copied.Filled, copied.Only, copied.Released, copied.Earlier
	case !copied.Moves:
	case direct:
		w.Moves, w.Moved, w.Unsettled = true, copied.Moved, copied.Unsettled
	default:
		w.Moves, w.Moved = true, withSegments(w.Moved, copied.Moved)
		w.addUnsettled(copied.Unsettled)
	}
	if countLines(w.Moved) != countLines(was.Moved) { // The move has run again, which ends a release.
		w.ReleasedMoves = copied.ReleasedMoves
	}
	if !reflect.DeepEqual(&was, w) {
		w.Left = copied.Left // Jobs then read the records again.
	}
}

// store replaces the writers of a location.
func (c *Carrier) store(at *Location, writers []Writer) {
	if !reflect.DeepEqual(writers, destinations(c.Records).writersAt(at)) {
		c.Records, c.changed = WithWriters(c.Records, at, writers), append(c.changed, *at)
	}
}

// withLocations returns a list with the given places added, unless it has them. It does not modify list.
func withLocations(list []Location, more ...Location) []Location {
	for _, l := range more {
		if !slices.ContainsFunc(list, func(has Location) bool { return has.Is(&l) }) {
			list = append(slices.Clip(list), Location{Server: l.Server, Path: l.Path, Machine: l.Machine})
		}
	}
	return list
}

// carry lets a function copy entries, and puts the result into effect. A local job leaves that to the record
// of its state directory, which has the entries of all jobs.
func (s *State) carry(change func(*Carrier)) {
	if s.level < 5 || len(s.seenEntries) > 0 {
		return
	}
	c := &Carrier{Records: s.destinations, Addresses: s.addresses, Links: s.links, Index: s.index, Complete: s.Complete}
	c.Jobs = sync.OnceValue(func() []*Job { return s.AllJobs("") })
	change(c)
	c.Mirror()
	s.destinations, s.addresses, s.links = c.Records, c.Addresses, c.Links
	for i := range c.changed {
		s.admitAround(&c.changed[i])
	}
}

// arrive is called before a pass of a job is located at the given ends. It returns the job as it is stored then.
func (s *State) arrive(old *Job, ends *Ends, at int64) *Job {
	if s.level < 5 {
		return old
	}
	arrives := old.arrivesAt(ends)
	s.carry(func(c *Carrier) {
		if arrives {
			c.Follow(old.Addresses(ends)...)
		}
		if s.level >= 6 {
			c.FollowDirectories(old.Ends, ends)
		}
		if old.IsMigration() {
			c.Inherit(&ends.Source, &ends.Destination)
		}
		if s.level < 6 {
			c.Relocate(ends)
		}
	})
	if arrives {
		job := clone(s.jobs[old.ID])
		job.Arrived = at
		s.storeJob(job)
	}
	return s.jobs[old.ID]
}

// upgradeDestinations applies the rules of level 5 to the stored records and jobs.
func (s *State) upgradeDestinations() {
	s.carry((*Carrier).Upgrade)
	for _, job := range s.AllJobs("") {
		s.noteMover(job)
		if job.writes() {
			s.admit(s.jobs[job.ID])
		}
	}
}
