package fsm

import (
	"bytes"
	"slices"
)

// Two addresses of one remote may be the same server, and jobs may keep using both. A switch or a move that
// is recorded at either is therefore mirrored at the other, unless a migration has shown them to differ.

// maxAddressChanges is the maximum length of Links.Changes. The oldest are forgotten first.
const maxAddressChanges = 256

// AddressChange says that a remote was pointed from one Location.Server to another.
type AddressChange struct {
	Remote string `json:"remote,omitempty" level:"5"`
	From   string `json:"from,omitempty" level:"5"`
	To     string `json:"to,omitempty" level:"5"`
}

// Links holds the addresses that may belong to the same server. It is immutable.
type Links struct {
	Changes []AddressChange `json:"changes,omitempty" level:"5"`
	// Mirrored holds a sorted digest for each version of an entry and each address that it has been copied to.
	// A copy that has been released is made again only for a later version.
	Mirrored []string `json:"mirrored,omitempty" level:"5"`
}

// Equal reports whether l and m are the same.
func (l Links) Equal(m Links) bool {
	return slices.Equal(l.Changes, m.Changes) && slices.Equal(l.Mirrored, m.Mirrored)
}

func (l Links) with(change AddressChange) Links {
	if !slices.Contains(l.Changes, change) {
		kept := l.Changes[max(len(l.Changes)+1-maxAddressChanges, 0):]
		l.Changes = append(slices.Clip(kept), change)
	}
	return l
}

// neighbors returns the addresses that a remote had directly before or after the given one.
func (l Links) neighbors(server string) (found []string) {
	for _, change := range l.Changes {
		switch server {
		case change.From:
			found = append(found, change.To)
		case change.To:
			found = append(found, change.From)
		}
	}
	return found
}

// history returns all addresses of the remotes that have ever pointed at a server. It may repeat some.
func (l Links) history(server string) (found []string) {
	remotes := map[string]bool{}
	for _, change := range l.Changes {
		if change.From == server || change.To == server {
			remotes[change.Remote] = true
		}
	}
	for _, change := range l.Changes {
		if remotes[change.Remote] {
			found = append(found, change.From, change.To)
		}
	}
	return found
}

// migrated reports whether a path has been switched from one server to the same path on another.
func (c *Carrier) migrated(from, to string) bool {
	return slices.ContainsFunc(c.Records, func(d *Destination) bool {
		return d.At.Server == to && slices.ContainsFunc(d.Writers, func(w Writer) bool {
			switched := w.Protected != 0 && w.Origin == ""
			return switched && w.Source.Server == from && bytes.Equal(w.Source.Path, d.At.Path)
		})
	})
}

// differ reports whether two addresses are known to be different servers.
func (c *Carrier) differ(a, b string) bool { return c.migrated(a, b) || c.migrated(b, a) }

// peers returns the other addresses that a server may have.
func (c *Carrier) peers(server string) []string {
	found := []string{server}
	for i := 0; i < len(found); i++ {
		for _, next := range c.Links.neighbors(found[i]) {
			if !slices.Contains(found, next) && !c.differ(found[i], next) && !c.differ(server, next) {
				found = append(found, next)
			}
		}
	}
	return found[1:]
}

// atPeers returns the location at on each of the given servers, unless that is where its objects came from.
func atPeers(peers []string, at, source *Location) (found []*Location) {
	for _, server := range peers {
		if l := (&Location{Server: server, Path: at.Path}); !l.Overlaps(source) {
			found = append(found, l)
		}
	}
	return found
}

// mirror is one call of Carrier.Mirror.
type mirror struct {
	*Carrier
	versions []string             // the next Links.Mirrored
	active   map[mirroredKey]bool // the copies of moves that can still add to their records
}

type mirroredKey struct{ origin, server string }

// Mirror brings the protection at all addresses of each server up to date. It must follow every change of the
// records or the addresses.
func (c *Carrier) Mirror() {
	if c.Links.Changes == nil {
		return
	}
	c.addAliases()
	m := &mirror{Carrier: c, active: map[mirroredKey]bool{}}
	peers := map[string][]string{}
	for _, d := range c.Records {
		if _, known := peers[d.At.Server]; !known {
			peers[d.At.Server] = c.peers(d.At.Server)
		}
		for i := range d.Writers {
			w := &d.Writers[i]
			if w.Origin != "" {
				continue
			}
			targets := atPeers(peers[d.At.Server], &d.At, &w.Source)
			for _, to := range targets {
				if w.Moves {
					m.mirrorMove(d, c.Complete(*w), to)
				}
				if w.Protected != 0 {
					m.mirrorSwitch(d, *w, to, targets)
				}
			}
		}
	}
	m.stopInactive()
	slices.Sort(m.versions)
	c.Links.Mirrored = m.versions
}

// note keeps a version for Links.Mirrored, and reports whether it is new.
func (m *mirror) note(version ...any) (isNew bool) {
	digest := shortDigest(version...)
	m.versions = append(m.versions, digest)
	_, found := slices.BinarySearch(m.Links.Mirrored, digest)
	return !found
}

// mirrorMove copies the moved objects and the activity of the entry w of d.
func (m *mirror) mirrorMove(d *Destination, w Writer, to *Location) {
	origin := w.movesOrigin(d)
	isCopy := func(v Writer) bool { return v.Origin == origin && v.Moves && len(v.Within) == 0 }
	isNew := m.note(origin, to.Server, countLines(w.Moved), w.Activity)
	if !isNew && !slices.ContainsFunc(destinations(m.Records).writersAt(to), isCopy) {
		return
	}
	active := w.Activity == MoveBusy || w.Activity == MoveIdle
	if !active && !w.NamesMoved() {
		return
	}
	m.put(&w, Writer{
		Job: w.Job, Source: w.Source, Provenance: Provenance{Origin: origin}, Moves: true,
		MovedRecords: MovedRecords{Moving: active, Moved: w.Moved, Unsettled: w.Unsettled},
		SwitchScope:  SwitchScope{ReleasedMoves: w.ReleasedMoves},
	}, &d.At, to)
	if active {
		m.active[mirroredKey{origin, to.Server}] = true
		m.edit(to, isCopy, func(v *Writer) { m.setActivity(v, w.Activity, w.BusySince) })
	}
}

// stopInactive ends the activity of the copies whose moves have stopped or been removed.
func (m *mirror) stopInactive() {
	for _, d := range m.Records {
		stopped := func(w Writer) bool {
			return w.Origin != "" && w.Activity != "" && !m.active[mirroredKey{w.Origin, d.At.Server}]
		}
		if slices.ContainsFunc(d.Writers, stopped) {
			m.edit(&d.At, stopped, func(w *Writer) { m.setActivity(w, "", 0) })
		}
	}
}

func (m *mirror) setActivity(copied *Writer, activity Activity, since int64) {
	if copied.Activity != activity {
		copied.Activity, copied.BusySince, copied.Moving, copied.Left = activity, since, activity != "", m.Index
	}
}

// mirrorSwitch copies the switch in the entry w of d to one of its targets. A job that wrote to any of them
// before the switch is bound at all of them.
func (m *mirror) mirrorSwitch(d *Destination, w Writer, to *Location, targets []*Location) {
	origin, lastWave := w.switchOrigin(d), int64(0)
	if n := len(w.Waves); n > 0 {
		lastWave = w.Waves[n-1].At
	}
	if !m.note(origin, to.Server, lastWave) {
		return
	}
	for _, at := range targets {
		w.Earlier = m.earlierSources(at, &w)
	}
	m.edit(&d.At, func(v Writer) bool { return v.switchOrigin(d) == origin }, func(v *Writer) { v.Earlier = w.Earlier })
	m.copySwitch(d, m.Complete(w), to)
}

// edit changes the matching entries at a location.
func (c *Carrier) edit(at *Location, matches func(Writer) bool, change func(*Writer)) {
	writers := destinations(c.Records).writersAt(at)
	for i := range writers {
		if matches(writers[i]) {
			change(&writers[i])
		}
	}
	c.store(at, writers)
}

// addAliases gives each retired source all addresses of the remotes that have pointed at it.
func (c *Carrier) addAliases() {
	for _, d := range c.Records {
		lacks := func(w Writer) bool { return w.Protected != 0 && c.Links.newAliases(&w, &d.At) != nil }
		if slices.ContainsFunc(d.Writers, lacks) {
			c.edit(&d.At, lacks, func(w *Writer) { w.Aliases = slices.Concat(w.Aliases, c.Links.newAliases(w, &d.At)) })
		}
	}
}

// newAliases returns the addresses that the retired source of w lacks. at is the location of w's record.
func (l Links) newAliases(w *Writer, at *Location) (added []string) {
	known := w.sourceServers()
	for i := 0; i < len(known); i++ {
		for _, server := range l.history(known[i]) {
			isDestination := server == at.Server || w.CameFrom(&Location{Server: server})
			if !isDestination && !slices.Contains(known, server) {
				known, added = append(known, server), append(added, server)
			}
		}
	}
	return added
}

// mirrorChanges is called after each command, with the records as they were before it.
func (s *State) mirrorChanges(before destinations) {
	if s.links.Changes != nil && !slices.Equal(before, s.destinations) {
		s.carry(func(*Carrier) {})
	}
}
