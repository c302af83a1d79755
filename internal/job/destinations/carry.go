package destinations

import (
	"context"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
)

// carryLevel is the first level at which protection follows migrations and remotes.
const carryLevel = 5

// namesLevel is the first level at which an entry has the path that its job named.
const namesLevel = 6

// carry lets a function copy entries of c.
func (r *Record) carry(c *contents, change func(*fsm.Carrier)) {
	carrier := &fsm.Carrier{
		Records: c.Destinations, Addresses: c.Addresses, Links: c.Links, Index: 1,
		Complete: func(w fsm.Writer) fsm.Writer { return w }, Jobs: sync.OnceValue(r.jobs),
	}
	change(carrier)
	carrier.Mirror()
	c.Destinations, c.Addresses, c.Links = carrier.Records, carrier.Addresses, carrier.Links
}

// upgrade adds the copies and the names that a record lacks if an earlier release wrote it, or if it has been rebuilt.
func (r *Record) upgrade(c *contents) {
	if c.Level < carryLevel && len(c.Destinations) > 0 {
		r.carry(c, (*fsm.Carrier).Upgrade)
	}
	if c.lacksNames() {
		r.carry(c, (*fsm.Carrier).NoteNames)
	}
}

// lacksNames reports whether c has a directory, and was saved below namesLevel.
func (c *contents) lacksNames() bool {
	isDirectory := func(d *fsm.Destination) bool { return d.At.Server == "file" }
	return c.Level < namesLevel && slices.ContainsFunc(c.Destinations, isDirectory)
}

// jobs returns the jobs of all states that can be read.
func (r *Record) jobs() (jobs []*fsm.Job) {
	r.eachState(func(s *fsm.State, _ *spool.Local) { jobs = append(jobs, s.AllJobs("")...) })
	return jobs
}

// Carry lets a function copy entries of the record.
func (r *Record) Carry(ctx context.Context, change func(*fsm.Carrier)) error {
	return r.update(ctx, func(c *contents) error {
		r.carry(c, change)
		return nil
	})
}

// Carry is like Record.Carry. The job's state gets the copies with the next Sync.
func (m *Member) Carry(ctx context.Context, change func(*fsm.Carrier)) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.Record.Carry(ctx, change)
}

// migrations returns the ends between which the job of a state migrates objects. An ordinary job that
// watches its source becomes a migration by its cutover.
func migrations(s *fsm.State) (all []*fsm.Ends) {
	for _, root := range s.Jobs() {
		switches := root.Cutover().Ready != 0 && root.Limits.Watch.Enabled()
		if !switches && !root.IsMigration() {
			continue
		}
		for _, j := range append([]*fsm.Job{root}, s.Children(root.ID)...) {
			if j.Ends != nil {
				all = append(all, j.Ends)
			}
		}
	}
	return all
}

// inherit protects the moved objects at the destinations of migrations, and reports whether that has changed c.
func (r *Record) inherit(c *contents, migrated []*fsm.Ends) (changed bool) {
	before := c.Destinations
	r.carry(c, func(carrier *fsm.Carrier) {
		for _, ends := range migrated {
			carrier.Inherit(&ends.Source, &ends.Destination)
		}
	})
	return !slices.Equal(before, c.Destinations)
}
