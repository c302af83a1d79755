package destinations

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// Member connects the state of a running job to the record. It is safe for concurrent use.
type Member struct {
	Record  *Record
	Machine *fsm.Machine
	Spool   *spool.Local
	Propose func(context.Context, fsm.Command) error

	mu        sync.Mutex
	scopes    []fsm.Location   // the state needs the entries that overlap these
	exchanged map[string]entry // see exchange.unchanged
	text      []byte           // the record's file after the last exchange
	left      bool             // Leave has been called
	wrote     bool             // an exchange has changed the record
	killed    map[string]bool  // the result of Record.killedMoves in the last exchange
	running   *os.File         // see markRunning; may be nil

	buckets   map[string]*fsm.Bucket // the Writer.Bucket that each of the job's entries is published with
	bucketsAt time.Time              // when buckets was last updated
}

// Include makes the next Sync load the entries that concern a destination.
func (m *Member) Include(at fsm.Location) {
	m.mu.Lock()
	defer m.mu.Unlock()
	contains := func(l fsm.Location) bool { return l.Overlaps(&at) && len(l.Path) <= len(at.Path) }
	if !slices.ContainsFunc(m.scopes, contains) {
		m.scopes, m.exchanged = append(m.scopes, at), nil
	}
}

// Sync publishes the job's changes, and loads those of other jobs and operators. It returns the records
// of all destinations.
func (m *Member) Sync(ctx context.Context) ([]*fsm.Destination, error) { return m.sync(ctx, false) }

// Records returns the records of all destinations as of the last exchange.
func (m *Member) Records() []*fsm.Destination {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.Record.contents.Destinations
}

// Leave is like Sync, for a job on which no task runs any longer.
func (m *Member) Leave(ctx context.Context) error {
	_, err := m.sync(ctx, true)
	return err
}

// Release applies the commands to the record and to the job's state. It must follow a Sync.
func (m *Member) Release(ctx context.Context, commands ...fsm.ReleaseDestination) error {
	m.mu.Lock()
	err := m.Record.Release(ctx, commands...)
	m.mu.Unlock()
	if err == nil {
		_, err = m.Sync(ctx)
	}
	return err
}

func (m *Member) sync(ctx context.Context, leaves bool) ([]*fsm.Destination, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.left = m.left || leaves
	x := &exchange{wants: m.wants, publishing: func(w *fsm.Writer) error {
		m.wrote = true
		return m.Record.keepSegments(ctx, m.Spool, w)
	}}
	var migrated []*fsm.Ends
	m.Machine.Read(func(s *fsm.State) { x.state, x.seen, migrated = entriesOf(s, m.left), s.SeenEntries(), migrations(s) })
	if leaves {
		defer m.markStopped()
	}
	m.throttleBuckets(x.state)
	var loads []fsm.LoadedEntry
	var merged []*fsm.Destination
	err := m.Record.update(ctx, func(c *contents) (err error) {
		if err := m.markRunning(ctx, x.state); err != nil {
			return err
		}
		x.killed = m.Record.killedMoves(c)
		inherited := m.Record.inherit(c, migrated)
		if !inherited && bytes.Equal(m.text, m.Record.text) && maps.Equal(m.killed, x.killed) {
			x.unchanged = m.exchanged
		}
		loads, err = x.run(c)
		merged = c.Destinations
		for _, load := range loads {
			if load.Writer != nil && err == nil {
				err = copySegments(ctx, m.Record.segments(), m.Spool, load.Writer.Segments())
			}
		}
		return err
	})
	m.exchanged = nil
	for len(loads) > 0 && err == nil {
		n := min(entriesPerCommand, len(loads))
		if slices.ContainsFunc(loads[:n], mayBeLarge) {
			n = 1
		}
		err = m.Propose(ctx, fsm.LoadDestinations{Entries: loads[:n]})
		loads = loads[n:]
	}
	if err == nil && leaves && m.wrote {
		err = m.Record.update(ctx, func(c *contents) error { return m.Record.sweep(ctx, c) })
	}
	if err != nil {
		return nil, fmt.Errorf("share the record of destinations: %w", err)
	}
	m.exchanged, m.text, m.killed = x.state, m.Record.text, x.killed
	if !slices.Equal(merged, m.Record.contents.Destinations) { // The state has not seen the later changes.
		m.exchanged = nil
	}
	return m.Record.contents.Destinations, nil
}

// entriesPerCommand keeps a command below fsm.MaxEntry, even if its entries have the longest paths.
const entriesPerCommand = 4

// mayBeLarge reports whether an entry needs a command of its own.
func mayBeLarge(e fsm.LoadedEntry) bool {
	w := e.Writer
	if w == nil {
		return false
	}
	hasLargePolicy := w.Bucket != nil && len(w.Bucket.Policy) > 1<<10
	return hasLargePolicy || len(w.Routes)+len(w.ExemptRoutes) > 0
}

// throttleBuckets lets the Writer.Bucket of the job's current entries change only once a second, and when
// the job leaves. A job with many buckets would otherwise rewrite the record several times for each.
func (m *Member) throttleBuckets(own map[string]entry) {
	due := m.left || time.Since(m.bucketsAt) >= time.Second
	if due {
		m.buckets, m.bucketsAt = map[string]*fsm.Bucket{}, time.Now()
	}
	for id, e := range own {
		if due {
			m.buckets[id] = e.Bucket
		} else if e.stored.Left == 0 {
			e.Bucket = m.buckets[id]
			own[id] = e
		}
	}
}

// wants reports whether an entry can concern the job.
func (m *Member) wants(e *entry) bool { return slices.ContainsFunc(m.scopes, e.concerns) }

// View is the record as the next run of a job would see it.
type View struct {
	Records []*fsm.Destination
	Spool   record.Spool // for reading the segments of Records
}

// View returns the record together with the entries in a job's state, without changing either. own is the
// spool of that state, and addresses holds those of the job's remotes.
func (r *Record) View(ctx context.Context, state *fsm.Machine, own *spool.Local, addresses ...fsm.Address) (*View, error) {
	if _, err := r.Read(ctx); err != nil {
		return nil, err
	}
	v := &View{Spool: eitherSpool{own, r.segments()}}
	x := &exchange{wants: func(*entry) bool { return true }, publishing: func(*fsm.Writer) error { return nil }}
	c := new(r.contents)
	r.carry(c, func(carrier *fsm.Carrier) { carrier.Follow(addresses...) })
	r.noteRoutes(c)
	x.killed = r.killedMoves(c)
	state.Read(func(s *fsm.State) {
		x.state, x.seen = entriesOf(s, true), s.SeenEntries()
		loads, _ := x.run(c) // Only publishing could fail.
		v.Records = s.Destinations()
		for _, load := range loads {
			if load.Writer != nil {
				v.Records = load.Apply(v.Records, s.Index()+1)
			}
		}
	})
	return v, nil
}

// Lacks reports whether the state of a job has changes that the record still needs, because the job's
// process was killed before it had published them.
func (r *Record) Lacks(ctx context.Context, state *fsm.Machine) (lacks bool, err error) {
	if _, err := r.Read(ctx); err != nil {
		return false, err
	}
	x := &exchange{wants: func(*entry) bool { return false }, publishing: func(*fsm.Writer) error {
		lacks = true
		return nil
	}}
	state.Read(func(s *fsm.State) { x.state, x.seen = entriesOf(s, true), s.SeenEntries() })
	_, err = x.run(new(r.contents))
	return lacks, err
}

// eitherSpool reads the segments that the first spool lacks from the second.
type eitherSpool struct {
	*spool.Local
	second *spool.Local
}

// Get implements record.Spool.
func (s eitherSpool) Get(ctx context.Context, name [32]byte) ([]byte, error) {
	data, err := s.Local.Get(ctx, name)
	if spool.IsLost(err) {
		return s.second.Get(ctx, name)
	}
	return data, err
}
