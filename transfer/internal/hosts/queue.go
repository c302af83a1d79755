package hosts

import (
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
)

// Registry holds the gates of the jobs on a node. A job that is opened again after an edit keeps its
// gate, because the tasks of both openings count toward one limit. The zero value is ready to use.
type Registry struct {
	mu    sync.Mutex
	gates map[string]*Gate // by job ID; only those with an open queue
}

// Memory lets a job keep what its gate has learned while the node has no task of it. The zero value
// is ready to use.
type Memory struct{ gate *Gate } // guarded by Registry.mu

// Room is a node's capacity for one more key of the job.
type Room interface {
	// Await waits until the node has that capacity, or the task that made the Room ends.
	Await()
	// Close gives the capacity back, unless a key has taken it.
	Close()
}

// Queue holds the seats of one task that have not started.
type Queue struct {
	gate    *Gate
	close   func()
	newRoom func() Room
	hosts   map[*host]int // the number of queued seats at each host; guarded by Gate.mu
}

// Task describes the owner of a queue.
type Task struct {
	Job      string // the job's ID
	Memory   *Memory
	Settings hostlimit.Settings // applies until Broker reports other limits
	Broker   Broker             // nil if no other node could use the hosts
	// NewRoom is called while a seat is in the queue, and must not block. It may be nil if none is added.
	NewRoom func() Room
}

// Open returns a queue at the gate of a task's job.
func (r *Registry) Open(t Task) *Queue {
	r.mu.Lock()
	defer r.mu.Unlock()
	g := r.gates[t.Job]
	if g == nil {
		g = r.start(t)
	}
	t.Memory.gate = g
	q := &Queue{gate: g, newRoom: t.NewRoom, hosts: map[*host]int{}}
	q.close = func() { r.close(t.Job, q) }
	g.mu.Lock()
	defer g.mu.Unlock()
	g.queues = append(g.queues, q)
	return q
}

func (r *Registry) start(t Task) *Gate {
	g := t.Memory.gate
	if g == nil {
		g = newGate()
		g.configure(t.Settings)
	}
	if r.gates == nil {
		r.gates = map[string]*Gate{}
	}
	r.gates[t.Job] = g
	g.startMaintenance(t.Broker)
	return g
}

func (r *Registry) close(job string, q *Queue) {
	r.mu.Lock()
	defer r.mu.Unlock()
	g := q.gate
	g.mu.Lock()
	g.queues = slices.DeleteFunc(g.queues, func(other *Queue) bool { return other == q })
	unused := len(g.queues) == 0
	g.mu.Unlock()
	if unused {
		delete(r.gates, job)
		g.stop()
	}
}

// Close ends the queue, whose seats must all have left.
func (q *Queue) Close() { q.close() }

// NewSeat returns a seat that has not been added. It may also send requests without waiting in the queue.
func (q *Queue) NewSeat() *Seat { return &Seat{gate: q.gate, queue: q, state: running} }

// Add queues a new seat at the host with the given hostlimit.Name. Unless the seat is withdrawn first,
// the gate calls start, for one seat at a time. The seat must then leave.
func (q *Queue) Add(s *Seat, name string, start func(Room)) {
	g := q.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	h := g.host(name)
	if h.rank == 0 {
		g.sequence++
		h.rank = -g.sequence // New hosts start in the order of the list.
	}
	s.state, s.origin, s.start = queued, h, start
	h.seats = append(h.seats, s)
	h.queued++
	q.hosts[h]++
	g.queued++
	if h.queued == 1 {
		g.update(h)
	}
}

// Withdraw takes a seat out of the queue. It returns false if the seat has started.
func (q *Queue) Withdraw(s *Seat) bool {
	g := q.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	if s.state != queued {
		return false
	}
	h := s.origin
	q.remove(s)
	s.state, s.origin, s.start = left, nil, nil
	if h.queued == 0 {
		g.update(h)
	}
	return true
}

// remove stops counting a seat as queued.
func (q *Queue) remove(s *Seat) {
	h := s.origin
	h.queued--
	if h.queued == 0 {
		h.seats = nil
	}
	q.gate.queued--
	q.hosts[h]--
	if q.hosts[h] == 0 {
		delete(q.hosts, h)
	}
}

// Blocked reports whether seats are queued, but limits or throttling keep every one from starting.
func (q *Queue) Blocked() bool {
	q.gate.mu.Lock()
	defer q.gate.mu.Unlock()
	return q.gate.isBlocked()
}

// HasLimits reports whether the job limits any host.
func (q *Queue) HasLimits() bool {
	q.gate.mu.Lock()
	defer q.gate.mu.Unlock()
	return q.gate.settings != hostlimit.Settings{}
}

func (g *Gate) isBlocked() bool { return g.queued > 0 && len(g.ready) == 0 && !g.starting }

// ShouldYield reports whether the task should leave its queued keys to a later task, because its slot
// is better used for a task that may have keys for other hosts.
//
// The first task for each host stays, so that slow hosts are not left until the end. At most half of the
// tasks stay for that reason.
func (q *Queue) ShouldYield() bool {
	g := q.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.tasksWait || !g.traffic.congested || len(q.hosts) == 0 {
		return false
	}
	covered, staying := map[*host]bool{}, 0
	for _, other := range g.queues {
		if staying == len(g.queues)/2 {
			break
		}
		before := len(covered)
		for h := range other.hosts {
			covered[h] = true
		}
		isFirst := len(covered) > before
		if other == q {
			return !isFirst
		}
		if isFirst {
			staying++
		}
	}
	return true
}
