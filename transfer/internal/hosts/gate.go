// Package hosts decides in which order a node starts the URLs of a job, and when each request may go to
// its host.
//
// Each key has a [Seat]. It waits in the queue of its host, and the [Gate] starts the seat whose host
// has the fewest keys in flight, so that a slow host cannot collect the node's permits. A seat uses one
// connection at a time, and gives it up before it waits for another, so seats never wait for each other
// in a cycle. See "Hosts of a URL list" in transfer/DESIGN.md.
package hosts

import (
	"container/heap"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
)

// Gate holds the state of one job's hosts on a node. It is safe for concurrent use.
type Gate struct {
	mu       sync.Mutex
	settings hostlimit.Settings
	limits   hostlimit.Limits
	hosts    map[string]*host
	ready    readyHosts
	sequence int64 // the latest value of host.rank
	starting bool  // a goroutine is in startSeats

	queues []*Queue // in the order in which they were opened
	queued int      // the seats in all queues
	// broker is nil if no other node could use the hosts, so that the whole limits apply.
	broker    Broker
	wantShare chan struct{} // signals that a host has no share yet
	stop      func()        // ends the goroutine in maintain, and waits for it

	traffic   traffic
	tasksWait bool // see hostlimit.Grant
}

func newGate() *Gate {
	return &Gate{hosts: map[string]*host{}, wantShare: make(chan struct{}, 1)}
}

// configure applies a job's limits. The caller must hold g.mu, as for all unexported methods of this
// package that say nothing else.
func (g *Gate) configure(settings hostlimit.Settings) {
	if settings == g.settings {
		return
	}
	g.settings, g.limits = settings, settings.Parse()
	for _, h := range g.hosts {
		g.applyLimits(h)
		g.update(h)
	}
}

// applyLimits looks up the limits of a host, which then has to ask for its share.
func (g *Gate) applyLimits(h *host) {
	h.whole, h.limited = g.limits.Of(h.name)
	h.share = h.whole
	if h.limited && g.broker != nil {
		h.share = hostlimit.Share{}
		select {
		case g.wantShare <- struct{}{}:
		default:
		}
	}
}

// host returns the state of the host with the given name.
func (g *Gate) host(name string) *host {
	h := g.hosts[name]
	if h == nil {
		h = &host{name: name, index: -1}
		g.hosts[name] = h
		g.applyLimits(h)
	}
	return h
}

// update acts on any change of a host. It lets waiting requests go, and starts seats.
func (g *Gate) update(h *host) {
	now := time.Now()
	g.serveRequests(h, now)
	wait, possible := h.timeToStart(now)
	switch isReady := possible && wait <= 0; {
	case isReady && h.index >= 0:
		heap.Fix(&g.ready, h.index)
	case isReady:
		heap.Push(&g.ready, h)
	case h.index >= 0:
		heap.Remove(&g.ready, h.index)
	}
	if len(h.requests) > 0 {
		wait = h.next.Sub(now)
	}
	if wait > 0 {
		g.updateAfter(h, wait)
	}
	if len(g.ready) > 0 && !g.starting {
		g.starting = true
		go g.startSeats()
	}
}

func (g *Gate) updateAfter(h *host, d time.Duration) {
	if h.timer != nil {
		h.timer.Reset(d)
		return
	}
	h.timer = time.AfterFunc(d, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.update(h)
	})
}

// startSeats starts seats until no host is ready. It takes g.mu itself.
//
// It chooses a host only once the node has room. The host whose key has just made that room is then a
// candidate, whereas it would have seemed busy before.
func (g *Gate) startSeats() {
	for {
		g.mu.Lock()
		if len(g.ready) == 0 {
			g.starting = false
			g.mu.Unlock()
			return
		}
		room := g.ready[0].first().queue.newRoom()
		g.mu.Unlock()
		room.Await()
		if s := g.admit(); s != nil {
			s.start(room)
		}
		room.Close()
	}
}

// admit takes the first seat of the best host, or returns nil if none is ready. It takes g.mu itself.
func (g *Gate) admit() *Seat {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.ready) == 0 {
		return nil
	}
	h := g.ready[0]
	s := h.nextSeat()
	s.queue.remove(s)
	s.state, s.began, s.connected, s.unsent = running, time.Now(), h, true
	h.active++
	h.connections++
	h.unsent++
	g.traffic.starts++
	g.update(h)
	return s
}

// readyHosts is a heap of the hosts that could start a seat now.
type readyHosts []*host

// turn is the time for which a host may keep a permit before others of equal load get it. Consecutive
// keys of one host use the same connection, whereas strict turns would need a new one for each.
const turn = time.Second

func (r readyHosts) Len() int { return len(r) }

func (r readyHosts) Less(i, j int) bool {
	a, b := r[i], r[j]
	switch {
	case a.active != b.active:
		return a.active < b.active
	case a.served/turn != b.served/turn:
		return a.served < b.served
	}
	return a.rank > b.rank
}

func (r readyHosts) Swap(i, j int) {
	r[i], r[j] = r[j], r[i]
	r[i].index, r[j].index = i, j
}

func (r *readyHosts) Push(x any) {
	h := x.(*host)
	h.index = len(*r)
	*r = append(*r, h)
}

func (r *readyHosts) Pop() any {
	last := len(*r) - 1
	h := (*r)[last]
	h.index, (*r)[last] = -1, nil
	*r = (*r)[:last]
	return h
}
