package cluster

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

const (
	simSeeds       = 60
	simTick        = 100 * time.Millisecond
	simDetection   = 5 * time.Second  // time until gossip reports a crash
	simStopTimeout = 19 * time.Second // time after which a stopping node exits in any case
)

var simPolicy = Policy{
	Stable: 10 * time.Second, FailedVoter: 2 * time.Minute, Forget: 72 * time.Hour, ReplaceVoter: 5 * time.Second,
	Settle: time.Second / 2, YieldAfter: 2 * time.Second,
}

// simEntry is a log entry, with the configuration that is in effect from there on.
type simEntry struct {
	term   int
	config []Server
}

// simNode is a node whose log survives its process.
type simNode struct {
	id       string
	log      []simEntry
	running  bool
	crashed  bool
	since    time.Time // time at which running last changed
	stopping time.Time // zero unless the process has begun to stop
	exitAt   time.Time
	released bool // a leader has let the process exit
	signaled bool // the stop began with a signal instead of a command
	returned bool // the process is not the node's first
}

func (n *simNode) config() []Server { return n.log[len(n.log)-1].config }

// isBehind reports whether n's log is less up to date than o's, as a vote in Raft defines it.
func (n *simNode) isBehind(o *simNode) bool {
	own, other := n.log[len(n.log)-1].term, o.log[len(o.log)-1].term
	if own != other {
		return own < other
	}
	return len(n.log) < len(o.log)
}

// simulation runs the real planner on a model of Raft with delayed replication. Each node acts on the
// newest configuration in its own log, which may be outdated or uncommitted.
type simulation struct {
	t         *testing.T
	r         *rand.Rand
	now       time.Time
	nodes     []*simNode
	term      int
	leader    *simNode
	committed []simEntry
	seen      map[string]time.Time // when the leader first saw each node stopping
	yielding  map[string]bool
	history   []string
}

func newSimulation(t *testing.T, seed uint64, size int) *simulation {
	s := &simulation{t: t, r: rand.New(rand.NewPCG(seed, 3)), now: planNow}
	s.logf("seed %d, %d nodes", seed, size)
	var config []Server
	for i := range size {
		config = append(config, Server{ID: string(rune('a' + i)), Voter: i < Voters(size)})
	}
	for _, server := range config {
		s.nodes = append(s.nodes, &simNode{id: server.ID, log: []simEntry{{0, config}}, running: true, since: s.now.Add(-time.Hour)})
	}
	s.run(3 * time.Second)
	return s
}

func (s *simulation) logf(format string, args ...any) {
	s.history = append(s.history, fmt.Sprintf("\n%6v ", s.now.Sub(planNow))+fmt.Sprintf(format, args...))
}

func (s *simulation) fatalf(format string, args ...any) {
	s.t.Helper()
	s.t.Fatalf("%s, after:%v", fmt.Sprintf(format, args...), s.history)
}

func (s *simulation) stop(n *simNode) {
	s.logf("%s begins to stop", n.id)
	n.stopping, n.exitAt = s.now, s.now.Add(simStopTimeout)
}

func (s *simulation) signal(n *simNode) {
	s.logf("%s receives a signal", n.id)
	n.stopping, n.exitAt, n.signaled = s.now, s.now.Add(simStopTimeout), true
}

func (s *simulation) end(n *simNode, crashed bool) {
	s.logf("%s ends; crashed: %v", n.id, crashed)
	n.running, n.crashed, n.since = false, crashed, s.now
}

func (s *simulation) start(n *simNode) {
	s.logf("%s starts", n.id)
	*n = simNode{id: n.id, log: n.log, running: true, since: s.now, returned: true}
	delete(s.seen, n.id)
}

// hasMajority reports whether f holds for a majority of the voters of a configuration.
func (s *simulation) hasMajority(config []Server, f func(*simNode) bool) bool {
	voters, count := 0, 0
	for _, n := range s.nodes {
		if slices.Contains(config, Server{ID: n.id, Voter: true}) {
			voters++
			if f(n) {
				count++
			}
		}
	}
	return count > voters/2
}

// canWin reports whether a node would win an election among the nodes for which reachable holds.
func (s *simulation) canWin(candidate *simNode, reachable func(*simNode) bool) bool {
	grants := func(n *simNode) bool { return reachable(n) && !candidate.isBehind(n) }
	votes := slices.Contains(candidate.config(), Server{ID: candidate.id, Voter: true})
	return votes && reachable(candidate) && s.hasMajority(candidate.config(), grants)
}

// canWinNow is like canWin among the running nodes. As in hashicorp/raft, a node rejects a candidate that
// has no vote in the node's own configuration.
func (s *simulation) canWinNow(candidate *simNode) bool {
	return s.canWin(candidate, func(n *simNode) bool {
		return n.running && slices.Contains(n.config(), Server{ID: candidate.id, Voter: true})
	})
}

func isRunning(n *simNode) bool { return n.running }

func (s *simulation) elect(n *simNode) {
	s.logf("%s leads", n.id)
	s.term++
	s.leader, s.seen, s.yielding = n, map[string]time.Time{}, map[string]bool{}
	n.log = append(slices.Clip(n.log), simEntry{s.term, n.config()})
}

func (s *simulation) run(d time.Duration) {
	for end := s.now.Add(d); s.now.Before(end); s.now = s.now.Add(simTick) {
		s.exitStopped()
		s.keepLeader()
		if s.leader != nil && s.replicate() {
			s.reconcile()
		}
		s.checkCommitted()
	}
}

func (s *simulation) exitStopped() {
	for _, n := range s.nodes {
		if n.running && !n.stopping.IsZero() && !s.now.Before(n.exitAt) {
			s.end(n, false)
		}
	}
}

// keepLeader deposes a leader without a quorum, and lets a random node stand for election.
func (s *simulation) keepLeader() {
	if l := s.leader; l != nil && (!l.running || !s.hasMajority(l.config(), isRunning)) {
		s.leader = nil
	}
	if n := s.nodes[s.r.IntN(len(s.nodes))]; s.leader == nil && s.canWinNow(n) {
		s.elect(n)
	}
}

// replicate sends the log to some of the nodes, and reports whether all of it is committed.
func (s *simulation) replicate() bool {
	for _, n := range s.nodes {
		if n.running && s.r.IntN(4) > 0 {
			n.log = s.leader.log
		}
	}
	if !s.hasMajority(s.leader.config(), func(n *simNode) bool { return !n.isBehind(s.leader) }) {
		return false
	}
	s.committed = s.leader.log
	return true
}

// checkCommitted fails if any node that lacks a committed entry could become the leader, whichever of
// the nodes were started.
func (s *simulation) checkCommitted() {
	last := len(s.committed) - 1
	for _, n := range s.nodes {
		complete := last < 0 || len(n.log) > last && n.log[last].term == s.committed[last].term
		if !complete && s.canWin(n, func(*simNode) bool { return true }) {
			s.fatalf("%s could lead without entry %d", n.id, last)
		}
	}
}

// health returns the leader's view of the nodes.
func (s *simulation) health() (all []NodeHealth) {
	for _, n := range s.nodes {
		undetected := n.crashed && s.now.Sub(n.since) < simDetection
		st := NodeHealth{ID: n.id, Self: n == s.leader, Alive: n.running || undetected, Since: n.since}
		st.Stopped, st.Unresponsive = !n.running && !n.crashed, undetected && len(s.yielding) > 0
		st.TakenOut, st.Returned = st.Stopped && !n.signaled, n.returned
		switch {
		case st.Alive && !n.stopping.IsZero():
			s.seen[n.id] = orNow(s.seen[n.id], s.now)
			st.Stopping, st.Yielding = s.seen[n.id], s.yielding[n.id]
		case n.running && s.now.Sub(n.since) >= time.Second:
			st.CaughtUp = n.since.Add(time.Second)
		}
		all = append(all, st)
	}
	return all
}

// reconcile is a round of the leader, which some of the stopping nodes have called.
func (s *simulation) reconcile() {
	var callers []*simNode
	for _, n := range s.nodes {
		waits := n.running && !n.stopping.IsZero() && !n.released
		if waits && s.r.IntN(2) == 0 {
			callers = append(callers, n)
			if !n.signaled {
				s.yielding[n.id] = true
			}
		}
	}
	config, nodes := s.leader.config(), s.health()
	if changes := simPolicy.Plan(config, nodes, s.now); len(changes) > 0 {
		s.apply(changes)
		return
	}
	if simPolicy.mustTransfer(config, nodes, s.now) {
		s.transfer()
		return
	}
	for _, n := range callers {
		if !simPolicy.mustWait(n.id, config, nodes, s.now) {
			n.released, n.exitAt = true, s.now.Add(time.Duration(s.r.Int64N(int64(4*time.Second))))
			delete(s.yielding, n.id)
		}
	}
	if s.r.IntN(10) == 0 { // a job's result
		s.leader.log = append(slices.Clip(s.leader.log), simEntry{s.term, config})
	}
}

// apply applies the changes of one plan, as far as they commit.
func (s *simulation) apply(changes []Change) {
	for _, c := range changes {
		next := applied(s.leader.config(), c)
		if !s.hasMajority(next, isRunning) { // as in majorityResponds
			return
		}
		s.logf("%v %s: %s", c.Kind, c.ID, c.Reason)
		s.leader.log = append(slices.Clip(s.leader.log), simEntry{s.term, next})
		if !s.replicate() {
			return
		}
	}
}

func (s *simulation) transfer() {
	for _, n := range s.nodes {
		if n.stopping.IsZero() && s.canWinNow(n) {
			s.elect(n)
			return
		}
	}
}

// shuffled returns the nodes in random order.
func (s *simulation) shuffled() []*simNode {
	nodes := slices.Clone(s.nodes)
	s.r.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

// pause lets a random time pass: none, about that of a stop, or minutes.
func (s *simulation) pause() {
	limits := []time.Duration{simTick, time.Second, 10 * time.Second, 10 * time.Second, 3 * time.Minute}
	s.run(time.Duration(s.r.Int64N(int64(limits[s.r.IntN(len(limits))]))))
}

// regrow starts all nodes, and checks that the cluster gets all of its voters back.
func (s *simulation) regrow() {
	for _, n := range s.shuffled() {
		if !n.running {
			s.start(n)
			s.pause()
		}
	}
	s.run(20 * time.Second)
	if s.leader == nil {
		s.fatalf("there is no leader although all nodes run")
	}
	voters := slices.DeleteFunc(slices.Clone(s.leader.config()), func(server Server) bool { return !server.Voter })
	if len(voters) != Voters(len(s.nodes)) {
		s.fatalf("the voters are %v, want %d", voters, Voters(len(s.nodes)))
	}
}

func TestHeavySimulatedStopsLeaveALeader(t *testing.T) {
	t.Parallel()
	for seed := range uint64(simSeeds) {
		s := newSimulation(t, seed, 2+int(seed%6))
		for range 2 {
			order := s.shuffled()
			for _, n := range order[1:] {
				s.stop(n)
				s.pause()
			}
			s.run(simStopTimeout)
			if s.leader != order[0] {
				s.fatalf("the last node, %s, does not lead", order[0].id)
			}
			s.regrow()
		}
	}
}

// TestHeavySimulatedCrashesLoseNothing kills nodes at any moment of the stops, including those that are stopping.
func TestHeavySimulatedCrashesLoseNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(simSeeds) {
		s := newSimulation(t, seed, 3+int(seed%5))
		for _, n := range s.shuffled()[1:] {
			if n.running {
				s.stop(n)
			}
			s.pause()
			if victim := s.shuffled()[0]; victim.running && s.r.IntN(3) == 0 {
				s.end(victim, true)
			}
		}
		s.run(simStopTimeout)
		s.regrow()
	}
}

func TestHeavySimulatedStopsBesideACrashLeaveALeader(t *testing.T) {
	t.Parallel()
	for seed := range uint64(simSeeds) {
		s := newSimulation(t, seed, 5)
		order := s.shuffled()
		crashAt := s.r.IntN(2)
		for i, n := range order[:3] {
			if i == crashAt {
				s.end(n, true)
			} else {
				s.stop(n)
			}
			s.pause()
		}
		s.run(simStopTimeout)
		if s.leader == nil {
			s.fatalf("two nodes run, but none leads")
		}
		if !slices.Contains(s.leader.config(), Server{ID: order[crashAt].id, Voter: true}) {
			s.fatalf("%s lost its vote although it crashed", order[crashAt].id)
		}
	}
}

func TestHeavySimulatedStopOfAllMovesNoVotes(t *testing.T) {
	t.Parallel()
	for seed := range uint64(simSeeds) {
		s := newSimulation(t, seed, 3+2*int(seed%2))
		before := s.leader.config()
		for _, n := range s.shuffled() {
			s.stop(n)
			s.run(time.Duration(s.r.Int64N(int64(time.Second))))
		}
		s.run(simStopTimeout)
		for _, n := range s.nodes {
			if !slices.Equal(n.config(), before) {
				s.fatalf("the configuration of %s is %v, want %v", n.id, n.config(), before)
			}
		}
	}
}
