package destinations

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
)

// An ordinary job adds nothing to the record, so only its state shows that it wrote to a location. When the
// record gets a switch, it therefore surveys all states once, for the jobs that the switch binds.

// Remember keeps the routes of a state that is about to be removed, for later switches.
func (r *Record) Remember(ctx context.Context, state *fsm.Machine) error {
	var routes []fsm.Route
	state.Read(func(s *fsm.State) { routes = s.Routes() })
	if len(routes) == 0 {
		return nil
	}
	return r.update(ctx, func(c *contents) error {
		c.FormerRoutes = fsm.WithFormerRoutes(c.FormerRoutes, routes...)
		return nil
	})
}

// Remember is like Record.Remember, for the job's own state.
func (m *Member) Remember(ctx context.Context) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.Record.Remember(ctx, m.Machine)
}

// eachState calls visit with the states that can be read.
func (r *Record) eachState(visit func(*fsm.State, *spool.Local)) {
	dirs, _ := os.ReadDir(filepath.Join(r.StateDir, "jobs"))
	for _, dir := range dirs {
		if machine, segments, _ := r.Peek(dir.Name()); machine != nil {
			machine.Read(func(s *fsm.State) { visit(s, segments) })
		}
	}
}

// switchTimes returns the sorted times of the switches in c.
func (c *contents) switchTimes() (times []int64) {
	for _, d := range c.Destinations {
		for i := range d.Writers {
			if at := d.Writers[i].SwitchedAt(); at != 0 {
				times = append(times, at)
			}
		}
	}
	slices.Sort(times)
	return slices.Compact(times)
}

// noteRoutes gives the switches their routes if c has a switch that has not been surveyed, and reports whether
// it has one.
func (r *Record) noteRoutes(c *contents) bool {
	times := c.switchTimes()
	if !slices.ContainsFunc(times, func(at int64) bool { return !slices.Contains(c.Surveyed, at) }) {
		return false
	}
	routes := slices.Clone(c.FormerRoutes)
	r.eachState(func(s *fsm.State, _ *spool.Local) { routes = append(routes, s.Routes()...) })
	r.carry(c, func(carrier *fsm.Carrier) { carrier.NoteRoutes(routes) })
	c.Surveyed = times
	return true
}

// survey is like noteRoutes, and also publishes the entries of the jobs that the switches bind, because a job
// with a dated ID never runs again. The caller must hold the lock.
func (r *Record) survey(ctx context.Context, c *contents) (err error) {
	if r.noteRoutes(c) {
		r.eachState(func(s *fsm.State, segments *spool.Local) {
			if err == nil {
				err = r.publishBound(ctx, c, s, segments)
			}
		})
	}
	r.carry(c, (*fsm.Carrier).ForgetPredecessors)
	return err
}

// publishBound adds the records of a state's jobs to c, if a switch binds them because they preceded it.
func (r *Record) publishBound(ctx context.Context, c *contents, s *fsm.State, segments *spool.Local) error {
	for id, e := range entriesOf(s, true) {
		j := s.Job(e.Job)
		if e.stored.Left != 0 || j == nil {
			continue
		}
		if g := fsm.Preview(c.Destinations, j, j.Ends).Guard; g == nil || !g.Earlier {
			continue
		}
		copies := fsm.Writer{Filled: slices.Concat(e.stored.Filled, j.Audit, j.ChangeRecords)}
		if err := r.keepSegments(ctx, segments, &copies); err != nil {
			return err
		}
		published, found := entriesIn(c.Destinations)[id]
		if !found { // The state may have facts that an operator has released in the record.
			published = entry{Writer: blank(&e.Writer), at: e.at}
		}
		published.BoundPass, published.Filled = j.Started, copies.Filled
		c.put(&published)
	}
	return nil
}
